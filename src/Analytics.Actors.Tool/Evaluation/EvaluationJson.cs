using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Formats the results of a backtest for <c>evaluate --json</c>.</summary>
internal static class EvaluationJson
{
    public static JsonObject Of(IReadOnlyList<ModuleEvaluation> modules) =>
        new() { ["modules"] = new JsonArray([.. modules.Select(Module)]) };

    private static JsonObject Module(ModuleEvaluation module)
    {
        var json = new JsonObject
        {
            ["module"] = module.Name,
            ["version"] = module.Versions.Count == 0 ? null : string.Join(", ", module.Versions),
            ["unit"] = module.Unit.Name,
            ["daily_unit"] = module.Unit.DailyName,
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
        json["overall"] = AddDetails(AddScore([], scores.Details.Periods), scores.Details);
        json["fleet_daily_energy"] = DailyEnergy(scores.FleetDays());
        json["by_lead"] = new JsonArray(
            [.. scores.ByLead.Select((score, index) => AddScore(new JsonObject { ["lead"] = index + 1 }, score))]);
        json["by_station"] = new JsonArray([.. scores.ByStation.Select(one =>
            AddDetails(AddScore(new JsonObject { ["station"] = one.Key }, one.Value), scores.DetailsOf(one.Key)))]);
        return json;
    }

    private static JsonObject AddScore(JsonObject json, BaselineScores baselines)
    {
        var score = baselines.AgainstYesterday;
        AddErrors(json, score.All);
        json["skill"] = score.Skill;
        json["yesterday"] = AddErrors([], score.Yesterday);
        json["beside_yesterday"] = AddErrors([], score.Compared);
        json["best_baseline"] = JsonSerializer.SerializeToNode(ScoreViews.Of(baselines.Best), ApiJson.Options);
        return json;
    }

    private static JsonObject AddErrors(JsonObject json, ErrorSums errors)
    {
        json["count"] = errors.Count;
        json["mae"] = errors.Mae;
        json["wape"] = errors.Wape;
        json["bias"] = errors.Bias;
        json["mean_count"] = errors.Mean.Count;
        json["rmse"] = errors.Mean.Rmse;
        json["mean_bias"] = errors.Mean.Bias;
        return json;
    }

    private static JsonObject AddDetails(JsonObject json, DetailedScores details)
    {
        json["baselines"] = Baselines(details.Periods, errors => AddErrors([], errors));
        json["daily_energy"] = DailyEnergy(details.Days);
        json["quantiles"] = new JsonArray([.. details.Quantiles.Select(level =>
        {
            var one = AddQuantile(new JsonObject { ["level"] = level.Key }, level.Value.All);
            one["skill"] = level.Value.Skill;
            one["empirical"] = AddQuantile([], level.Value.Empirical);
            one["beside_empirical"] = AddQuantile([], level.Value.Compared);
            return one;
        })]);
        return json;
    }

    private static JsonObject DailyEnergy(BaselineScores days)
    {
        var json = Errors(days.All);
        json["baselines"] = Baselines(days, Errors);
        return json;

        static JsonObject Errors(ErrorSums errors) => new()
        {
            ["count"] = errors.Count, ["mae"] = errors.Mae, ["rmse"] = errors.Mean.Rmse, ["wape"] = errors.Wape, ["bias"] = errors.Bias,
            ["relative_bias"] = errors.RelativeBias,
        };
    }

    private static JsonObject Baselines(BaselineScores scores, Func<ErrorSums, JsonObject> write) => new(Baseline.All.Zip(scores.Compared, (baseline, pair) =>
    {
        var json = write(pair.Baseline);
        json["skill"] = pair.Skill;
        json["rmse_skill"] = pair.RmseSkill;
        json["module"] = write(pair.Module);
        return KeyValuePair.Create(baseline.Code, (JsonNode?)json);
    }));

    private static JsonObject AddQuantile(JsonObject json, QuantileSums sums)
    {
        json["count"] = sums.Count;
        json["pinball"] = sums.Pinball;
        json["below"] = sums.Below;
        json["coverage"] = sums.Coverage;
        return json;
    }
}
