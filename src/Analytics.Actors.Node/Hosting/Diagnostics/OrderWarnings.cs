using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>
/// Counts and logs the exceptions to the timestamp order. Every shard reports the same cause, so the log has one entry per topic or input and interval.
/// The shard executors call the methods concurrently.
/// </summary>
internal sealed class OrderWarnings(ILogger logger, NodeMetrics metrics, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    // An import or a producer's wrong clock is no failure, and can last for days.
    private static readonly TimeSpan OutOfOrderInterval = TimeSpan.FromHours(1);

    private readonly Lock gate = new();
    private readonly Dictionary<(string Event, string Subject), long> loggedAt = [];

    public void Add(RecordsOutOfOrder records)
    {
        var (topic, partition) = records.Partition;
        metrics.RecordsOutOfOrder(topic, records.Count);
        if (TryBeginInterval(nameof(RecordsOutOfOrder), topic, OutOfOrderInterval)) logger.RecordsOutOfOrder(topic, partition);
    }

    public void Add(TableAfterHistory late)
    {
        if (TryBeginInterval(nameof(TableAfterHistory), late.Table, Interval)) logger.TableAfterHistory(late.Table, late.Topic);
    }

    public void Add(ResultsNotAwaited results)
    {
        metrics.ResultsNotAwaited(results.Count);
        var topics = string.Join(", ", results.Topics);
        if (TryBeginInterval(nameof(ResultsNotAwaited), topics, Interval)) logger.ResultsNotAwaited(topics);
    }

    public void Add(InputStalled stalled)
    {
        if (TryBeginInterval(nameof(InputStalled), stalled.Input, Interval)) logger.InputStalled(stalled.Input);
    }

    private bool TryBeginInterval(string name, string subject, TimeSpan interval)
    {
        lock (gate)
        {
            if (loggedAt.TryGetValue((name, subject), out var last) && time.GetElapsedTime(last) < interval) return false;
            loggedAt[(name, subject)] = time.GetTimestamp();
            return true;
        }
    }
}
