using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Connects the <see cref="ForecastLedger"/> of one module to a station's grid and calls. Scoring never changes a call or its outcome.
/// </summary>
internal sealed class StationForecast(ModuleConfiguration module, byte[]? saved = null)
{
    private readonly ForecastConfiguration forecast = module.Forecast!;
    private TopicWindow? observed;
    private long observedStamp;

    public string Module => module.Name;

    public ForecastLedger Ledger { get; } = new(module.Forecast!, saved);

    /// <summary>
    /// Scores the forecast values that have become final. Call it after the station's windows or pending calls have changed.
    /// </summary>
    public static void Advance(Station station)
    {
        foreach (var module in station.Context.ForecastModules)
        {
            if (station.Windows.Find(module.Forecast!.Topic) is not { HasInput: true } window) continue;
            var own = Of(station, module);
            if (own.Observe(window) || own.Ledger.HasActuals) own.Score(station, own.PendingOrigin(station));
        }
    }

    /// <summary>Takes the forecast from the result of a call that has left its queue.</summary>
    public static void Add(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, long nowMs)
    {
        var own = Of(station, module);
        if (BasisOf(own.forecast, trigger) is not { } basis || ForecastValues.Read(outcome.Json.Span, own.forecast) is not { } values)
            return;
        if (station.Windows.Find(own.forecast.Topic) is { HasInput: true } window) own.Observe(window);
        own.Score(station, ForecastLedger.OriginOf(basis));
        var version = outcome.Version ?? "";
        own.Ledger.UseVersion(version, nowMs);
        station.Context.Scores.UseVersion(module.Name, version, nowMs);
        own.Ledger.Add(basis, values, ForecastValues.ReadMean(outcome.Json.Span, own.forecast, values));
        own.Score(station, own.PendingOrigin(station));
    }

    /// <summary>
    /// Returns the start of the first period of a call's forecast, or null if the module makes no forecast or its input lacks the grid.
    /// </summary>
    public static long? StartOf(ModuleConfiguration module, Trigger trigger) =>
        module.Forecast is { } declared ? BasisOf(declared, trigger)?.NextStartMs : null;

    /// <summary>Deletes the ledgers of a station that has lost all data, so that no row outlives the station.</summary>
    public static void Clear(StationForecast[] all)
    {
        foreach (var one in all)
        {
            one.Ledger.Clear();
            one.observed = null;
        }
    }

    /// <summary>Returns true if the next checkpoint must write a ledger.</summary>
    public static bool IsDirty(StationForecast[] all)
    {
        foreach (var one in all)
            if (one.Ledger.IsDirty) return true;
        return false;
    }

    private static StationForecast Of(Station station, ModuleConfiguration module)
    {
        foreach (var known in station.Forecasts)
            if (known.Module == module.Name) return known;
        station.Forecasts = [.. station.Forecasts, new StationForecast(module)];
        return station.Forecasts[^1];
    }

    // Returns false if the grid has not changed.
    private bool Observe(TopicWindow window)
    {
        // Shaping a sampled grid aggregates its samples, which must not happen for every sample.
        var stamp = window.ClosedPeriodEndMs is { } endMs && !window.Topic.IncludesOpenPeriod ? endMs : window.Version;
        if (window == observed && stamp == observedStamp) return false;
        observed = window;
        observedStamp = stamp;
        if (window.FindMeasured(forecast.Of) is { } current) Ledger.Observe(current);
        return true;
    }

    private void Score(Station station, long pendingOrigin)
    {
        var (current, earlier) = Ledger.Score(pendingOrigin);
        if (current.All.Count + earlier.All.Count == 0) return;
        var context = station.Context;
        context.Scores.Add(Module, Ledger.Totals!, current);
        context.Outputs.Raise(new ForecastScored(context.Outputs.Shard, station.Id, Module, current + earlier));
    }

    // Calls are in trigger order, so the first one that has the grid has the oldest origin.
    private long PendingOrigin(Station station)
    {
        if (!station.Calls.Queues.TryGetValue(Module, out var queue) || queue.Count == 0) return long.MaxValue;
        for (var index = 0; index < queue.Count; index++)
            if (BasisOf(forecast, queue[index]) is { } basis) return ForecastLedger.OriginOf(basis);
        return long.MaxValue;
    }

    private static MeasuredSeries? BasisOf(ForecastConfiguration forecast, Trigger trigger)
    {
        foreach (ref readonly var topic in (trigger.Captured?.Topics ?? trigger.Pinned).AsSpan())
        {
            // A call that was captured before a change of the pipeline may have periods of another length.
            if (topic.Topic == forecast.Topic && topic.Fragment?.FindMeasured(forecast.Of) is { } basis
                && basis.PeriodMs == forecast.PeriodMs) return basis;
        }

        return null;
    }
}
