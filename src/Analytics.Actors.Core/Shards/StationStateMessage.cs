using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;
using Google.Protobuf;
using SavedTopic = Analytics.Actors.Core.Protocol.CapturedTopic;

namespace Analytics.Actors.Core.Shards;

/// <summary>Serializes a station's pending calls and timers as a <see cref="StationState"/>.</summary>
internal static class StationStateMessage
{
    /// <summary>Returns the station's row, which is empty if the station has nothing to persist.</summary>
    public static byte[] Save(Station station)
    {
        var state = new StationState { Paused = station.IsPaused, WakeMs = station.Entry.SavedWakeMs ?? 0 };
        if (station.States is { ExpiresMs: not DueTimes.Never } states) state.StatesExpireMs = states.ExpiresMs;
        foreach (var (module, dueMs) in station.Intervals.All.All)
            state.Intervals.Add(new IntervalState { Module = module, DueMs = dueMs });
        foreach (var slots in station.Slots.All.All)
        {
            foreach (var (second, batches) in slots)
            {
                var waiting = batches.Select(
                    one => new WaitingBatch { Module = one.Module, Batch = BatchStateMessage.ToMessage(one.Batch) });
                state.Waiting.Add(new WaitingSecond { Topic = slots.Name, Second = second, Batches = { waiting } });
            }
        }

        foreach (var queue in station.Calls.Queues.All)
        {
            for (var position = 0; position < queue.Count; position++)
                state.Triggers.Add(ToMessage(queue[position], station.Context.Modules.GetValueOrDefault(queue.Name)?.Forecast));
        }

        return state.ToByteArray();
    }

    private static TriggerState ToMessage(Trigger trigger, ForecastConfiguration? forecast)
    {
        var saved = new TriggerState
        {
            Id = trigger.Id,
            Module = trigger.Module,
            Attempts = trigger.Attempts,
            Failures = trigger.Failures,
            Crashes = trigger.Crashes,
            CapturedMs = trigger.Captured?.TimeMs ?? 0,
            IncompleteDueMs = trigger.IncompleteDueMs ?? 0,
            SpanStartMs = trigger.Span?.StartMs ?? 0,
            SpanEndMs = trigger.Span?.EndMs ?? 0,
            SpanRevision = trigger.Span?.Revision ?? 0,
            Unrequested = !trigger.IsRequested,
            Planned = trigger.IsPlanned,
            RecordMs = trigger.Batches.Count == 0 ? Math.Max(0, trigger.RecordMs) : 0,
        };
        if (trigger.IsAwaiting) saved.Awaits.AddRange(trigger.Awaits);
        foreach (var batch in trigger.Batches) saved.Batches.Add(BatchStateMessage.ToMessage(batch));
        foreach (ref readonly var topic in (trigger.Captured?.Topics ?? trigger.Pinned).AsSpan())
            saved.Topics.Add(ToMessage(topic, forecast));
        return saved;
    }

    private static SavedTopic ToMessage(in Stations.CapturedTopic captured, ForecastConfiguration? forecast)
    {
        var saved = new SavedTopic
        {
            Topic = captured.Topic,
            Status = (int)captured.Status,
            Reason = captured.Reason,
            AgeSeconds = captured.AgeSeconds,
            Superseded = captured.IsSuperseded,
            Stale = captured.IsStale,
            AsOfMs = captured.IsSuperseded ? 0 : captured.Window?.AsOfMs ?? 0,
        };
        try
        {
            // Some fragments create their JSON only now.
            if (captured is { IsSuperseded: true, Fragment: { } fragment }) SavedFragments.Save(fragment, saved, forecast);
        }
        catch (Exception cause)
        {
            saved.Status = (int)TopicStatus.Faulted;
            saved.Reason = $"Cannot build the module input from the window of {captured.Topic}: {RecordFault.Describe(cause)}";
        }

        return saved;
    }
}
