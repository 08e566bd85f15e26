using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Transactions;

/// <summary>What the sender knows about one shard in one epoch.</summary>
internal sealed class WrittenShard(ShardId id, Epoch epoch)
{
    public ShardId Id => id;
    public Epoch Epoch => epoch;

    /// <summary>The previous writer, until it has been fenced.</summary>
    public string? Unfenced { get; set; }

    /// <summary>The producer generations of the latest requested claim, and of the latest confirmed claim.</summary>
    public long Requested { get; set; }
    public long Claimed { get; set; }

    public Dictionary<TopicPartition, TransactionChannel> Channels { get; } = [];
}

/// <summary>The unacknowledged entries of one shard and epoch for one partition.</summary>
internal sealed class TransactionChannel(WrittenShard shard, TransactionDestination destination)
{
    public WrittenShard Shard => shard;
    public TransactionDestination Destination => destination;

    public Queue<OutboxEntry> Entries { get; } = new();

    /// <summary>Entries up to and including this sequence number may be in Kafka already. -1 if there are none.</summary>
    public long InDoubtThrough { get; set; } = -1;

    /// <summary>Entries up to and including this sequence number each get a transaction of their own.</summary>
    public long AloneThrough { get; set; } = -1;

    /// <summary>True while the channel waits for the checkpoint that dead-letters a rejected entry.</summary>
    public bool IsHeld { get; set; }

    public bool IsInDoubt => Entries.Peek().Sequence <= InDoubtThrough;

    public IEnumerable<OutboxEntry> InDoubt => Entries.TakeWhile(entry => entry.Sequence <= InDoubtThrough);

    /// <summary>True if the next entry needs a transaction without the entries of other partitions.</summary>
    public bool IsSuspect => IsAlone || destination.Retries.IsRepeated;

    public bool IsAlone => Entries.Peek().Sequence <= AloneThrough;
}

/// <summary>The state of one partition, which all shards share.</summary>
internal sealed class TransactionDestination(TopicPartition partition)
{
    public TopicPartition Partition => partition;
    public StepRetries Retries { get; } = new();
}

/// <summary>The consecutive failures of an operation, and the time of its next attempt.</summary>
internal sealed class StepRetries
{
    private const long FirstPauseMs = 100, DoubledPauseMaxMs = 2_000, PauseMaxMs = 30_000;

    private int count;

    /// <summary>The latest error, or null after a success.</summary>
    public string? Error { get; private set; }

    public long FirstMs { get; private set; }
    public long DueMs { get; private set; }

    /// <summary>A single failure is normal, because another node can fence the producer at any time.</summary>
    public bool IsRepeated => count > 1;

    /// <param name="blockedMs">How long the attempt has kept other outputs waiting. The pause grows with it.</param>
    public void Failed(string error, long nowMs, long blockedMs = 0)
    {
        if (count == 0) FirstMs = nowMs;
        var doubledMs = count == 0 ? 0 : Math.Min(FirstPauseMs << Math.Min(count - 1, 8), DoubledPauseMaxMs);
        DueMs = nowMs + Math.Max(doubledMs, Math.Min(count * blockedMs, PauseMaxMs));
        Error = error;
        count++;
    }

    public void Succeeded()
    {
        count = 0;
        DueMs = 0;
        Error = null;
    }
}
