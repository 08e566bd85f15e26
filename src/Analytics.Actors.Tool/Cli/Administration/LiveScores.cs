using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Tool.Evaluation;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>Formats the live scores of forecasts for <c>modules list</c> and <c>station</c>.</summary>
internal static class LiveScores
{
    public const string Title = "forecast scores of the current version";

    /// <summary>Returns the columns and one row per module that declares a forecast.</summary>
    public static (string[] Columns, List<IReadOnlyList<string>> Rows) Table(JsonArray modules) => (
        ["module…", ">values", ">mae", ">wape", ">bias", ">skill", "best baseline", "?>yesterday mae", "?>zero mae", "?>rmse", "?since"],
        [.. modules.Where(module => module!["scores"] is JsonObject).Select(module => Row(Text(module!["module"]), module["scores"]!))]);

    private static string[] Row(string module, JsonNode scores) =>
    [
        module, Count(scores["count"]), EvaluationTables.Number(Value(scores["mae"])), EvaluationTables.Percent(Value(scores["wape"])),
        EvaluationTables.Number(Value(scores["bias"])), .. SkillCells(scores["best_baseline"]),
        EvaluationTables.Number(Value(scores["yesterday"]?["mae"])), EvaluationTables.Number(Value(scores["mean_actual"])),
        EvaluationTables.Number(Value(scores["rmse"])), scores["since"] is { } since ? Time(since) : "-",
    ];

    private static string[] SkillCells(JsonNode? best)
    {
        if (best is null) return ["-", "-"];
        var code = Text(best["name"]);
        return [EvaluationTables.Skill(Value(best["skill"])), Baseline.All.FirstOrDefault(baseline => baseline.Code == code)?.Name ?? code];
    }

    private static double? Value(JsonNode? number) => number is null ? null : Number(number);
}
