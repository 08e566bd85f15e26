using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Simulation;

/// <summary>Breaks a shard in the middle of its work. A shard counts a step after each record, event and timer.</summary>
internal sealed class FailingMeter(Cluster cluster, IWorkMeter meter) : IWorkMeter
{
    public const string Message = "an injected failure of a shard";

    private readonly Random random = new((int)cluster.World.Seed);

    // Each failure doubles the shard's pause, and a run must end.
    private int failuresLeft = 2;

    public long Step()
    {
        if (failuresLeft == 0 || random.NextDouble() >= cluster.Faults.ShardFails) return meter.Step();
        failuresLeft--;
        throw cluster.Bug.FailsBeyondShard ? new InsufficientMemoryException(Message) : new InvalidOperationException(Message);
    }
}
