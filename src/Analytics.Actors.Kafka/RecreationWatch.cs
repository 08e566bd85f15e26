using System.Collections.Concurrent;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Detects that a topic was deleted and re-created while a consumer reads it. If the new log is long enough, librdkafka (at least up to 2.16; see
/// rd_kafka_topic_metadata_update) continues at the old offset and silently skips the earlier records. It reports the new topic id only in its debug
/// log, before it fetches from the new log, so a caller that checks before each record detects the change in time. Brokers before Kafka 3.1 fetch by
/// topic name instead of id. With them, a new log that outgrows the old one within moments is not detected.
/// </summary>
internal sealed class RecreationWatch
{
    // Example: "Topic FEED changed id from ZDBbbO1tQmW2Bkn1PC8L6Q to kGvw0wuUQy6wGm3BbpOjmA".
    private const string Change = " changed id from ";
    private const string Topic = "Topic ";
    private const string To = " to ";

    // librdkafka forgets the id of a topic that is temporarily unknown, so the ids are kept here.
    private readonly ConcurrentDictionary<string, string> ids = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> recreated = new();

    /// <param name="configuration">The consumer's configuration, in which this constructor enables the metadata debug log.</param>
    public RecreationWatch(Dictionary<string, string> configuration, ClientLogger logger) => logger.Inspect(configuration, Inspect);

    /// <summary>Returns the next topic that was re-created since it was first read. Each re-creation is reported once.</summary>
    public bool TryTake([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out string? topic) => recreated.TryDequeue(out topic);

    /// <summary>Records the id of a topic. The first id belongs to the incarnation whose position has been or will be looked up.</summary>
    /// <param name="id">The id in Base64 without padding, as librdkafka logs it.</param>
    public void Observe(string topic, string id)
    {
        if (ids.GetOrAdd(topic, id) == id) return;
        ids[topic] = id;
        recreated.Enqueue(topic);
    }

    private void Inspect(string message)
    {
        var change = message.IndexOf(Change, StringComparison.Ordinal);
        var to = change < 0 ? -1 : message.IndexOf(To, change + Change.Length, StringComparison.Ordinal);
        var topic = change < 0 ? -1 : message.LastIndexOf(Topic, change, StringComparison.Ordinal);
        if (to < 0 || topic < 0) return;
        Observe(message[(topic + Topic.Length)..change], message[(to + To.Length)..].TrimEnd());
    }
}
