using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Evaluation;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>Formats the live scores of forecasts for <c>modules list</c> and <c>station</c>.</summary>
internal static class LiveScores
{
    public const string Title = "forecast scores of the current version";

    /// <summary>Returns the columns and one row per module that declares a forecast.</summary>
    public static (string[] Columns, List<IReadOnlyList<string>> Rows) Table(IEnumerable<(string Module, ScoresView? Scores)> modules) => (
        ["module…", ">values", ">mae", ">wape", ">bias", ">skill", "best baseline", "?>yesterday mae", "?>zero mae", "?>rmse", "?since"],
        [.. modules.Where(module => module.Scores is not null).Select(module => Row(module.Module, module.Scores!))]);

    private static string[] Row(string module, ScoresView scores) =>
    [
        module, Count(scores.Count), EvaluationTables.Number(scores.Mae), EvaluationTables.Percent(scores.Wape), EvaluationTables.Number(scores.Bias),
        .. SkillCells(scores.BestBaseline), EvaluationTables.Number(scores.Yesterday.Mae), EvaluationTables.Number(scores.MeanActual),
        EvaluationTables.Number(scores.Rmse), Time(scores.Since),
    ];

    private static string[] SkillCells(BestBaselineView? best) => best is null
        ? ["-", "-"]
        : [EvaluationTables.Skill(best.Skill), Baseline.All.FirstOrDefault(baseline => baseline.Code == best.Name)?.Name ?? best.Name];
}
