using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// The checks and error messages that all databases share when they reject a store, such as for a newer schema, another shard count or another group.
/// Each message says how to fix the problem.
/// </summary>
internal static class StoreChecks
{
    /// <param name="database">The name of the database in messages: a path, or a name and a host.</param>
    /// <param name="version">The number of the last applied migration. The next parameters give its name and the binary that applied it.</param>
    public static void RequireKnownVersion(string database, long version, string? name, string? by)
    {
        if (version <= Migrations.Latest) return;
        throw new StoreRefusedException(
            $"Cannot open {database}: it has schema version {version} ('{name}', applied by {by}), but "
            + $"{Migrations.Binary} supports versions up to {Migrations.Latest}. Use {by} or later.");
    }

    /// <param name="nodes">The names of the running nodes of an earlier release.</param>
    public static MigrationBlockedException EarlierNodesRun(string database, IReadOnlyList<string> nodes) => new(
        $"Nodes of an earlier release ({string.Join(", ", nodes)}) are using {database}. {Migrations.Binary} cannot run together with a release before 0.10. "
        + $"Upgrade them to 0.10 first, or stop them. This node starts after they have stopped, or {EarlierNodes.SilenceMs / 1_000} s after they were killed.");

    /// <param name="blocker">The sessions that use a table of the migration.</param>
    public static MigrationBlockedException TablesInUse(string database, string blocker) => new(
        $"Cannot migrate {database} to schema version {Migrations.Latest} yet: {blocker}. Running nodes are not affected. "
        + "Wait for the transaction to end, or end it.");

    public static MigrationBlockedException SchemaLocked(string database) => new(
        $"Another node or a store command is migrating or changing {database}. This takes longer for a large store. Wait until it has finished.");

    public static void RequireSamePins(string database, string pinnedGroup, long pinnedShardCount, string group, int shardCount)
    {
        if (pinnedGroup != group)
        {
            throw new StoreRefusedException(
                $"Cannot open {database} for the group '{group}': it belongs to the group '{pinnedGroup}', and groups cannot share a store. "
                + $"Set the group to '{pinnedGroup}', or use a separate database.");
        }

        if (pinnedShardCount != shardCount) throw StoreRefusedException.ShardCountMismatch(database, (int)pinnedShardCount, shardCount);
    }

    /// <summary>
    /// Throws if the store id or the shard count has changed. A running node labels its outputs and assigns stations to shards with the values from its
    /// start.
    /// </summary>
    public static void RequireSameStore(string database, (string Id, int Shards) opened, (string Id, int Shards) stored)
    {
        if (stored == opened) return;
        throw new StoreRefusedException(
            stored.Id == opened.Id
                ? $"The shard count of {database} changed from {opened.Shards} to {stored.Shards} after the node opened it. Restart the node."
                : $"The store id of {database} changed from {opened.Id} to {stored.Id} after the node opened it. The store was renewed, or the database was "
                    + "replaced. Restart the node.");
    }

    public static StoreRefusedException NoStore(string database) =>
        new($"No store was found in {database}. The first node that starts with this database creates the store.");

    /// <param name="mayForce">True if the command can be forced.</param>
    public static StoreRefusedException NodesConnected(string database, bool mayForce) =>
        new($"Nodes are still using {database}. Stop them first."
            + (mayForce ? " To renew the store anyway, pass --force. Running nodes are then fenced and must be restarted." : ""));
}
