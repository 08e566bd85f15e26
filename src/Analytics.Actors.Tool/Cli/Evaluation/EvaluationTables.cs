using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Forecasts;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>A table of formatted scores. The name of a numeric column begins with &gt;.</summary>
internal sealed record ScoreTable(IReadOnlyList<string> Columns, IReadOnlyList<IReadOnlyList<string>> Rows);

/// <summary>Builds the tables and sentences that the text output and the HTML report of a backtest share.</summary>
internal static class EvaluationTables
{
    public const string Baseline = "same time yesterday";
    public const string Legend =
        "BIAS is forecast minus actual value. SKILL is how much lower the MAE is than that of \"same time yesterday\" in the same periods.";

    private const int LeadRowsMax = 24;

    public static string Title(ModuleEvaluation module) =>
        $"{module.Name}: {module.Forecast.Of}, {Count(module.Forecast.Horizon)} x {DurationText.Of(module.PeriodMs)} ahead";

    /// <summary>Returns the sentences that say what was scored, and what was not scored and why.</summary>
    public static IEnumerable<string> Coverage(ModuleEvaluation module)
    {
        var (scores, periods) = (module.Scores, module.Scores.Overall.All.Count);
        if (periods > 0) yield return $"Stations: {Count(scores.StationCount)}, from {Time(scores.Range.FirstMs)} to {Time(scores.Range.LastMs)} local time";
        yield return $"Calls: {Count(module[CallFate.Scored])} scored{Unscored(module.UnscoredCalls)}";
        yield return $"Periods: {Count(periods)} scored{Unscored(module.UnscoredPeriods)}";
        if (module.FirstFailure is { } failure) yield return $"First failed call: {failure}";
        if (periods - scores.Overall.Yesterday.Count is > 0 and var missing)
            yield return $"Periods without a value for \"{Baseline}\", which SKILL leaves out: {Count(missing)}";
    }

    public static ScoreTable Overall(ModuleEvaluation module) => Summary([(module.Name, module.Scores.Overall)]);

    /// <summary>Compares modules of one series on the periods that all of them forecast.</summary>
    public static ScoreTable Comparison(IReadOnlyList<ModuleEvaluation> modules) =>
        Summary([.. modules.Select(module => (module.Name, module.Common!.Overall)).OrderBy(module => module.Overall.All.Mae)]);

    public static string ComparisonTitle(IReadOnlyList<ModuleEvaluation> modules) =>
        $"Comparison on the {Count(modules[0].Common!.Overall.All.Count)} periods of {modules[0].Forecast.Of} that every module forecast";

    /// <summary>Returns a warning if some modules are missing from a comparison, or null.</summary>
    public static string? Incomparable(IReadOnlyList<ModuleEvaluation> modules) => ModuleEvaluation.BySeries(modules).Count() > 1
        ? "Modules that forecast different series or topics are not compared with each other. Their scores may cover different periods."
        : null;

    /// <summary>Returns one row per lead time. A long horizon is divided into ranges of lead times.</summary>
    public static ScoreTable ByLead(ModuleEvaluation module)
    {
        var size = (module.Forecast.Horizon + LeadRowsMax - 1) / LeadRowsMax;
        return Breakdown("LEAD", module.Scores.ByLead.Index().Chunk(size).Select(range => KeyValuePair.Create(
            range.Length == 1 ? Lead(range[0].Index) : $"{Lead(range[0].Index)} to {Lead(range[^1].Index)}",
            range.Aggregate(default(ForecastScores), (sum, lead) => sum + lead.Item))));

        string Lead(int index) => DurationText.Of((index + 1) * module.PeriodMs);
    }

    public static ScoreTable ByStation(ModuleEvaluation module, int count) => Breakdown("STATION", module.Scores.WorstStations.Take(count));

    public static string Count(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    public static string Time(long localMs, string format = "yyyy-MM-dd HH:mm") =>
        DateTime.UnixEpoch.AddMilliseconds(localMs).ToString(format, CultureInfo.InvariantCulture);

    public static string Number(double? value) => value is not { } number ? "-"
        : number.ToString(Math.Abs(number) switch { 0 => "0.00", < 0.001 or >= 1e9 => "0.00e0", < 1 => "0.000", _ => "0.00" }, CultureInfo.InvariantCulture);

    public static string Percent(double? value) =>
        value is not { } number ? "-" : Math.Abs(number) >= 1e4 ? Number(number) : number.ToString("0.0%", CultureInfo.InvariantCulture);

    private static string Unscored(IEnumerable<(string Code, string Text, long Count)> reasons) =>
        string.Join(", ", reasons.Where(reason => reason.Count > 0).Select(reason => $"{Count(reason.Count)} {reason.Text}")) is { Length: > 0 } list
            ? $"; not scored: {list}"
            : "";

    // All scores cover the same periods, so they have the same baseline.
    private static ScoreTable Summary(IReadOnlyList<(string Name, ForecastScores Score)> modules)
    {
        List<IReadOnlyList<string>> rows = [];
        var (all, yesterday) = (modules[0].Score.All, modules[0].Score.Yesterday);
        if (yesterday.Count < all.Count) rows.AddRange(modules.Select(module => Row(module.Name, module.Score.All, null)));
        if (yesterday.Count > 0)
        {
            var suffix = yesterday.Count < all.Count ? ", where yesterday is known" : "";
            rows.AddRange(modules.Select(module => Row(module.Name + suffix, module.Score.Compared, module.Score.Skill)));
        }

        rows.Add(Row(Baseline, yesterday, null));
        return new ScoreTable(["FORECAST", ">PERIODS", ">MAE", ">WAPE", ">BIAS", ">SKILL"], rows);

        static string[] Row(string name, ErrorSums errors, double? skill) => [name, .. Cells(errors), Percent(skill)];
    }

    private static ScoreTable Breakdown(string key, IEnumerable<KeyValuePair<string, ForecastScores>> scores) => new(
        [key, ">PERIODS", ">MAE", ">WAPE", ">BIAS", ">YESTERDAY MAE", ">SKILL"],
        [.. scores.Select(row => (string[])[row.Key, .. Cells(row.Value.All), Number(row.Value.Yesterday.Mae), Percent(row.Value.Skill)])]);

    private static string[] Cells(ErrorSums errors) => [Count(errors.Count), Number(errors.Mae), Percent(errors.Wape), Number(errors.Bias)];
}
