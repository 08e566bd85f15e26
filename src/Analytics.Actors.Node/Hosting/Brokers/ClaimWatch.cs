using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>
/// Finds clusters that use this node's group with another database, such as a restored copy or its original. A starting node waits for them to stop. A
/// running cluster only reports them, because it cannot know which of the two is meant to run.
/// </summary>
internal sealed class ClaimWatch(NodeContext context, string storeId, ClusterRegistrar registrar, PositionLookup lookup)
{
    // An unavailable group coordinator must not delay the opening of partitions.
    private static readonly TimeSpan CheckLimit = TimeSpan.FromSeconds(1);

    private readonly TimeProvider time = context.Dependencies.Time;
    private readonly string? storeFile = context.Options.Store.Path is { } path ? Path.GetFullPath(path) : null;
    private volatile Rival? rival;

    /// <summary>True if a recent check has found a foreign claim.</summary>
    public bool HasSeenRival => Recent is not null;

    /// <summary>Describes the other cluster that runs beside this one. Null if there is none.</summary>
    public string? Problem => Recent is { IsRefreshed: true } seen ? Describe(seen.Claim) : null;

    private Rival? Recent => rival is { } seen && time.GetElapsedTime(seen.SeenAt).TotalMilliseconds < seen.Claim.GoneAfterMs ? seen : null;

    public GroupClaim Own(long atMs, long everyMs) => new(storeId, context.Options.NodeId, atMs, everyMs) { Session = registrar.Session, File = storeFile };

    /// <summary>
    /// Refuses a first start if the group already has a SQLite store on this machine. A relative path names another file in another working directory,
    /// and the new store would skip the waiting records and lack all state.
    /// </summary>
    /// <exception cref="StoreRefusedException">The group's store is another file.</exception>
    public async Task RequireNoEarlierStoreAsync(IEnumerable<string> topics)
    {
        if (storeFile is null) return;
        var claims = await ReadAsync(topics, limit: null).ConfigureAwait(false);
        if (claims.FirstOrDefault(claim => claim.Store != storeId && claim.File != storeFile && File.Exists(claim.File)) is not { } earlier) return;
        throw new StoreRefusedException(
            $"The store {storeFile} is new, but group \"{context.Options.Group}\" has its state and positions in {earlier.File}. "
            + "Set store.path to that file. To start without its state, delete that file or choose another group.");
    }

    /// <summary>Returns why a starting node must wait, or null.</summary>
    /// <param name="predecessor">The row that this node's registration has replaced.</param>
    public async Task<string?> WhyWaitAsync(IEnumerable<string> topics, NodeRow? predecessor, CancellationToken cancellation)
    {
        var claims = await ReadAsync(topics, limit: null).ConfigureAwait(false);
        if (Foreign(claims, predecessor).Count == 0) return null;
        // The cached rows may be older than the claims.
        await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
        var others = Foreign(claims, predecessor);
        if (others.Count == 0) return null;
        var nodes = string.Join(", ", others.Select(other => other.Node).Distinct().Order(StringComparer.Ordinal));
        return $"Node {nodes} of group \"{context.Options.Group}\" uses a different database than this node. Configure the same store or a different group. "
            + "To test a restored copy, run \"analytics store switch-brokers --dry-run\" instead of a node. "
            + $"This node starts when the other node has stopped, or {others.Max(other => other.GoneAfterMs) / 1_000} s after it was killed.";
    }

    /// <summary>Reads the claims before this node overwrites them.</summary>
    public async Task CheckAsync(IEnumerable<string> topics)
    {
        var own = registrar.Rows.FirstOrDefault(row => row.Entry.Session == registrar.Session);
        var newest = Foreign(await ReadAsync(topics, CheckLimit).ConfigureAwait(false), own).MaxBy(claim => claim.AtMs);
        if (newest is null || newest == rival?.Claim) return;
        var wasReported = Problem is not null;
        // A single claim may be the last one of a cluster that was killed.
        rival = new Rival(newest, time.GetTimestamp(), IsRefreshed: HasSeenRival);
        if (!wasReported && Problem is { } problem) context.Observer.Warn(problem);
    }

    private async Task<IReadOnlyList<GroupClaim>> ReadAsync(IEnumerable<string> topics, TimeSpan? limit)
    {
        try
        {
            return await GroupClaim.ReadAsync(lookup, topics, limit).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException)
        {
            // If the group cannot be queried, no other node can have published a claim in it either.
            return [];
        }
    }

    private List<GroupClaim> Foreign(IReadOnlyList<GroupClaim> claims, NodeRow? rowOfThisId)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        return [.. claims.Where(claim => claim.Session != registrar.Session && claim.IsForeign(storeId, RowOf(claim.Node), nowMs))];

        NodeRow? RowOf(string node) => node == context.Options.NodeId ? rowOfThisId : registrar.Rows.FirstOrDefault(row => row.Entry.Node == node);
    }

    private string Describe(GroupClaim claim) =>
        $"Node {claim.Node} also runs group \"{context.Options.Group}\" on these brokers, but with a different database (store id {claim.Store}). "
        + "Both clusters upload every result. Stop the cluster that runs on a copy of the store.";

    private sealed record Rival(GroupClaim Claim, long SeenAt, bool IsRefreshed);
}
