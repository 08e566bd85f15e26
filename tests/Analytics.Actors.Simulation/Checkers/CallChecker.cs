using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the rules for module calls. Calls for one station and module never overlap within a process. After an owner failed to release its shard, a
/// call starts only after a checkpoint with its attempt has committed, if it is for an event-time window or is triggered within the first
/// checkpoints. No owner commits after its final checkpoint. The last attempt after process deaths runs in isolation. The calls of a
/// batch handler follow the same rules, as if they were the calls of one station per shard.
/// </summary>
internal sealed class CallChecker(Cluster cluster)
{
    private readonly Dictionary<(string Process, ShardId Shard, Epoch Epoch, string Station, string Module), CallId> running = [];
    private readonly Dictionary<(ShardId Shard, string Station), byte[]> rows = [];
    private readonly Dictionary<ShardId, bool> released = [];
    private readonly Dictionary<(ShardId Shard, Epoch Epoch), (int Checkpoints, long BelowTrigger)> writeAhead = [];
    private readonly StoredHandlerCalls handlerCalls = new();
    private int generation;

    public void Observe(StoreEntry entry, Action<Finding> report)
    {
        if (generation != cluster.Store.Generation)
        {
            generation = cluster.Store.Generation;
            rows.Clear();
            handlerCalls.Clear();
            released.Clear();
            writeAhead.Clear();
            foreach (var earlier in cluster.Store.Timeline.Where(earlier => earlier != entry)) Take(earlier, _ => { });
        }

        Take(entry, report);
    }

    /// <summary>Reloads the station rows from the store after resharding has moved them.</summary>
    public void Resharded()
    {
        var isReleased = released.Values.All(isGraceful => isGraceful);
        rows.Clear();
        released.Clear();
        for (var number = 0; number < cluster.Settings.ShardCount; number++)
        {
            var shard = new ShardId(number);
            released[shard] = isReleased;
            foreach (var row in cluster.Store.StationRows(shard)) rows[(shard, row.Key)] = row.State!;
        }
    }

    public void OnCallStart(SimulatedProcess process, ModuleCall call, Action<Finding> report)
    {
        var station = call.Input.Station;
        var key = (process.Name, call.Id.Shard, call.Id.Epoch, OwnerOf(call), call.Module.Name);
        if (!running.TryAdd(key, call.Id))
            report(new Finding($"{process.Name}: call {call.Id} of {call.Module.Name} for {station} begins while {running[key]} runs", station));
        // A zombie owner's calls are not checked against the rows, because nothing that it does can commit.
        if (call.Id.Epoch != cluster.Store.EpochOf(call.Id.Shard)) return;
        if (call.Module.HandlerOf is not null && !handlerCalls.Contains(call))
            report(new Finding($"{process.Name}: {call.Module.Name} is called for batch {station} before a checkpoint holds its input", station));
        // The final checkpoint takes back the attempts of the calls in the pool, which runs them until that checkpoint is confirmed.
        if (process.Pool is not null && process.Executors.Find(call.Id.Shard) is { Calls.IsClosed: true, IsCommitting: true }) return;
        if (!writeAhead.TryGetValue((call.Id.Shard, call.Id.Epoch), out var progress) || (call.Id.Trigger >= progress.BelowTrigger && call.Input.Span is null))
            return;
        var state = rows.TryGetValue((call.Id.Shard, station), out var row) ? StationState.Parser.ParseFrom(row) : null;
        var stored = call.Module.HandlerOf is not null ? handlerCalls.FailuresOf(call)
            : state?.Triggers.FirstOrDefault(trigger => trigger.Id == call.Id.Trigger && trigger.Attempts >= call.Id.Attempt)?.Failures;
        if (stored is { } failures)
        {
            if (call.Id.Attempt - 1 - failures >= Math.Max(1, RetriesOf(call))) RequireAlone(process, call, report);
            return;
        }

        report(new Finding(
            $"{process.Name}: after a crash attempt {call.Id.Attempt} of trigger {call.Id.Trigger} of {station} begins before a checkpoint holds it", station));
    }

    /// <summary>Records that the module's code has returned.</summary>
    public void OnCallEnd(SimulatedProcess process, ModuleCall call) =>
        running.Remove((process.Name, call.Id.Shard, call.Id.Epoch, OwnerOf(call), call.Module.Name));

    private static string OwnerOf(ModuleCall call) => call.Module.HandlerOf is null ? call.Input.Station : "";

    private int RetriesOf(ModuleCall call) =>
        (cluster.Settings.Pipeline.Modules.GetValueOrDefault(call.Module.HandlerOf ?? call.Module.Name) ?? call.Module).Retries;

    // Calls of a closed shard and calls that have timed out cannot be stopped, so they do not count.
    private void RequireAlone(SimulatedProcess process, ModuleCall call, Action<Finding> report)
    {
        foreach (var (key, other) in running)
        {
            if (key.Process != process.Name || other == call.Id || process.Executors.Find(key.Shard) is not { } shard || shard.Epoch != key.Epoch) continue;
            if (shard.Calls.IsClosed || shard.Calls.Stuck.Contains((key.Station, key.Module))) continue;
            report(new Finding($"{process.Name}: the last attempt {call.Id} begins while {other} runs", call.Input.Station));
        }
    }

    private void Take(StoreEntry entry, Action<Finding> report)
    {
        if (entry is not Committed committed)
        {
            if (released.TryGetValue(entry.Shard, out var isGraceful) && !isGraceful) writeAhead[(entry.Shard, entry.Epoch)] = (0, long.MaxValue);
            released[entry.Shard] = false;
            return;
        }

        if (released.GetValueOrDefault(entry.Shard))
            report(new Finding($"shard {entry.Shard}: {entry.Process} committed checkpoint {committed.Checkpoint.Number} after its last one",
                $"shard {entry.Shard}"));
        released[entry.Shard] = committed.Checkpoint.Release;
        if (writeAhead.TryGetValue((entry.Shard, entry.Epoch), out var progress))
        {
            if (++progress.Checkpoints == cluster.Settings.WriteAheadCheckpoints)
                progress.BelowTrigger = ShardState.Parser.ParseFrom(committed.Checkpoint.ShardState).NextTrigger;
            writeAhead[(entry.Shard, entry.Epoch)] = progress;
        }

        handlerCalls.Apply(committed.Checkpoint);
        foreach (var row in committed.Checkpoint.Entities.Where(row => row.Kind == EntityKind.Station))
        {
            if (row.State is null) rows.Remove((entry.Shard, row.Key));
            else rows[(entry.Shard, row.Key)] = row.State;
        }
    }
}
