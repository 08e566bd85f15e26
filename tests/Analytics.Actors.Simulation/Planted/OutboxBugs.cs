using Analytics.Actors.Core;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Shards;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that send outputs too early, out of order, with the wrong origin, or never.</summary>
internal static class OutboxBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InCheckpoint("outbox-not-stored", "4: an entry is in the checkpoint of what made it", checkpoint => checkpoint with { OutboxAdded = [] }),
        ReleasedEarly,
        InCheckpoint("outbox-removed-too-far", "4: only what was acknowledged is removed", checkpoint => checkpoint with
        {
            OutboxRemoved = checkpoint.OutboxRemoved.Select(removed => removed with { UpToSequence = removed.UpToSequence + 1 }).ToList(),
        }),
        InCheckpoint("outbox-never-removed", "7: what was acknowledged goes", checkpoint => checkpoint with { OutboxRemoved = [] }),
        () => new("outputs-without-waiting", "4: the first entry to a destination goes alone, and none behind a missing one") { SendsWithoutWaiting = true },
        () => new("producer-never-forgotten", "4: after a long pause an entry goes alone again") { ForgetsNoProducer = true },
        () => new("goes-on-behind-refused", "4: what is behind a refused entry waits until that is a committed dead letter") { SendsAfterRefused = true },
        () => new("refused-output-forgotten", "6: what a broker refuses is a dead letter")
        {
            OnMessage = (_, message) =>
                [message is OutputRefused refused ? new OutputsSent(refused.Shard, refused.Epoch, refused.Destination, refused.Sequence) : message],
        },
        () => new("next-output-after-failure", "4: a failed entry stays in its place") { SendsNextAfterFailure = true },
        () => new("acknowledged-when-sent", "4: an entry is removed when the broker has it")
        {
            OnEffect = (process, effect) =>
            {
                if (effect is SendOutputs send)
                {
                    foreach (var entry in send.Entries)
                        process.PostSoon(() => process.Handle(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence)));
                }

                return [effect];
            },
        },
        InCheckpoint("origin-without-partition", "4: sequences are counted per partition, so the origin names it", checkpoint => checkpoint with
        {
            OutboxAdded = checkpoint.OutboxAdded.Select(entry => entry with { Headers = entry.Headers.Select(WithoutPartition).ToList() }).ToList(),
        }),
    ];

    private static KeyValuePair<string, string> WithoutPartition(KeyValuePair<string, string> header) =>
        header.Key == Header.Origin && Origin.TryParse(header.Value, out var origin)
        ? KeyValuePair.Create(header.Key, (origin with { Partition = 0 }).ToString())
        : header;

    // The outbox entries of a checkpoint are sent together with the commit request.
    private static PlantedBug ReleasedEarly()
    {
        var sent = new HashSet<(ShardId, Epoch, TopicPartition, long)>();
        return new PlantedBug("outbox-released-early", "4: nothing leaves before the checkpoint that holds it has committed")
        {
            OnEffect = (_, effect) =>
            {
                if (effect is SendOutputs send)
                {
                    var rest = send.Entries.Where(entry => !sent.Contains((send.Shard, send.Epoch, entry.Destination, entry.Sequence))).ToList();
                    return rest.Count > 0 ? [send with { Entries = rest }] : [];
                }

                if (effect is not Commit commit) return [effect];
                List<NodeEffect> effects = [];
                foreach (var checkpoint in commit.Checkpoints)
                {
                    var early = checkpoint.OutboxAdded.Where(entry => sent.Add((checkpoint.Shard, checkpoint.Epoch, entry.Destination, entry.Sequence)))
                        .ToList();
                    if (early.Count > 0) effects.Add(new SendOutputs(checkpoint.Shard, checkpoint.Epoch, early));
                }

                return [.. effects, commit];
            },
        };
    }

}
