using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that send outputs too early, out of order, with the wrong origin, or never.</summary>
internal static class OutboxBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InCheckpoint("outbox-not-stored", "exactly-once-output: an output is stored with the state that produced it",
            checkpoint => checkpoint with { OutboxAdded = [] }),
        ReleasedEarly,
        InCheckpoint("outbox-removed-too-far", "exactly-once-output: only acknowledged outputs leave the outbox", checkpoint => checkpoint with
        {
            OutboxRemoved = checkpoint.OutboxRemoved.Select(removed => removed with { UpToSequence = removed.UpToSequence + 1 }).ToList(),
        }),
        InCheckpoint("outbox-never-removed", "bounded-resources: acknowledged outputs leave the outbox",
            checkpoint => checkpoint with { OutboxRemoved = [] }),
        () => new("outputs-without-waiting", "exactly-once-output: no output overtakes an earlier output to its partition")
        {
            SendsWithoutWaiting = true,
        },
        () => new("producer-never-forgotten", "exactly-once-output: after a long pause, the first output is sent alone")
        {
            ForgetsNoProducer = true,
            FavorFaults = _ => Faults.None with { BrokerBusy = 0.4, LogDownEveryMs = 4_000 },
        },
        () => new("goes-on-behind-refused", "exactly-once-output: outputs wait until the dead letter of a rejected output has committed")
        {
            SendsAfterRefused = true,
        },
        () => new("refused-output-forgotten", "no-silent-loss: an output that the broker rejects becomes a dead letter")
        {
            OnMessage = (_, message) =>
                [message is OutputRefused refused ? new OutputsSent(refused.Shard, refused.Epoch, refused.Destination, refused.Sequence) : message],
        },
        () => new("next-output-after-failure", "exactly-once-output: a failed output is retried before later outputs")
        {
            SendsNextAfterFailure = true,
        },
        () => new("acknowledged-when-sent", "exactly-once-output: an output is removed only after the broker has acknowledged it")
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
        InCheckpoint("origin-without-partition", "exactly-once-output: the origin names the partition of its sequence number", checkpoint => checkpoint with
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
        return new PlantedBug("outbox-released-early", "exactly-once-output: an output is sent only after its checkpoint has committed")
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
