using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Storage;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// One assignment of a source partition to a consumer. It builds runs (consecutive records of one partition) from the fetched records on the consumer's
/// thread, and passes them to the fetch hub. The consumer reports offsets of the brokers, and everything after this class has stored offsets.
/// </summary>
/// <param name="take">Receives the runs.</param>
/// <param name="schemas">Decodes schema registry formats. Null if no registry is configured.</param>
internal sealed class PartitionFeed(
    ReadSource request, SourceConsumers.Fetcher fetcher, SourceConsumers owner, Action<RunFetched> take, SchemaDecoder? schemas) : IRecordSink
{
    private readonly SourceOpening opening = request.Opening;
    private readonly List<RoutedRun> runs = [];
    private long next = request.From;
    private bool? wantsHeaders;

    // While a schema lookup is pending, incoming records are dropped. They are fetched again afterwards.
    private bool isWaiting;

    public ReadSource Request => request;
    public SourceConsumers.Fetcher Fetcher => fetcher;
    public bool IsPaused { get; set; }

    /// <summary>Whether this assignment was superseded. Records that still arrive for it are dropped.</summary>
    public bool IsOver { get; set; }

    public bool CanMove => request.Stream == FetchStream.Front;

    public bool WantsTraces => Activities.IsEnabled;

    /// <summary>True if a transform reads headers in any configuration version that applies from the first offset on.</summary>
    public bool WantsHeaders => wantsHeaders ??= opening.Rules.Rules.Any(rules => NeedsHeadersAt(Math.Max(rules.FromOffset, next)));

    // The position may lie in a gap of the numbering, and no record may follow for a long time.
    public void OnAssigned() => OnSkipped(opening.Partition, opening.Numbering.BrokerPosition(next));

    public void OnRecords(RecordRun run)
    {
        if (isWaiting)
        {
            run.Release();
            return;
        }

        var numbering = opening.Numbering;
        var fetchedTo = numbering.StoredPosition(run.Records[^1].Offset + 1);
        if (numbering.Shift > 0) run.Renumber(numbering, fetcher.Runs.SettingsAt(opening, next).ShardCount);
        for (var index = 0; index < run.Headers?.Count; index++)
            if (NeedsHeadersAt(run.Records[index].Offset)) run.AttachHeaders(index);

        SchemaRequest? missing = null;
        var records = schemas?.Decode(run.Records, opening.Incarnation, offset => fetcher.Runs.SettingsAt(opening, offset), out missing) ?? run.Records;
        // The rest is fetched again. Its share of the buffer is released before the loop's thread receives the other records.
        if (records.Count < run.Records.Count) run.Records[^1].Chunk?.Release(run.Records.Count - records.Count);
        if (records.Count > 0) owner.Count(this, records);
        var to = records.Count < run.Records.Count ? run.Records[records.Count].Offset : fetchedTo;
        var hasProgressed = records.Count > 0 || missing is null;
        if (hasProgressed) Read(records, to, Math.Max(to, numbering.Shift + run.End ?? to));
        run.ReleaseList();
        isWaiting = missing is not null;
        if (missing is { } schema) _ = owner.AwaitSchemaAsync(this, schema, next);
    }

    public void OnSkipped(TopicPartition partition, long offset)
    {
        var to = opening.Numbering.StoredPosition(offset);
        if (!isWaiting && to > next) Read([], to, to);
    }

    public void OnOutOfRange(TopicPartition partition, long position) => owner.Reopen(partition);

    public void OnHandover(TopicPartition partition, long next, bool hasMore) =>
        owner.Move(this, opening.Numbering.StoredPosition(next), hasMore);

    // The only reader of a keyed partition splits every record with the newest rules.
    private bool NeedsHeadersAt(long offset) =>
        fetcher.Runs.SettingsAt(opening, opening.Reader is null ? offset : long.MaxValue).Pipeline.Sources.GetValueOrDefault(opening.Partition.Topic)
            is { NeedsHeaders: true };

    private void Read(IReadOnlyList<LogRecord> records, long to, long end)
    {
        fetcher.Runs.Read(opening, next, records, to, end, runs);
        foreach (var run in runs)
        {
            if (IsOver)
            {
                run.Release();
                continue;
            }

            CrashPoint.Reached(CrashPoint.SourceRead);
            take(new RunFetched(run, request.Stream));
        }

        runs.Clear();
        next = Math.Max(next, to);
    }
}
