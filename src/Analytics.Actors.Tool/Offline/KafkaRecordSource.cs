using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Streams the past records that some modules need from Kafka, up to the end offsets at the time of opening.</summary>
/// <param name="nowMs">The current time. The records end there at the latest.</param>
/// <param name="error">Receives the warnings about missing records.</param>
internal sealed class KafkaRecordSource(KafkaTarget target, long nowMs, TextWriter error)
{
    private readonly HashSet<string> warned = [];

    /// <summary>The warnings that have been printed.</summary>
    public IReadOnlyCollection<string> Warnings => warned;

    /// <summary>Returns the pipeline in which only these modules and the dependencies that must run again are enabled.</summary>
    public PipelineConfiguration Select(IReadOnlyList<string> modules)
    {
        PastRecords.RequireModules(target.Pipeline, modules);
        // Nodes read some outputs back from Kafka, and name batches after those records. The recorded outputs reproduce these inputs and
        // ids.
        var pipeline = target.Pipeline;
        var repeated = OfflineModules.WithDependencies(pipeline, modules, topic => pipeline.IsLocalOutput(topic) || pipeline.IsItemTopic(topic));
        var all = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in pipeline.Modules) all.Add(name, module with { Enabled = repeated.Contains(name) });
        return OfflineModules.Only(pipeline with { Modules = all }, modules);
    }

    /// <param name="pipeline">The result of <see cref="Select"/>.</param>
    /// <param name="stateful">The modules that are known to keep private state. Their topics are read from the earliest offset.</param>
    /// <exception cref="BadArgumentsException">None of the topics exists.</exception>
    public async Task<PastRecords> OpenAsync(
        PipelineConfiguration pipeline, long sinceMs, long? untilMs, IReadOnlySet<string> stateful, CancellationToken cancellation)
    {
        var leads = KafkaLeadIn.Of(pipeline, stateful);
        using var log = new KafkaLog(target);
        var logs = await log.RangesAsync(leads.Keys, cancellation).ConfigureAwait(false);
        if (logs.Count == 0 && leads.Count > 0) throw target.NoTopic(leads.Keys.First(), []);
        foreach (var topic in leads.Keys.Except(logs.Select(range => range.Partition.Topic)))
            Warn($"Topic {topic} does not exist, or this user is not authorized to see it. The inputs have none of its data.");

        var trimmed = logs.Where(range => range.From > 0).ToList();
        foreach (var topic in trimmed.Zip(OldestTimes(trimmed, cancellation)).GroupBy(pair => pair.First.Partition.Topic))
            WarnOfRetention(topic.Key, leads[topic.Key], sinceMs, topic.Max(pair => pair.Second));
        foreach (var topic in logs.Select(range => range.Partition.Topic).Distinct())
        {
            var ageMs = nowMs - sinceMs + leads[topic].WindowMs;
            if (await log.CompactionWarningAsync(topic, ageMs, cancellation).ConfigureAwait(false) is { } warning) Warn(warning);
        }

        List<OffsetRange> ranges = [];
        HashSet<string> shortened = [];
        foreach (var range in logs)
        {
            var from = sinceMs - leads[range.Partition.Topic].ReadMs is { } startMs and > 0
                ? await log.OffsetAtAsync(range, startMs, cancellation).ConfigureAwait(false)
                : range.From;
            if (from > range.From) shortened.Add(range.Partition.Topic);
            if (from < range.End) ranges.Add(range with { From = from });
        }

        var next = new long[ranges.Count];
        var total = ranges.Sum(range => range.End - range.From);
        var lookups = ranges.FindAll(range => pipeline.LookupSources.Contains(range.Partition.Topic));
        var entries = lookups.Count == 0 ? [] : Lines(pipeline, lookups, null, new long[lookups.Count], cancellation);
        var lines = Lines(pipeline, ranges, untilMs, next, cancellation, order => order.CheckTables(shortened, sinceMs));
        return new PastRecords(pipeline, target.Code, lines)
        {
            LookupRecords = RecordedLine.LookupRecords(pipeline, entries),
            FromMs = sinceMs,
            Progress = () => total == 0 ? null : (double)next.Sum() / total,
            ReopenAsync = found => OpenAsync(pipeline, sinceMs, untilMs, found, cancellation),
        };
    }

    /// <summary>Opens one topic from its oldest records, for a run without modules.</summary>
    /// <returns>The records, and the time before which retention may have removed records. That time is null if the topic is
    /// complete.</returns>
    /// <exception cref="BadArgumentsException">The topic does not exist.</exception>
    public async Task<(PastRecords Records, long? KeptFromMs)> OpenTopicAsync(
        PipelineConfiguration pipeline, string topic, long? untilMs, CancellationToken cancellation)
    {
        using var log = new KafkaLog(target);
        var logs = await log.RangesAsync([topic], cancellation).ConfigureAwait(false);
        if (logs.Count == 0) throw target.NoTopic(topic, []);
        if (await log.CompactionWarningAsync(topic, null, cancellation).ConfigureAwait(false) is { } warning) Warn(warning);
        var keptFromMs = OldestTimes([.. logs.Where(range => range.From > 0)], cancellation).Max(timeMs => (long?)timeMs);
        List<OffsetRange> ranges = [.. logs.Where(range => range.From < range.End)];
        var next = new long[ranges.Count];
        var total = ranges.Sum(range => range.End - range.From);
        var lines = Lines(pipeline, ranges, untilMs, next, cancellation);
        return (new PastRecords(
            pipeline, target.Code, lines) { Progress = () => total == 0 ? null : (double)next.Sum() / total }, keptFromMs);
    }

    /// <summary>Returns all records of a lookup's topic, or none if the topic does not exist. Compaction is normal for such a topic.</summary>
    public async Task<IEnumerable<RecordedLine>> ReadEntriesAsync(PipelineConfiguration pipeline, string topic, CancellationToken cancellation)
    {
        using var log = new KafkaLog(target);
        var ranges = (await log.RangesAsync([topic], cancellation).ConfigureAwait(false)).Where(range => range.From < range.End).ToList();
        return ranges.Count == 0 ? [] : Lines(pipeline, ranges, null, new long[ranges.Count], cancellation);
    }

    // If a log is empty or its oldest record has no timestamp, retention may have removed records of any age.
    private List<long> OldestTimes(List<OffsetRange> logs, CancellationToken cancellation)
    {
        if (logs.Count == 0) return [];
        using var reader = KafkaLog.Reader(target, logs, cancellation, bufferBytes: 0);
        return [.. Enumerable.Range(0, logs.Count)
            .Select(range => reader.Peek(range)?.Record.TimestampMs is { } timestamp and >= 0 ? RecordTimestamp.Read(timestamp) : nowMs)];
    }

    private void WarnOfRetention(string topic, LeadIn lead, long sinceMs, long keptFromMs)
    {
        var removed = $"Retention has removed records of {topic} from before {RecordTimestamp.Format(keptFromMs)}.";
        if (lead.WindowMs is not { } windowMs)
        {
            Warn($"{removed} Its window has no time limit, so the inputs lack the values that were not sent again since then.");
        }
        else if (keptFromMs > sinceMs - windowMs)
        {
            Warn($"{removed} {(windowMs > 0 ? $"Its window needs {DurationText.Of(windowMs)} of history, so inputs" : "Inputs")} "
                + $"before {RecordTimestamp.Format(keptFromMs + windowMs)} may be incomplete or missing.");
        }
    }

    private void Warn(string text)
    {
        if (warned.Add(text)) error.WriteLine($"Warning: {text}");
    }

    private IEnumerable<RecordedLine> Lines(
        PipelineConfiguration pipeline, List<OffsetRange> ranges, long? untilMs, long[] read, CancellationToken cancellation,
        Action<KafkaOrderWarnings>? start = null)
    {
        // The merge breaks ties by the order of the ranges.
        ranges = [.. ranges.OrderBy(range => (pipeline.Groups.RankOf(range.Partition.Topic), range.Partition.Partition))];
        using var reader = KafkaLog.Reader(target, ranges, cancellation);
        using var schemas = SchemaDecoder.For(target.Kafka, null, Warn, TimeProvider.System);
        var settings = new ShardSettings { Pipeline = pipeline, Group = target.Group, ShardCount = 1, StoreId = "" };
        var order = new KafkaOrderWarnings(pipeline, ranges, reader, Warn);
        start?.Invoke(order);
        var times = ranges.ConvertAll(range => new ArrivalTimes(pipeline.HasEstimatedOrder(range.Partition.Topic)));
        long? lastMs = null;
        foreach (var (fetched, range, clockMs) in KafkaMerge.Read(reader, times, nowMs))
        {
            if (clockMs >= untilMs)
            {
                order.CheckRest(untilMs.Value);
                break;
            }

            order.Check(fetched.Record, clockMs);
            read[range] = fetched.Record.Offset + 1 - ranges[range].From;
            if (IsSkipped(pipeline, fetched)) continue;
            var record = schemas is null ? fetched.Record : Decode(schemas, fetched.Record, settings);
            lastMs = clockMs;
            yield return new RecordedLine(0, record.Partition.Topic, record.HasValue ? record.Value.ToArray() : null)
            {
                Partition = record.Partition.Partition, Offset = target.OffsetShift + record.Offset, Key = record.Key?.ToArray(),
                TimestampMs = record.TimestampMs,
                ClockMs = clockMs, Origin = record.Origin, Headers = fetched.Headers, Encoded = record.Encoded,
            };
        }

        // The timers of a node also fire while no records arrive.
        if (Math.Min(untilMs ?? nowMs, nowMs) - lastMs is { } restMs and > 0)
            yield return new RecordedLine(0, null, null) { AdvanceMs = restMs };
    }

    // The run computes the results of an enabled module itself, so it takes only the records of other producers from that module's output
    // topic.
    private bool IsSkipped(PipelineConfiguration pipeline, FetchedRecord fetched) =>
        RecordHeader.Mark(fetched.Record, fetched.Headers).IsRecomputed
        || (pipeline.Topics.GetValueOrDefault(fetched.Record.Partition.Topic) is { OutputOf: { } module }
            && pipeline.Modules[module].Enabled
            && Origin.TryParse(fetched.Record.Origin, out var origin) && origin.Store == (target.StoreId ?? origin.Store));

    private static LogRecord Decode(SchemaDecoder schemas, LogRecord record, ShardSettings settings)
    {
        while (true)
        {
            var decoded = schemas.Decode([record], 0, _ => settings, out var missing);
            if (missing is not { } request) return decoded[0];
            schemas.LearnAsync(request).GetAwaiter().GetResult();
        }
    }
}
