using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>Charges 1 for each step of an executor, and checks that no shard applies more records in a turn than its budget allows.</summary>
internal sealed class TurnChecker(Cluster cluster, SimulatedProcess process) : IWorkMeter
{
    private readonly Dictionary<(ShardId Shard, Epoch? Epoch), HashSet<(SourcePartition Source, long Offset)>> applied = [];

    /// <summary>Two seeds in three have turns of only a few steps.</summary>
    public long CostMax { get; } = cluster.World.Seed % 3 == 0 ? long.MaxValue : 1 + (cluster.World.Seed / 3 % 8);

    public long Step() => 1;

    public void TurnsStart() => applied.Clear();

    public void Observe(ShardEvent happened, Epoch? epoch)
    {
        // One message from another shard can contain several records, and a shard applies the message as a whole.
        if (happened is not EventApplied { Source: var source } change || epoch is null
            || (process.Settings.ReaderOf(new TopicPartition(source.Topic, source.Partition)) ?? change.Shard) != change.Shard) return;
        if (!applied.TryGetValue((change.Shard, epoch), out var records)) applied.Add((change.Shard, epoch), records = []);
        if (records.Add((source, change.Place.Offset)) && records.Count - 1 == CostMax)
            cluster.Checkers.Report(new Finding($"{process.Name}: shard {change.Shard} applied more than {CostMax} records in one turn", $"shard {change.Shard}"));
    }
}
