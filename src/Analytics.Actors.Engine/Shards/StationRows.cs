using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Stations.Snapshots;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Converts stations to and from store rows. A station has one row for its pending calls and timers, if it has any, and one row per window.
/// A small update therefore does not rewrite a large window. Only changed rows are written.
/// </summary>
internal static class StationRows
{
    private const char KeySeparator = EntityState.KeySeparator;

    /// <summary>Returns the id of the station that owns a window row.</summary>
    public static string StationOf(string windowKey) => windowKey[..windowKey.LastIndexOf(KeySeparator)];

    /// <summary>The part of a window's key that follows the station id.</summary>
    public static ReadOnlySpan<char> NameOf(string windowKey) => windowKey.AsSpan(windowKey.LastIndexOf(KeySeparator) + 1);

    /// <summary>The keys of all windows and private states that these stations may have. A disabled module keeps its state.</summary>
    public static IReadOnlyList<string> WindowKeys(IEnumerable<string> stations, PipelineConfiguration pipeline)
    {
        var topics = pipeline.Topics.Values.Where(topic => topic.Scope == TopicScope.Station).SelectMany(RowNamesOf)
            .Concat(pipeline.Spans.Values.SelectMany(RowNamesOf))
            .Concat(pipeline.DeviceWindows.Keys).Concat(pipeline.Modules.Keys.Select(ModuleStateRows.RowName))
            .Concat(ForecastRows.RowNames(pipeline)).ToList();
        return [.. stations.SelectMany(station => topics.Select(topic => WindowKey(station, topic)))];
    }

    /// <summary>Adds the changed rows of a station.</summary>
    internal static void SaveChanged(Station station, List<EntityState> entities)
    {
        foreach (var window in station.Windows.All.All)
        {
            if (!window.IsDirty) continue;
            foreach (var (number, state) in window.TakeChangedRows())
                entities.Add(new EntityState(EntityKind.Window, WindowKey(station.Id, RowName(window.Topic.Name, number)), state));
        }

        foreach (var window in (station.Device?.All ?? default).All)
        {
            if (!window.IsDirty) continue;
            entities.Add(
                new EntityState(EntityKind.Window, WindowKey(station.Id, window.Topic.Name), window.IsEmpty ? null : window.Save()));
        }

        ModuleStateRows.SaveChanged(station, entities);
        ForecastRows.SaveChanged(station, entities);
        if (station.CoreIsDirty || !station.WakeIsSaved)
        {
            station.Entry.SavedWakeMs = station.NextDueMs;
            var state = StationStateWriter.Save(station, entities);
            if (state.Length > 0 || station.Entry.WasSaved)
                entities.Add(new EntityState(EntityKind.Station, station.Id, state.Length > 0 ? state : null));
            station.Entry.WasSaved = state.Length > 0;
        }

        station.Saved();
    }

    /// <summary>Like <see cref="SaveChanged"/>, but omits the windows and the pending calls, for a shard that has no store.</summary>
    internal static void SkipChanged(Station station, List<EntityState> entities)
    {
        ModuleStateRows.SaveChanged(station, entities);
        ForecastRows.SaveChanged(station, entities);
        station.Entry.SavedWakeMs = station.NextDueMs;
        station.Saved();
    }

    /// <summary>Deletes all rows of a removed station.</summary>
    internal static void Delete(Station station, List<EntityState> entities)
    {
        foreach (var name in station.Windows.All.Values.SelectMany(window => RowNamesOf(window.Topic))
            .Concat(station.Device?.All.Keys ?? []))
            entities.Add(new EntityState(EntityKind.Window, WindowKey(station.Id, name), null));
        if (station.Entry.WasSaved) entities.Add(new EntityState(EntityKind.Station, station.Id, null));
    }

    /// <summary>
    /// Restores a station from its rows and registers its pending calls with the shard. No call starts until the station resumes.
    /// </summary>
    internal static void Load(Station station, IEnumerable<EntityState> rows, long nowMs)
    {
        var context = station.Context;
        // The station's own row is loaded last, because its captured inputs refer to windows.
        EntityState? own = null;
        station.Entry.WasLoaded = true;
        // The window with the station's time zone is loaded first, because the other windows depend on the time zone.
        if (context.Pipeline.StationTimeZone is { } zone)
            rows = rows.OrderBy(row => row.Kind == EntityKind.Window && TopicOf(row) == zone.Topic ? 0 : 1);
        foreach (var row in rows)
        {
            if (row.Kind != EntityKind.Window) own = row;
            else if (context.Pipeline.DeviceWindows.TryGetValue(TopicOf(row), out var ofDevice))
                (station.Device ??= new DeviceWindows(context.WindowContexts)).Restore(ofDevice, row.State);
            else if (context.Pipeline.FindWindow(TopicOf(row)) is { } topic)
                station.Windows.Restore(station, context.WindowContexts.Of(topic), row.State!, ExtraRowsOf(topic, row, rows));
            else if (ModuleStateRows.Read(row) is { } state) (station.States ??= new ModuleStates()).Restore(state);
            else if (ForecastRows.Read(row, context.Pipeline) is { } forecast) station.Forecasts = [.. station.Forecasts, forecast];
        }

        if (own is not null) LoadStation(station, own, nowMs);
    }

    /// <summary>Returns a key that sorts after all window keys of the station and before those of later stations.</summary>
    public static string AfterWindowsOf(string station) => station + (char)(KeySeparator + 1);

    /// <summary>Returns a key that sorts directly before all window keys of the station. No row has this key.</summary>
    public static string BeforeWindowsOf(string station) => station + KeySeparator;

    /// <summary>Returns true if a page request after this key is a lookup of one station's windows.</summary>
    public static bool IsBeforeWindows(EntityKind kind, string? after) => kind == EntityKind.Window && after is [.., KeySeparator];

    /// <summary>The row holds a window that is empty once its expired entries are dropped.</summary>
    public static bool HasExpired(EntityState row, PipelineConfiguration pipeline, WindowContexts windowContexts, long nowMs)
    {
        if (pipeline.FindWindow(TopicOf(row)) is not { Scope: TopicScope.Station, IsDeviceWindow: false } topic) return false;
        if (topic.TtlMs is null && topic.Span is null) return false;
        var window = TopicWindows.Load(windowContexts.Of(topic), row.State);
        window.Expire(Math.Min(nowMs, window.Context.GroupClock.LimitMs));
        return window.IsEmpty;
    }

    /// <summary>Returns true if the pipeline declares the topic or module that a window row belongs to.</summary>
    public static bool HasWindow(PipelineConfiguration pipeline, string key) =>
        ModuleStateRows.ModuleOf(key) is { } module ? pipeline.Modules.ContainsKey(module)
        : ForecastRows.IsLedger(key) ? !ForecastRows.IsAbandoned(key, pipeline)
        : NameOf(key).ToString() is var name
        && (pipeline.FindWindow(name) ?? pipeline.FindWindow(name.Split('#')[0])) is { Scope: TopicScope.Station } topic
        && RowNamesOf(topic).Contains(name);

    /// <summary>True if the row belongs to a window of a device.</summary>
    public static bool IsDeviceRow(PipelineConfiguration pipeline, EntityState row) => pipeline.DeviceWindows.ContainsKey(TopicOf(row));

    /// <summary>True if an actor's own row holds nothing but its wake time, as the row of a device does.</summary>
    public static bool HasOnlyWakeTime(EntityState row) =>
        StationState.Parser.ParseFrom(row.State)
            is { Paused: false, Triggers.Count: 0, Waiting.Count: 0, Intervals.Count: 0, Timers.Count: 0, Unsent.Count: 0 };

    /// <summary>Returns true if the station's own row shows that an operator has paused the station.</summary>
    public static bool IsPaused(EntityState row) => StationState.Parser.ParseFrom(row.State).Paused;

    /// <summary>Returns the number of pending calls in a station's own row.</summary>
    public static int CountCalls(EntityState row) => StationState.Parser.ParseFrom(row.State).Triggers.Count;

    /// <summary>Returns the timers of modules in a station's own row.</summary>
    public static IEnumerable<ModuleTimer> TimersOf(EntityState row) =>
        StationState.Parser.ParseFrom(row.State).Timers.Select(ModuleTimer.Of);

    public static string WindowKey(string station, string topic) => station + KeySeparator + topic;

    /// <summary>Loads the windows of one station's declared topics from its rows.</summary>
    /// <param name="stationZone">See <see cref="ZoneOf"/>.</param>
    public static IEnumerable<TopicWindow> LoadWindows(IEnumerable<EntityState> rows, PipelineConfiguration pipeline, LocalClock? stationZone = null)
    {
        foreach (var row in rows.Where(row => row.Kind == EntityKind.Window))
        {
            if (pipeline.Topics.TryGetValue(TopicOf(row), out var topic))
                yield return TopicWindows.Load(topic, pipeline.TimeZone, row.State, ExtraRowsOf(topic, row, rows), stationZone);
        }
    }

    /// <summary>Returns the time zone that one station's rows name, or null if the pipeline's time zones apply.</summary>
    public static LocalClock? ZoneOf(IEnumerable<EntityState> rows, PipelineConfiguration pipeline)
    {
        if (pipeline.StationTimeZone is not { } zone) return null;
        var window = LoadWindows(rows.Where(row => row.Kind == EntityKind.Window && TopicOf(row) == zone.Topic), pipeline).FirstOrDefault();
        return window?.NewestText(new FieldLocator([zone.Member])) is { Length: > 0 } name && LocalClock.TryParse(name, out var clock) ? clock : null;
    }

    // A sampled grid and the event-time windows of a topic have several rows, so that an item rewrites only a small one.
    private static IEnumerable<string> RowNamesOf(TopicConfiguration topic) =>
        Enumerable.Range(0, TopicWindows.RowCountOf(topic)).Select(number => RowName(topic.Name, number));

    private static string RowName(string topic, int number) => number == 0 ? topic : FormattableString.Invariant($"{topic}#{number}");

    public static Func<int, byte[]?>? ExtraRowsOf(TopicConfiguration topic, EntityState first, IEnumerable<EntityState> rows) =>
        TopicWindows.RowCountOf(topic) == 1 ? null
        : number => rows.Where(row => row.Kind == EntityKind.Window && row.Key == RowName(first.Key, number)).Select(row => row.State)
            .FirstOrDefault();

    private static string TopicOf(EntityState row) => NameOf(row.Key).ToString();

    private static void LoadStation(Station station, EntityState row, long nowMs)
    {
        var state = StationState.Parser.ParseFrom(row.State);
        station.Entry.WasSaved = true;
        station.IsPaused = state.Paused;
        foreach (var module in state.FailedModules) station.Calls.Of(module).HasFailed = true;
        foreach (var module in state.ModulesWithoutResult) station.Calls.Of(module).LacksResult = true;
        foreach (var failure in state.FailedOutputs)
            if (station.Context.Pipeline.Topics.GetValueOrDefault(failure.Topic)?.OutputOf is { } module) station.Calls.Of(module).Failure = failure;
        if (state.StatesExpireMs > 0 && station.States is { } states) states.ExpiresMs = state.StatesExpireMs;
        station.Entry.SavedWakeMs = state.WakeMs > 0 ? state.WakeMs : null;
        // The stored order is that of the queues. A call that has waited for a missing topic can follow a newer one.
        foreach (var saved in state.Triggers)
        {
            var trigger = new Trigger(saved.Id, saved.Module)
            {
                Span = SavedFragments.SpanOf(saved),
                FailedDependencies = saved.FailedDependencies.Count > 0 ? [.. saved.FailedDependencies] : null,
                IsRequested = !saved.Unrequested,
                IsPlanned = saved.Planned,
                RecordMs = saved.RecordMs,
                Cause = SavedFragments.CauseOf(saved),
                Place = saved.Place is null ? null : CallPlace.Of(saved.Place, nowMs),
                ReadyMs = saved.ReadyMs,
                Row = saved.Row,
                Times = saved.SlowestMs > 0 ? new CallTimes { SlowestMs = saved.SlowestMs } : null,
            };
            station.CoreIsDirty |= AttemptPolicy.Restore(station.Context.Calls, trigger, saved.Attempts, saved.Failures, saved.Crashes);
            foreach (var id in saved.Awaits) trigger.Awaits.Add(id);
            foreach (var batch in saved.Batches) trigger.AddBatch(BatchStateMessage.FromMessage(batch));
            foreach (var batch in trigger.Batches) station.Context.Outcomes.Linger.CallAdded(saved.Module, batch, batch.RecordMs);
            station.Context.Calls.Add(trigger, station);
            var queue = station.Calls.Of(saved.Module);
            var topics = saved.Topics.Select(topic => LoadCaptured(station, topic, saved.CapturedMs)).ToArray();
            if (saved.CapturedMs > 0) trigger.Captured = new CapturedInput(saved.CapturedMs, topics);
            else trigger.Pinned = topics;
            station.Context.Calls.Measure(trigger);
            trigger.IsInputSaved = true;
            if (saved.CapturedMs > 0 || trigger.IsAwaiting || trigger.IsSkipped)
            {
                trigger.MoveTo(saved.CapturedMs > 0 ? CallPhase.Ready : CallPhase.Awaiting);
                queue.Add(trigger);
                continue;
            }

            trigger.IncompleteDueMs = saved.IncompleteDueMs;
            queue.AddWaiting(trigger);
        }

        foreach (var waiting in state.Waiting)
        {
            station.Slots.Of(waiting.Topic)[waiting.Second] = waiting.Batches.Select(
                batch => (batch.Module, BatchStateMessage.FromMessage(batch.Batch)))
                .ToList();
        }

        foreach (var interval in state.Intervals) station.Intervals.Restore(new Interval(interval.Module, interval.DueMs));
        foreach (var timer in state.Timers) (station.ModuleTimers ??= new ModuleTimers()).Add(ModuleTimer.Of(timer));
        foreach (var unsent in state.Unsent)
            station.Context.Items.Hold(new UnsentItems(station, unsent.Module, CallPlace.Of(unsent.Place, nowMs), unsent.Events));
        if (state.Listed.Count > 0) (station.Items ??= new StationItems()).Listed.AddRange(state.Listed);
    }

    /// <summary>
    /// Returns the time to which a window is aged to rebuild the input of a stored call. A call that was saved under another configuration
    /// has no such time, so its capture time applies.
    /// </summary>
    internal static long AsOfMs(Core.Protocol.CapturedTopic saved, long capturedMs) => Math.Max(saved.AsOfMs, capturedMs);

    private static Stations.CapturedTopic LoadCaptured(Station station, Core.Protocol.CapturedTopic saved, long capturedMs)
    {
        if (saved.Superseded) return SavedFragments.LoadTopic(saved, station.Context.Pipeline);
        var status = (TopicStatus)saved.Status;
        var window = status != TopicStatus.Available ? null
            : station.Windows.Find(saved.Topic) ?? station.Context.Globals.Find(saved.Topic);
        var asOfMs = AsOfMs(saved, capturedMs);
        // Later calls may have aged a global window beyond that time.
        var past = window?.AgedMs > asOfMs ? station.Context.Globals.Stored(saved.Topic) : null;
        window = past ?? window;
        if (asOfMs > 0) window?.Age(asOfMs);
        return new Stations.CapturedTopic(
            saved.Topic, status, saved.Reason, saved.AgeSeconds, window?.Shape(), past is null ? window : null,
            past is null ? window?.Version ?? 0 : -1) { IsStale = saved.Stale };
    }
}
