using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Writes forecast scores with the field names of <c>evaluate --json</c>, and merges the scores that several nodes report.
/// </summary>
internal static class ScoreJson
{
    /// <param name="series">The name of the series that the module forecasts.</param>
    /// <param name="totals">Null if the module has not returned a forecast yet.</param>
    public static JsonObject Of(string series, VersionScores? totals)
    {
        var scores = totals?.Scores ?? default;
        var json = AddErrors(new JsonObject { ["of"] = series, ["version"] = totals?.Version, ["since"] = totals?.SinceMs }, scores.All);
        json["skill"] = scores.Skill;
        json["yesterday"] = AddErrors([], scores.Yesterday);
        json["beside_yesterday"] = AddErrors([], scores.Compared);
        json["best_baseline"] = Of(scores.Best);
        return json;
    }

    public static JsonObject? Of(BestBaseline? best) => best is null ? null : new JsonObject
    {
        ["name"] = best.Baseline.Code, ["count"] = best.Errors.Baseline.Count, ["mae"] = best.Errors.Baseline.Mae, ["skill"] = best.Skill,
    };

    /// <summary>Merges the scores that nodes report for one module. See <see cref="VersionScores.Merge"/>.</summary>
    public static JsonObject Merge(IReadOnlyList<JsonObject> reported) => Of(
        reported[0]["of"]?.ToString() ?? "",
        VersionScores.Merge(reported.Where(json => json["since"] is not null).Select(json => new VersionScores(
            json["version"]?.ToString() ?? "", (long)Number(json["since"]),
            new ForecastScores(ReadErrors(json), ReadErrors(json["beside_yesterday"]), ReadErrors(json["yesterday"]))))));

    private static JsonObject AddErrors(JsonObject json, ErrorSums errors)
    {
        json["count"] = errors.Count;
        json["mae"] = errors.Mae;
        json["wape"] = errors.Wape;
        json["bias"] = errors.Bias;
        json["mean_actual"] = errors.Count == 0 ? null : errors.AbsoluteActual / errors.Count;
        json["mean_count"] = errors.Mean.Count;
        json["rmse"] = errors.Mean.Rmse;
        json["mean_bias"] = errors.Mean.Bias;
        return json;
    }

    private static ErrorSums ReadErrors(JsonNode? json)
    {
        var count = Number(json?["count"]);
        var means = Number(json?["mean_count"]);
        var rmse = Number(json?["rmse"]);
        return new ErrorSums(
            (long)count, Number(json?["mae"]) * count, Number(json?["bias"]) * count, Number(json?["mean_actual"]) * count,
            new MeanErrorSums((long)means, rmse * rmse * means, Number(json?["mean_bias"]) * means));
    }

    private static double Number(JsonNode? value) =>
        double.TryParse(value?.ToJsonString(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
