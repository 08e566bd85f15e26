using System.Collections.Frozen;
using System.CommandLine;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>The options that select the past records of an offline command, from a file or from Kafka.</summary>
internal sealed class PastRecordOptions
{
    private readonly Option<string[]> records =
        new("--records") { Description = $"Read this file instead of Kafka. {TableOptions.RecordsHelp}", HelpName = "FILE" };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly Option<string?> topic = CommandRoot.TopicOption();
    private readonly TimeRangeOptions times = new("Use the module calls");
    private readonly KafkaTargetOptions kafka;

    public PastRecordOptions(Command command)
    {
        foreach (var option in (Option[])[records, times.Since, times.Until, topic, encoding]) command.Add(option);
        TableOptions.AddTo(command);
        kafka = new KafkaTargetOptions(command);
    }

    /// <summary>Returns true if the command line selects records.</summary>
    public bool IsGiven(ParseResult parse) => parse.GetValue(records) is [_, ..] || parse.GetValue(times.Since) is not null;

    /// <summary>Opens the records that the modules and their dependencies read.</summary>
    /// <exception cref="BadArgumentsException">A module is unknown, or the options select no records.</exception>
    public async Task<PastRecords> OpenAsync(ParseResult parse, IReadOnlyList<string> modules, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var nowMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        if (parse.GetValue(records) is [_, ..] files) return OpenFiles(parse, files, modules, nowMs, cancellation);
        if (!IsGiven(parse))
            throw new BadArgumentsException("Pass --records FILE to read a file, or --since TIME to read from Kafka, such as --since 30d.");
        if (Array.Find([topic, encoding], option => parse.GetValue(option) is not null) is { } fileOption)
            throw new BadArgumentsException($"{fileOption.Name} applies only to a file. Remove it, or add --records FILE.");

        using var target = await kafka.FindAsync(parse, "analytics-history", cancellation).ConfigureAwait(false);
        var range = times.Read(parse, target.Pipeline.TimeZone, nowMs);
        var source = new KafkaRecordSource(target, nowMs, parse.InvocationConfiguration.Error);
        var past = await source.OpenAsync(
            source.Select(modules), range.SinceMs!.Value, range.UntilMs, FrozenSet<string>.Empty, cancellation)
            .ConfigureAwait(false);
        return past with { IsCutOff = true };
    }

    private PastRecords OpenFiles(
        ParseResult parse, string[] files, IReadOnlyList<string> modules, long nowMs, CancellationToken cancellation)
    {
        var (pipeline, code) = kafka.LocalFiles(parse);
        PastRecords.RequireModules(pipeline, modules);
        var range = times.Read(parse, pipeline.TimeZone, nowMs);
        var past = FileRecordSource.Open(
            OfflineModules.Only(pipeline, modules), code, files,
            TableOptions.Read(parse, parse.GetValue(encoding), parse.GetValue(topic), cancellation));
        return past with
        {
            FromMs = range.SinceMs ?? past.FromMs,
            IsCutOff = range.UntilMs is not null,
            Lines = range.UntilMs is { } untilMs ? Before(past.Lines, untilMs) : past.Lines,
        };
    }

    /// <summary>
    /// Returns the lines before a time. A record behind the limit does not end the file, because its timestamp may be wrong.
    /// </summary>
    public static IEnumerable<RecordedLine> Before(IEnumerable<RecordedLine> lines, long untilMs)
    {
        var isBefore = true;
        foreach (var line in lines)
        {
            if (line is { IsRecord: true, TimestampMs: { } timestamp }) isBefore = RecordTimestamp.Read(timestamp) < untilMs;
            if (isBefore) yield return line;
        }
    }
}
