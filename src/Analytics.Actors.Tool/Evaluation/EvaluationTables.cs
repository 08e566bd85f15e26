using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>A table of formatted scores. The column names have the prefixes of <see cref="Tables.Render"/>.</summary>
internal sealed record ScoreTable(IReadOnlyList<string> Columns, IReadOnlyList<IReadOnlyList<string>> Rows);

/// <summary>Builds the tables and sentences that the text output and the HTML report of a backtest share.</summary>
internal static class EvaluationTables
{
    private const int LeadRowsMax = 24;

    private static readonly string[] BreakdownColumns =
        [">PERIODS", ">MAE", "?>RMSE", ">WAPE", ">BIAS", "?>BASELINE MAE", ">SKILL", "BEST BASELINE"];

    /// <summary>Returns the sentences that explain the tables of these modules.</summary>
    public static IEnumerable<string> Legend(IReadOnlyList<ModuleEvaluation> modules)
    {
        yield return "BIAS is forecast minus actual value. SKILL is how much lower the MAE is than that of the BEST BASELINE in the same periods.";
        if (modules.Any(module => module.Scores.Details.Days.All.Count > 0))
            yield return "DAILY ENERGY sums 24 hours of each station's first forecast of a day. FLEET first adds up the stations.";
        if (modules.Any(module => module.Scores.Details.Quantiles.Count > 0))
        {
            yield return "BELOW and COVERAGE are the shares of actual values below, and not above, a quantile. Its level should lie between them. "
                + "Its SKILL compares the pinball loss with that of the empirical quantile of the same time on 7 days.";
        }
    }

    public static string Title(ModuleEvaluation module) =>
        $"{module.Name}: {module.Forecast.Of}, {Count(module.Forecast.Horizon)} x {DurationText.Of(module.PeriodMs)} ahead";

    /// <summary>Returns the sentences that say what was scored, and what was not scored and why.</summary>
    public static IEnumerable<string> Coverage(ModuleEvaluation module)
    {
        var scores = module.Scores;
        var periods = module.Scores.Overall.All.Count;
        if (periods > 0)
            yield return $"Stations: {Count(scores.StationCount)}, from {Time(scores.Range.FirstMs)} to {Time(scores.Range.LastMs)} local time";
        if (periods > 0)
            yield return Units(module) + (module.Versions.Count > 0 ? $"; module version: {string.Join(", ", module.Versions)}" : "");
        yield return $"Calls: {Count(module[CallFate.Scored])} scored{Unscored(module.UnscoredCalls)}";
        yield return $"Periods: {Count(periods)} scored{Unscored(module.UnscoredPeriods)}";
        if (module.FirstFailure is { } failure) yield return $"First failed call: {failure}";
        if (scores.Details.Periods.Best is { } best && periods - best.Errors.Baseline.Count is > 0 and var missing)
            yield return $"Periods without a value for \"{best.Baseline.Name}\", which SKILL leaves out: {Count(missing)}";
        if (periods == 0) yield break;
        if (module.Forecast.Mean is { } mean)
            yield return $"RMSE, MEAN BIAS and daily energy score \"{mean}\". MAE, WAPE and BIAS per period score \"{module.Forecast.Values}\".";
        foreach (var line in SummaryTables.BetterBaselines(module).Concat(Warnings(module))) yield return line;
        if (scores.Details.Days.All.Count == 0 && scores.PeriodsPerDay > 0 && module.Forecast.Horizon >= scores.PeriodsPerDay)
            yield return "Daily energy is not scored, because no day has both a forecast and a measured value for each period.";
    }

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
        return new ScoreTable(["LEAD", .. BreakdownColumns], [.. module.Scores.ByLead.Index().Chunk(size).Select(range => (string[])
        [
            range.Length == 1 ? Lead(range[0].Index) : $"{Lead(range[0].Index)} to {Lead(range[^1].Index)}",
            .. Cells(BaselineScores.Sum(range.Select(lead => lead.Item))),
        ])]);

        string Lead(int index) => DurationText.Of((index + 1) * module.PeriodMs);
    }

    public static ScoreTable ByStation(ModuleEvaluation module, int count)
    {
        string[] daily = module.Scores.Details.Days.All.Count > 0 ? ["?>DAILY MAE", "?>DAILY BIAS"] : [];
        return new ScoreTable(["STATION", .. BreakdownColumns, .. daily], [.. module.Scores.WorstStations.Take(count).Select(station =>
        {
            var details = module.Scores.DetailsOf(station.Key);
            var days = details.Days.All;
            return (string[])[station.Key, .. Cells(details.Periods), .. daily.Length > 0 ? (string[])[Number(days.Mae), Percent(days.RelativeBias)] : []];
        })]);
    }

    public static string Count(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    public static string Time(long localMs, string format = "yyyy-MM-dd HH:mm") =>
        DateTime.UnixEpoch.AddMilliseconds(localMs).ToString(format, CultureInfo.InvariantCulture);

    public static string Number(double? value) => value is not { } number ? "-"
        : number.ToString(Math.Abs(number) switch { 0 => "0.00", < 0.001 or >= 1e9 => "0.00e0", < 1 => "0.000", _ => "0.00" },
            CultureInfo.InvariantCulture);

    public static string Percent(double? value) =>
        value is not { } number ? "-" : Math.Abs(number) >= 1e4 ? Number(number) : number.ToString("0.0%", CultureInfo.InvariantCulture);

    /// <summary>Formats the skill against a best baseline. It has no finite value if only the module has an error.</summary>
    public static string Skill(double? skill) => skill is null ? "worse" : Percent(skill);

    /// <summary>Returns the cells of the columns SKILL and BEST BASELINE.</summary>
    public static string[] SkillCells(BestBaseline? best) => best is null ? ["-", "-"] : [Skill(best.Skill), best.Baseline.Name];

    private static string Unscored(IEnumerable<(string Code, string Text, long Count)> reasons) =>
        string.Join(", ",
            reasons.Where(reason => reason.Count > 0).Select(reason => $"{Count(reason.Count)} {reason.Text}")) is { Length: > 0 } list
            ? $"; not scored: {list}"
            : "";

    private static string Units(ModuleEvaluation module) =>
        $"Errors are in {module.Unit.Text}"
            + (module.Scores.Details.Days.All.Count > 0 ? $", and those of daily energy in {module.Unit.DailyText}" : "");

    /// <summary>Returns a warning for each declared field that the results lack.</summary>
    public static IEnumerable<string> Warnings(ModuleEvaluation module)
    {
        var forecast = module.Forecast;
        var details = module.Scores.Details;
        var periods = details.Periods.All;
        if (periods.Count - periods.Mean.Count is > 0 and var withoutMean)
            yield return $"Warning: {Count(withoutMean)} periods of {module.Name} have no number in \"{forecast.Mean}\". RMSE and daily energy omit them.";
        if (forecast.Quantiles is { } field && periods.Count > 0 && details.Quantiles.Count == 0)
            yield return $"Warning: No quantile of {module.Name} was scored. \"{field}\" must map levels between 0 and 1 to lists, as in {{\"0.9\": [4, 7]}}.";
    }

    private static string[] Cells(BaselineScores scores) =>
    [
        Count(scores.All.Count), Number(scores.All.Mae), Number(scores.All.Mean.Rmse), Percent(scores.All.Wape), Number(scores.All.Bias),
        Number(scores.Best?.Errors.Baseline.Mae), .. SkillCells(scores.Best),
    ];
}
