using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Manages the stations of one shard: loading and passivation, timers, and the changes for the next checkpoint.</summary>
internal sealed class ShardStations : IShardTimers
{
    // More windows than one station can have, so any further rows belong to other stations.
    private const int WindowsPerStationMax = 100;

    /// <summary>The maximum number of stations in one load request.</summary>
    private const int LoadSizeMax = 500;

    private readonly ShardSettings settings;
    private readonly ShardOutputs outputs;
    private readonly CallRegister calls;
    private readonly WindowContexts windowContexts;
    private readonly StationContext stationContext;
    private readonly TurnBudget turn;
    private readonly StationScan scan;
    private readonly ExpiryScan expiry;
    private readonly StationTimers timers = new();
    private readonly List<Station> changed = [];
    private readonly List<EntityState> emptied = [];

    // The stations whose window rows must be looked up in the store.
    private readonly List<string> searched = [];

    // Stations that are being loaded because a stored window has expired.
    private readonly HashSet<string> expiring = new(StringComparer.Ordinal);

    // If a global topic triggers modules, it does so for every station, so no station may be passivated.
    private readonly bool keepsAll;

    // The last checkpoint that is known to have committed.
    private long committed;

    /// <param name="stationContext">Passed to every station that is created or loaded.</param>
    /// <param name="committed">The number of the shard's last checkpoint, or 0 if there is none.</param>
    public ShardStations(
        ShardSettings settings, ShardOutputs outputs, CallRegister calls, WindowContexts windowContexts, StationContext stationContext,
        TurnBudget turn,
        long committed, long nowMs)
    {
        this.settings = settings;
        this.outputs = outputs;
        this.calls = calls;
        this.windowContexts = windowContexts;
        this.stationContext = stationContext;
        this.turn = turn;
        this.committed = committed;
        Residents = new ResidentStations(settings.Entities, settings.PassivateAfterMs);
        keepsAll = settings.Pipeline.Topics.Values.Any(
            topic => topic.Scope == TopicScope.Global && !settings.Pipeline.Plans.Of(topic.Name).IsEmpty);
        scan = new StationScan(committed == 0, keepsAll, settings.Pipeline);
        expiry = new ExpiryScan(settings.Pipeline, nowMs);
        stationContext.Derived.StationAppears = Include;
        stationContext.Items.StationChanged = Track;
    }

    public ResidentStations Residents { get; }

    public StationScan Scan => scan;

    /// <summary>The number of stations, including those that exist only in the store.</summary>
    public long Count { get; set; }

    /// <summary>How often a station has been woken to check its timers.</summary>
    public long WakeCount { get; private set; }

    /// <summary>True once every station with a pending call has been loaded after the takeover.</summary>
    public bool IsScanned => scan.IsDone;

    public bool IsDirty => changed.Count > 0 || emptied.Count > 0;

    /// <summary>The number of stations that the next checkpoint writes.</summary>
    public int ChangedCount => changed.Count;

    /// <summary>True if a view has changed that the fleet's figures and the notifications read from the store.</summary>
    public bool HasChangedTimelines { get; private set; }

    /// <summary>The time in milliseconds at which the next station timer or expiry scan is due, or null if there is none.</summary>
    public long? NextDueMs
    {
        get
        {
            var dueMs = DueTimes.Earlier(DueTimes.Earlier(timers.NextDueMs, expiry.DueMs), stationContext.WaitingTimers.CheckDueMs);
            foreach (var clock in outputs.Clocks.All)
            {
                if (!clock.IsLagging && stationContext.TimersOf(clock).NextDueMs is { } onClock && onClock <= clock.LimitMs)
                    dueMs = DueTimes.Earlier(dueMs, onClock);
            }

            return dueMs;
        }
    }

    /// <summary>Updates the station's timer and lists the station for the next checkpoint if it has changed.</summary>
    public void Track(Station station)
    {
        // The rows of a device outlive those of its station. The count must change in the checkpoint that deletes the station's rows.
        if (stationContext.HasDevices && station is { Entry.IsCounted: true, IsDeviceOnly: true }) Forget(station, []);
        if (!station.Entry.IsListed && station.IsDirty)
        {
            station.Entry.IsListed = true;
            changed.Add(station);
        }

        if (stationContext.HasDevices && !HasChangedTimelines) HasChangedTimelines = station.Windows.HasChangedTimelines;
        if (station.NodeDueMs is { } due) timers.Set(station.Entry.WakeTimer ??= timers.Of(station.Id), due);
        else if (station.Entry.WakeTimer is { } timer) timer.DueMs = null;
    }

    /// <summary>Counts a station when its first data arrives.</summary>
    public void Include(Station station)
    {
        station.Entry.IsCounted = true;
        Count++;
        outputs.Raise(new StationAppeared(outputs.Shard, station.Id));
    }

    /// <summary>Removes a station from the count and deletes the given rows.</summary>
    /// <param name="keys">The keys of the station's rows that have no window in memory.</param>
    public void Forget(Station station, IReadOnlyList<string> keys)
    {
        foreach (var key in keys) emptied.Add(new EntityState(EntityKind.Window, key, null));
        if (station.Entry.IsCounted) Count--;
        station.Entry.IsCounted = false;
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        expiry.ClockSetBack(byMs);
        stationContext.WaitingTimers.ReleaseAll(Requeue);
        // A passivated station is woken early, and limits its own timers when it is loaded.
        timers.MoveBack(byMs);
        foreach (var clock in outputs.Clocks.All.Where(clock => !clock.IsLagging)) stationContext.TimersOf(clock).MoveBack(byMs);
        foreach (var station in Residents.Stations.Values)
        {
            station.Entry.LastUsedMs -= byMs;
            station.Entry.PlacedMs -= byMs;
            station.ClockSetBack(nowMs);
            Track(station);
        }
    }

    public void TimePassed(long nowMs)
    {
        expiry.TimePassed(scan.IsDone && (Count > Residents.Stations.Count || stationContext.HasDevices), nowMs);
        foreach (var clock in outputs.Clocks.All) clock.Observe(nowMs);
        if (stationContext.WaitingTimers.CheckDueMs <= nowMs) ReleaseWaitingTimers(nowMs);
        foreach (var clock in outputs.Clocks.All) FireTimers(stationContext.TimersOf(clock), clock.TimersAt(nowMs), nowMs);
        FireTimers(timers, nowMs, nowMs);
    }

    /// <summary>Returns the waiting timers whose sources the shard has read far enough to the queues of their clocks.</summary>
    public void ReleaseWaitingTimers(long nowMs)
    {
        if (stationContext.WaitingTimers.CheckDueMs is not null) stationContext.WaitingTimers.Release(Requeue, nowMs);
    }

    /// <summary>Fires the due timers of one station.</summary>
    public void Wake(Station station, long nowMs)
    {
        WakeCount++;
        Residents.Use(station, nowMs);
        station.TimePassed(nowMs);
        Track(station);
    }

    /// <summary>Requests all window rows of a station, including those of removed topics.</summary>
    public void Search(string station) => searched.Add(station);

    /// <summary>Collects the pending store reads: the required stations and the next page of a scan.</summary>
    public void TakeLoads(List<NodeEffect> effects)
    {
        var shard = outputs.Shard;
        var epoch = outputs.Epoch;
        if (Residents.HasLoads)
        {
            foreach (var stations in Residents.TakeLoads().Chunk(LoadSizeMax))
                effects.Add(new LoadStations(shard, epoch, stations, StationRows.WindowKeys(stations, settings.Pipeline)));
        }

        if (searched.Count > 0)
        {
            foreach (var station in searched.Distinct(StringComparer.Ordinal))
                effects.Add(new LoadPage(shard, epoch, EntityKind.Window, StationRows.BeforeWindowsOf(station), WindowsPerStationMax));
            searched.Clear();
        }

        if (scan.TakePage() is var (kind, after)) effects.Add(new LoadPage(shard, epoch, kind, after, StationScan.PageSize));
        if (expiry.TakePage(out var key)) effects.Add(new LoadPage(shard, epoch, EntityKind.Window, key, StationScan.PageSize));
    }

    /// <summary>Handles loaded stations. A station without rows is new.</summary>
    /// <param name="loaded">Called for each requested station.</param>
    public void Loaded(IReadOnlyList<string> stations, IReadOnlyList<EntityState> rows, long nowMs, Action<Station, long> loaded)
    {
        var byStation = rows.ToLookup(
            row => row.Kind == EntityKind.Window ? StationRows.StationOf(row.Key) : row.Key, StringComparer.Ordinal);
        foreach (var id in stations)
        {
            if (!Residents.EndLoad(id)) continue;
            scan.Loaded(id);
            var station = new Station(id, stationContext);
            station.Entry.WakeTimer = timers.Find(id);
            Residents.Add(station, nowMs);
            if (byStation.Contains(id))
            {
                StationRows.Load(station, byStation[id], nowMs);
                station.Entry.IsCounted = !station.IsDeviceOnly;
                station.Resume(nowMs);
                stationContext.Derived.Place(station, nowMs);
                if (stationContext.Globals.Tables.HasTruncations) stationContext.Derived.Truncate(station, nowMs);
            }

            if (expiring.Remove(id)) station.Expire(nowMs);
            Track(station);
            loaded(station, nowMs);
            turn.Step();
        }
    }

    /// <summary>Handles a page of rows that a scan requested.</summary>
    public void PageLoaded(EntityKind kind, string? after, IReadOnlyList<EntityState> rows, long nowMs)
    {
        if (expiry.TryApplyPage(kind, after, rows, nowMs))
        {
            foreach (var row in rows)
            {
                var id = StationRows.StationOf(row.Key);
                if (!Residents.IsResident(id) && IsOutdated(row, nowMs) && expiring.Add(id)) Residents.Load(id);
                if (ModuleStateRows.IsAbandoned(row, settings.Pipeline, nowMs) || ForecastRows.IsAbandoned(row.Key, settings.Pipeline))
                    emptied.Add(row with { State = null });
            }

            return;
        }

        List<string> load = [];
        List<(string Station, long DueMs)> wake = [];
        scan.Page(kind, after, rows, nowMs, load, wake);
        foreach (var id in load)
        {
            if (Residents.IsResident(id)) continue;
            scan.Await(id);
            Residents.Load(id);
        }

        foreach (var (id, due) in wake)
        {
            if (!Residents.IsResident(id)) timers.Set(timers.Of(id), due);
        }
    }

    public void GlobalChanged(TopicConfiguration topic, bool triggers, long recordMs, long nowMs)
    {
        foreach (var station in Residents.Stations.Values)
        {
            if (!triggers && station.Calls.Count == 0) continue;
            station.GlobalChanged(topic, triggers, recordMs, nowMs);
            Track(station);
            turn.Step();
        }
    }

    /// <summary>
    /// Handles a cleared global window. Captured inputs still refer to its old content, so the next checkpoint must store that content.
    /// </summary>
    public void GlobalEmptied()
    {
        foreach (var station in Residents.Stations.Values)
        {
            if (station.Calls.Count == 0) continue;
            station.CoreIsDirty = true;
            Track(station);
        }
    }

    /// <summary>Applies the truncations of tables to the stations in memory, and starts a scan for the others.</summary>
    public void Truncate(long nowMs)
    {
        foreach (var station in Residents.Stations.Values)
        {
            stationContext.Derived.Truncate(station, nowMs);
            Track(station);
            turn.Step();
        }

        expiry.Repeat(nowMs);
    }

    /// <summary>Interrupts the running calls for a graceful shutdown.</summary>
    public void InterruptCalls()
    {
        foreach (var station in Residents.Stations.Values)
        {
            if (station.Calls.Count == 0) continue;
            station.Calls.Interrupt(station);
            Track(station);
        }

        calls.Interrupted();
    }

    /// <summary>Drops entries past their TTL, and removes the stations that are left empty.</summary>
    public void Sweep(long nowMs)
    {
        for (var index = 0; index < Residents.Table.Count;)
        {
            var station = Residents.Table.At(index);
            station.Expire(nowMs);
            Track(station);
            turn.Step();
            // A station that returns is loaded from its rows, so it must stay in memory until their deletion has committed.
            // A buffered record does not request its station a second time.
            if (!station.IsEmpty || station.IsDirty || station.Entry.SavedIn > committed || Residents.IsPinned(station.Id))
            {
                index++;
                continue;
            }

            // The last station takes this index, so the index does not advance.
            Residents.Remove(station);
            Delete(station);
        }

        Passivate(nowMs - settings.PassivateAfterMs);
    }

    /// <summary>Adds the rows that changed since the last call to a checkpoint.</summary>
    public void TakeChanged(long checkpoint, List<EntityState> entities)
    {
        entities.AddRange(emptied);
        emptied.Clear();
        changed.RemoveAll(station => !station.Entry.IsListed);
        foreach (var station in changed)
        {
            station.Entry.SavedIn = checkpoint;
            station.Entry.IsListed = false;
            if (settings.HasStore) StationRows.SaveChanged(station, entities);
            else StationRows.SkipChanged(station, entities);
            turn.Step();
        }

        changed.Clear();
        HasChangedTimelines = false;
    }

    public void Committed(long checkpoint)
    {
        committed = checkpoint;
        EnforceLimit();
    }

    /// <summary>False if it is certain that no timer on a clock is due by a time. A pending call may yet set one.</summary>
    public bool MayHaveTimer(GroupClock clock, long untilMs) =>
        !IsScanned || calls.PendingCount > 0 || stationContext.TimersOf(clock).FirstDue(untilMs) is not null
            || stationContext.WaitingTimers.FirstOfModules(clock) is not null;

    /// <summary>Passivates stations if too many are in memory.</summary>
    public void EnforceLimit()
    {
        if (Residents.Stations.Count > settings.Entities) Passivate(long.MinValue);
    }

    private bool IsOutdated(EntityState row, long nowMs) =>
        settings.Pipeline.DeviceWindows.GetValueOrDefault(StationRows.NameOf(row.Key).ToString())?.RowsOf is { } table
            ? stationContext.Globals.Tables.IsBehind(table, row.State!)
            : StationRows.HasExpired(row, settings.Pipeline, windowContexts, nowMs);

    private void FireTimers(StationTimers queue, long untilMs, long nowMs)
    {
        // A timer that stays due would be an endless loop, so only as many steps count as there are timers.
        var countable = queue.QueuedCount;
        while (queue.TakeDue(untilMs) is { } id)
        {
            if (Residents.Find(id) is { } station)
            {
                Wake(station, nowMs);
                if (countable-- > 0) turn.Step();
            }
            else if (!calls.IsClosed)
            {
                // The station handles its due timers after it is loaded.
                Residents.Load(id);
            }
        }
    }

    private void Requeue(GroupClock clock, string id, long dueMs)
    {
        var queue = stationContext.TimersOf(clock);
        if (Residents.Find(id) is { } station) station.Timers.Wake(station, clock, dueMs);
        else if (queue.Of(id) is var timer && !(timer.DueMs <= dueMs)) queue.Set(timer, dueMs);
    }

    // The station has left memory with nothing to keep.
    private void Delete(Station station)
    {
        if (station.Entry.WakeTimer is { } timer) timer.DueMs = null;
        station.Timers.Clear();
        station.Entry.IsListed = false;
        if (station.Entry.IsCounted) Count--;
        StationRows.Delete(station, emptied);
    }

    private void Passivate(long idleSinceMs)
    {
        if (keepsAll || !scan.IsDone) return;
        var count = Residents.Passivate(idleSinceMs, committed, station =>
        {
            if (station is { IsEmpty: true, Entry.IsCounted: true }) Delete(station);
        });
        if (count > 0) outputs.Raise(new StationsPassivated(outputs.Shard, count));
    }
}
