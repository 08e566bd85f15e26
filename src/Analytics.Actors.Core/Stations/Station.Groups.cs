using System.Runtime.InteropServices;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Stations;

// The part of a station that applies one event to several windows, closes periods, and holds the windows of a device.
internal sealed partial class Station
{
    /// <summary>
    /// True if the pipeline has devices, and this actor has none of the state of a station. It is then not counted as a station, and no module is called
    /// for it. An actor can be both, such as a charger without a lookup, or a site whose id is the key of a list of devices.
    /// </summary>
    public bool IsDeviceOnly => Context.HasDevices && !HasStationState && intervals.All.Count == 0 && !HasModuleState;

    private bool HasStationState => HasData || IsPaused || !HasNoPendingWork;

    private bool HasData
    {
        get
        {
            foreach (var window in windows.All.All)
                if (window is not DeviceWindow && !window.IsEmpty) return true;
            return false;
        }
    }

    /// <summary>Applies the items of several declarations. All windows are updated first, and then each module is triggered once.</summary>
    /// <param name="source">The event of the record, which refers to the batches that the record has opened.</param>
    public void Apply(ReadOnlySpan<TopicItems> groups, in StationEvent source, long nowMs)
    {
        var pending = Context.Buffers.PendingBatchesOf(source).ToArray();
        var cause = default(TriggerCause);
        var skipReason = "the record did not change a window that triggers the module";
        foreach (ref readonly var group in groups)
        {
            if (group.Event.Items.IsEmpty) Remove(group.Topic, group.Event, nowMs);
            else if (group.Topic.Mode != UpdateMode.Second) ApplyGroup(group, ref cause, ref skipReason, nowMs);
        }

        foreach (ref readonly var group in groups)
        {
            if (group.Event.Items.IsEmpty || group.Topic.Mode != UpdateMode.Second) continue;
            // Charging orders trigger their modules when their second closes, so the batches of those modules wait until then.
            var window = (SecondsWindow)WindowOf(group.Topic);
            var (plan, others) = (window.Context.ExecutionPlan, cause.PlanIn(Context));
            var own = pending.Where(batch => plan.Find(batch.Module) is not null && others.Find(batch.Module) is null).ToArray();
            pending = [.. pending.Except(own)];
            if (!group.Topic.BatchesByRecord && !group.Event.IsWarm) own = OpenBatches(plan, own, BatchOf(group.Topic, null, group.Event, nowMs), nowMs);
            NoteApplied(window, group.Event, ApplyOrders(window, group.Event, own, nowMs), nowMs);
        }

        Trigger(cause, pending, skipReason, nowMs);
        if (groups.IsEmpty) return;
        calls.Advance(this, nowMs);
        var isWarm = true;
        foreach (ref readonly var group in groups) isWarm &= group.Event.IsWarm;
        intervals.Start(this, isWarm, nowMs);
        calls.Start(this, nowMs);
    }

    /// <summary>Selects the station's time zone for the items that a device window produces next.</summary>
    internal void UseClock(DeviceWindow window) => windows.UseClock(this, window.Context);

    /// <summary>Checkpoints a device window if it has changed, sets its timer, and reports its warnings under the given topic.</summary>
    internal void NoteDevice(DeviceWindow window, string topic)
    {
        if (window.IsDirty) windows.Touch(window);
        periods.Note(this, window);
        ReportWarnings(window, topic);
    }

    private void ApplyGroup(in TopicItems group, ref TriggerCause cause, ref string skipReason, long nowMs)
    {
        var window = WindowOf(group.Topic);
        var sampled = window as SampleWindow;
        var (closedMs, newestMs) = (sampled?.ClosedUntilMs, sampled?.NewestTimeMs);
        var change = windows.Apply(this, window, group.Event, nowMs);
        if (change.Changed && sampled is not null) sampled.IsWarm = group.Event.IsWarm && (sampled.IsWarm || sampled.NewestTimeMs != newestMs);
        var triggers = !group.Event.IsWarm
            && (sampled is null || (sampled.HasInput && (!group.Topic.TriggersOnPeriod || sampled.ClosedUntilMs != closedMs)));
        if (!change.Changed) skipReason = change.Rejected is [var first, ..] ? $"invalid: {first.Reason}" : window.Context.Times.SkipReason;
        else if (triggers) cause.Add(window, group.Event);
        periods.Note(this, window);
        NoteApplied(window, group.Event, change, nowMs);
    }

    private void ClosePeriods(long nowMs)
    {
        var cause = default(TriggerCause);
        foreach (var window in CollectionsMarshal.AsSpan(periods.TimePassed(this, nowMs)))
        {
            windows.Touch(window);
            ReportWarnings(window, window.Topic.Name);
            if (window is { HasInput: true, IsWarm: false }) cause.Add(window, null);
        }

        Trigger(cause, [], "", nowMs);
    }

    private void Trigger(in TriggerCause cause, (string Module, PendingBatch Debt)[] pending, string skipReason, long nowMs)
    {
        var plan = cause.PlanIn(Context);
        if (plan.IsEmpty)
        {
            foreach (var (module, batch) in pending) CallOutcomes.ReportNoResult(this, module, batch, skipReason, nowMs);
            return;
        }

        if (cause.WithoutBatch is { } window) pending = OpenBatches(plan, pending, BatchOf(window.Topic, window as SampleWindow, cause.Event, nowMs), nowMs);
        calls.Begin(this, plan, pending, [], cause.Event?.TimestampMs ?? nowMs, nowMs, null, cause.Event?.TraceParent);
    }

    // No record has announced these calls. The station opens a batch of its own, so that the uploads keep the configured format.
    private (string, PendingBatch)[] OpenBatches(ExecutionPlan plan, (string Module, PendingBatch Debt)[] pending, PendingBatch batch, long nowMs)
    {
        List<(string, PendingBatch)> all = [.. pending];
        foreach (var step in plan.Steps)
        {
            if (step.Batch.Kind != BatchKind.Record || Array.Exists(pending, other => other.Module == step.Module.Name)) continue;
            Context.Outcomes.OpenLocalBatch(step.Module.Name, batch, Id, false, nowMs);
            all.Add((step.Module.Name, batch));
        }

        return [.. all];
    }

    // The batch of a closed period is named after the end of that period. Any other batch gets a number that the shard never reuses.
    private PendingBatch BatchOf(TopicConfiguration topic, SampleWindow? sampled, StationEvent? cause, long nowMs)
    {
        var id = sampled is not null && (topic.TriggersOnPeriod || cause is null)
            ? EventWindow.BatchId($"{topic.Name}:{Id}", sampled.ClosedUntilMs)
            : FormattableString.Invariant($"{topic.Name}:{Id}:{Context.Calls.NextTrigger()}");
        return new PendingBatch(id, (cause?.Source ?? default) with { Topic = topic.Name }, cause?.Place.Offset ?? -1, null, IsHome: true)
        {
            TraceParent = cause?.TraceParent, IsReprocessed = cause?.IsReprocessed ?? false, RecordMs = cause?.TimestampMs ?? nowMs,
        };
    }

    // Collects the windows whose changes trigger modules together.
    private struct TriggerCause
    {
        private TopicWindow? first;
        private List<string>? topics;

        /// <summary>The first window whose calls have no batch from a record.</summary>
        public TopicWindow? WithoutBatch { get; private set; }

        /// <summary>The event that changed the first window, or null for a timer.</summary>
        public StationEvent? Event { get; private set; }

        public void Add(TopicWindow window, StationEvent? arrived)
        {
            if (window.Context.ExecutionPlan.IsEmpty) return;
            if (first is null) (first, Event) = (window, arrived);
            else (topics ??= [first.Topic.Name]).Add(window.Topic.Name);
            if (arrived is null || !window.Topic.BatchesByRecord) WithoutBatch ??= window;
        }

        public readonly ExecutionPlan PlanIn(StationContext context) =>
            topics is not null ? context.PlanOf(topics) : first?.Context.ExecutionPlan ?? ExecutionPlan.None;
    }
}
