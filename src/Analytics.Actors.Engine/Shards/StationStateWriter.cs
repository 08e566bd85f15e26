using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Stations.Snapshots;
using Analytics.Actors.Engine.Stations.Timers;
using SavedTopic = Analytics.Actors.Core.Protocol.CapturedTopic;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Serializes a station's pending calls and timers as a <see cref="StationState"/>. Every checkpoint writes them again for each busy
/// station, so this class creates no message objects. It writes back to front: see <see cref="StateWriter"/>.
/// </summary>
internal static class StationStateWriter
{
    // From this position in a queue on, even the batches of a call are not worth writing again.
    private const int LongQueue = 4;

    /// <summary>The two parts of a call. Only the input goes to the call's own row.</summary>
    [Flags]
    private enum Fields { Progress = 1, Input = 2 }

    /// <summary>Returns the station's row, which is empty if the station has nothing to persist.</summary>
    /// <param name="callRows">Receives the new and changed <see cref="CallRows"/>.</param>
    public static byte[] Save(Station station, List<EntityState> callRows)
    {
        var state = station.Context.WindowContexts.Writer;
        foreach (var queue in station.Calls.Queues.All)
            for (var position = 0; position < queue.Count; position++) SaveRow(station, queue[position], position, callRows, state);
        if (station.Items is { } items) Write(items, state);
        if (station.ModuleTimers is { } timers) Write(timers, state);
        for (var index = station.Calls.Queues.Count - 1; index >= 0; index--)
            if (station.Calls.Queues.At(index).Failure is { } failure) state.Message(StationState.FailedOutputsFieldNumber, failure);
        for (var index = station.Calls.Queues.Count - 1; index >= 0; index--)
            if (station.Calls.Queues.At(index) is { LacksResult: true } lacking) state.Text(StationState.ModulesWithoutResultFieldNumber, lacking.Name);
        for (var index = station.Calls.Queues.Count - 1; index >= 0; index--)
            if (station.Calls.Queues.At(index) is { HasFailed: true } failed) state.Text(StationState.FailedModulesFieldNumber, failed.Name);
        if (station.States is { ExpiresMs: not DueTimes.Never } states)
            state.Number(StationState.StatesExpireMsFieldNumber, states.ExpiresMs);
        state.Flag(StationState.PausedFieldNumber, station.IsPaused);
        state.Number(StationState.WakeMsFieldNumber, station.Entry.SavedWakeMs ?? 0);
        for (var index = station.Intervals.All.Count - 1; index >= 0; index--)
        {
            var start = state.Length;
            var (module, dueMs) = station.Intervals.All.At(index);
            state.Number(IntervalState.DueMsFieldNumber, dueMs);
            state.Text(IntervalState.ModuleFieldNumber, module);
            state.Close(StationState.IntervalsFieldNumber, start);
        }

        for (var index = station.Slots.All.Count - 1; index >= 0; index--) Write(station.Slots.All.At(index), state);
        for (var index = station.Calls.Queues.Count - 1; index >= 0; index--)
        {
            var queue = station.Calls.Queues.At(index);
            if (queue.Count == 0) continue;
            var forecast = station.Context.Modules.GetValueOrDefault(queue.Name)?.Forecast;
            for (var position = queue.Count - 1; position >= 0; position--) Write(queue[position], forecast, state);
        }

        return state.Take();
    }

    // Most calls end before their second checkpoint, so a row of their own would cost more than it saves.
    private static void SaveRow(Station station, Trigger trigger, int position, List<EntityState> rows, StateWriter state)
    {
        var isLongLived = trigger.IsInputSaved || station.Context.Calls.Modules.Delayed.Contains(trigger.Module);
        var needsRow = isLongLived && (position >= LongQueue || HoldsData(trigger));
        var isDue = trigger.Row > 0 ? !trigger.IsInputSaved : needsRow;
        trigger.IsInputSaved = true;
        if (!isDue) return;
        if (trigger.Row == 0) trigger.Row = trigger.Id;
        WriteFields(trigger, Fields.Input, station.Context.Modules.GetValueOrDefault(trigger.Module)?.Forecast, state);
        rows.Add(new EntityState(EntityKind.Call, CallRows.KeyOf(station.Id, trigger.Row), state.Take()));
    }

    private static bool HoldsData(Trigger trigger)
    {
        foreach (ref readonly var topic in TopicsOf(trigger))
            if (topic.IsSuperseded) return true;
        return false;
    }

    private static ReadOnlySpan<Stations.CapturedTopic> TopicsOf(Trigger trigger) => trigger.Captured?.Topics ?? trigger.Pinned.AsSpan();

    private static void Write(StationItems items, StateWriter state)
    {
        for (var index = items.Listed.Count - 1; index >= 0; index--) state.Message(StationState.ListedFieldNumber, items.Listed[index]);
        for (var index = items.Unsent.Count - 1; index >= 0; index--) state.Message(StationState.UnsentFieldNumber, items.Unsent[index].Save());
    }

    private static void Write(ModuleTimers timers, StateWriter state)
    {
        for (var index = timers.All.Count - 1; index >= 0; index--)
        {
            var start = state.Length;
            state.Number(ModuleTimerState.LateMsFieldNumber, timers.All[index].LateMs);
            state.Number(ModuleTimerState.DueMsFieldNumber, timers.All[index].DueMs);
            state.Text(ModuleTimerState.NameFieldNumber, timers.All[index].Name);
            state.Text(ModuleTimerState.ModuleFieldNumber, timers.All[index].Module);
            state.Close(StationState.TimersFieldNumber, start);
        }
    }

    private static void Write(WaitingSlots seconds, StateWriter state)
    {
        for (var index = seconds.Count - 1; index >= 0; index--)
        {
            var start = state.Length;
            var waiting = seconds.GetValueAtIndex(index);
            for (var position = waiting.Count - 1; position >= 0; position--)
            {
                var batchStart = state.Length;
                BatchStateMessage.Write(WaitingBatch.BatchFieldNumber, waiting[position].Batch, state);
                state.Text(WaitingBatch.ModuleFieldNumber, waiting[position].Module);
                state.Close(WaitingSecond.BatchesFieldNumber, batchStart);
            }

            state.Number(WaitingSecond.SecondFieldNumber, seconds.GetKeyAtIndex(index));
            state.Text(WaitingSecond.TopicFieldNumber, seconds.Name);
            state.Close(StationState.WaitingFieldNumber, start);
        }
    }

    private static void Write(Trigger trigger, ForecastConfiguration? forecast, StateWriter state)
    {
        var start = state.Length;
        WriteFields(trigger, trigger.Row > 0 ? Fields.Progress : Fields.Progress | Fields.Input, forecast, state);
        state.Close(StationState.TriggersFieldNumber, start);
    }

    private static void WriteFields(Trigger trigger, Fields fields, ForecastConfiguration? forecast, StateWriter state)
    {
        var (progress, input) = ((fields & Fields.Progress) != 0, (fields & Fields.Input) != 0);
        if (progress && trigger.Place is { } place) state.Message(TriggerState.PlaceFieldNumber, place.Save());
        if (input && trigger.Cause is { } cause)
        {
            state.Text(TriggerState.TimerFieldNumber, cause.Timer ?? "");
            state.Text(TriggerState.TopicFieldNumber, cause.Topic ?? "");
        }
        if (progress)
        {
            for (var index = (trigger.FailedDependencies?.Count ?? 0) - 1; index >= 0; index--)
                state.Message(TriggerState.FailedDependenciesFieldNumber, trigger.FailedDependencies![index]);
            state.Number(TriggerState.SlowestMsFieldNumber, trigger.Times?.SlowestMs ?? 0);
            state.Number(TriggerState.RowFieldNumber, trigger.Row);
            state.Number(TriggerState.ReadyMsFieldNumber, trigger.ReadyMs);
            state.Number(TriggerState.CrashesFieldNumber, trigger.Crashes);
        }

        var hasTimeOfBatch = trigger.Batches is [.., var last] && last.RecordMs == trigger.RecordMs;
        state.Number(TriggerState.RecordMsFieldNumber, input && !hasTimeOfBatch ? Math.Max(0, trigger.RecordMs) : 0);
        state.Flag(TriggerState.PlannedFieldNumber, input && trigger.IsPlanned);
        state.Flag(TriggerState.UnrequestedFieldNumber, progress && !trigger.IsRequested);
        if (progress && trigger.IsAwaiting)
        {
            var listStart = state.Length;
            for (var index = trigger.Awaits.Count - 1; index >= 0; index--) state.Varint((ulong)trigger.Awaits[index]);
            state.Close(TriggerState.AwaitsFieldNumber, listStart);
        }

        if (input && trigger.Span is { } span)
        {
            state.Number(TriggerState.SpanRevisionFieldNumber, span.Revision);
            state.Number(TriggerState.SpanEndMsFieldNumber, span.EndMs);
            state.Number(TriggerState.SpanStartMsFieldNumber, span.StartMs);
        }

        if (progress) state.Number(TriggerState.FailuresFieldNumber, trigger.Failures);
        var topics = input ? TopicsOf(trigger) : [];
        // A call's own row must stay valid when the windows change.
        for (var index = topics.Length - 1; index >= 0; index--)
            Write(topics[index], topics[index].IsSuperseded || (!progress && topics[index].Status == TopicStatus.Available), forecast, state);
        if (progress) state.Number(TriggerState.IncompleteDueMsFieldNumber, trigger.IncompleteDueMs ?? 0);
        if (input) state.Number(TriggerState.CapturedMsFieldNumber, trigger.Captured?.TimeMs ?? 0);
        if (progress) state.Number(TriggerState.AttemptsFieldNumber, trigger.Attempts);
        for (var index = input ? trigger.Batches.Count - 1 : -1; index >= 0; index--)
            BatchStateMessage.Write(TriggerState.BatchesFieldNumber, trigger.Batches[index], state);
        if (input) state.Text(TriggerState.ModuleFieldNumber, trigger.Module);
        if (progress) state.Number(TriggerState.IdFieldNumber, trigger.Id);
    }

    private static void Write(in Stations.CapturedTopic captured, bool storesData, ForecastConfiguration? forecast, StateWriter state)
    {
        var status = captured.Status;
        var reason = captured.Reason;
        ReadOnlySpan<byte> json = [];
        int? filled = null;
        IReadOnlyList<Range> ranges = [];
        var utcOffsetMs = 0L;
        MeasuredSeriesState? measured = null;
        try
        {
            // Some fragments create their JSON only now.
            if (storesData && captured.Fragment is { } fragment)
            {
                json = fragment.Saved.Span;
                filled = fragment.FilledPeriods;
                ranges = fragment.FilledRanges;
                utcOffsetMs = fragment.Form.UtcOffsetMs;
                measured = SavedFragments.MeasuredOf(fragment, captured.Topic, forecast);
            }
        }
        catch (Exception cause)
        {
            status = TopicStatus.Faulted;
            reason = $"Cannot build the module input from the window of {captured.Topic}: {RecordFault.Describe(cause)}";
        }

        var start = state.Length;
        state.Number(SavedTopic.UtcOffsetMsFieldNumber, utcOffsetMs);
        var rangesStart = state.Length;
        for (var index = ranges.Count - 1; index >= 0; index--)
        {
            state.Varint((ulong)ranges[index].End.Value);
            state.Varint((ulong)ranges[index].Start.Value);
        }

        if (ranges.Count > 0) state.Close(SavedTopic.FilledRangesFieldNumber, rangesStart);
        if (measured is not null) state.Message(SavedTopic.MeasuredFieldNumber, measured);
        if (filled is { } periods) state.OptionalNumber(SavedTopic.FilledPeriodsFieldNumber, periods);
        state.Number(SavedTopic.AsOfMsFieldNumber, storesData ? 0 : captured.Window?.AsOfMs ?? 0);
        state.Flag(SavedTopic.StaleFieldNumber, captured.IsStale);
        state.Flag(SavedTopic.SupersededFieldNumber, storesData);
        state.Bytes(SavedTopic.JsonFieldNumber, json);
        state.Real(SavedTopic.AgeSecondsFieldNumber, captured.AgeSeconds);
        state.Text(SavedTopic.ReasonFieldNumber, reason);
        state.Number(SavedTopic.StatusFieldNumber, (int)status);
        state.Text(SavedTopic.TopicFieldNumber, captured.Topic);
        state.Close(TriggerState.TopicsFieldNumber, start);
    }
}
