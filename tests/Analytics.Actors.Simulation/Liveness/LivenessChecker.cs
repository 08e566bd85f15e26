using Analytics.Actors.Core;
using static Analytics.Actors.Simulation.LivenessWorkload;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that results come on time once the cluster has recovered from its faults. Within <see cref="BoundMs"/>, every probe is applied, every due
/// idle timer fires, and every shard advances in each group of related topics, and in each other partition, that has records for it.
/// An unrelated backlog is no excuse.
/// </summary>
internal sealed class LivenessChecker
{
    public const int BoundMs = 10_000;

    // The documented time between the end of a window and its closing for an idle station.
    private const int IdleMs = 5_000;

    private readonly Cluster cluster;
    private readonly LivenessWorkload workload;
    private readonly long recoveredMs;
    private readonly Dictionary<(string Module, string Station), (long FirstMs, long LastMs)> calls = [];
    private readonly Dictionary<(ShardId Shard, string Input), (long? Position, long SinceMs)> positions = [];

    /// <param name="recoveredMs">The time by which the cluster must have recovered from the last fault.</param>
    public LivenessChecker(Cluster cluster, LivenessWorkload workload, long recoveredMs)
    {
        this.cluster = cluster;
        this.workload = workload;
        this.recoveredMs = recoveredMs;
        cluster.Modules.Called += call =>
        {
            // Each result also calls the modules that read its grid, with an empty input until a period has closed.
            if (!call.Input.Names.Any()) return;
            var key = (call.Module.Name, call.Input.Station);
            calls[key] = (calls.TryGetValue(key, out var earlier) ? earlier.FirstMs : NowMs, NowMs);
        };
    }

    private long NowMs => cluster.World.NowMs;

    /// <summary>Returns true if a call is still expected. Reports each call that is overdue, and each shard that has stood still for too long.</summary>
    public bool Verify()
    {
        VerifyPositions();
        var isPending = false;
        foreach (var probe in workload.Written)
        {
            isPending |= Expect(Meter, probe, probe.WrittenMs) | Expect(Level, probe, probe.WrittenMs);
            if (!calls.TryGetValue((Meter, probe.Station), out var meter) || !calls.TryGetValue((Level, probe.Station), out var level)) continue;

            // A crash can cause the record to be applied again. The station's clock runs from then, which is no later than the last call.
            var closesMs = meter.LastMs + (LongMs - (probe.WrittenMs % LongMs)) + IdleMs;
            isPending |= Expect(LongWindow, probe, closesMs) | Expect(LongGrid, probe, closesMs);
            isPending |= Expect(OutputWindow, probe, meter.LastMs + ShortMs + IdleMs) | Expect(OutputGrid, probe, level.LastMs + ShortMs + IdleMs);
        }

        return isPending;
    }

    private bool Expect(string module, Probe probe, long dueMs)
    {
        var limitMs = Math.Max(dueMs + BoundMs, recoveredMs);
        var isCalled = calls.TryGetValue((module, probe.Station), out var called);
        if ((isCalled ? called.FirstMs : NowMs) > limitMs)
            Report($"{module} was due for {probe.Station} at {dueMs - World.StartMs} ms, but was not called by {limitMs - World.StartMs} ms", probe.Station);
        return !isCalled;
    }

    private void VerifyPositions()
    {
        var settings = cluster.Settings;
        foreach (var shard in cluster.Alive.SelectMany(process => process.Executors.Running))
        {
            var inputs = workload.Sources.Where(partition => (settings.ReaderOf(partition) ?? shard.Id) == shard.Id)
                .GroupBy(partition => settings.Pipeline.Groups.OfSource(partition.Topic)?.Name ?? partition.ToString());
            foreach (var input in inputs)
            {
                var position = input.Sum(shard.PositionOf);
                var isWaiting = positions.TryGetValue((shard.Id, input.Key), out var earlier) && earlier.Position == position
                    && position != input.Sum(cluster.Log.End);
                if (!isWaiting) positions[(shard.Id, input.Key)] = (position, NowMs);
                else if (NowMs - earlier.SinceMs > BoundMs) Report($"shard {shard.Id} has waited {NowMs - earlier.SinceMs} ms in {input.Key}", input.Key);
            }
        }
    }

    private void Report(string text, string concern) => cluster.Checkers.Report(new Finding(text, concern));
}
