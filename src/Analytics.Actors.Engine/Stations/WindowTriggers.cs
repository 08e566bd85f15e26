using System.Runtime.InteropServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Turns the triggers that a station's windows return for one event or timer into module calls. A closed slot calls its modules at once. All other
/// triggers are merged, so that each module is called once.
/// </summary>
/// <remarks>Invariant: each batch of the event goes to exactly one call or slot, or receives no result.</remarks>
/// <param name="groups">The items of the event. Empty for a timer.</param>
/// <param name="batches">The batches that wait for an outcome of the event.</param>
internal ref struct WindowTriggers(
    Station station, ReadOnlySpan<TopicItems> groups, ReadOnlySpan<(string Module, PendingBatch Batch)> batches, long nowMs)
{
    private const int NoGroup = -1;

    private readonly ReadOnlySpan<TopicItems> groups = groups;
    private ReadOnlySpan<(string Module, PendingBatch Batch)> batches = batches;
    private string skipReason = "the record did not change a window that triggers the module";

    // The first window that triggers a module, and the group that changed it.
    private TopicWindow? first;
    private int firstGroup = NoGroup;

    // The topics of all triggering windows, if there are several.
    private List<string>? topics;

    // The first triggering window whose calls have no batch from a record.
    private TopicWindow? withoutBatch;

    private readonly ExecutionPlan Plan => topics is not null ? station.Context.PlanOf(topics) : first?.Context.ExecutionPlan ?? ExecutionPlan.None;

    /// <summary>Takes the change that one group of the event has caused. Windows with slots must come last.</summary>
    public void Add(TopicWindow window, in WindowChange change, int group)
    {
        if (window.HasSlots) AddSlots(window, change, group);
        else if (change.Triggers) Merge(window, group);
        else if (!change.Changed && !batches.IsEmpty) skipReason = SkipReasonOf(window, change);
    }

    /// <summary>Takes the change that a window's timer has caused.</summary>
    public void AddTimer(TopicWindow window, in WindowChange change)
    {
        if (change.Triggers) Merge(window, NoGroup);
        foreach (var slot in change.Closed) BeginSlot(window, slot, window.Context.GroupClock.At(nowMs));
    }

    /// <summary>Creates the calls for the merged triggers.</summary>
    public readonly void Begin()
    {
        if (first is null)
        {
            ReportNoResult(batches, skipReason);
            return;
        }

        var plan = Plan;
        var all = withoutBatch is null ? batches : WithOwnBatch(plan, batches, withoutBatch, firstGroup);
        if (firstGroup == NoGroup) station.Calls.Begin(station, plan, all, [], first.Context.GroupClock.At(nowMs), nowMs);
        else station.Calls.Begin(station, plan, all, [], groups[firstGroup].Event.TimestampMs, nowMs, null, groups[firstGroup].Event.TraceParent);
    }

    private static string SkipReasonOf(TopicWindow window, in WindowChange change) =>
        change.Rejected is [var rejected, ..] ? $"invalid: {rejected.Reason}" : window.SkipReason;

    private readonly bool HasRecordBatches(TopicWindow window, int group) =>
        window.Topic.BatchesByRecord && groups[group] is { Event.HasRecord: true, IsRemoval: false };

    private void Merge(TopicWindow window, int group)
    {
        if (window.Context.ExecutionPlan.IsEmpty) return;
        if (first is null)
        {
            first = window;
            firstGroup = group;
        }
        else
        {
            (topics ??= [first.Topic.Name]).Add(window.Topic.Name);
        }

        if (group == NoGroup || !HasRecordBatches(window, group)) withoutBatch ??= window;
    }

    private void AddSlots(TopicWindow window, in WindowChange change, int group)
    {
        ref readonly var stationEvent = ref groups[group].Event;
        var plan = window.Context.ExecutionPlan;
        var own = TakeBatchesOf(plan);
        if (!HasRecordBatches(window, group) && !stationEvent.IsWarm) own = WithOwnBatch(plan, own, window, group);
        if (!change.Changed) ReportNoResult(own, SkipReasonOf(window, change));
        else if (!own.IsEmpty) station.Slots.Add(station, window.Topic.Name, change.LastSlot, own);

        var outputs = station.Context.Outputs;
        if (change.LateCount > 0) outputs.Raise(new OrderLate(outputs.Shard, station.Id, window.Topic.Name, change.LateCount));
        foreach (var slot in change.Closed) BeginSlot(window, slot, stationEvent.TimestampMs);
    }

    // Removes and returns the batches that wait for a slot: those of the plan's modules that no merged trigger calls.
    private ReadOnlySpan<(string Module, PendingBatch Batch)> TakeBatchesOf(ExecutionPlan plan)
    {
        var all = batches;
        var merged = Plan;
        var ownCount = 0;
        foreach (var (module, _) in all)
            if (IsOwn(module)) ownCount++;
        batches = [];
        if (ownCount == all.Length) return all;

        List<(string Module, PendingBatch Batch)> own = [], others = [];
        foreach (var batch in all) (IsOwn(batch.Module) ? own : others).Add(batch);
        batches = CollectionsMarshal.AsSpan(others);
        return CollectionsMarshal.AsSpan(own);

        bool IsOwn(string module) => plan.Find(module) is not null && merged.Find(module) is null;
    }

    private readonly void BeginSlot(TopicWindow window, ClosedSlot slot, long recordMs)
    {
        var waiting = station.Slots.Take(station, window.Topic.Name, slot.Slot);
        var plan = window.Context.ExecutionPlan;
        CapturedTopic[] pinned = plan.IsEmpty ? [] : [Inputs.Pin(window, slot.Fragment!)];
        station.Calls.Begin(station, plan, CollectionsMarshal.AsSpan(waiting), pinned, recordMs, nowMs);
        if (waiting is not null) station.Context.Buffers.Return(waiting);
    }

    // No record has announced these calls. The station opens a batch of its own, so that the uploads keep the configured format.
    private readonly ReadOnlySpan<(string Module, PendingBatch Batch)> WithOwnBatch(
        ExecutionPlan plan, ReadOnlySpan<(string Module, PendingBatch Batch)> announced, TopicWindow window, int group)
    {
        var batch = NewBatch(window, group == NoGroup ? null : groups[group].Event);
        List<(string Module, PendingBatch Batch)> all = [.. announced];
        foreach (var step in plan.Steps)
        {
            if (step.Batch.Kind != BatchKind.Record || all.Exists(other => other.Module == step.Module.Name)) continue;
            station.Context.Outcomes.OpenLocalBatch(step.Module.Name, batch, station.Id, false, nowMs);
            all.Add((step.Module.Name, batch));
        }

        return CollectionsMarshal.AsSpan(all);
    }

    // The batch of a closed period is named after the end of that period. Any other batch gets a number that the shard never reuses.
    private readonly PendingBatch NewBatch(TopicWindow window, StationEvent? cause)
    {
        var topic = window.Topic;
        var id = window.ClosedPeriodEndMs is { } endMs && (topic.TriggersOnPeriod || cause is null)
            ? EventWindow.BatchId($"{topic.Name}:{station.Id}", endMs)
            : FormattableString.Invariant($"{topic.Name}:{station.Id}:{station.Context.Calls.NextTrigger()}");
        var source = (cause?.Source ?? default) with { Topic = topic.Name };
        return new PendingBatch(id, source, cause?.Place.Offset ?? -1, null, IsHome: true)
        {
            TraceParent = cause?.TraceParent,
            IsReprocessed = cause?.IsReprocessed ?? false,
            RecordMs = cause?.TimestampMs ?? window.Context.GroupClock.At(nowMs),
        };
    }

    private readonly void ReportNoResult(ReadOnlySpan<(string Module, PendingBatch Batch)> waiting, string reason)
    {
        foreach (var (module, batch) in waiting) CallOutcomes.ReportNoResult(station, module, batch, reason, nowMs);
    }
}
