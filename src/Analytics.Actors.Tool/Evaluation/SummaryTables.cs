using System.Globalization;
using Analytics.Actors.Engine.Forecasts;
using static Analytics.Actors.Tool.Evaluation.EvaluationTables;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>A module with the scores that a table shows: its own, or those of the periods that it shares with other modules.</summary>
internal readonly record struct ScoredModule(ModuleEvaluation Module, ScoreBreakdown Scores);

/// <summary>Builds the tables that compare modules with the baselines. All modules of one table cover the same periods.</summary>
internal static class SummaryTables
{
    public static IEnumerable<ScoreTable> Of(ModuleEvaluation module) =>
        Of([new ScoredModule(module, module.Scores)]).Concat(Quantiles(module));

    /// <summary>Compares modules of one series on the periods that all of them forecast.</summary>
    public static IEnumerable<ScoreTable> Comparison(IReadOnlyList<ModuleEvaluation> modules) =>
        Of([.. modules.Select(module => new ScoredModule(module, module.Common!)).OrderBy(module => module.Scores.Overall.All.Mae)]);

    /// <summary>Returns one sentence for each measure in which a baseline is better than the module.</summary>
    public static IEnumerable<string> BetterBaselines(ModuleEvaluation module)
    {
        var details = module.Scores.Details;
        (string Measure, BaselineScores Scores, Func<ComparedErrors, (double? Own, double? Other)> Errors)[] measures =
        [
            ("MAE", details.Periods, pair => (pair.Module.Mae, pair.Baseline.Mae)),
            ("RMSE", details.Periods, pair => (pair.Module.Mean.Rmse, pair.Baseline.Mean.Rmse)),
            ("error of daily energy", details.Days, pair => (pair.Module.Mae, pair.Baseline.Mae)),
        ];
        foreach (var (measure, scores, errors) in measures)
        {
            // A module that computes a baseline itself differs from it by rounding.
            var better = Baseline.All.Where(
                (_, index) => errors(scores.Compared[index]) is var (own, other) && other < own * 0.999 - 1e-9).ToList();
            if (better.Count > 0)
                yield return $"Baselines with a lower {measure} than {module.Name}: {string.Join(", ", better.Select(one => one.Name))}";
        }
    }

    private static IEnumerable<ScoreTable> Of(IReadOnlyList<ScoredModule> modules)
    {
        var hasMean = modules.Any(one => one.Module.Forecast.Mean is not null);
        List<string> columns =
            ["FORECAST", ">PERIODS", ">MAE", ">RMSE", "?>WAPE", ">BIAS", .. hasMean ? (string[])["?>MEAN BIAS"] : [], ">SKILL", "BEST BASELINE"];
        yield return new ScoreTable(columns, [.. Rows(modules).Select(row =>
        {
            var errors = row.Errors(row.Scores.Details.Periods);
            return (string[])
            [
                row.Name, Count(errors.Count), Number(errors.Mae), Number(errors.Mean.Rmse), Percent(errors.Wape), Number(errors.Bias),
                .. hasMean ? (string[])[Number(errors.Mean.Bias)] : [], .. SkillCells(row.Best),
            ];
        })]);
        if (modules[0].Scores.Details.Days.All.Count == 0) yield break;
        var fleets = modules.ToDictionary(one => one.Scores, one => one.Scores.FleetDays());
        string[] daily = ["DAILY ENERGY", ">DAYS", ">MAE", ">WAPE", ">BIAS", ">FLEET MAE", "?>FLEET WAPE"];
        yield return new ScoreTable(daily, [.. Rows(modules, isDaily: true).Select(row =>
        {
            var errors = row.Errors(row.Scores.Details.Days);
            var fleet = row.Errors(fleets[row.Scores]);
            return (string[])
                [row.Name, Count(errors.Count), Number(errors.Mae), Percent(errors.Wape), Percent(errors.RelativeBias), Number(fleet.Mae), Percent(fleet.Wape)];
        })]);
    }

    // A baseline that lacks some values is preceded by the modules' errors for the values that it has.
    private static IEnumerable<Row> Rows(IReadOnlyList<ScoredModule> modules, bool isDaily = false)
    {
        var first = modules[0].Scores;
        var compared = (isDaily ? first.Details.Days : first.Details.Periods).Compared;
        var groups = Enumerable.Range(0, compared.Count).Where(index => compared[index].Module.Count > 0)
            .GroupBy(index => compared[index].Module);
        foreach (var (position, group) in groups.OrderByDescending(group => group.Key.Count).Index())
        {
            var suffix = position == 0 ? "" : $", {Baseline.All[group.First()].Condition}";
            foreach (var (module, scores) in modules)
            {
                var best = scores.Details.Periods.Best;
                var isBestHere = group.Any(index => Baseline.All[index] == best?.Baseline);
                yield return new Row(module.Name + suffix, scores, all => all.Compared[group.First()].Module, isBestHere ? best : null);
            }

            foreach (var index in group)
                yield return new Row(Baseline.All[index].Name, first, all => all.Compared[index].Baseline, Best: null);
        }
    }

    private static IEnumerable<ScoreTable> Quantiles(ModuleEvaluation module)
    {
        if (module.Scores.Details.Quantiles is not { Count: > 0 } levels) yield break;
        string[] columns = ["QUANTILE", ">PERIODS", ">PINBALL", ">BELOW", ">COVERAGE", ">7-DAY PINBALL", ">SKILL"];
        yield return new ScoreTable(
            columns, [.. levels.SelectMany(level => QuantileRows(level.Key.ToString(CultureInfo.InvariantCulture), level.Value))]);
    }

    // The two losses of a row must cover the same periods.
    private static IEnumerable<string[]> QuantileRows(string level, QuantileScores scores)
    {
        var isPartial = scores.Compared.Count < scores.All.Count;
        if (isPartial) yield return QuantileRow(level, scores.All, null, null);
        if (scores.Compared.Count > 0)
            yield return QuantileRow(
                isPartial ? $"{level}, where 7 days are known" : level, scores.Compared, scores.Empirical.Pinball, scores.Skill);
    }

    private static string[] QuantileRow(string name, QuantileSums own, double? baseline, double? skill) =>
        [name, Count(own.Count), Number(own.Pinball), Percent(own.Below), Percent(own.Coverage), Number(baseline), Percent(skill)];

    private sealed record Row(string Name, ScoreBreakdown Scores, Func<BaselineScores, ErrorSums> Errors, BestBaseline? Best);
}
