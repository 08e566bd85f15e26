using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>A timer that a module has set for one station.</summary>
/// <param name="LateMs">How long the due time had already passed in the call that set the timer.</param>
internal readonly record struct ModuleTimer(string Module, string Name, long DueMs, long LateMs = 0)
{
    /// <summary>The time of the clock at which the timer fires.</summary>
    public long FiresMs => DueMs + LateMs;

    public static ModuleTimer Of(ModuleTimerState saved) => new(saved.Module, saved.Name, saved.DueMs, saved.LateMs);
}

/// <summary>The timers that the modules of one station have set. Only a station that has had one allocates this object.</summary>
/// <remarks>
/// Invariant: a timer's call takes its place by time among the module's calls. It follows the outcomes of earlier calls, which may cancel it. It precedes
/// the calls of later records, even if those were triggered before the timer was set.
/// </remarks>
internal sealed class ModuleTimers
{
    // Sorted by module, due time and name.
    private readonly List<ModuleTimer> timers = [];

    // The calls that have ended since the last review. If later records have changed the windows, a timer gets the input of the call before it.
    private readonly List<(string Module, CapturedInput Input)> ended = [];

    public IReadOnlyList<ModuleTimer> All => timers;

    public IEnumerable<string> NamesOf(string module) => timers.Where(timer => timer.Module == module).Select(timer => timer.Name);

    /// <param name="inputMs">The time of the input of the call that makes the change.</param>
    public static void Change(Station station, string module, TimerChange change, long inputMs = 0)
    {
        if (change.DueMs is null && station.ModuleTimers is null) return;
        var own = station.ModuleTimers ??= new ModuleTimers();
        var existed = own.timers.RemoveAll(timer => timer.Module == module && timer.Name == change.Name) > 0;
        if (change.DueMs is { } dueMs)
        {
            own.Add(new ModuleTimer(module, change.Name, dueMs, Math.Max(0, inputMs - dueMs)));
            station.Context.Calls.Modules.TimerSet(module);
        }
        else if (!existed)
        {
            return;
        }
        station.CoreIsDirty = true;
        var outputs = station.Context.Outputs;
        outputs.Raise(new TimerChanged(outputs.Shard, station.Id, module, change.Name, change.DueMs));
    }

    /// <summary>Removes the timers of one module, or of all modules.</summary>
    public static void Cancel(Station station, string? module)
    {
        foreach (var timer in station.ModuleTimers?.timers.FindAll(timer => module is null || timer.Module == module) ?? [])
            Change(station, timer.Module, new TimerChange(timer.Name, null));
    }

    public void Add(ModuleTimer timer) => timers.Insert(~timers.BinarySearch(timer, Order.Instance), timer);

    public void CallEnded(Trigger trigger)
    {
        if (trigger.Captured is { } input) ended.Add((trigger.Module, input));
    }

    /// <summary>Fires the timers that precede a record, before the record changes a window. The merge has applied all older records.</summary>
    public void FireBefore(Station station, GroupClock clock, long recordMs, long nowMs)
    {
        var untilMs = Math.Min(recordMs, clock.At(nowMs));
        for (var index = 0; index < timers.Count; index = NextModule(index))
        {
            if (timers[index].DueMs > untilMs || !station.Context.Modules.TryGetValue(timers[index].Module, out var module)) continue;
            if (station.Context.ClockOf(module) != clock || IsBehindCall(station, timers[index])) continue;
            using var pinned = clock.PinToCall(Math.Max(timers[index].FiresMs, station.Windows.LastRecordMs(clock)));
            Fire(station, module, index, [], nowMs);
            index = -1;
        }
    }

    /// <summary>Fires the timers whose turn has come, and makes sure that the station is woken for the others. Returns true if any has fired.</summary>
    public bool Review(Station station, long nowMs)
    {
        var count = timers.Count;
        for (var index = 0; index < timers.Count; index = NextModule(index))
            if (TryFire(station, index, nowMs)) index = -1;
        ended.Clear();
        return timers.Count < count;
    }

    // The end of that call causes another review.
    private static bool IsBehindCall(Station station, in ModuleTimer timer)
    {
        var queue = station.Calls.Of(timer.Module);
        return queue.Running is not null || (queue.First is { } first && !first.FollowsTimer(timer.DueMs));
    }

    private int NextModule(int index)
    {
        var next = index + 1;
        while (index >= 0 && next < timers.Count && timers[next].Module == timers[index].Module) next++;
        return next;
    }

    private bool TryFire(Station station, int index, long nowMs)
    {
        var timer = timers[index];
        var context = station.Context;
        var module = context.Modules.GetValueOrDefault(timer.Module);
        if (module is not null && IsBehindCall(station, timer)) return false;
        var clock = module is null ? context.Outputs.Clocks.Of(group: null) : context.ClockOf(module);
        var isOvertaken = module is not null && station.Calls.Of(timer.Module).First is not null;
        if (!isOvertaken && timer.DueMs > clock.TimersAt(nowMs))
        {
            station.Timers.Wake(station, clock, timer.FiresMs);
            return false;
        }
        if (module is null)
        {
            // The module is disabled or was removed. It has missed the records that might have canceled the timer.
            Change(station, timer.Module, new TimerChange(timer.Name, null));
            return true;
        }
        if (!isOvertaken && station.Timers.TryAwaitSources(station, module, timer.DueMs, nowMs)) return false;
        var previous = isOvertaken ? ended.FindLast(call => call.Module == module.Name).Input : null;
        var inputMs = previous is null ? clock.At(nowMs) : Math.Max(timer.FiresMs, previous.TimeMs);
        using var pinned = clock.PinToCall(inputMs);
        Fire(station, module, index, previous is null ? [] : Aged(previous, inputMs), nowMs);
        return true;
    }

    private static CapturedTopic[] Aged(CapturedInput input, long timeMs) => Array.ConvertAll(input.Topics, topic =>
        topic.Fragment is null ? topic : topic with { AgeSeconds = Math.Round((topic.AgeSeconds * 1000) + (timeMs - input.TimeMs)) / 1000 });

    private void Fire(Station station, ModuleConfiguration module, int index, CapturedTopic[] pinned, long nowMs)
    {
        var timer = timers[index];
        timers.RemoveAt(index);
        station.CoreIsDirty = true;
        var context = station.Context;
        context.Outputs.Raise(new TimerFired(context.Outputs.Shard, TimerFired.OfModule, station.Id) { Module = module.Name, Name = timer.Name });
        station.Calls.Begin(station, context.Pipeline.Plans.OfModule(module.Name), [], pinned, timer.DueMs, nowMs, timer: timer.Name);
    }

    private sealed class Order : IComparer<ModuleTimer>
    {
        public static readonly Order Instance = new();

        public int Compare(ModuleTimer one, ModuleTimer other)
        {
            if (one.Module != other.Module) return string.CompareOrdinal(one.Module, other.Module);
            return one.DueMs != other.DueMs ? one.DueMs.CompareTo(other.DueMs) : string.CompareOrdinal(one.Name, other.Name);
        }
    }
}
