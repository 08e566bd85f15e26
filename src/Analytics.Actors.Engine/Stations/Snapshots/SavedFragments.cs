using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Engine.Stations.Snapshots;

/// <summary>Stores and restores the input of a call that cannot be rebuilt from the current windows.</summary>
internal static class SavedFragments
{
    /// <param name="forecast">The declaration of the called module, whose result can be scored only with the measured values of its input.</param>
    public static void Save(InputFragment fragment, Core.Protocol.CapturedTopic saved, ForecastConfiguration? forecast)
    {
        saved.Json = fragment.Saved;
        if (fragment.FilledPeriods is { } filled) saved.FilledPeriods = filled;
        saved.FilledRanges.Add(fragment.FilledRanges.SelectMany(range => (int[])[range.Start.Value, range.End.Value]));
        saved.UtcOffsetMs = fragment.Form.UtcOffsetMs;
        saved.Measured = MeasuredOf(fragment, saved.Topic, forecast);
    }

    /// <summary>Returns the measured values that score the module's forecast, or null if the topic does not provide them.</summary>
    public static MeasuredSeriesState? MeasuredOf(InputFragment fragment, string topic, ForecastConfiguration? forecast)
    {
        if (forecast?.Topic != topic || fragment.FindMeasured(forecast.Of) is not { } series) return null;
        var saved = new MeasuredSeriesState { Name = forecast.Of, PeriodMs = series.PeriodMs, NewestMs = series.NewestMs, NextStartMs = series.NextStartMs };
        saved.Values.Capacity = series.Count;
        for (var periodMs = series.OldestMs; periodMs <= series.NewestMs; periodMs += series.PeriodMs) saved.Values.Add(series.At(periodMs));
        return saved;
    }

    /// <summary>Returns a topic with its data, so that it no longer depends on a window.</summary>
    public static Core.Protocol.CapturedTopic SaveTopic(in CapturedTopic captured, ForecastConfiguration? forecast)
    {
        var saved = new Core.Protocol.CapturedTopic
        {
            Topic = captured.Topic, Status = (int)captured.Status, Reason = captured.Reason, AgeSeconds = captured.AgeSeconds, Stale = captured.IsStale,
            Superseded = true,
        };
        try
        {
            // Some fragments create their JSON only now.
            if (captured.Fragment is { } fragment) Save(fragment, saved, forecast);
        }
        catch (Exception cause)
        {
            saved.Status = (int)TopicStatus.Faulted;
            saved.Reason = $"Cannot build the module input from the window of {captured.Topic}: {RecordFault.Describe(cause)}";
        }

        return saved;
    }

    public static CapturedTopic LoadTopic(Core.Protocol.CapturedTopic saved, PipelineConfiguration pipeline)
    {
        var fragment = Load(saved, FragmentForm.Of(pipeline.FindWindow(saved.Topic)) with { UtcOffsetMs = saved.UtcOffsetMs }, pipeline.Protocol);
        return new(saved.Topic, (TopicStatus)saved.Status, saved.Reason, saved.AgeSeconds, fragment, null, -1) { IsStale = saved.Stale };
    }

    public static EventSpan? SpanOf(TriggerState saved) =>
        saved.SpanRevision > 0 ? new EventSpan(saved.SpanStartMs, saved.SpanEndMs, saved.SpanRevision) : null;

    public static CauseName? CauseOf(TriggerState saved) =>
        saved.Timer.Length > 0 ? new CauseName(null, saved.Timer) : saved.Topic.Length > 0 ? new CauseName(saved.Topic) : null;

    public static InputFragment? Load(Core.Protocol.CapturedTopic saved, FragmentForm form, IDeviceProtocol protocol)
    {
        if (saved.Json.IsEmpty) return null;
        var fields = JsonFragment.Parse(saved.Json.Memory);
        if (!saved.HasFilledPeriods) return RestoredFragment.Of(fields, form, protocol.RestoreView);
        Range[] ranges = [.. saved.FilledRanges.Chunk(2).Select(pair => pair[0]..pair[1])];
        if (saved.Measured is not { } measured) return RestoredFragment.Of(fields, form, protocol.RestoreView, saved.FilledPeriods, ranges);
        // Scoring compares positions on the axis and never converts them to times, so the time zone is not stored.
        var axis = new PeriodAxis(LocalClock.Utc, measured.PeriodMs);
        var series = new MeasuredSeries(axis, measured.NewestMs, measured.Values.Count, GridColumn.Of([.. measured.Values], 1, null))
        {
            RestoredNextStartMs = measured.HasNextStartMs ? measured.NextStartMs : null,
        };
        var name = measured.Name;
        return RestoredFragment.Of(fields, form, protocol.RestoreView, saved.FilledPeriods, ranges, wanted => wanted == name ? series : null);
    }
}
