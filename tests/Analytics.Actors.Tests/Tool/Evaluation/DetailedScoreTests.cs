using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Compares RMSE, daily energy, quantile scores and the baselines with a naive computation from the table.</summary>
[Trait("Suite", "tools")]
public class DetailedScoreTests
{
    private const string Declared = """ "mean": "mean", "quantiles": "quantiles", """;

    // The rig starts at 03:00 local time, and daylight saving time ends after two days. Later days begin 22 hours after a multiple of 24.
    private const int MidnightHour = 22, FirstScoredHour = 8 * 24 + 5;

    private static readonly string[] Baselines = ["yesterday", "last_week", "mean_7d", "median_7d", "zero"];

    [Theory]
    [InlineData(60, 168, 24)]
    [InlineData(60, 30, 60)]
    [InlineData(30, 48, 48)]
    public void Scores_equal_a_naive_computation(int minutes, int window, int horizon)
    {
        var (random, perHour) = (TestSeed.Random(window), 60 / minutes);
        var (day, periods) = (24 * perHour, 14 * 24 * perHour);
        double[][] table = [Draw(), Draw()];
        var module = new TestForecast("m", horizon, input => TestForecast.Series(input)[^1] is var last ? new
        {
            next = Enumerable.Repeat(last, horizon), mean = Enumerable.Range(1, horizon).Select(lead => last / 2 + lead % 5),
            quantiles = new Dictionary<string, IEnumerable<double>> { ["0.9"] = Enumerable.Repeat(last * 2, horizon) },
        } : null) { Declared = Declared };
        var rig = new BacktestRig(minutes, window, [module], options => options with { FromMs = BacktestRig.StartMs + FirstScoredHour * 3_600_000L });
        for (var period = 0; period < periods; period++)
            foreach (var (station, load) in table.Index()) rig.Send($"S{station}", period, load[period]);
        var json = JsonNode.Parse(EvaluationJson.Of(rig.Finish()).ToJsonString())!["modules"]![0]!;

        var values = (from station in Enumerable.Range(0, 2)
                      from origin in Enumerable.Range(FirstScoredHour * perHour, periods - FirstScoredHour * perHour)
                      from lead in Enumerable.Range(1, Math.Min(horizon, periods - 1 - origin))
                      select ValueOf(station, origin, lead)).ToList();
        var days = values.Where(value => (value.Origin + 1) % day == MidnightHour * perHour && value.Lead <= day)
            .GroupBy(value => (value.Station, value.Origin)).Where(one => one.Count() == day).Select(one => Total(one, minutes / 60.0)).ToList();
        days.Count.ShouldBe(2 * 5);
        ShouldMatch(json["overall"]!, values, days);
        ShouldMatch(json["by_station"]![1]!, values.FindAll(value => value.Station == 1), days.FindAll(value => value.Station == 1));
        ShouldMatchDays(json["fleet_daily_energy"]!, [.. days.GroupBy(value => value.Origin).Select(one => Total(one, 1))]);
        ((string?)json["unit"], (string?)json["daily_unit"]).ShouldBe(("kW", "kWh"));

        double[] Draw() => [.. Enumerable.Range(0, periods).Select(_ => random.Next(3) == 0 ? random.Next(1, 50) : 0.0)];

        Value ValueOf(int station, int origin, int lead)
        {
            var (load, target) = (table[station], origin + lead);
            var earlier = Enumerable.Range(1, 20).Select(age => target - age * day).Where(period => period <= origin).Take(7).ToList();
            var sorted = earlier.Select(period => load[period]).Order().ToList();
            double[] baselines = [load[earlier[0]], load[earlier.Single(period => (target - period) % (7 * day) == 0)], sorted.Average(), sorted[3], 0];
            return new Value(station, origin, lead, load[target], load[origin] / 2 + lead % 5, baselines)
            {
                Quantile = load[origin] * 2, Empirical = 0.6 * sorted[5] + 0.4 * sorted[6],
            };
        }
    }

    [Fact]
    public void A_charger_that_is_mostly_idle_exposes_always_zero_by_its_energy()
    {
        var rig = new BacktestRig(60, 168, [new TestForecast("none", 24, _ => new { next = new double[24] })]);
        for (var hour = 0; hour < 12 * 24; hour++) rig.Send("S1", hour, hour % 24 is 8 or 9 ? 10 : 0);
        var text = EvaluationText.Of(rig.Finish(), listsAllStations: false);
        text.ShouldMatch(@"DAILY ENERGY .*\nnone +4 +20.00 +100.0% +-100.0% +20.00 +100.0%\nsame time yesterday +4 +0.00 ");
        text.ShouldContain("Baselines with a lower RMSE than none: same time yesterday, same time last week, 7-day mean, 7-day median\n");
    }

    [Fact]
    public void Declared_fields_that_the_results_lack_get_a_warning_and_no_score()
    {
        var module = new TestForecast("m", 24, _ => new { next = new double[24], quantiles = new { p90 = new double[24] } }) { Declared = Declared };
        var rig = new BacktestRig(60, 24, [module]);
        for (var hour = 0; hour < 100; hour++) rig.Send("S1", hour, 1);
        var results = rig.Finish();
        var overall = EvaluationJson.Of(results)["modules"]![0]!["overall"]!;
        ((double?)overall["mae"], overall["rmse"], overall["daily_energy"]!["mae"], overall["quantiles"]!.AsArray().Count).ShouldBe((1, null, null, 0));
        EvaluationText.Of(results, false).ShouldMatch("(?s)Warning: .* no number in \"mean\".*Warning: No quantile.*Daily energy is not scored");
    }

    [Fact]
    public void A_quantile_is_shown_beside_its_baseline_only_for_the_same_periods()
    {
        var quantiles = new Dictionary<string, double> { ["0.5"] = 0 };
        var rig = new BacktestRig(60, 24, [new TestForecast("m", 1, _ => new { next = 0, mean = 0, quantiles }) { Declared = Declared }]);
        for (var hour = 0; hour < 200; hour++) rig.Send("S1", hour, hour < 100 ? 2 : 8);
        var rows = SummaryTables.Of(rig.Finish()[0]).Last().Rows;
        rows.Select(row => (row[0], row[5] == "-")).ShouldBe([("0.5", true), ("0.5, where 7 days are known", false)]);
        rows[1][2].ShouldBe("4.00");
    }

    [Fact]
    public void Amounts_per_period_are_summed_and_every_keeps_one_forecast_per_day()
    {
        var module = new TestForecast("m", 48, _ => new { next = Enumerable.Repeat(3, 48), unit = "kWh" });
        var rig = new BacktestRig(30, 4, [module], options => options with { EveryMs = 6 * 3_600_000 });
        for (var period = 0; period < 5 * 48; period++) rig.Send("S1", period, 2);
        var result = rig.Finish()[0];
        (result.Unit.DailyName, result.Scores.Details.Days.All.Count, result.Scores.Details.Days.All.Bias).ShouldBe(("kWh", 3, 48));
    }

    [Theory]
    [InlineData("a.csv")]
    [InlineData("a.jsonl")]
    [InlineData("a.parquet")]
    public void A_quantile_that_appears_late_gets_a_column_in_the_file(string name)
    {
        var folder = Directory.CreateTempSubdirectory("analytics-forecasts-");
        try
        {
            var path = Path.Combine(folder.FullName, name);
            using var file = new ForecastFile(ForecastFile.FormatOf(name)(path));
            var module = new TestForecast("m", 1, input => TestForecast.Series(input)[^1] is var kw
                ? new { next = kw, mean = 0.5, quantiles = new Dictionary<string, double> { [kw < 2 ? "0.9" : "0.1"] = 7 } }
                : null) { Declared = Declared };
            var rig = new BacktestRig(60, 1, [module], options => options with { File = file });
            for (var hour = 0; hour < 3; hour++) rig.Send("=1,\"x", hour, hour);
            rig.Finish();
            file.Complete(CancellationToken.None);
            folder.GetFiles().Select(one => one.Name).ShouldBe([name]);
            if (name == "a.parquet")
            {
                using var reader = new ParquetSharp.ParquetFileReader(path);
                using var group = reader.RowGroup(0);
                group.Column(5).LogicalReader<double?>().ReadAll(3).ShouldBe([1, 2, null]);
                group.Column(14).LogicalReader<double?>().ReadAll(3).ShouldBe([null, null, 7]);
            }
            else if (name == "a.csv")
            {
                var lines = File.ReadAllLines(path);
                lines[0].ShouldEndWith(",zero,q0.9,q0.1");
                lines[1].ShouldBe("m,\"'=1,\"\"x\",2023-03-30T16:00:00.000Z,2023-03-30T17:00:00.000Z,1,1,0,0.5,,,,,0,7,");
                lines[3].ShouldEndWith(",1,,2,0.5,,,,,0,,7");
            }
            else
            {
                var rows = File.ReadLines(path).Select(line => JsonNode.Parse(line)!);
                rows.Select(row => ((string?)row["station"], (double?)row["actual"], (double?)row["q0.1"]))
                    .ShouldBe([("=1,\"x", 1, null), ("=1,\"x", 2, null), ("=1,\"x", null, 7)]);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static Value Total(IEnumerable<Value> values, double hours) => values.First() with
    {
        Actual = values.Sum(value => value.Actual) * hours, Mean = values.Sum(value => value.Mean) * hours,
        Baselines = [.. Baselines.Select((_, index) => values.Sum(value => value.Baselines[index]) * hours)],
    };

    private static void ShouldMatch(JsonNode json, List<Value> values, List<Value> days)
    {
        ShouldBe(json["rmse"], Math.Sqrt(values.Average(value => Math.Pow(value.Mean - value.Actual, 2))));
        ShouldBe(json["mean_bias"], values.Average(value => value.Mean - value.Actual));
        foreach (var (index, name) in Baselines.Index())
        {
            ShouldBe(json["baselines"]![name]!["count"], values.Count);
            ShouldBe(json["baselines"]![name]!["mae"], values.Average(value => Math.Abs(value.Baselines[index] - value.Actual)));
            ShouldBe(json["baselines"]![name]!["rmse"], Math.Sqrt(values.Average(value => Math.Pow(value.Baselines[index] - value.Actual, 2))));
        }

        var quantile = json["quantiles"]!.AsArray().ShouldHaveSingleItem()!;
        ShouldBe(quantile["pinball"], values.Average(value => Pinball(value.Quantile, value.Actual)));
        ShouldBe(quantile["empirical"]!["pinball"], values.Average(value => Pinball(value.Empirical, value.Actual)));
        ShouldBe(quantile["coverage"], values.Average(value => value.Actual <= value.Quantile ? 1 : 0));
        ShouldBe(quantile["below"], values.Average(value => value.Actual < value.Quantile ? 1 : 0));
        ShouldMatchDays(json["daily_energy"]!, days);

        static double Pinball(double quantile, double actual) => actual > quantile ? 0.9 * (actual - quantile) : 0.1 * (quantile - actual);
    }

    private static void ShouldMatchDays(JsonNode json, List<Value> days)
    {
        ShouldBe(json["count"], days.Count);
        ShouldBe(json["mae"], days.Average(day => Math.Abs(day.Mean - day.Actual)));
        ShouldBe(json["relative_bias"], days.Sum(day => day.Mean) / days.Sum(day => day.Actual) - 1);
        foreach (var (index, name) in Baselines.Index())
            ShouldBe(json["baselines"]![name]!["mae"], days.Average(day => Math.Abs(day.Baselines[index] - day.Actual)));
    }

    private static void ShouldBe(JsonNode? actual, double expected) => ((double)actual!).ShouldBe(expected, 1e-8, actual!.GetPath());

    private sealed record Value(int Station, int Origin, int Lead, double Actual, double Mean, double[] Baselines)
    {
        public double Quantile { get; init; }
        public double Empirical { get; init; }
    }
}
