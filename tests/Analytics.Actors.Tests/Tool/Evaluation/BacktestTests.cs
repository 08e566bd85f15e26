using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks which calls a backtest scores, the state that it retains, and its output for extreme input.</summary>
public class BacktestTests
{
    private const long Hour = 3_600_000;

    private static TestForecast Last(string name = "last", int horizon = 2) =>
        new(name, horizon, input => new { next = Enumerable.Repeat(TestForecast.Series(input)[^1], horizon) });

    private static IReadOnlyList<ModuleEvaluation> Ramp(BacktestRig rig, int periods, string station = "S1")
    {
        for (var period = 0; period < periods; period++) rig.Send(station, period, period);
        return rig.Finish();
    }

    [Fact]
    public void Every_call_is_counted_once_with_its_reason()
    {
        var module = new TestForecast("m", 1, input => TestForecast.Series(input)[^1] switch
        {
            10 => throw new InvalidOperationException("broken"),
            11 => null,
            12 => new { other = 1 },
            13 => new { next = new[] { "text" } },
            var kw => (object)new { next = kw },
        });
        var result = Ramp(new BacktestRig(60, 4, [module], options => options with { FromMs = BacktestRig.StartMs + 2 * Hour }), 20)[0];
        result.UnscoredCalls.Where(reason => reason.Count > 0).Select(reason => (reason.Code, reason.Count))
            .ShouldBe([("before_range", 2), ("window_not_full", 1), ("failed", 1), ("no_result", 1), ("no_values", 1)]);
        (result[CallFate.Scored], result.PeriodsWithoutActual, result.PeriodsWithoutForecast, result.Scores.Overall.All.Count).ShouldBe((14, 1, 1, 12));
        result.FirstFailure.ShouldNotBeNull().ShouldContain("broken");
    }

    [Fact]
    public void A_call_that_succeeds_after_newer_rows_have_arrived_is_scored_in_full()
    {
        var attempts = 0;
        var module = new TestForecast("m", 3, input => TestForecast.Series(input)[^1] is var kw && kw == 7 && attempts++ == 0
            ? throw new InvalidOperationException("try again")
            : new { next = new[] { kw, kw, kw } });
        var rig = new BacktestRig(60, 8, [module]);
        for (var period = 0; period < 11; period++) rig.Send("S1", period, period, delayPeriods: 10 - period);
        rig.Finish()[0].Scores.ByLead.Select(lead => lead.All.Count).ShouldBe([3, 2, 1]);
    }

    [Fact]
    public void Every_calls_a_stateless_module_less_often_but_scores_all_lead_times()
    {
        var calls = 0;
        var module = new TestForecast("m", 6, input => new { call = ++calls, next = Enumerable.Repeat(TestForecast.Series(input)[^1], 6) });
        var rig = new BacktestRig(60, 24, [module], options => options with { EveryMs = 6 * Hour, Stateless = new HashSet<string> { "m" } });
        var result = Ramp(rig, 24 * 5)[0];
        calls.ShouldBeInRange(20, 21);
        result[CallFate.Skipped].ShouldBe(24 * 5 - calls);
        result.Scores.ByLead.Select(lead => lead.All.Mae).ShouldBe([1, 2, 3, 4, 5, 6]);
    }

    [Fact]
    public void A_series_of_samples_is_scored_against_its_aggregated_periods()
    {
        var rig = new BacktestRig(60, 4, [Last()], series: """{ "from": "kw", "kind": "gauge" }""");
        for (var quarter = 0; quarter <= 4 * 30; quarter++) rig.Send("S1", quarter / 4.0, quarter / 4 * 10);
        var scores = rig.Finish()[0].Scores;
        scores.ByLead.Select(lead => lead.All.Mae).ShouldBe([10, 20]);
        scores.ByLead[0].All.Count.ShouldBeInRange(25, 27);
    }

    [Theory]
    [InlineData(300)]
    [InlineData(3_000)]
    [Trait("Suite", "tools")]
    public void The_retained_state_does_not_grow_with_the_history(int periods)
    {
        var rig = new BacktestRig(60, 24, [Last(horizon: 12)]);
        for (var period = 0; period < periods; period++)
        {
            rig.Send("S1", period, period);
            // This station's grid stops, but corrections keep triggering calls.
            rig.Send("S2", Math.Min(period, 50), period);
            rig.Backtest.OpenCount.ShouldBeLessThanOrEqualTo(2 * 13);
        }

        var result = rig.Finish()[0];
        rig.Backtest.OpenCount.ShouldBe(0);
        result.Scores.OverTime.Count().ShouldBeInRange(10, ScoreBreakdown.TimeBucketsMax);
        result.Samples!.Of("S1").Count.ShouldBe(168);
    }

    [Theory]
    [InlineData(1e308, -1e308)]
    [InlineData(1e308, 1e-300)]
    [InlineData(5e-324, 0)]
    [InlineData(0, 0)]
    public void Absurd_values_give_finite_scores_and_valid_output(double forecast, double actual)
    {
        var rig = new BacktestRig(60, 24, [new TestForecast("m", 2, _ => new { next = new[] { forecast, forecast } })]);
        for (var period = 0; period < 40; period++) rig.Send("S1", period, period % 5 * 0.25 * actual);
        var results = rig.Finish();
        var mae = JsonNode.Parse(EvaluationJson.Of(results).ToJsonString())!["modules"]![0]!["overall"]!["mae"]!.GetValue<double>();
        (mae > 1e99).ShouldBe(forecast > 1);
        (EvaluationText.Of(results, false) + EvaluationReport.Of(results)).ShouldNotMatch("NaN|Infinity|∞");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public void The_text_stays_short_with_a_thousand_stations_and_a_long_horizon()
    {
        var rig = new BacktestRig(15, 2, [Last(horizon: 192)]);
        for (var period = 0; period < 3; period++)
            for (var station = 1; station <= 1_000; station++) rig.Send($"S{station}", period, period * station);
        var results = rig.Finish();
        var text = EvaluationText.Of(results, listsAllStations: false);
        text.Split('\n').Length.ShouldBeLessThan(65);
        text.ShouldMatch(@"STATION .*\nS1000 ");
        text.ShouldContain("10 of 1,000 stations");
        EvaluationText.Of(results, listsAllStations: true).ShouldContain("\nS1 ");
    }

    [Fact]
    public void The_report_escapes_names_and_refers_to_no_other_resource()
    {
        var page = EvaluationReport.Of(Ramp(new BacktestRig(60, 24, [Last("a"), Last("b")]), 80, "<img src=x>\"&"));
        page.ShouldContain("&lt;img src=x&gt;&quot;&amp;");
        page.ShouldNotMatch("<img|<script|<link|https?:|url\\(");
        foreach (var chart in (string[])["Comparison on", "MAE by lead time", "MAE by station", "MAE over time", "Latest forecasts"]) page.ShouldContain(chart);
    }
}
