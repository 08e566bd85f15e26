using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using SavedTopic = Analytics.Actors.Core.Protocol.CapturedTopic;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// Serializes a station's pending calls and timers as a <see cref="StationState"/>. Every checkpoint writes them again for each busy
/// station, so this class creates no message objects. It writes back to front: see <see cref="StateWriter"/>.
/// </summary>
internal static class StationStateWriter
{
    /// <summary>Returns the station's row, which is empty if the station has nothing to persist.</summary>
    public static byte[] Save(Station station)
    {
        var state = station.Context.WindowContexts.Writer;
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
        state.Number(TriggerState.ReadyMsFieldNumber, trigger.ReadyMs);
        state.Number(TriggerState.CrashesFieldNumber, trigger.Crashes);
        state.Number(TriggerState.RecordMsFieldNumber, trigger.Batches.Count == 0 ? Math.Max(0, trigger.RecordMs) : 0);
        state.Flag(TriggerState.PlannedFieldNumber, trigger.IsPlanned);
        state.Flag(TriggerState.UnrequestedFieldNumber, !trigger.IsRequested);
        if (trigger.IsAwaiting)
        {
            var listStart = state.Length;
            for (var index = trigger.Awaits.Count - 1; index >= 0; index--) state.Varint((ulong)trigger.Awaits[index]);
            state.Close(TriggerState.AwaitsFieldNumber, listStart);
        }

        if (trigger.Span is { } span)
        {
            state.Number(TriggerState.SpanRevisionFieldNumber, span.Revision);
            state.Number(TriggerState.SpanEndMsFieldNumber, span.EndMs);
            state.Number(TriggerState.SpanStartMsFieldNumber, span.StartMs);
        }

        state.Number(TriggerState.FailuresFieldNumber, trigger.Failures);
        var topics = trigger.Captured is { } captured ? captured.Topics.AsSpan() : trigger.Pinned.AsSpan();
        for (var index = topics.Length - 1; index >= 0; index--) Write(topics[index], forecast, state);
        state.Number(TriggerState.IncompleteDueMsFieldNumber, trigger.IncompleteDueMs ?? 0);
        state.Number(TriggerState.CapturedMsFieldNumber, trigger.Captured?.TimeMs ?? 0);
        state.Number(TriggerState.AttemptsFieldNumber, trigger.Attempts);
        for (var index = trigger.Batches.Count - 1; index >= 0; index--)
            BatchStateMessage.Write(TriggerState.BatchesFieldNumber, trigger.Batches[index], state);
        state.Text(TriggerState.ModuleFieldNumber, trigger.Module);
        state.Number(TriggerState.IdFieldNumber, trigger.Id);
        state.Close(StationState.TriggersFieldNumber, start);
    }

    private static void Write(in Stations.CapturedTopic captured, ForecastConfiguration? forecast, StateWriter state)
    {
        var status = captured.Status;
        var reason = captured.Reason;
        ReadOnlySpan<byte> json = [];
        int? filled = null;
        MeasuredSeriesState? measured = null;
        try
        {
            // Some fragments create their JSON only now.
            if (captured is { IsSuperseded: true, Fragment: { } fragment })
            {
                json = fragment.Saved.Span;
                filled = fragment.FilledPeriods;
                measured = SavedFragments.MeasuredOf(fragment, captured.Topic, forecast);
            }
        }
        catch (Exception cause)
        {
            status = TopicStatus.Faulted;
            reason = $"Cannot build the module input from the window of {captured.Topic}: {RecordFault.Describe(cause)}";
        }

        var start = state.Length;
        if (measured is not null) state.Message(SavedTopic.MeasuredFieldNumber, measured);
        if (filled is { } periods) state.OptionalNumber(SavedTopic.FilledPeriodsFieldNumber, periods);
        state.Number(SavedTopic.AsOfMsFieldNumber, captured.IsSuperseded ? 0 : captured.Window?.AsOfMs ?? 0);
        state.Flag(SavedTopic.StaleFieldNumber, captured.IsStale);
        state.Flag(SavedTopic.SupersededFieldNumber, captured.IsSuperseded);
        state.Bytes(SavedTopic.JsonFieldNumber, json);
        state.Real(SavedTopic.AgeSecondsFieldNumber, captured.AgeSeconds);
        state.Text(SavedTopic.ReasonFieldNumber, reason);
        state.Number(SavedTopic.StatusFieldNumber, (int)status);
        state.Text(SavedTopic.TopicFieldNumber, captured.Topic);
        state.Close(TriggerState.TopicsFieldNumber, start);
    }
}
