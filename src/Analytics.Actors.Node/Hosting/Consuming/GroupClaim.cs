using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// The metadata that a cluster attaches to the offsets that it commits to its consumer group. It shows nodes with a different database that the group
/// is in use. Two databases in one group would both process every record.
/// </summary>
/// <param name="Store">The id of the cluster's store.</param>
/// <param name="AtMs">The commit time according to the node's clock.</param>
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

    public long GoneAfterMs => MaxMissed * EveryMs;

    public bool IsFresh(long nowMs) => Math.Abs(nowMs - AtMs) < GoneAfterMs;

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

    /// <summary>Returns the fresh claims of clusters that use a different store.</summary>
    public static async Task<IReadOnlyList<GroupClaim>> OthersAsync(
        PositionLookup lookup, IReadOnlyCollection<string> topics, Func<string, bool> isOurs, TimeProvider time)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        var metadata = await lookup.OffsetMetadataAsync([.. topics.Select(topic => new Core.TopicPartition(topic, 0))]).ConfigureAwait(false);
        return [.. metadata.Select(committed => committed.Note).Distinct().Select(Parse).OfType<GroupClaim>()
            .Where(claim => !isOurs(claim.Store) && claim.IsFresh(now))];
    }
}
