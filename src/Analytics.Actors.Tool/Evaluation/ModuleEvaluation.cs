using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>What became of a module call in a backtest.</summary>
internal enum CallFate { Scored, BeforeRange, Skipped, NoInput, WindowNotFull, Failed, NoResult, NoValues, Replaced }

/// <summary>The result of a backtest for one module: its scores, and the number of calls and periods that were not scored.</summary>
internal sealed class ModuleEvaluation(ModuleConfiguration module, long periodMs)
{
    private readonly long[] calls = new long[Enum.GetValues<CallFate>().Length];

    public string Name => module.Name;
    public ForecastConfiguration Forecast => module.Forecast!;
    public long PeriodMs => periodMs;

    public required SeriesUnit Unit { get; set; }

    /// <summary>
    /// The versions of the code that made the scored forecasts. There are several if a data file was replaced during the run.
    /// </summary>
    public SortedSet<string> Versions { get; } = new(StringComparer.Ordinal);

    /// <summary>The scores of all periods that this module forecast.</summary>
    public ScoreBreakdown Scores { get; } = new(module.Forecast!.Horizon, periodMs);

    /// <summary>The scores of the periods that all modules of the same series forecast. Null if the series has no other module.</summary>
    public ScoreBreakdown? Common { get; init; }

    /// <summary>The latest forecasts of each station. Null unless a report needs them.</summary>
    public ForecastSamples? Samples { get; init; }

    public long PeriodsWithoutActual { get; set; }
    public long PeriodsWithoutForecast { get; set; }

    /// <summary>The station and the reason of the first call that failed.</summary>
    public string? FirstFailure { get; set; }

    /// <summary>The field names of the first result that had no forecast values.</summary>
    public IReadOnlyList<string>? FieldsWithoutValues { get; set; }

    public long Calls => calls.Sum();

    /// <summary>The reasons for which calls were not scored, each with its JSON name and its description.</summary>
    public IEnumerable<(string Code, string Text, long Count)> UnscoredCalls =>
    [
        ("before_range", "before --since", this[CallFate.BeforeRange]),
        ("skipped", "skipped by --every", this[CallFate.Skipped]),
        ("no_input", $"no data of {Forecast.Topic}", this[CallFate.NoInput]),
        ("window_not_full", "window not yet full", this[CallFate.WindowNotFull]),
        ("failed", "failed", this[CallFate.Failed]),
        ("no_result", "no result", this[CallFate.NoResult]),
        ("no_values", $"no numbers in \"{Forecast.Values}\"", this[CallFate.NoValues]),
        ("replaced", "replaced by a later forecast of the same periods", this[CallFate.Replaced]),
    ];

    /// <summary>The reasons for which periods of scored calls were not scored.</summary>
    public IEnumerable<(string Code, string Text, long Count)> UnscoredPeriods =>
        [("no_actual", "no measured value", PeriodsWithoutActual), ("no_forecast", "no forecast value", PeriodsWithoutForecast)];

    public ref long this[CallFate fate] => ref calls[(int)fate];

    /// <summary>Returns the groups of modules that forecast the same series, and can therefore be compared.</summary>
    public static IEnumerable<IReadOnlyList<ModuleEvaluation>> BySeries(IEnumerable<ModuleEvaluation> modules) =>
        modules.GroupBy(one => (one.Forecast.Topic, one.Forecast.Of)).Select(group => group.ToList());
}
