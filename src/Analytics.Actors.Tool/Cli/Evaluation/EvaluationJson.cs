using System.Text.Json.Nodes;
using Analytics.Actors.Core.Forecasts;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>Formats the results of a backtest for <c>evaluate --json</c>.</summary>
internal static class EvaluationJson
{
    public static JsonObject Of(IReadOnlyList<ModuleEvaluation> modules) => new() { ["modules"] = new JsonArray([.. modules.Select(Module)]) };

    private static JsonObject Module(ModuleEvaluation module)
    {
        var json = new JsonObject
        {
            ["module"] = module.Name,
            ["of"] = module.Forecast.Of,
            ["topic"] = module.Forecast.Topic,
            ["period_seconds"] = module.PeriodMs / 1000.0,
            ["horizon"] = module.Forecast.Horizon,
            ["calls"] = Coverage(module[CallFate.Scored], module.UnscoredCalls),
            ["periods"] = Coverage(module.Scores.Overall.All.Count, module.UnscoredPeriods),
        };
        AddBreakdown(json, module.Scores);
        if (module.Common is { } common) json["common"] = AddBreakdown([], common);
        return json;
    }

    private static JsonObject Coverage(long scored, IEnumerable<(string Code, string Text, long Count)> unscored) => new()
    {
        ["scored"] = scored,
        ["not_scored"] = new JsonObject(unscored.Select(reason => KeyValuePair.Create(reason.Code, (JsonNode?)reason.Count))),
    };

    private static JsonObject AddBreakdown(JsonObject json, ScoreBreakdown scores)
    {
        json["overall"] = AddScore([], scores.Overall);
        json["by_lead"] = new JsonArray([.. scores.ByLead.Select((score, index) => AddScore(new JsonObject { ["lead"] = index + 1 }, score))]);
        json["by_station"] = new JsonArray([.. scores.ByStation.Select(one => AddScore(new JsonObject { ["station"] = one.Key }, one.Value))]);
        return json;
    }

    private static JsonObject AddScore(JsonObject json, ForecastScores score)
    {
        AddErrors(json, score.All);
        json["skill"] = score.Skill;
        json["yesterday"] = AddErrors([], score.Yesterday);
        json["beside_yesterday"] = AddErrors([], score.Compared);
        return json;
    }

    private static JsonObject AddErrors(JsonObject json, ErrorSums errors)
    {
        (json["count"], json["mae"], json["wape"], json["bias"]) = (errors.Count, errors.Mae, errors.Wape, errors.Bias);
        return json;
    }
}
