using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage;

/// <summary>
/// Keeps this release from opening a store that a node before release 0.10 uses. Such a node would ignore formats that this release always writes.
/// </summary>
/// <remarks>After a database outage, the heartbeats of all nodes are old. A node therefore counts as stopped only after this process has reached the
/// database for a while without seeing a heartbeat of it.</remarks>
internal sealed class EarlierNodes
{
    /// <summary>The time for which a silent node is watched before it counts as stopped.</summary>
    public const long SilenceMs = 15_000;

    /// <summary>A node that has been silent for this long is declared down without being watched.</summary>
    public const long GoneAfterMs = 60 * 60 * 1_000;

    /// <summary>After a longer pause between two checks, the database may have been unreachable.</summary>
    public const long CheckPauseMaxMs = 10_000;

    /// <summary>Who has declared a node down, as the cluster's events name it.</summary>
    public const string Author = "upgrade";

    private const string DownReason = "its heartbeats had stopped, and its release is older than 0.10";

    private static readonly Version OldestPeer = new(0, 10);

    private long watchedSinceMs, checkedMs;

    /// <summary>Call this under the schema lock and before the migration, which would keep the earlier nodes from starting again.</summary>
    /// <param name="version">The schema version of the store.</param>
    /// <exception cref="MigrationBlockedException">An earlier node may be running.</exception>
    public async ValueTask RequireStoppedAsync(StoreSession session, int version)
    {
        if (version < Migrations.ClusterNodes) return;
        var expected = await session.ReadAsync(
            $"SELECT node, seen_ms, {session.NowMs}, session, version FROM cluster_node WHERE {NodeQueries.IsExpected} ORDER BY node",
            row => (Name: row.Text(0), SeenMs: row.Integer(1), NowMs: row.Integer(2), Session: row.Text(3), Version: row.Text(4))).ConfigureAwait(false);
        var nodes = expected.Where(node => IsEarlier(node.Version)).ToList();
        if (nodes.Count == 0) return;

        var running = nodes.Where(node => MayBeRunning(node.SeenMs, node.NowMs)).Select(node => node.Name).ToList();
        if (running.Count > 0) throw StoreChecks.EarlierNodesRun(session.Location, running);

        // A node that is only paused stops when it reads its row. The condition spares a successor that has just registered with the same id.
        List<string> declared = [];
        foreach (var node in nodes)
        {
            declared.AddRange(await session.ReadAsync(
                $"UPDATE cluster_node SET state = {(int)NodeState.Down} WHERE node = $1 AND session = $2 RETURNING node",
                row => row.Text(0), node.Name, node.Session).ConfigureAwait(false));
        }

        NodeQueries.Append(session, declared.ConvertAll(node => new ClusterEvent("down", node, null, null, Author, DownReason)));
    }

    /// <summary>Records a check, and judges a node by its last heartbeat. Both times come from the database's clock.</summary>
    public bool MayBeRunning(long seenMs, long nowMs)
    {
        var wasInterrupted = Math.Abs(nowMs - checkedMs) > CheckPauseMaxMs;
        if (wasInterrupted) watchedSinceMs = nowMs;
        checkedMs = nowMs;
        if (nowMs - seenMs > GoneAfterMs) return false;
        var watchedSilenceMs = nowMs - Math.Max(seenMs, watchedSinceMs);
        return watchedSilenceMs < SilenceMs;
    }

    private static bool IsEarlier(string version) => Version.TryParse(version.Split('-', '+')[0], out var release) && release < OldestPeer;
}
