using Analytics.Actors.Core;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>The two fetch streams of a source partition: one for the leading shards, and one for shards that are catching up.</summary>
internal enum FetchStream
{
    Front,
    Behind,
}

/// <summary>A change in the reading of a shard. Executors only report these changes, and the <see cref="FetchHub"/> decides what follows.</summary>
internal closed record ReaderReport(ShardId Shard);

/// <summary>The shard needs the records of a partition from this offset on.</summary>
internal sealed record ReaderStarted(ShardId Shard, SourceOpening Opening, long From) : ReaderReport(Shard);

/// <summary>The shard needs no more records of a partition.</summary>
internal sealed record ReaderStopped(ShardId Shard, TopicPartition Partition) : ReaderReport(Shard);

/// <summary>Delivered runs of a partition wait at the shard, or the shard has taken all of them and is ready again.</summary>
/// <param name="CanWait">See <see cref="FetchReader.CanWait"/>.</param>
internal sealed record ReadinessChanged(ShardId Shard, TopicPartition Partition, bool IsReady, bool CanWait = false) : ReaderReport(Shard);

/// <summary>The shard has taken another <see cref="FetchLimits.ProgressBytes"/> from all its partitions together.</summary>
internal sealed record ReaderProgressed(ShardId Shard) : ReaderReport(Shard);

/// <summary>The shard has stopped on this executor. If it starts again, it has no penalty for having been slow.</summary>
internal sealed record ShardEnded(ShardId Shard) : ReaderReport(Shard);

/// <summary>Pass these reports of an executor to the hub, with <see cref="ReadersReported"/>.</summary>
internal sealed record ReportReaders(IReadOnlyList<ReaderReport> Reports) : NodeEffect;

/// <summary>An event that the host passes to the node's <see cref="FetchHub"/>.</summary>
internal closed record HubMessage;

/// <summary>A partition was opened. The hub must receive the opening before any executor does.</summary>
internal sealed record PartitionOpened(SourceOpening Opening) : HubMessage;

/// <summary>A partition was closed because its topic is not in the configuration.</summary>
internal sealed record PartitionClosed(TopicPartition Partition) : HubMessage;

/// <summary>An executor has emitted <see cref="ReportReaders"/>. The reports of one executor must arrive in order.</summary>
internal sealed record ReadersReported(int Executor, IReadOnlyList<ReaderReport> Reports) : HubMessage;

/// <summary>A Kafka consumer has fetched a run. The hub owns the run and releases it.</summary>
internal sealed record RunFetched(RoutedRun Run, FetchStream Stream) : HubMessage;

/// <summary>A clock tick at or after <see cref="FetchHub.NextDueMs"/>.</summary>
internal sealed record HubTimePassed : HubMessage;

/// <summary>What the hub asks of the consumers and the executors.</summary>
internal closed record HubEffect;

/// <summary>Fetch a source partition from this offset. This replaces the previous fetch of the partition on the same stream.</summary>
internal sealed record ReadSource(SourceOpening Opening, FetchStream Stream, long From) : HubEffect;

/// <summary>Pause or resume fetching a source partition.</summary>
internal sealed record PauseSource(TopicPartition Partition, FetchStream Stream, bool Pause) : HubEffect;

/// <summary>Stop fetching a source partition on this stream.</summary>
internal sealed record StopSource(TopicPartition Partition, FetchStream Stream) : HubEffect;

/// <summary>
/// Post a run to an executor for these of its shards. Deliveries must arrive in order. The executor releases the run; release it if the executor has ended.
/// </summary>
internal sealed record DeliverRun(int Executor, RoutedRun Run, FetchStream Stream, List<ShardId> Shards) : HubEffect
{
    /// <summary>Returns how much of a mailbox's byte limit the run takes.</summary>
    /// <remarks>
    /// Every mailbox has the node's full limit, because the executors share the runs at the front of an unkeyed partition. Any other run may belong
    /// to one executor alone. It counts once per executor, so that such runs stay within the limit in all mailboxes together.
    /// </remarks>
    public long MailboxBytes(int executors)
    {
        var isShared = Stream == FetchStream.Front && Run.Opening.Reader is null;
        return isShared ? Run.SplitWeight : Run.SplitWeight * executors;
    }
}
