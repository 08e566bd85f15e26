using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks that every output shows the skill against the best baseline, and names that baseline.</summary>
public class BestBaselineTests
{
    [Theory]
    [InlineData(7, 9, 4, "25.0%", "always zero", 0.4)]
    [InlineData(10, 12, 4, "-50.0%", "always zero", 0.25)]
    [InlineData(5, 6, 4, "50.0%", "same time yesterday", 0.5)]
    [InlineData(5, double.NaN, 4, "75.0%", "always zero", null)]
    [InlineData(5, 4, 4, "worse", "same time yesterday", null)]
    [InlineData(1, 2, 0, "worse", "always zero", 0.5)]
    [InlineData(4, 4, 4, "0.0%", "same time yesterday", null)]
    public void Live_scores_use_the_better_of_yesterday_and_zero(
        double forecast, double yesterday, double actual, string skill, string name, double? releasedSkill)
    {
        var scores = ScoreViews.Merge([ScoreViews.Of("kw", new VersionScores("1", 0, ForecastScores.Of(forecast, yesterday, actual)))]);
        var (columns, rows) = LiveScores.Table([("m", scores)]);
        rows[0].Skip(Array.IndexOf(columns, ">skill")).Take(2).ShouldBe([skill, name]);
        scores.Skill.ShouldBe(releasedSkill);
    }

    [Fact]
    public void The_error_charts_show_the_best_baseline()
    {
        var rig = new BacktestRig(60, 24, [new TestForecast("m", 1, _ => new { next = Enumerable.Repeat(1, 1) })]);
        for (var hour = 0; hour < 74; hour++) rig.Send("S1", hour, hour % 5 == 0 ? 20 : 0);

        var charts = EvaluationReport.Of(rig.Finish()).Split("<figcaption>").Where(chart => chart.StartsWith("MAE ", StringComparison.Ordinal)).ToList();

        charts.Count.ShouldBe(3);
        foreach (var chart in charts) chart.ShouldContain("</i>m</span><span><i class=\"baseline\"></i>always zero</span></div>");
        charts[0].ShouldContain("<title>always zero, 1h: 4.00</title>");
        charts[0].ShouldContain("<title>m, 1h: 4.60</title>");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public void A_backtest_finds_the_best_baseline_overall_by_lead_and_by_station()
    {
        var rig = new BacktestRig(60, 168, [new TestForecast("m", 2, _ => new { next = Enumerable.Repeat(1, 2) })]);
        for (var hour = 0; hour < 10 * 24; hour++)
        {
            rig.Send("sparse", hour, hour % 11 == 0 ? 20 : 0);
            rig.Send("weekly", hour, 100 * (hour / 24 % 7));
        }

        var results = rig.Finish();
        var json = EvaluationJson.Of(results)["modules"]![0]!;
        var overall = json["overall"]!;
        var expected = overall["baselines"]!["last_week"]!;
        ((double)overall["best_baseline"]!["skill"]!).ShouldBe((double)expected["skill"]!);
        ((double)overall["skill"]!).ShouldBe((double)overall["baselines"]!["yesterday"]!["skill"]!);
        NamesOf("by_lead").ShouldBe(["last_week", "last_week"]);
        NamesOf("by_station").ShouldBe(["median_7d", "last_week"]);
        var text = EvaluationText.Of(results, listsAllStations: false);
        foreach (var row in (string[])["m .* -[0-9.]+% +same time last week", "1h .*% +same time last week", "sparse .*% +7-day median", "weekly .* worse"])
            text.ShouldMatch($"\n{row}");
        EvaluationReport.Of(results).ShouldContain("<td>worse</td><td>same time last week</td>");

        IEnumerable<string?> NamesOf(string list) => json[list]!.AsArray().Select(scores => (string?)scores!["best_baseline"]!["name"]);
    }
}
