using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>Indexes the messages between shards from the committed checkpoints, by sender and channel, in sequence order.</summary>
internal sealed class CommittedMessages
{
    private static readonly SortedList<long, OutboxEntry> Nothing = [];
    private readonly Dictionary<(int From, TopicPartition Channel), SortedList<long, OutboxEntry>> entries = [];

    public CommittedMessages(SimulatedStore store)
    {
        foreach (var committed in store.Timeline.OfType<Committed>())
        {
            foreach (var entry in committed.Checkpoint.OutboxAdded.Where(entry => MessageChannel.Is(entry.Destination)))
            {
                if (!entries.TryGetValue((committed.Shard.Value, entry.Destination), out var channel))
                    entries.Add((committed.Shard.Value, entry.Destination), channel = []);
                channel.Add(entry.Sequence, entry);
            }
        }
    }

    public IEnumerable<EventsEnvelope> Events => All(MessageChannel.Events).Select(entry => EventsEnvelope.Parser.ParseFrom(entry.Value));

    public IEnumerable<BatchEnvelope> Batches => All(MessageChannel.Batches).Select(entry => BatchEnvelope.Parser.ParseFrom(entry.Value));

    /// <summary>Returns a channel's messages with sequence numbers above <paramref name="after"/>, up to and including <paramref name="upTo"/>.</summary>
    public IEnumerable<OutboxEntry> Between(int from, TopicPartition channel, long after, long upTo) =>
        entries.GetValueOrDefault((from, channel), Nothing).Where(entry => entry.Key > after && entry.Key <= upTo).Select(entry => entry.Value);

    private IEnumerable<OutboxEntry> All(string kind) =>
        entries.Where(channel => channel.Key.Channel.Topic.StartsWith(kind, StringComparison.Ordinal)).SelectMany(channel => channel.Value.Values);
}
