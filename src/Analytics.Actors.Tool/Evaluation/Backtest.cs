using System.Collections.Frozen;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>The settings of a backtest.</summary>
/// <param name="Modules">The modules to score. Each of them declares <c>forecast</c>.</param>
internal sealed record BacktestOptions(IReadOnlyList<string> Modules)
{
    /// <summary>Calls before this Unix time in milliseconds run, but are not scored.</summary>
    public long FromMs { get; init; } = long.MinValue;

    /// <summary>If set, only one origin per station is scored in each interval of this length.</summary>
    public long? EveryMs { get; init; }

    /// <summary>The modules whose code cannot keep private state.</summary>
    public IReadOnlySet<string> Stateless { get; init; } = FrozenSet<string>.Empty;

    public bool KeepsSamples { get; init; }

    /// <summary>Receives every forecast of a scored call.</summary>
    public ForecastFile? File { get; init; }
}

/// <summary>Runs the module calls of an offline run, and decides which of their forecasts are scored.</summary>
internal sealed class Backtest : IOfflineObserver
{
    private readonly IReadOnlyDictionary<string, IModule> code;
    private readonly BacktestOptions options;
    private readonly CancellationToken cancellation;
    private readonly List<SeriesScorer> scorers = [];
    private readonly Dictionary<string, (ModuleEvaluation Evaluation, SeriesScorer Scorer, int Index)> targets = new(
        StringComparer.Ordinal);
    private readonly Dictionary<(string Module, string Station), long> chosenOrigins = [];

    // The modules whose calls cannot affect a later call. All other calls must run, even if they are not scored.
    private readonly HashSet<string> independent;

    public Backtest(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> code, BacktestOptions options, CancellationToken cancellation)
    {
        this.code = code;
        this.options = options;
        this.cancellation = cancellation;
        independent = [.. options.Stateless.Where(name => !OfflineModules.HasReader(pipeline, name))];
        List<ModuleConfiguration> modules = [.. options.Modules.Select(name => pipeline.Modules[name])];
        Modules = [.. modules.Select(module =>
        {
            var forecast = module.Forecast!;
            var periodMs = pipeline.Topics[module.Forecast!.Topic].PeriodMs!.Value;
            var isCompared = modules.Count(other => (other.Forecast!.Topic, other.Forecast.Of) == (forecast.Topic, forecast.Of)) > 1;
            return new ModuleEvaluation(module, periodMs)
            {
                Unit = SeriesUnit.Of(pipeline, forecast),
                Common = isCompared ? new ScoreBreakdown(forecast.Horizon, periodMs) : null,
                Samples = options.KeepsSamples ? new ForecastSamples(forecast.Horizon) : null,
            };
        })];
        foreach (var group in ModuleEvaluation.BySeries(Modules))
        {
            scorers.Add(new SeriesScorer(group, options.File));
            foreach (var (index, module) in group.Index()) targets.Add(module.Name, (module, scorers[^1], index));
        }
    }

    /// <summary>The results, which are complete after <see cref="Finish"/>.</summary>
    public IReadOnlyList<ModuleEvaluation> Modules { get; }

    /// <summary>The number of origins that wait for actual values.</summary>
    public int OpenCount => scorers.Sum(scorer => scorer.OpenCount);

    /// <summary>Scores the remaining forecasts, because the records have ended.</summary>
    public void Finish(bool isCutOff = false) => scorers.ForEach(scorer => scorer.Finish(isCutOff));

    public void OnEvent(OfflineRunner runner, ShardEvent happened)
    {
        if (OfflineRunner.ChangedStation(happened) is { } station) Observe(runner, happened.Shard, station);
    }

    public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
    {
        if (!targets.TryGetValue(call.Module.Name, out var target)) return runner.Groups.Run(code, call, cancellation);
        var module = target.Evaluation;
        var station = call.Input.Station;
        // Items that a device forwards change the station's window without an event of that station.
        Observe(runner, call.Id.Shard, station);
        var basis = ForecastValues.Basis(call.Input, module.Forecast);
        var isChosen = IsChosen(module, call);
        var mustRun = !independent.Contains(module.Name);
        var outcome = mustRun || isChosen
            ? runner.Groups.Run(code, call, cancellation, other => mustRun || IsChosen(module, other))
            : new CallOutcome(CallOutcomeKind.Nothing, default, "skipped by --every");
        var isRetried = outcome.Kind == CallOutcomeKind.Error && call.Id.Attempt <= call.Module.Retries;
        if (isRetried) return outcome;
        if (!isChosen) module[CallFate.Skipped]++;
        else if (runner.NowMs < options.FromMs) module[CallFate.BeforeRange]++;
        else if (basis is null) module[CallFate.NoInput]++;
        else if (!target.Scorer.IsWindowFull(station, basis)) module[CallFate.WindowNotFull]++;
        else if (ReadValues(module, station, outcome) is { } values)
        {
            if (module[CallFate.Scored] == 0) module.Unit = module.Unit.Or(outcome.Json);
            if (outcome.Version is { } version) module.Versions.Add(version);
            target.Scorer.Add(target.Index, station, basis, values, outcome.Json.Span);
        }

        return outcome;
    }

    // Counts the call and returns null if the outcome has no forecast.
    private static double[]? ReadValues(ModuleEvaluation module, string station, CallOutcome outcome)
    {
        switch (outcome.Kind)
        {
            case CallOutcomeKind.Result when ForecastValues.Read(outcome.Json.Span, module.Forecast) is { } values:
                return values;
            case CallOutcomeKind.Result:
                module[CallFate.NoValues]++;
                module.FieldsWithoutValues ??= FieldNames(outcome.Json);
                return null;
            case CallOutcomeKind.Nothing:
                module[CallFate.NoResult]++;
                return null;
            default:
                module[CallFate.Failed]++;
                module.FirstFailure ??= $"station {station}: {outcome.Reason}";
                return null;
        }
    }

    private static List<string> FieldNames(ReadOnlyMemory<byte> result)
    {
        using var document = JsonDocument.Parse(result);
        return [.. document.RootElement.EnumerateObject().Select(field => field.Name)];
    }

    // The intervals are fixed on the grid's axis, so that all modules and stations forecast from the same origins.
    private bool IsChosen(ModuleEvaluation module, ModuleCall call)
    {
        if (options.EveryMs is not { } everyMs || ForecastValues.Basis(call.Input, module.Forecast) is not { } basis) return true;
        var key = (module.Name, call.Input.Station);
        if (chosenOrigins.TryGetValue(key, out var chosenMs) && chosenMs / everyMs == basis.NewestMs / everyMs)
            return chosenMs == basis.NewestMs;
        chosenOrigins[key] = basis.NewestMs;
        return true;
    }

    private void Observe(OfflineRunner runner, ShardId shard, string station)
    {
        foreach (var scorer in scorers)
            if (runner.Measured(shard, station, scorer.Series) is { } current) scorer.Observe(station, current);
    }
}
