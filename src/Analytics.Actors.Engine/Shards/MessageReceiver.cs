using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Receives messages from other shards, in order per channel and without duplicates.</summary>
/// <remarks>Invariants: An entry is accepted only after all earlier entries of its channel. It is acknowledged only after the checkpoint with its
/// effects has committed.</remarks>
/// <param name="log">The partition name under which the deduplication offsets are stored.</param>
internal sealed class MessageReceiver(ShardId shard, DedupOffsets offsets, TopicPartition log)
{
    private readonly Dictionary<(int From, string Name), InboundChannel> channels = [];
    private readonly HashSet<InboundChannel> applied = [];
    private readonly List<(InboundChannel Channel, long UpTo)> committing = [];
    private readonly List<(InboundChannel Channel, long UpTo)> committed = [];

    /// <summary>Entries up to this sequence number were sent before the last resharding, and are ignored if they still arrive.</summary>
    public long ReshardSequence { get; set; }

    /// <summary>True if a sender waits for an acknowledgement, which requires a checkpoint.</summary>
    public bool IsAwaited { get; private set; }

    public InboundChannel ChannelOf(int from, string name)
    {
        if (channels.TryGetValue((from, name), out var channel)) return channel;
        // The store id is left out, because a sender's sequence numbers continue when the store id changes.
        channel = new InboundChannel(from, name, offsets.Of(log, new OriginStream("", new ShardId(from), name, shard.Value)), ReshardSequence);
        channels.Add((from, name), channel);
        return channel;
    }

    /// <summary>Returns the entry's channel if the entry is next in it. Returns null for a duplicate, or if an earlier entry is missing.</summary>
    public InboundChannel? Next(int from, MessageEntry entry)
    {
        var channel = ChannelOf(from, entry.Channel);
        var ack = (channel, channel.Committed);
        if (entry.Sequence <= channel.Committed && (committed.Count == 0 || committed[^1] != ack)) committed.Add(ack);
        return entry.Sequence >= channel.Next && entry.After <= channel.Next ? channel : null;
    }

    /// <summary>Records that an entry has been applied.</summary>
    public void Applied(InboundChannel channel, long sequence, bool isAwaited = true)
    {
        IsAwaited |= isAwaited;
        channel.Applied.Advance(new EventOffset(sequence, 0, 0));
        applied.Add(channel);
    }

    public void CheckpointTaken()
    {
        committing.Clear();
        foreach (var channel in applied) committing.Add((channel, channel.Applied.Highest.Offset));
        applied.Clear();
        IsAwaited = false;
    }

    public void CheckpointCommitted()
    {
        foreach (var (channel, upTo) in committing) channel.Committed = upTo;
        committed.AddRange(committing);
        committing.Clear();
    }

    /// <summary>Collects the acknowledgements to send.</summary>
    public void TakeAcks(List<(ShardId To, MessageAck Ack)> acks)
    {
        foreach (var (channel, upTo) in committed) acks.Add((new ShardId(channel.From), new MessageAck { Channel = channel.Name, UpTo = upTo }));
        committed.Clear();
    }
}

/// <summary>The receive state of one channel from one sending shard.</summary>
/// <param name="reshardSequence">See <see cref="MessageReceiver.ReshardSequence"/>.</param>
internal sealed class InboundChannel(int from, string name, DedupOffsets.DedupOffset dedup, long reshardSequence)
{
    public int From => from;
    public string Name => name;

    /// <summary>The highest sequence number applied.</summary>
    public DedupOffsets.DedupOffset Applied => dedup;

    /// <summary>The next sequence number to accept. It is ahead of the applied one while records wait for their stations.</summary>
    public long Next { get; set; } = Math.Max(dedup.Highest.Offset, reshardSequence) + 1;

    /// <summary>The last sequence number in a committed checkpoint.</summary>
    public long Committed { get; set; } = Math.Max(dedup.Highest.Offset, reshardSequence);

    /// <summary>
    /// The accepted entries that wait for their turn in a merge, or null if entries are applied on arrival. The sender's limit of bytes in flight bounds them.
    /// </summary>
    public Queue<(MessageEntry Entry, long ReceivedMs)>? Unmerged { get; set; }
}
