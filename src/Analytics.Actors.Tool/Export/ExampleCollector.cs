using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Export;

/// <summary>Turns the calls of one module into examples, and holds the examples of a forecast until their labels are known.</summary>
/// <param name="modules">The code of the enabled modules. The exported module is called only if its results affect its own inputs.</param>
/// <param name="write">Receives the examples of each station in the order of their calls.</param>
internal sealed class ExampleCollector(
    PipelineConfiguration pipeline, string module, IReadOnlyDictionary<string, IModule> modules, Action<Example> write,
    CancellationToken cancellation)
    : IOfflineObserver
{
    private static readonly CallOutcome NotCalled = new(CallOutcomeKind.Nothing, default, "");

    private readonly ForecastConfiguration? forecast = pipeline.Modules[module].Forecast;
    private readonly bool needsCode = OfflineModules.HasReader(pipeline, module);
    private readonly Dictionary<string, StationExamples> stations = new(StringComparer.Ordinal);

    /// <summary>Calls before this time, in Unix milliseconds, are skipped.</summary>
    public long FromMs { get; init; } = long.MinValue;

    /// <summary>
    /// If set, only a station's first call in each interval of this length is kept. The intervals follow the pipeline's time zone.
    /// </summary>
    public long? EveryMs { get; init; }

    public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
    {
        var isExported = call.Module.Name == module;
        if (isExported && call.Id.Attempt <= 1 && call.Input.TimeMs >= FromMs) Collect(runner, call);
        return isExported && !needsCode ? NotCalled : runner.Groups.Run(modules, call, cancellation);
    }

    public void OnEvent(OfflineRunner runner, ShardEvent happened)
    {
        if (forecast is not null && OfflineRunner.ChangedStation(happened) is { } station) Observe(runner, happened.Shard, station);
    }

    /// <summary>Writes the examples whose labels are still incomplete, because the records have ended.</summary>
    public void Finish(bool isCutOff = false)
    {
        foreach (var station in stations.Values) station.Actuals?.Finish(isCutOff);
    }

    private void Collect(OfflineRunner runner, ModuleCall call)
    {
        var input = call.Input;
        var station = Of(call.Input.Station);
        if (EveryMs is { } everyMs)
        {
            var intervalMs = pipeline.TimeZone.StartOfPeriod(input.TimeMs, everyMs);
            if (intervalMs <= station.IntervalMs) return;
            station.IntervalMs = intervalMs;
        }

        var example = new Example(input, runner.BatchOf(call.Id));
        if (station.Actuals is not { } actuals)
        {
            write(example);
            return;
        }

        Observe(runner, call.Id.Shard, input.Station);
        var basis = ForecastValues.Basis(input, forecast!);
        // Timers and other topics keep triggering a station whose grid has stopped. Its examples must not accumulate.
        if (basis is null
            || runner.NowMs - station.AdvancedAtMs > (basis.Count + forecast!.Horizon + forecast.ProvisionalPeriods - 1) * basis.PeriodMs)
            actuals.Finish();
        if (basis is null)
        {
            write(example with { Label = [.. Enumerable.Repeat(double.NaN, forecast!.Horizon)] });
            return;
        }

        example = example with { OriginMs = basis.Axis.UtcMs(basis.NewestMs), IsWindowFull = actuals.IsWindowFull(input.Station, basis) };
        actuals.Add(input.Station, basis, example);
    }

    private void Observe(OfflineRunner runner, ShardId shard, string id)
    {
        if (runner.Measured(shard, id, forecast!) is not { } current) return;
        var station = Of(id);
        if (current.NewestMs != station.NewestMs)
        {
            station.NewestMs = current.NewestMs;
            station.AdvancedAtMs = runner.NowMs;
        }

        station.Actuals!.Observe(id, current);
    }

    private StationExamples Of(string id)
    {
        if (stations.TryGetValue(id, out var station)) return station;
        var actuals = forecast is null
            ? null : new ActualValues<Example>(forecast.Horizon, (_, example, label) => write(example with { Label = label }));
        return stations[id] = new StationExamples(actuals);
    }

    private sealed class StationExamples(ActualValues<Example>? actuals)
    {
        public ActualValues<Example>? Actuals => actuals;
        public long IntervalMs { get; set; } = long.MinValue;
        public long NewestMs { get; set; } = long.MinValue;
        public long AdvancedAtMs { get; set; }
    }
}
