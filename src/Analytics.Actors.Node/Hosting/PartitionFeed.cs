using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Metrics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting;

/// <summary>One source partition as a consumer brings it: takes its records apart, on the consumer's thread, and hands runs on.</summary>
/// <param name="from">Where reading begins.</param>
/// <param name="fetched">Hears of what was fetched.</param>
/// <param name="take">Takes the runs.</param>
/// <param name="lost">The position is outside the log, or the topic was made anew.</param>
/// <param name="schemas">Reads what a schema registry describes; null where none is named.</param>
/// <param name="wait">Reading is to go on at this offset when the registry has told this schema.</param>
internal sealed class PartitionFeed(
    SourceOpening opening, long from, RunBuilder reader, Action<RecordRun> fetched, Action<RoutedRun> take, Action<TopicPartition> lost,
    SchemaRegistry? schemas = null, Action<int, long>? wait = null) : IRecordSink
{
    private readonly List<RoutedRun> runs = [];
    private long next = from;

    // What comes now is read again from there on.
    private bool isWaiting;

    public bool WantsTraces => Traces.AreWanted;

    public void OnRecords(RecordRun run)
    {
        var schema = 0;
        var records = isWaiting ? null : schemas is null ? run.Records : schemas.Read(run.Records, out schema);
        if (records is null)
        {
            run.Release();
            if (!isWaiting) wait!(schema, next);
            isWaiting = true;
            return;
        }

        fetched(run);
        var last = records[^1].Offset + 1;
        Read(records, last, Math.Max(last, run.End ?? last));
        run.ReleaseList();
    }

    public void OnPassed(TopicPartition partition, long offset)
    {
        if (!isWaiting) Read([], offset, offset);
    }

    public void OnOutOfRange(TopicPartition partition, long position) => lost(partition);

    private void Read(IReadOnlyList<LogRecord> records, long to, long end)
    {
        reader.Read(opening, next, records, to, end, runs);
        foreach (var run in runs) take(run);
        runs.Clear();
        next = Math.Max(next, to);
    }
}
