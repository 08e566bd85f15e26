using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Decides when a node leaves its shards to other nodes because it has lost the brokers, and when it returns. It leaves only if other nodes have been
/// connected for a while. So no node leaves during a total broker outage, or when some nodes reconnect earlier than others.
/// </summary>
/// <param name="withoutBrokers">Returns the time for which this node has been unable to use Kafka, or null before the first request.</param>
internal sealed class BrokerStandby(ClusterRegistrar registrar, Func<TimeSpan?> withoutBrokers, TimeProvider time)
{
    public static readonly TimeSpan MissedAfter = TimeSpan.FromSeconds(4), LostAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PeersConnectedFor = TimeSpan.FromSeconds(5);

    // Some faults, such as a path that drops large packets, show only while the node has shards. Each return then pauses them again.
    private static readonly TimeSpan RelapseWithin = TimeSpan.FromMinutes(1), FirstBackoff = TimeSpan.FromSeconds(30), BackoffMax = TimeSpan.FromMinutes(8);

    private long? othersHaveBrokersSince;
    private long? lostAt;
    private long? returnedAt;
    private TimeSpan backoff;

    /// <summary>True while the node waits before its next attempt, because it has lost the brokers again soon after its return.</summary>
    public bool IsBackingOff => lostAt is { } at && time.GetElapsedTime(at) < backoff && MembersWithBrokers().Any();

    /// <summary>Returns whether the node may join, and records its return if so.</summary>
    public bool TryReturn()
    {
        if (withoutBrokers() > MissedAfter || IsBackingOff) return false;
        if (lostAt is not null) returnedAt = time.GetTimestamp();
        lostAt = null;
        return true;
    }

    /// <summary>Publishes whether this member has brokers, and returns whether it must give up its shards.</summary>
    public async Task<bool> MustLeaveAsync(CancellationToken cancellation)
    {
        var silence = withoutBrokers();
        var hasBrokers = silence < MissedAfter;
        if (registrar.Member.HasBrokers != hasBrokers)
        {
            registrar.Member = registrar.Member with { HasBrokers = hasBrokers };
            registrar.Wake();
        }

        if (hasBrokers || !OthersHaveBrokers())
        {
            othersHaveBrokersSince = null;
            return false;
        }

        othersHaveBrokersSince ??= time.GetTimestamp();
        var isLongEnough = silence > LostAfter && time.GetElapsedTime(othersHaveBrokersSince.Value) >= PeersConnectedFor;
        if (!isLongEnough || !await ConfirmOthersAsync(cancellation).ConfigureAwait(false)) return false;
        RecordLoss();
        return true;
    }

    private void RecordLoss()
    {
        var isRelapse = returnedAt is { } at && time.GetElapsedTime(at) < RelapseWithin;
        backoff = isRelapse ? TimeSpan.FromTicks(Math.Clamp(2 * backoff.Ticks, FirstBackoff.Ticks, BackoffMax.Ticks)) : TimeSpan.Zero;
        lostAt = time.GetTimestamp();
        othersHaveBrokersSince = null;
    }

    private async Task<bool> ConfirmOthersAsync(CancellationToken cancellation)
    {
        try
        {
            await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
            return OthersHaveBrokers();
        }
        catch (StoreUnavailableException)
        {
            return false;
        }
    }

    private bool OthersHaveBrokers() => MembersWithBrokers().Any(member => member.Cluster == registrar.Member.Cluster);

    // Only a node that runs shards can take them over, and only its fetches show whether that would help.
    private IEnumerable<MemberEntry> MembersWithBrokers() => registrar.LiveOthers
        .Where(other => other.Roles.Contains(ClusterSystem.ShardRole) && other.Member.HasBrokers)
        .Select(other => other.Member);
}
