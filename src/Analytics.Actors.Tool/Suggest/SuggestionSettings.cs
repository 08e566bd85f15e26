using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Suggest.Ocpp;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>What is known about a topic besides its sample records.</summary>
internal sealed record SuggestionSettings
{
    /// <summary>The names that the pipeline already declares.</summary>
    public IEnumerable<string> Taken { get; init; } = [];

    public SessionChoices Choices { get; init; } = SessionChoices.Detected;

    /// <summary>The sessions of the file from which the records come, or null if the records must show what they are.</summary>
    public FoundSessions? Sessions { get; init; }

    /// <summary>The partition count of the topic, or null if the records come from a file. It is then inferred, if only one count fits.</summary>
    public int? PartitionCount { get; init; }

    /// <summary>True if a running cluster reads the topic, so that <c>keyed</c> cannot change.</summary>
    public bool IsReadAlready { get; init; }

    /// <summary>The <c>stationIdCase</c> of the pipeline that gets the declarations.</summary>
    public IdCase IdCase { get; init; }

    /// <summary>The logs from which the records come, or null.</summary>
    public LogReading? Log { get; init; }

    /// <summary>
    /// The zone that the declarations set themselves, because the pipeline has another zone. Null if they use the pipeline's zone.
    /// </summary>
    public PipelineZone? OwnZone { get; init; }
}
