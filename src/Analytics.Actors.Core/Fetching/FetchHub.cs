using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Fetching;

/// <summary>The state machine that merges the requests of a node's executors into one <see cref="SharedFetch"/> per partition.</summary>
/// <remarks>The hub holds no state that must survive. Each shard accepts only the records at its own position, so a fault here can delay a record
/// but cannot lose or repeat it.</remarks>
internal sealed class FetchHub
{
    private readonly FetchLimits limits;
    private readonly FetchSchedule fetches = new();
    private readonly ExecutorReaders executors;

    public FetchHub(FetchLimits limits)
    {
        // The hub waits longer than an executor, so that an executor leaves a slow shard behind before the hub leaves that executor behind.
        this.limits = limits with { WaitMs = 2 * limits.WaitMs, ProgressBytes = 2 * limits.ProgressBytes };
        executors = new ExecutorReaders(fetches, this.limits);
    }

    /// <summary>When the hub needs <see cref="HubTimePassed"/>, in ms; null if it only waits for messages.</summary>
    public long? NextDueMs => fetches.DueMs;

    public void Handle(HubMessage message, long nowMs, List<NodeEffect> effects)
    {
        switch (message)
        {
            case RunFetched fetched: fetches.Read(fetched.Run, fetched.Stream, nowMs, effects); break;
            case ExecutorRequested { Request: ReadSource read } requested: executors.Read(requested.Executor, read, nowMs, effects); break;
            case ExecutorRequested { Request: PauseSource pause } requested: executors.Pause(requested.Executor, pause); break;
            case ExecutorRequested { Request: StopSource stop } requested: executors.Stop(requested.Executor, stop, effects); break;
            case PartitionOpened opened: Open(opened.Opening, effects); break;
            case PartitionClosed closed: fetches.Remove(closed.Partition, effects); break;
            case HubTimePassed: break;
            default: throw new ArgumentOutOfRangeException(nameof(message), message, "Unknown hub message type.");
        }

        fetches.Settle(nowMs, effects);
    }

    private void Open(SourceOpening opening, List<NodeEffect> effects)
    {
        if (fetches.Find(opening.Partition)?.Opening.Incarnation > opening.Incarnation) return;
        fetches.Remove(opening.Partition, effects);
        fetches.Add(new SharedFetch(opening, limits));
    }
}
