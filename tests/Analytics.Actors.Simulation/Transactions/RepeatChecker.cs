using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>one-writer</c>: only the writer that a shard's checkpoint names commits its entries, and a read_committed
/// consumer reads each entry once. An entry may repeat only if a node without the option has held it.
/// </summary>
internal sealed class RepeatChecker(Cluster cluster)
{
    private readonly HashSet<(string Topic, string? Origin)> delivered = [], exempt = [];
    private readonly Dictionary<ShardId, string> writers = [];

    public void HeldWithoutTransactions(IEnumerable<OutboxEntry> entries) =>
        exempt.UnionWith(entries.Select(entry => (entry.Destination.Topic, Header.OriginOf(entry))));

    public void Committed(ShardCheckpoint checkpoint) =>
        writers[checkpoint.Shard] = ShardState.Parser.ParseFrom(checkpoint.ShardState).Writer;

    /// <summary>The backup names earlier writers.</summary>
    public void BackupRestored() => writers.Clear();

    public void Commits(string writer, OutboxEntry entry)
    {
        _ = Origin.TryParse(Header.OriginOf(entry), out var origin);
        if (writers.GetValueOrDefault(origin.Shard, writer) is var named && named == writer) return;
        if (exempt.Contains((entry.Destination.Topic, origin.ToString())) || cluster.Settings.EarlierStores.Contains(origin.Store)) return;
        cluster.Checkers.Report(new Finding($"{writer} commits output {origin} to {entry.Destination}, but the checkpoint names '{named}'",
            $"shard {origin.Shard}", writer));
    }

    public void Landed(TopicPartition partition, StoredRecord record)
    {
        if (!Origin.TryParse(record.Origin, out var origin) || delivered.Add((partition.Topic, record.Origin))) return;
        if (!exempt.Contains((partition.Topic, record.Origin)))
            cluster.Checkers.Report(new Finding($"output {origin} to {partition} was committed twice", $"shard {origin.Shard}"));
    }
}
