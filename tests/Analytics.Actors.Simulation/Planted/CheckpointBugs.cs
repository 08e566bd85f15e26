using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that make a checkpoint incomplete or different from the shard's state.</summary>
internal static class CheckpointBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InCheckpoint("marks-not-stored", "events-once: deduplication offsets are stored with the state",
            checkpoint => checkpoint with { DedupOffsets = [] }),
        InCheckpoint("mark-off-by-one", "events-once: a deduplication offset is the highest offset received, not the next offset",
            checkpoint =>
                checkpoint with { DedupOffsets = checkpoint.DedupOffsets.Select(dedup => dedup with { Highest = dedup.Highest with { Offset = dedup.Highest.Offset + 1 } })
                    .ToList() }),
        InCheckpoint("positions-ahead", "exactly-once-state: a stored position matches the stored state",
            checkpoint => checkpoint with { Positions = checkpoint.Positions.Select(position => position with { Next = position.Next + 1 }).ToList() }),
        PositionsStoredLate,
        InRows("windows-not-stored", "exactly-once-state: windows are stored with the positions", EntityKind.Window, _ => null),
        InRows("globals-not-stored", "exactly-once-state: global data is stored with the positions", EntityKind.Global, _ => null),
        InRows("batches-not-stored", "one-outcome: an open batch survives a takeover", EntityKind.Batch, _ => null),
        InRows("triggers-not-stored", "one-outcome: a trigger stays in the checkpoint until its outcome is stored", EntityKind.Station,
            row => row.Edit(StationState.Parser, state => state.Triggers.Clear())),
        InRows("waiting-seconds-not-stored", "one-outcome: a batch that waits for an open second gets an outcome", EntityKind.Station,
            row => row.Edit(StationState.Parser, state => state.Waiting.Clear())),
        InRows("coalesced-debts-lost", "one-outcome: a coalesced call gives an outcome to the batches of all its triggers",
            EntityKind.Station,
            row => row.Edit(StationState.Parser, state =>
        {
            foreach (var trigger in state.Triggers)
            {
                while (trigger.Batches.Count > 1) trigger.Batches.RemoveAt(0);
            }
        })),
        InRows("attempts-not-counted", "crash-isolation: attempts are stored, so a call that crashes the process eventually fails",
            EntityKind.Station,
            row => row.Edit(StationState.Parser, state =>
        {
            foreach (var trigger in state.Triggers) trigger.Attempts = trigger.Failures = 0;
        })),
        InRows("deadline-not-stored", "exactly-once-state: a batch's deadline survives a takeover", EntityKind.Batch,
            row => row.Edit(BatchState.Parser, state => state.DeadlineMs = 0)),
        InRows("answers-of-batch-not-stored", "one-outcome: a batch stores the outcomes that it has received", EntityKind.Batch,
            row => row.Edit(BatchState.Parser, state => state.Outcomes.Clear())),
        InCheckpoint("release-flag-always-set", "crash-isolation: only a graceful release lets the next owner skip write-ahead attempts",
            checkpoint => checkpoint with { Release = true }),
        InCheckpoint("sequences-not-stored", "exactly-once-output: sequence numbers continue after a takeover",
            checkpoint => checkpoint with { ShardState = WithoutDestinations(checkpoint.ShardState) }),
    ];

    // Each checkpoint stores the positions of the previous one, as if state and positions were separate transactions.
    private static PlantedBug PositionsStoredLate()
    {
        var before = new Dictionary<(string, ShardId, Epoch), IReadOnlyList<PartitionPosition>>();
        return new PlantedBug("positions-stored-late", "exactly-once-state: positions commit in the same transaction as the state")
        {
            OnEffect = (process, effect) => [effect is Commit commit
                ? new Commit(commit.Checkpoints.Select(checkpoint =>
                {
                    var key = (process.Name, checkpoint.Shard, checkpoint.Epoch);
                    var late = before.GetValueOrDefault(key, []);
                    before[key] = checkpoint.Positions;
                    return checkpoint with { Positions = late };
                }).ToList())
                : effect],
        };
    }

    private static byte[] WithoutDestinations(byte[] state)
    {
        var message = ShardState.Parser.ParseFrom(state);
        message.Destinations.Clear();
        return message.ToByteArray();
    }
}
