using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the messaging between shards.</summary>
internal static class MessageBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => InReceived("taken-behind-a-missing-one", "exactly-once-output: a shard accepts the messages of a channel in order",
            (_, entry) => entry.After = 0),
        TakenTwice,
        () => InReceived("first-outcome-only", "one-outcome: a batch receives every outcome of a group", (_, entry) =>
        {
            if (!entry.Channel.StartsWith(MessageChannel.Batches, StringComparison.Ordinal) || entry.Value.IsEmpty) return;
            var envelope = BatchEnvelope.Parser.ParseFrom(entry.Value);
            foreach (var group in envelope.Outcomes) group.Others = ByteString.Empty;
            entry.Value = envelope.ToByteString();
        }),
        SentOnce,
        () => new("acknowledged-before-the-commit", "exactly-once-output: a message is acknowledged only after its effects have committed")
        {
            OnMessage = (process, message) =>
            {
                if (message is MessageArrived { Message: { Entries.Count: > 0 } arrived }
                    && process.Executors.Find(new ShardId(arrived.To)) is { IsFull: false })
                {
                    var early = new ShardMessage { StoreId = arrived.StoreId, From = arrived.To, To = arrived.From };
                    foreach (var entry in arrived.Entries) early.Acks.Add(new MessageAck { Channel = entry.Channel, UpTo = entry.Sequence });
                    process.Send(early);
                }

                return [message];
            },
        },
        () => PlantedBugs.InCheckpoint("message-mark-not-stored", "exactly-once-output: a receiver stores the deduplication offset of each channel",
            checkpoint => checkpoint with
        {
            DedupOffsets = [.. checkpoint.DedupOffsets.Where(mark => !mark.Source.StartsWith("o|" + MessageChannel.Batches, StringComparison.Ordinal))],
        })(),
        () => new("told-before-the-commit", "exactly-once-output: a message is sent only after its checkpoint has committed")
        {
            OnEffect = (process, effect) =>
            {
                if (effect is Commit commit)
                {
                    foreach (var checkpoint in commit.Checkpoints)
                    {
                        foreach (var entry in checkpoint.OutboxAdded.Where(entry => MessageChannel.Is(entry.Destination)))
                        {
                            process.Send(new ShardMessage
                            {
                                StoreId = process.Settings.StoreId, From = checkpoint.Shard.Value, To = entry.Destination.Partition,
                                Entries = { new MessageEntry { Channel = entry.Destination.Topic, Sequence = entry.Sequence,
                                    Value = ByteString.CopyFrom(entry.Value) } },
                            });
                        }
                    }
                }

                return [effect];
            },
        },
    ];

    private static PlantedBug InReceived(string name, string breaks, Action<ShardMessage, MessageEntry> change) => new(name, breaks)
    {
        OnMessage = (_, message) =>
        {
            if (message is not MessageArrived arrived) return [message];
            var changed = arrived.Message.Clone();
            foreach (var entry in changed.Entries) change(changed, entry);
            return [new MessageArrived(changed)];
        },
    };

    // Changes the channel name of a duplicate, so that the duplicate looks new.
    private static PlantedBug TakenTwice()
    {
        var seen = new HashSet<(int, int, string, long)>();
        return InReceived("repeated-message-taken", "exactly-once-output: a receiver drops a duplicate message", (message, entry) =>
        {
            if (!seen.Add((message.From, message.To, entry.Channel, entry.Sequence))
                && entry.Channel.StartsWith(MessageChannel.Batches, StringComparison.Ordinal))
                entry.Channel += "0";
        });
    }

    private static PlantedBug SentOnce()
    {
        var sent = new HashSet<(int, string, int, long)>();
        return new PlantedBug("message-sent-once", "exactly-once-output: a message is resent until it is acknowledged")
        {
            OnEffect = (_, effect) =>
            {
                if (effect is not SendMessage send) return [effect];
                var changed = send.Message.Clone();
                foreach (var entry in send.Message.Entries)
                    if (!sent.Add((changed.From, entry.Channel, changed.To, entry.Sequence))) changed.Entries.Remove(entry);
                return [new SendMessage(changed)];
            },
        };
    }
}
