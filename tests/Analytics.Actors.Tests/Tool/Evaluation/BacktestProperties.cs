using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Compares the scores of a backtest with a brute-force computation that keeps the whole history and shares no code with the product.</summary>
[Trait("Suite", "tools")]
public class BacktestProperties
{
    [Theory]
    [InlineData(60, 30, 6, 4, 150)]
    [InlineData(60, 48, 60, 24, 220)]
    [InlineData(60, 6, 24, 24, 90)]
    [InlineData(15, 100, 110, 8, 420)]
    public void Scores_equal_a_brute_force_computation_with_gaps_late_rows_and_a_clock_change(int minutes, int window, int horizonA, int horizonB, int periods)
    {
        var rows = Rows(TestSeed.Random(window), window, periods);
        (string Name, int Horizon)[] modules = [("a", horizonA), ("b", horizonB)];
        var rig = new BacktestRig(minutes, window, [.. modules.Select(module => new TestForecast(module.Name, module.Horizon, input =>
        {
            var sum = TestForecast.Series(input).Sum();
            return new { next = Enumerable.Range(1, module.Horizon).Select(lead => Predict(module.Name, sum, lead)) };
        }))]);
        foreach (var row in rows) rig.Send(row.Station, row.Period, row.Kw);
        var results = rig.Finish();

        var expected = modules.Select(module => BruteForce(rows, module.Name, module.Horizon, window, 24 * 60 / minutes)).ToList();
        var common = expected[0].Select(value => value.Key).Intersect(expected[1].Select(value => value.Key)).ToHashSet();
        common.Count.ShouldBeGreaterThan(100);
        foreach (var (result, values) in results.Zip(expected))
        {
            ShouldMatch(result.Scores, values);
            ShouldMatch(result.Common!, [.. values.Where(value => common.Contains(value.Key))]);
            result.Calls.ShouldBe(rows.Count);
            (values.Count + result.PeriodsWithoutActual + result.PeriodsWithoutForecast).ShouldBe(result[CallFate.Scored] * result.Forecast.Horizon);
            result[CallFate.Replaced].ShouldBePositive();
        }
    }

    private static double? Predict(string module, double windowSum, int lead) =>
        module == "b" && ((long)windowSum + lead) % 7 == 0 ? null : (windowSum + lead * module[0]) % 1_000;

    private static List<Row> Rows(Random random, int window, int periods)
    {
        List<Row> rows = [];
        for (var period = 0; period < periods; period++)
        {
            foreach (var station in (string[])["steady", "late-start", "outage"])
            {
                var isAbsent = station == "late-start" ? period < 20 : station == "outage" && period > window + 10 && period < 2 * window + 15;
                if (isAbsent || random.Next(10) == 0) continue;
                rows.Add(new Row(station, period, random.Next(-50, 1_000)));
                if (period > 25 && random.Next(6) == 0) rows.Add(new Row(station, period - random.Next(4), 1_000 + rows.Count));
            }
        }

        return rows;
    }

    private static List<Value> BruteForce(List<Row> all, string module, int horizon, int window, int day)
    {
        List<Value> values = [];
        foreach (var rows in all.GroupBy(row => row.Station).Select(station => station.ToList()))
        {
            foreach (var origin in rows.Select(row => row.Period).Distinct())
            {
                // The last call with this origin sees the rows before the first newer period.
                var known = Before(origin);
                if (!known.ContainsKey(origin) || known.Keys.Min() > origin - window + 1) continue;
                var input = known.Where(row => row.Key > origin - window).ToDictionary();
                for (var lead = 1; lead <= horizon; lead++)
                {
                    if (!Before(origin + lead).TryGetValue(origin + lead, out var actual)) continue;
                    if (Predict(module, input.Values.Sum(), lead) is not { } forecast) continue;
                    var earlier = origin + lead;
                    while (earlier > origin) earlier -= day;
                    values.Add(new Value((rows[0].Station, origin, lead), forecast, actual, input.TryGetValue(earlier, out var baseline) ? baseline : null));
                }
            }

            Dictionary<int, double> Before(int period)
            {
                Dictionary<int, double> latest = [];
                foreach (var row in rows.TakeWhile(row => row.Period <= period)) latest[row.Period] = row.Kw;
                return latest;
            }
        }

        return values;
    }

    private static void ShouldMatch(ScoreBreakdown scores, List<Value> values)
    {
        ShouldMatch(scores.Overall, values);
        ShouldMatch(BaselineScores.Sum(scores.OverTime.Select(bucket => bucket.Value)).AgainstYesterday, values);
        foreach (var (index, score) in scores.ByLead.Index()) ShouldMatch(score.AgainstYesterday, [.. values.Where(value => value.Key.Lead == index + 1)]);
        scores.StationCount.ShouldBe(3);
        foreach (var (station, score) in scores.ByStation) ShouldMatch(score.AgainstYesterday, [.. values.Where(value => value.Key.Station == station)]);
    }

    private static void ShouldMatch(ForecastScores score, List<Value> values)
    {
        ShouldMatch(score.All, [.. values.Select(value => (value.Forecast, value.Actual))]);
        ShouldMatch(score.Compared, [.. values.Where(value => value.Yesterday is not null).Select(value => (value.Forecast, value.Actual))]);
        ShouldMatch(score.Yesterday, [.. values.Where(value => value.Yesterday is not null).Select(value => (value.Yesterday!.Value, value.Actual))]);
    }

    // All values are integers, so the order of the sums does not matter.
    private static void ShouldMatch(ErrorSums errors, List<(double Forecast, double Actual)> pairs)
    {
        errors.Count.ShouldBe(pairs.Count);
        errors.Mae.ShouldBe(pairs.Average(pair => (double?)Math.Abs(pair.Forecast - pair.Actual)));
        errors.Bias.ShouldBe(pairs.Average(pair => (double?)(pair.Forecast - pair.Actual)));
        var total = pairs.Sum(pair => Math.Abs(pair.Actual));
        errors.Wape.ShouldBe(total == 0 ? null : pairs.Sum(pair => Math.Abs(pair.Forecast - pair.Actual)) / total);
    }

    private sealed record Row(string Station, int Period, double Kw);

    private sealed record Value((string Station, int Origin, int Lead) Key, double Forecast, double Actual, double? Yesterday);
}
