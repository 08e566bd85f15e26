using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>
/// Remembers the record sizes that the brokers have recently rejected, so that the next uploads are divided in advance. A rejection costs a new producer.
/// </summary>
internal sealed class RefusedSizes
{
    // An operator may raise a limit that the nodes cannot read.
    private const long KeptMs = 60_000;

    private readonly Dictionary<string, Refusal> byTopic = new(StringComparer.Ordinal);

    /// <param name="knownMax">The size that fits according to the known limits.</param>
    public void Add(string topic, int recordBytes, int knownMax, long nowMs)
    {
        var earlier = Find(topic, nowMs) ?? new Refusal(int.MaxValue, int.MaxValue, nowMs);
        byTopic[topic] = new Refusal(Math.Min(earlier.RecordBytes, recordBytes), Math.Min(earlier.PartBytes, NextTry(recordBytes, knownMax)), nowMs);
    }

    /// <summary>Returns true if a record of this size or a smaller one was rejected.</summary>
    public bool Covers(string topic, int recordBytes, long nowMs) => byTopic.Count > 0 && recordBytes >= Find(topic, nowMs)?.RecordBytes;

    /// <summary>Returns the size up to which the parts of an upload are filled.</summary>
    public int PartBytesMax(string topic, int knownMax, long nowMs) => Math.Min(knownMax, Find(topic, nowMs)?.PartBytes ?? int.MaxValue);

    // If the known limit does not explain a rejection, each further rejection halves the size, down to a single result.
    private static int NextTry(int recordBytes, int knownMax)
    {
        if (recordBytes > knownMax) return knownMax;
        return recordBytes > ShardSettings.BrokerDefaultBytes ? ShardSettings.BrokerDefaultBytes : recordBytes / 2;
    }

    // The clock may have been set back.
    private Refusal? Find(string topic, long nowMs) => byTopic.GetValueOrDefault(topic) is { } found && Math.Abs(nowMs - found.TimeMs) < KeptMs ? found : null;

    private sealed record Refusal(int RecordBytes, int PartBytes, long TimeMs);
}
