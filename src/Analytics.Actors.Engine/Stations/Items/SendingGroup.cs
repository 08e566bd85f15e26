using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>Orders the items of the modules on one clock of a shard. Items wait for the earlier calls and timers, which may send items too.</summary>
/// <remarks>Live items do not wait for live calls, as live records do not wait for other shards.</remarks>
/// <param name="bytesMax">The size of the unsent items at which their causes must wait.</param>
internal sealed class SendingGroup(GroupClock clock, StationContext context, long bytesMax)
{
    // The size of the items that wait at most for a timer which in turn waits for its sources.
    private const long HeldForTimersMax = 8 * 1024 * 1024;

    private readonly SortedSet<(CallPlace Place, Trigger Trigger, Station Station)> pending =
        new(Comparer<(CallPlace Place, Trigger Trigger, Station Station)>.Create(
            static (one, other) => (one.Place, one.Trigger.Id).CompareTo((other.Place, other.Trigger.Id))));

    private readonly PriorityQueue<UnsentItems, (CallPlace Place, int Link, long Number)> unsent = new();
    private long addedCount;

    public GroupClock Clock => clock;

    public long UnsentBytes { get; private set; }

    /// <summary>True if the causes of further items must wait until a call has ended.</summary>
    public bool IsFull => AwaitsCall && UnsentBytes > bytesMax;

    /// <summary>True if a call is awaited. Such a call ends without further records.</summary>
    public bool AwaitsCall { get; private set; }

    /// <summary>The first call, timer or unsent item, as of the last <see cref="Release"/>. No later item precedes it.</summary>
    public CallPlace? Oldest { get; private set; }

    public void Track(Station station, Trigger trigger) => pending.Add((trigger.Place!, trigger, station));

    public void Untrack(Station station, Trigger trigger) => pending.Remove((trigger.Place!, trigger, station));

    public void Add(UnsentItems items, int linkNumber)
    {
        unsent.Enqueue(items, (items.Place, linkNumber, addedCount++));
        UnsentBytes += items.Bytes;
    }

    /// <summary>Passes on the items whose turn has come.</summary>
    public void Release(in ShardStanding shard, Action<UnsentItems> send, long nowMs)
    {
        var awaited = FindAwaitedCall(shard, nowMs);
        AwaitsCall = awaited is not null;
        if (clock.IsLagging && !shard.IsAligning && FirstPassedTimerMs() is { } dueMs)
            awaited = Earlier(awaited, new CallPlace(dueMs, 0, new OrderKey(dueMs)) { SinceMs = nowMs });
        UnsentItems? next;
        while (unsent.TryPeek(out next, out _) && MayLeave(next.Place, awaited, shard, nowMs))
        {
            unsent.Dequeue();
            UnsentBytes -= next.Bytes;
            send(next);
        }
        // Resharding needs empty channels, so the receivers must not wait for the calls that it holds.
        Oldest = context.Calls.IsHolding ? null : Earlier(awaited, next?.Place);
    }

    private static CallPlace? Earlier(CallPlace? one, CallPlace? other) => one is null || other?.Precedes(one) == true ? other : one;

    // A result can set a timer that the clock has already passed, and a timer can wait for its sources. Backpressure would keep those from being read.
    private long? FirstPassedTimerMs() => DueTimes.Earlier(
        context.TimersOf(clock).FirstDue(clock.LimitMs)?.DueMs, UnsentBytes > HeldForTimersMax ? null : context.WaitingTimers.FirstOfModules(clock));

    private bool MayLeave(CallPlace place, CallPlace? awaited, in ShardStanding shard, long nowMs)
    {
        var isLive = !clock.IsLagging && RecordAge.IsLive(place.Key.TimeMs, nowMs) && awaited?.IsOfBacklog != true;
        // An offline run has only live time, and is the reference for a backlog.
        if (isLive && context.Outputs.Settings.ReportsLogEnds) return true;
        return shard.IsScanned && (awaited is null || place.Precedes(awaited));
    }

    private CallPlace? FindAwaitedCall(in ShardStanding shard, long nowMs)
    {
        while (pending.Count > 0)
        {
            var first = pending.Min;
            if (IsAwaited(first.Station, first.Trigger, shard, nowMs)) return first.Place;
            pending.Remove(first);
        }
        return null;
    }

    // One station must not delay the live items of all others. A backlog waits as long as a dependent module would.
    private bool IsAwaited(Station station, Trigger trigger, in ShardStanding shard, long nowMs)
    {
        var queue = station.Calls.Of(trigger.Module);
        if (context.Calls.Modules.Delayed.Contains(trigger.Module)) return trigger.Place!.IsOfBacklog && !shard.IsAligning;
        if (queue.IsStuck) return trigger.Place!.IsOfBacklog && queue.WaitUntilMs != ModuleQueue.GivenUp;
        // The queue may begin with a call that waits for the clock, which in turn can wait for these items to leave.
        if (!queue.IsBusy) return false;
        return trigger.Place!.IsOfBacklog || CallTimes.OwnMsOf(queue[0], nowMs) <= RecordAge.LiveMs;
    }
}

/// <param name="IsScanned">True if all stations with pending calls or unsent items are in memory.</param>
/// <param name="IsAligning">See <see cref="Progress.LogEnds.IsAligning"/>.</param>
internal readonly record struct ShardStanding(bool IsScanned, bool IsAligning);
