using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Offline;

/// <summary>The past records that an offline command runs, from a file or from Kafka.</summary>
/// <param name="Pipeline">The pipeline, in which only the requested modules and their dependencies are enabled.</param>
/// <param name="Lines">The records and time steps in processing order. They are read while they are enumerated.</param>
internal sealed record PastRecords(PipelineConfiguration Pipeline, CodeOptions Code, IEnumerable<RecordedLine> Lines)
{
    /// <summary>All records of the lookups, including those after the requested time range.</summary>
    public IEnumerable<RecordedLine> LookupRecords { get; init; } = [];

    /// <summary>True if the source has or will have later records.</summary>
    public bool IsCutOff { get; init; }

    /// <summary>The name of the records' file, for messages. Null if the records come from Kafka.</summary>
    public string? File { get; init; }

    /// <summary>True if messages must not name the partitions and offsets that the records of files were given.</summary>
    public bool IsFromFiles { get; init; }

    /// <summary>The start of the requested time range in Unix milliseconds. Earlier records only fill the windows.</summary>
    public long FromMs { get; init; } = long.MinValue;

    /// <summary>True if the observer takes the items of the OCPP views instead of the stations.</summary>
    public bool DivertsViewItems { get; init; }

    /// <summary>Returns the fraction of the records that has been read, or null if it is unknown.</summary>
    public Func<double?> Progress { get; init; } = () => null;

    /// <summary>
    /// Opens the source again, from the oldest records for these modules. Null if the source always starts at its oldest record.
    /// </summary>
    public Func<IReadOnlySet<string>, Task<PastRecords>>? ReopenAsync { get; init; }

    /// <exception cref="BadArgumentsException">The pipeline lacks one of the modules.</exception>
    public static void RequireModules(PipelineConfiguration pipeline, IEnumerable<string> modules)
    {
        if (modules.FirstOrDefault(name => !pipeline.Modules.ContainsKey(name)) is { } unknown)
            throw new BadArgumentsException($"The pipeline has no module {unknown}.{NameHint.DidYouMean(unknown, pipeline.Modules.Keys)}");
    }
}
