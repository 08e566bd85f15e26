using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>The operations of the result history that can fail independently.</summary>
internal enum HistoryOperation { Start, Read, Store, Retention }

/// <summary>Tracks the lag and the current problems of the result history on this node, for health, metrics and the log. Thread-safe.</summary>
internal sealed class FeedStatus(HistoryMetrics metrics, ILogger logger, TimeProvider time)
{
    /// <summary>The lag from which the node's health is degraded.</summary>
    public static readonly TimeSpan LagLimit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(5);

    private readonly Lock gate = new();
    private readonly Dictionary<TopicPartition, Progress> partitions = [];
    private readonly SortedDictionary<HistoryOperation, (string Text, long LoggedAt)> problems = [];

    public HistoryMetrics Metrics => metrics;

    /// <summary>The lag of each output topic. The list is empty unless this node feeds the history.</summary>
    public IReadOnlyList<HistoryLag> Lag()
    {
        var nowMs = NowMs;
        lock (gate)
        {
            return [.. partitions.GroupBy(pair => pair.Key.Topic, pair => pair.Value).OrderBy(topic => topic.Key, StringComparer.Ordinal).Select(
                topic => new HistoryLag(
                    topic.Key, topic.Sum(one => Math.Max(0, one.End - one.Stored)),
                    topic.Max(one => one.End > one.Stored ? Math.Max(0, nowMs - (one.WaitingSinceMs ?? nowMs)) : 0) / 1000.0))];
        }
    }

    /// <summary>The reasons why the history needs an operator's attention.</summary>
    public IReadOnlyList<string> Problems()
    {
        var late = Lag().Where(lag => lag.Seconds >= LagLimit.TotalSeconds).Select(lag => string.Create(
            CultureInfo.InvariantCulture,
            $"The result history is {lag.Seconds:0} s behind topic {lag.Topic}. Records that are not stored yet: {lag.Records}."));
        lock (gate) return [.. problems.Values.Select(problem => problem.Text), .. late];
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Sets the partitions to read and their end offsets. A null end keeps the last known value.</summary>
    public void SetEnds(IReadOnlyDictionary<TopicPartition, long?> ends)
    {
        lock (gate)
        {
            foreach (var gone in partitions.Keys.Except(ends.Keys).ToList()) partitions.Remove(gone);
            foreach (var (partition, end) in ends)
            {
                if (end is not { } known) continue;
                // Until the journal has supplied the offset, the lag counts the records since this first lookup. That is a lower bound.
                if (!partitions.TryGetValue(partition, out var progress)) partitions[partition] = progress = new Progress { Stored = known };
                progress.End = known;
                progress.WaitingSinceMs = progress.End > progress.Stored ? progress.WaitingSinceMs ?? NowMs : null;
            }
        }
    }

    /// <summary>Reports that the history is storing records up to <paramref name="next"/>, of which the oldest has this timestamp.</summary>
    public void Storing(TopicPartition partition, long next, long oldestMs)
    {
        lock (gate)
        {
            if (!partitions.TryGetValue(partition, out var progress)) return;
            progress.End = Math.Max(progress.End, next);
            if (oldestMs > 0) progress.WaitingSinceMs = oldestMs;
        }
    }

    /// <summary>Reports that no record before <paramref name="next"/> remains to be stored.</summary>
    public void Stored(TopicPartition partition, long next)
    {
        lock (gate)
        {
            if (!partitions.TryGetValue(partition, out var progress)) return;
            progress.Stored = next;
            progress.WaitingSinceMs = progress.End > next ? progress.WaitingSinceMs ?? NowMs : null;
        }
    }

    /// <summary>Counts a failure that needs no report of its own.</summary>
    public void Count(HistoryOperation operation) => metrics.Failed(operation.ToString().ToLowerInvariant());

    /// <summary>Counts a failure, and reports it in the health until <see cref="Succeeded"/> is called for the same operation.</summary>
    public void Failed(HistoryOperation operation, string problem)
    {
        Count(operation);
        bool isLogged;
        lock (gate)
        {
            isLogged = !problems.TryGetValue(operation, out var known) || time.GetElapsedTime(known.LoggedAt) >= LogInterval;
            problems[operation] = (problem, isLogged ? time.GetTimestamp() : known.LoggedAt);
        }

        if (isLogged) logger.HistoryFailed(problem);
    }

    public void Succeeded(HistoryOperation operation)
    {
        lock (gate)
        {
            if (!problems.Remove(operation) || problems.Count > 0) return;
        }

        logger.HistoryRecovered();
    }

    /// <summary>Forgets the lag and the problems, because this node no longer feeds the history.</summary>
    public void Clear()
    {
        lock (gate)
        {
            partitions.Clear();
            problems.Clear();
        }
    }

    /// <summary>The offsets of one partition.</summary>
    private sealed class Progress
    {
        public long Stored { get; set; }
        public long End { get; set; }

        /// <summary>The timestamp of the oldest record that is not stored, or the time at which the lag was first seen.</summary>
        public long? WaitingSinceMs { get; set; }
    }
}
