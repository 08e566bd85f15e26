using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Metrics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Receives the fetched records of one source partition and builds runs (consecutive records of one partition) from them on the consumer's thread.
/// </summary>
/// <param name="from">The first offset to read.</param>
/// <param name="fetched">Is notified of the fetched records.</param>
/// <param name="take">Receives the runs.</param>
/// <param name="lost">Is called if the offset is out of range or the topic was re-created.</param>
/// <param name="schemas">Decodes schema registry formats. Null if no registry is configured.</param>
/// <param name="wait">Is called with a schema to look up and the offset at which reading must then resume.</param>
/// <param name="move">Moves the partition to the other kind of consumer; see <see cref="IRecordSink.OnHandover"/>. Null if it stays.</param>
internal sealed class PartitionFeed(
    SourceOpening opening, long from, RunBuilder reader, Action<TopicPartition, IReadOnlyList<LogRecord>> fetched, Action<RoutedRun> take,
    Action<TopicPartition> lost, SchemaDecoder? schemas = null, Action<SchemaRequest, long>? wait = null, Action<long, bool>? move = null)
    : IRecordSink
{
    private readonly List<RoutedRun> runs = [];
    private long next = from;
    private bool? wantsHeaders;

    // While a schema lookup is pending, incoming records are dropped. They are fetched again afterwards.
    private bool isWaiting;

    public bool CanMove => move is not null;

    public bool WantsTraces => Traces.IsEnabled;

    /// <summary>True if a transform reads headers in any configuration version that applies from the first offset on.</summary>
    public bool WantsHeaders => wantsHeaders ??= opening.Rules.Rules.Any(rules => NeedsHeadersAt(Math.Max(rules.FromOffset, next)));

    public void OnRecords(RecordRun run)
    {
        if (isWaiting)
        {
            run.Release();
            return;
        }

        for (var index = 0; index < run.Headers?.Count; index++)
            if (NeedsHeadersAt(run.Records[index].Offset)) run.AttachHeaders(index);

        SchemaRequest? missing = null;
        var records = schemas?.Decode(run.Records, opening.Incarnation, offset => reader.SettingsAt(opening, offset), out missing) ?? run.Records;
        // The rest is fetched again. Its share of the buffer is released before the loop's thread receives the other records.
        if (records.Count < run.Records.Count) run.Records[^1].Chunk?.Release(run.Records.Count - records.Count);
        if (records.Count > 0)
        {
            fetched(run.Partition, records);
            var last = records[^1].Offset + 1;
            Read(records, last, Math.Max(last, run.End ?? last));
        }

        run.ReleaseList();
        isWaiting = missing is not null;
        if (missing is { } request) wait!(request, next);
    }

    public void OnSkipped(TopicPartition partition, long offset)
    {
        if (!isWaiting) Read([], offset, offset);
    }

    public void OnOutOfRange(TopicPartition partition, long position) => lost(partition);

    public void OnHandover(TopicPartition partition, long next, bool hasMore) => move!(next, hasMore);

    // The only reader of a keyed partition splits every record with the newest rules.
    private bool NeedsHeadersAt(long offset) =>
        reader.SettingsAt(opening, opening.Reader is null ? offset : long.MaxValue).Pipeline.Sources.GetValueOrDefault(opening.Partition.Topic)
            is { NeedsHeaders: true };

    private void Read(IReadOnlyList<LogRecord> records, long to, long end)
    {
        reader.Read(opening, next, records, to, end, runs);
        foreach (var run in runs) take(run);
        runs.Clear();
        next = Math.Max(next, to);
    }
}
