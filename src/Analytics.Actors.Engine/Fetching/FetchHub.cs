using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// The state machine that decides which partitions a node fetches, from which offsets, and when they are paused. It has one <see cref="SharedFetch"/> per
/// partition, whose readers are the shards of all executors.
/// </summary>
/// <remarks>The hub holds no state that must survive. Each shard accepts only the records at its own position, so a fault here can delay a record
/// but cannot lose or repeat it.</remarks>
internal sealed class FetchHub(FetchLimits limits)
{
    private readonly Dictionary<TopicPartition, SharedFetch> fetches = [];
    private readonly Dictionary<(int Executor, ShardId Shard), ReaderPace> paces = [];

    // The fetches that the current message has changed, and those that have a timer. The other fetches need no settling.
    private readonly HashSet<SharedFetch> changed = [], timed = [];

    /// <summary>When the hub needs <see cref="HubTimePassed"/>, in ms; null if it only waits for messages.</summary>
    public long? NextDueMs { get; private set; }

    public void Handle(HubMessage message, long nowMs, List<HubEffect> effects)
    {
        Dispatch(message, nowMs, effects);
        Settle(nowMs, effects);
    }

    private void Dispatch(HubMessage message, long nowMs, List<HubEffect> effects)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (message)
        {
            case RunFetched fetched: Receive(fetched, nowMs, effects); return;
            case ReadersReported reported:
                foreach (var report in reported.Reports) Apply(reported.Executor, report, nowMs);
                return;
            case PartitionOpened opened: Open(opened.Opening, effects); return;
            case PartitionClosed closed: Close(closed.Partition, effects); return;
            case HubTimePassed: return;
            case null: unhandled = new ArgumentNullException(nameof(message)); break;
        }

        throw unhandled;
    }

    private void Open(SourceOpening opening, List<HubEffect> effects)
    {
        if (fetches.GetValueOrDefault(opening.Partition)?.Opening.Incarnation > opening.Incarnation) return;
        Close(opening.Partition, effects);
        fetches.Add(opening.Partition, new SharedFetch(opening, limits));
    }

    private void Close(TopicPartition partition, List<HubEffect> effects)
    {
        if (!fetches.Remove(partition, out var fetch)) return;
        fetch.Stop(effects);
        timed.Remove(fetch);
    }

    private void Receive(RunFetched fetched, long nowMs, List<HubEffect> effects)
    {
        if (Change(fetched.Run.Opening) is { } fetch) fetch.Receive(fetched.Run, fetched.Stream, nowMs, effects);
        else fetched.Run.Release();
    }

    private void Apply(int executor, ReaderReport report, long nowMs)
    {
        var shard = report.Shard;

        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (report)
        {
            // A shard with an outdated opening starts again when it receives the new one.
            case ReaderStarted started:
                Change(started.Opening)?.Add(new FetchReader(executor, shard, PaceOf(executor, shard)) { Position = started.From }, nowMs);
                return;
            case ReaderStopped stopped: Change(stopped.Partition)?.Remove(executor, shard); return;
            case ReadinessChanged readiness:
                if (Change(readiness.Partition)?.Find(executor, shard) is not { } reader) return;
                reader.IsReady = readiness.IsReady;
                reader.CanWait = readiness.CanWait;
                return;
            case ShardEnded: paces.Remove((executor, shard)); return;
            case ReaderProgressed: PaceOf(executor, shard).Progressed(nowMs); return;
            case null: unhandled = new ArgumentNullException(nameof(report)); break;
        }

        throw unhandled;
    }

    // Returns the partition's fetch and lists it for settling. Returns null if the partition is closed.
    private SharedFetch? Change(TopicPartition partition)
    {
        if (fetches.TryGetValue(partition, out var fetch)) changed.Add(fetch);
        return fetch;
    }

    // Also returns null if the partition was opened again.
    private SharedFetch? Change(SourceOpening opening) => Change(opening.Partition) is { } fetch && ReferenceEquals(fetch.Opening, opening) ? fetch : null;

    private ReaderPace PaceOf(int executor, ShardId shard)
    {
        if (!paces.TryGetValue((executor, shard), out var pace)) paces.Add((executor, shard), pace = new ReaderPace(limits));
        return pace;
    }

    private void Settle(long nowMs, List<HubEffect> effects)
    {
        if (NextDueMs <= nowMs) changed.UnionWith(timed);
        foreach (var fetch in changed)
        {
            fetch.Settle(nowMs, effects);
            if (fetch.DueMs is null) timed.Remove(fetch);
            else timed.Add(fetch);
        }

        changed.Clear();
        NextDueMs = null;
        foreach (var fetch in timed) NextDueMs = DueTimes.Earlier(NextDueMs, fetch.DueMs);
    }
}
