using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Distinguishes a silent topic from silent partitions of a keyed topic, over consecutive comparisons.</summary>
internal sealed class SilenceClassifier
{
    /// <summary>After an outage of the backend, the partitions resume one after the other. The topic stays silent meanwhile.</summary>
    public const long ResumptionMs = 10 * MinuteMs;

    private readonly Lock gate = new();
    private readonly Dictionary<string, long> lastWhollySilentMs = new(StringComparer.Ordinal);

    /// <summary>Returns the start of the silence of each silent topic, and the silent partitions of the other topics.</summary>
    public (Dictionary<string, long> Topics, HashSet<(string Topic, int Partition)> Partitions) Classify(
        FleetFreshness freshness, Func<string, bool> isKeyed)
    {
        Dictionary<string, long> topics = new(StringComparer.Ordinal);
        HashSet<(string, int)> partitions = [];
        lock (gate)
        {
            foreach (var topic in freshness.Silences.GroupBy(silence => silence.Topic))
            {
                var sinceMs = topic.Max(silence => silence.SinceMs);
                var isPartial = isKeyed(topic.Key) && HasRecordsSince(freshness, topic.Key, (sinceMs + freshness.AtMs) / 2);
                if (!isPartial) lastWhollySilentMs[topic.Key] = freshness.AtMs;
                if (lastWhollySilentMs.GetValueOrDefault(topic.Key) > freshness.AtMs - ResumptionMs) topics[topic.Key] = sinceMs;
                else partitions.UnionWith(topic.Select(silence => (silence.Topic, silence.Shard)));
            }
        }

        return (topics, partitions);
    }

    // It is not enough that a partition is not silent, because one with fewer than three chargers never is.
    private static bool HasRecordsSince(FleetFreshness freshness, string topic, long timeMs) =>
        freshness.Sources.Any(source => source.Topic == topic && source.NewestMs > timeMs);
}
