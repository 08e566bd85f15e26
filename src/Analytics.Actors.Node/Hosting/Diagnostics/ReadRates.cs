using System.Collections.Concurrent;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Tracks the timestamp of the latest record of each source partition, and its record rate over the last ten seconds.</summary>
internal sealed class ReadRates(TimeProvider time)
{
    private const int Seconds = 10;

    private readonly ConcurrentDictionary<TopicPartition, Meter> meters = new();
    private readonly long begun = time.GetTimestamp();

    /// <summary>Records a number of fetched records and the timestamp of the last one in ms.</summary>
    public void Fetched(TopicPartition partition, int count, long lastTimestampMs)
    {
        var meter = meters.GetOrAdd(partition, static _ => new Meter());
        lock (meter)
        {
            var slot = meter.Of(Second());
            meter.Counts[slot] += count;
            meter.LastTimestampMs = lastTimestampMs;
        }
    }

    /// <summary>Returns the last record's timestamp in ms and the records per second. The timestamp is null if this process has read no record.</summary>
    public (long? LastRecordMs, double PerSecond) Read(TopicPartition partition)
    {
        if (!meters.TryGetValue(partition, out var meter)) return (null, 0);
        lock (meter)
        {
            meter.Of(Second());
            var elapsed = Math.Clamp(time.GetElapsedTime(begun).TotalSeconds, 1, Seconds);
            return (meter.LastTimestampMs, meter.Counts.Sum() / elapsed);
        }
    }

    private long Second() => (long)time.GetElapsedTime(begun).TotalSeconds;

    private sealed class Meter
    {
        private long newest;

        public long[] Counts { get; } = new long[Seconds];
        public long LastTimestampMs { get; set; }

        /// <summary>Returns the slot of a second, and resets the slots of the seconds that have passed since the newest one.</summary>
        public int Of(long second)
        {
            for (var passed = Math.Max(newest + 1, second - Seconds + 1); passed <= second; passed++) Counts[passed % Seconds] = 0;
            newest = Math.Max(newest, second);
            return (int)(second % Seconds);
        }
    }
}
