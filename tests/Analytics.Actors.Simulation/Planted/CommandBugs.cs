using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that lose station commands, execute them twice or confirm them too early.</summary>
internal static class CommandBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InRows("pause-not-stored", "commands-once: a paused station stays paused after a takeover", EntityKind.Station,
            row => row.Edit(StationState.Parser, state => state.Paused = false)),
        InCheckpoint("forgotten-windows-stay", "commands-once: forget deletes all rows of a station",
            checkpoint => checkpoint with { Entities = checkpoint.Entities.Where(row => row.Kind != EntityKind.Window || row.State is not null).ToList() }),
        DoneTooEarly,
        StateReturns,
        ExecutedAgain,
    ];

    // The call that runs during a reset writes its state back.
    private static PlantedBug StateReturns() => new("reset-state-returns", "commands-once: no call that has seen a deleted private state has an outcome")
    {
        FavorFaults = faults => faults with { CommandEveryMs = 150 },
        OnMessage = (process, message) =>
        {
            if (message is CallReturned(var call, _, _) && process.Executors.Find(call.Shard) is { } shard && shard.Calls.TryFind(call.Trigger, out var trigger))
                trigger.HasDeletedState = false;
            return [message];
        },
    };

    // The operator receives the confirmation before the checkpoint has committed.
    private static PlantedBug DoneTooEarly()
    {
        StationCommandIssued? command = null;
        return new PlantedBug("order-done-too-early", "commands-once: a command is confirmed only after its effect has committed")
        {
            OnMessage = (_, message) =>
            {
                if (message is StationCommandIssued issued) command = issued;
                return [message];
            },
            OnEffect = (process, effect) =>
            {
                if (command is not { } early || process.Executors.Find(early.Shard)?.Epoch != early.Epoch) return [effect];
                command = null;
                return [new StationCommandEnded(early.Number, StationCommandOutcome.Done), effect];
            },
        };
    }

    // The new owner executes a command again that was already executed before the shard moved.
    private static PlantedBug ExecutedAgain()
    {
        var last = new Dictionary<ShardId, StationCommandIssued>();
        return new PlantedBug("order-carried-out-again", "commands-once: a command is valid only in its own epoch")
        {
            OnMessage = (_, message) =>
            {
                if (message is StationCommandIssued issued) last[issued.Shard] = issued;
                return message is ShardTakenOver { Recovered: var taken } && last.Remove(taken.Shard, out var again)
                    ? [message, again with { Epoch = taken.Epoch }]
                    : [message];
            },
        };
    }
}
