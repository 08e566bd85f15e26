using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics.Following;

/// <summary>
/// Stores two positions of a followed log: how far the brokers have confirmed it, and how far the nodes have stored it. If the topic
/// loses its records, as it does at each restart of the embedded broker, the lines between the two must be sent again.
/// </summary>
internal sealed class SentLog(KafkaTarget target, IReadOnlyList<TopicPartition> partitions, string file, Action<string> announce) : IDisposable
{
    private const int PendingMax = 1_000;

    // The embedded broker keeps 5 MB of each partition. The rest is the margin for one block.
    private const long UnappliedBytesMax = 3 * 1024 * 1024;

    private static readonly TimeSpan QueryInterval = TimeSpan.FromSeconds(1), RetryInterval = TimeSpan.FromSeconds(10);

    // The offsets of the group have their own client, because a missing coordinator must not delay the log.
    private readonly PositionLookup topic = new(target.Kafka, "none"), group = new(target.Kafka, ShardSettings.PositionsGroupOf(target.Group));
    private readonly List<(FollowPosition Position, IReadOnlyDictionary<TopicPartition, long> Ends, long Bytes)> pending = [];
    private Task<List<(PartitionOffset Position, string Note)>?>? committed;
    private IReadOnlyDictionary<TopicPartition, long> ends = new Dictionary<TopicPartition, long>();
    private string? clusterId;
    private SenderState saved = new();

    public bool IsEmbedded => MockCluster.IsMock(clusterId);

    /// <summary>True if a node is known to read the topic, or has done so before.</summary>
    public bool HasReader => saved.HasReader;

    /// <summary>True if the embedded broker would drop records that the nodes have not stored.</summary>
    public bool IsFull => IsEmbedded && HasReader && saved.UnappliedBytes > UnappliedBytesMax;

    /// <summary>Returns the position at which to resume, or null to begin as at the first start.</summary>
    public FollowPosition? Resume(CancellationToken cancellation)
    {
        var stored = SenderState.Load(file);
        QueryTopic(cancellation);
        saved = stored ?? new SenderState();
        if (stored is null) return null;
        var isNewStore = stored.StoreId is not null && stored.StoreId != (target.StoreId ?? stored.StoreId);
        if (!HasLostRecordsOf(stored))
        {
            // The nodes may have read the topic from its beginning, so a repetition could double its records.
            if (isNewStore)
            {
                announce("Warning: The nodes have a new store. It has the lines that were sent earlier only if the topic still has them "
                    + $"and its \"start\" is \"earliest\". To send the log again, stop this command and delete {file}.");
            }

            return stored.Sent;
        }

        announce(isNewStore
            ? "The topic has lost records. The nodes have a new store, so the log is sent again."
            : "The topic has lost records. The lines that no node has stored are sent again.");
        saved = isNewStore ? new SenderState() : new SenderState { StoreId = stored.StoreId, HasReader = stored.HasReader };
        return isNewStore ? null : stored.Applied ?? stored.Sent;
    }

    /// <summary>Stores the position from which the log is read.</summary>
    public void Begin(FollowPosition position)
    {
        var isRead = target.Node is not null && target.Pipeline.FindKafkaTopic(partitions[0].Topic) is not null;
        saved = saved with
        {
            Applied = saved.Applied ?? position, StoreId = target.StoreId ?? saved.StoreId, HasReader = saved.HasReader || isRead,
        };
        pending.Clear();
        committed = null;
        Store(position, saved.UnappliedBytes);
    }

    /// <summary>Returns false if the topic has lost records. It waits while the brokers are unreachable.</summary>
    public bool IsIntact(CancellationToken cancellation)
    {
        QueryTopic(cancellation);
        if (HasLostRecordsOf(saved)) return false;
        if (committed is { IsCompleted: false }) return true;
        if (committed?.GetAwaiter().GetResult() is { } offsets) Apply(offsets);
        committed = pending.Count > 0 ? QueryCommittedAsync(cancellation) : null;
        return true;
    }

    /// <summary>Stores a position whose records the brokers had confirmed before the last call of <see cref="IsIntact"/>.</summary>
    /// <param name="bytes">The most bytes that one partition has received since the previous position.</param>
    public void Store(FollowPosition position, long bytes)
    {
        if (pending.Count == PendingMax)
        {
            bytes += pending[^1].Bytes;
            pending.RemoveAt(pending.Count - 1);
        }

        pending.Add((position, ends, bytes));
        Save(saved with { Sent = position });
    }

    public void Dispose()
    {
        topic.Dispose();
        group.Dispose();
    }

    private bool HasLostRecordsOf(SenderState state) => ends.Values.Sum() < state.TopicEnd || clusterId != (state.ClusterId ?? clusterId);

    // The nodes commit the positions of their checkpoints to their consumer group.
    private void Apply(List<(PartitionOffset Position, string Note)> commits)
    {
        if (commits.Count == 0) return;
        var offsets = commits.Where(IsOfThisLog).ToDictionary(commit => commit.Position.Partition, commit => commit.Position.Next);
        var count = offsets.Count < commits.Count ? 0
            : pending.TakeWhile(sent => sent.Ends.All(end => offsets.GetValueOrDefault(end.Key) >= end.Value)).Count();
        if (count == 0 && HasReader) return;
        var applied = count > 0 ? pending[count - 1].Position : saved.Applied;
        pending.RemoveRange(0, count);
        Save(saved with { Applied = applied, HasReader = true });
    }

    // A node that has not yet noticed a restart of the broker commits offsets of the lost records. Only an embedded broker has its id in a claim.
    private bool IsOfThisLog((PartitionOffset Position, string Note) commit) => GroupClaim.Parse(commit.Note)?.Cluster is { } id
        ? id == clusterId : commit.Position.Next <= ends.GetValueOrDefault(commit.Position.Partition);

    private void Save(SenderState state)
    {
        saved = state with { TopicEnd = ends.Values.Sum(), ClusterId = clusterId, UnappliedBytes = pending.Sum(sent => sent.Bytes) };
        saved.Save(file);
    }

    private async Task<List<(PartitionOffset Position, string Note)>?> QueryCommittedAsync(CancellationToken cancellation)
    {
        try
        {
            await Task.Delay(QueryInterval, cancellation).ConfigureAwait(false);
            return await group.OffsetMetadataAsync(partitions).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException)
        {
            // Without the right to describe the group, more lines are repeated after a loss.
            await Task.Delay(RetryInterval, cancellation).ConfigureAwait(false);
            return null;
        }
    }

    private void QueryTopic(CancellationToken cancellation)
    {
        for (var attempt = 1; !TryQueryTopic(cancellation); attempt++)
        {
            if (attempt == 2) announce($"The brokers {target.Kafka.BootstrapServers} do not respond. Waiting for them.");
            cancellation.WaitHandle.WaitOne(QueryInterval);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private bool TryQueryTopic(CancellationToken cancellation)
    {
        try
        {
            ends = topic.EndsAsync(partitions).WaitAsync(cancellation).GetAwaiter().GetResult();
            clusterId = topic.ClusterIdAsync().WaitAsync(cancellation).GetAwaiter().GetResult();
            return ends.Count == partitions.Count;
        }
        catch (BrokerUnavailableException)
        {
            return false;
        }
    }
}
