using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// The metadata that a cluster attaches to the offsets that it commits to its consumer group. It shows nodes with a different database that the group
/// is in use. Two databases in one group would both process every record.
/// </summary>
/// <param name="Store">The id of the cluster's store.</param>
/// <param name="AtMs">The commit time according to the node's clock, or 0 after a graceful stop.</param>
/// <param name="EveryMs">The interval at which the metadata is refreshed.</param>
internal sealed record GroupClaim(string Store, string Node, long AtMs, long EveryMs)
{
    // The number of missed commits after which a cluster is considered gone.
    private const int MaxMissed = 3;

    /// <summary>The maximum refresh interval. With a longer interval, the claim of a killed cluster would block other clusters for too long.</summary>
    public static TimeSpan IntervalMax { get; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The cluster id of the embedded broker to whose logs the offsets belong, or null for other brokers. A node that has not yet noticed a restart
    /// commits the offsets of the lost logs to the new broker.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cluster { get; init; }

    /// <summary>The session of the node's process. Releases before 0.10 do not write it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Session { get; init; }

    /// <summary>The full path of the cluster's store, if that is a SQLite file.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? File { get; init; }

    /// <summary>What the store adds to the offsets of the brokers. Commands that read Kafka without the store need it for batch ids.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Shift { get; init; }

    [JsonIgnore]
    public long GoneAfterMs => MaxMissed * EveryMs;

    public bool IsFresh(long nowMs) => Math.Abs(nowMs - AtMs) < GoneAfterMs;

    /// <summary>
    /// Returns true if the claim is fresh and its node writes to another database. A copy of a database can have the same id as its original, but it
    /// does not get the heartbeats of the original's nodes.
    /// </summary>
    /// <param name="row">The row of the claim's node in this store, or null if it has none.</param>
    public bool IsForeign(string storeId, NodeRow? row, long nowMs)
    {
        if (!IsFresh(nowMs)) return false;
        if (Store != storeId || row is null) return true;
        var isSameProcess = Session is null || Session == row.Entry.Session;
        var hasHeartbeatsUntilClaim = row.AgeMs <= Math.Max(0, nowMs - AtMs) + NodeRow.VanishedAfterMs;
        var isOfPredecessor = AtMs <= row.Entry.StartedMs;
        return !(isSameProcess && hasHeartbeatsUntilClaim) && !isOfPredecessor;
    }

    public override string ToString() => JsonSerializer.Serialize(this);

    /// <summary>Parses offset metadata. Returns null if it is not a claim, for example because another application wrote it.</summary>
    public static GroupClaim? Parse(string text)
    {
        try
        {
            return JsonSerializer.Deserialize<GroupClaim>(text) is { Store: not null, Node: not null } claim ? claim : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns the distinct claims in the first partitions of the topics.</summary>
    public static async Task<IReadOnlyList<GroupClaim>> ReadAsync(PositionLookup lookup, IEnumerable<string> topics, TimeSpan? limit = null)
    {
        var metadata = await lookup.OffsetMetadataAsync([.. topics.Select(topic => new Core.TopicPartition(topic, 0))], limit).ConfigureAwait(false);
        return [.. metadata.Select(committed => committed.Note).Distinct().Select(Parse).OfType<GroupClaim>()];
    }
}
