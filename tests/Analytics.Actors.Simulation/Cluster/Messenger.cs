using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Simulates message delivery between shards. A message can be lost, duplicated, delayed, reordered, or delivered to a node that does not yet know
/// that it has lost the shard.
/// </summary>
internal sealed class Messenger(Cluster cluster)
{
    private World World => cluster.World;

    public void Send(SimulatedProcess from, ShardMessage message)
    {
        var faults = cluster.Faults;
        if (!cluster.Network.ToLog(from.Node).To || World.Chance(faults.MessageLost)) return;
        Deliver(message, World.Chance(faults.MessageLate) ? World.Between(50, World.Chance(0.2) ? 10_000 : 1_500) : World.Between(1, 10));
        if (World.Chance(faults.MessageTwice)) Deliver(message, World.Between(1, 3_000));
    }

    private void Deliver(ShardMessage message, long afterMs) => World.After(afterMs, () =>
    {
        var shard = new ShardId(message.To);
        var running = cluster.Alive.Where(process => process.Executors.Find(shard) is not null).ToList();
        var receiver = running.Count > 1 && World.Chance(0.5) ? running[World.Random.Next(running.Count)] : cluster.OwnerOf(shard);
        if (receiver is not null && cluster.Network.ToLog(receiver.Node).From) receiver.Handle(new MessageArrived(message));
    });
}
