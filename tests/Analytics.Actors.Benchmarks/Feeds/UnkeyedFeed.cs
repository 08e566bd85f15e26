using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>Feeds the mixed workload, not keyed by station, through the production reader and the shards in repeated rounds.</summary>
internal sealed class UnkeyedFeed
{
    // The typical number of records per fetch.
    private const int FetchRecords = 200;

    private readonly List<WorkloadRecord> records;
    private readonly Dictionary<TopicPartition, List<LogRecord>> fetched = [];
    private readonly Dictionary<TopicPartition, long> ends = [];
    private readonly SteppedClock clock;
    private readonly CoreDriver core;
    private readonly long roundMs;
    private int next;
    private long laterMs;

    public UnkeyedFeed(Workload workload, int round)
    {
        records = [.. Enumerable.Range(0, round).Select(number => workload.At(number))];
        roundMs = workload.At(round).TimestampMs - records[0].TimestampMs;
        // The clock follows the records. If it were far ahead of them, they would exceed their topic's TTL.
        clock = new SteppedClock(records[0].TimestampMs, recordsPerMs: round / (double)roundMs);
        core = new CoreDriver(workload.Configuration(keyed: false), clock.NowMs, new CoreDriverOptions());
    }

    public int Read(int count)
    {
        for (var read = 0; read < count; read++)
        {
            var record = records[next];
            var partition = new TopicPartition(record.Topic, 0);
            var offset = ends.GetValueOrDefault(partition);
            ends[partition] = offset + 1;
            if (!fetched.TryGetValue(partition, out var together)) fetched.Add(partition, together = []);
            together.Add(new LogRecord(partition, offset, record.TimestampMs + laterMs, record.Value));
            if (++next == records.Count)
            {
                next = 0;
                laterMs += roundMs;
            }

            clock.Count++;
            if (read % FetchRecords == FetchRecords - 1 || read == count - 1) Flush();
        }

        core.Settle(clock.NowMs);
        return count;
    }

    private void Flush()
    {
        foreach (var (partition, together) in fetched)
        {
            if (together.Count > 0) core.Read(partition, together, clock.NowMs);
            together.Clear();
        }
    }
}
