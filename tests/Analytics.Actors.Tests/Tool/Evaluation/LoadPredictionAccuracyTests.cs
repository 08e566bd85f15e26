using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Evaluation;
using Analytics.Actors.Workshop.Replay;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Backtests load_prediction on hourly tables of the published data, and prints the figures of docs/reference/module-settings.md.</summary>
[Trait("Tier", "Gate")]
public class LoadPredictionAccuracyTests(ITestOutputHelper output)
{
    private const string Pipeline = """
        {
          "timeZone": "UTC",
          "topics": { "LOAD": { "time": "time", "mode": "merge", "period": "1h", "window": 168,
                                "shape": { "kind": "grid", "times": "sendTime", "rowSeries": ["outputPowerPerStationAvg"] } } },
          "modules": { "load_prediction": { "topics": ["LOAD"],
            "forecast": { "values": "loadForecast", "mean": "loadMean", "quantiles": "loadQuantiles", "of": "outputPowerPerStationAvg" } } }
        }
        """;

    private static string Data => SharedData.Path("data");

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public void Melbourne_in_the_last_fifth_of_the_hours()
    {
        var data = MelbourneLoad.Read(Data, new StudyRequest(Data, "", _ => { }).Melbourne);
        Run(data.Times[0], data.Load, data.FirstTestHour).Periods.All.Mae!.Value.ShouldBeLessThan(27.7);
    }

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public void The_17_busiest_chargers_of_Boulder_in_the_last_eight_weeks()
    {
        var sessions = MeasuredSession.Boulder(Data).ToList();
        var (start, load) = Hourly(sessions);
        var first = load[0].Length - 8 * 168;
        var scores = Run(start, [.. load.OrderByDescending(station => station.Skip(first).Sum()).Take(17)], first).Periods;
        scores.All.Mae!.Value.ShouldBeLessThan(scores.Compared[^1].Baseline.Mae!.Value * 1.01);
    }

    [SharedDataFact]
    [Trait("Suite", "properties")]
    public void EPFL_in_the_last_fifth_of_the_hours()
    {
        var (start, load) = Hourly([.. MeasuredSession.Epfl(Data)]);
        Run(start, load, load[0].Length * 8 / 10);
    }

    // Spreads the energy of each session evenly from its start to its end. The table ends with the day of the last start.
    private static (DateTime Start, List<double[]> Load) Hourly(List<MeasuredSession> sessions)
    {
        var start = sessions.Min(session => session.Start).Date;
        var hours = (int)(sessions.Max(session => session.Start).Date.AddDays(1) - start).TotalHours;
        return (start, [.. sessions.GroupBy(session => session.Station).Select(station =>
        {
            var load = new double[hours];
            foreach (var session in station)
            {
                var (from, until) = ((session.Start - start).TotalHours, (session.End - start).TotalHours);
                for (var hour = (int)from; hour < Math.Min(until, hours); hour++)
                    load[hour] += session.Kwh * (Math.Min(until, hour + 1) - Math.Max(from, hour)) / (until - from);
            }

            return load;
        })]);
    }

    private DetailedScores Run(DateTime start, IReadOnlyList<double[]> load, int firstScoredHour)
    {
        long TimeMs(int hour) => (long)(start.AddHours(hour) - DateTime.UnixEpoch).TotalMilliseconds;
        var (pipeline, module, firstHour) = (PipelineFiles.Valid(Pipeline), new LoadPrediction(), firstScoredHour - LoadHistory.HoursMax);
        var options = new BacktestOptions([module.Name]) { FromMs = TimeMs(firstScoredHour - 1) };
        var backtest = new Backtest(pipeline, new Dictionary<string, IModule> { [module.Name] = module }, options, CancellationToken.None);
        var (runner, offset) = (new OfflineRunner(pipeline, backtest, TimeMs(firstHour), skipsIdleWork: true), 0L);
        for (var hour = firstHour; hour < load[0].Length; hour++)
        {
            runner.AdvanceTo(TimeMs(hour));
            foreach (var (station, values) in load.Index())
            {
                var row = new { stationId = $"S{station}", time = TimeMs(hour), outputPowerPerStationAvg = values[hour] };
                runner.Record(new LogRecord(new TopicPartition("LOAD", 0), offset++, runner.NowMs, JsonSerializer.SerializeToUtf8Bytes(row)));
            }
        }

        runner.Advance(60_000);
        backtest.Finish();
        output.WriteLine(EvaluationText.Of(backtest.Modules, listsAllStations: false));
        var scores = backtest.Modules[0].Scores.Details;
        var weekMean = Baseline.All.Index().Single(baseline => baseline.Item.Code == "mean_7d").Index;
        scores.ShouldSatisfyAllConditions(
            () => scores.Days.All.RelativeBias!.Value.ShouldBe(0, 0.05),
            () => scores.Days.Compared[weekMean].Skill!.Value.ShouldBeGreaterThanOrEqualTo(0),
            () => scores.Periods.Compared[weekMean].RmseSkill!.Value.ShouldBePositive(),
            () => scores.Quantiles[0.9].All.Coverage!.Value.ShouldBeGreaterThanOrEqualTo(0.88),
            () => scores.Quantiles[0.9].Skill!.Value.ShouldBePositive());
        return scores;
    }
}
