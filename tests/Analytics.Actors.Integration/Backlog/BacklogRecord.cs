using System.Text;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>A source record that is in Kafka before the first node starts.</summary>
internal sealed record BacklogRecord(string Topic, int Partition, long TimestampMs, string? Key, string Value)
{
    public const int Partitions = 6;

    /// <summary>Creates a record in the partition that Kafka's default partitioner selects.</summary>
    public static BacklogRecord Keyed(string topic, DateTimeOffset time, string key, string value) =>
        new(topic, Murmur2.Partition(Encoding.UTF8.GetBytes(key), Partitions), time.ToUnixTimeMilliseconds(), key, value);

    /// <summary>A recent midnight in UTC. Backlogs end near this time, so that their contents do not depend on the time of day.</summary>
    public static DateTimeOffset End { get; } = new(DateTime.UtcNow.AddHours(-3).Date, TimeSpan.Zero);
}
