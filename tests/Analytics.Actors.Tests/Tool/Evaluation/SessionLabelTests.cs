using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Engine.Forecasts;
using Analytics.Actors.Tool.Evaluation;
using Analytics.Actors.Tool.Export;
using static Analytics.Actors.Tests.Engine.Forecasts.SessionTable;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks the inputs, labels and scores of a series of sessions, and the trigger "clock".</summary>
[Trait("Suite", "tools")]
public sealed class SessionLabelTests
{
    private const double Forecast = 3;

    [Theory]
    [InlineData("clock", false)]
    [InlineData("clock", true)]
    [InlineData("period", false)]
    [InlineData("period", true)]
    [Trait("Size", "Scaled")]
    public void Labels_and_scores_of_many_tables_equal_a_naive_computation(string triggers, bool isKeyed) =>
        CompareWithNaiveComputation(triggers, isKeyed, rounds: TestSeed.Scaled(2));

    private static void CompareWithNaiveComputation(string triggers, bool isKeyed, int rounds)
    {
        var random = TestSeed.Random(triggers.Length + (isKeyed ? 2 : 0));
        for (var round = 0; round < rounds; round++)
        {
            var table = Draw(random) with { Triggers = triggers, IsKeyed = isKeyed };
            var examples = Export(table);
            var lastMs = examples.GroupBy(example => example.Input.Station).ToDictionary(own => own.Key, own => own.Max(example => example.OriginMs!.Value));
            List<(double Kwh, bool IsFinal)> scored = [];
            foreach (var example in examples)
            {
                var station = example.Input.Station;
                var firstMs = table.Sessions.Where(session => session.Station == station).Min(session => session.StartMs);
                example.IsWindowFull.ShouldBe(firstMs < example.OriginMs - (table.Window - 2) * HourMs);
                foreach (var (lead, label) in example.Label!.Index())
                {
                    var hourMs = example.OriginMs!.Value + (lead + 1) * HourMs;
                    if (hourMs > lastMs[station]) label.ShouldBe(double.NaN);
                    else label.ShouldBe(table.KwhIn(station, hourMs), 1e-6, $"round {round}, station {station}, hour {(hourMs - StartMs) / HourMs}");
                    if (example.IsWindowFull && hourMs <= lastMs[station]) scored.Add((label, hourMs <= lastMs[station] - table.LatenessHours * HourMs));
                }
            }

            ShouldMatch(Evaluate(table), [.. scored.Select(value => value.Kwh)]);
            var node = new Recorder(table.Horizon);
            table.Run(node);
            ShouldMatch(node.Scores.All, [.. scored.Where(value => value.IsFinal).Select(value => value.Kwh)]);
            node.Warnings.ShouldBeEmpty();
        }

        static void ShouldMatch(ErrorSums sums, List<double> labels)
        {
            sums.Count.ShouldBe(labels.Count);
            sums.AbsoluteError.ShouldBe(labels.Sum(label => Math.Abs(Forecast - label)), 1e-4);
            sums.AbsoluteActual.ShouldBe(labels.Sum(), 1e-4);
        }
    }

    [Fact]
    public void The_labels_add_up_to_the_energy_of_the_sessions()
    {
        var table = Draw(TestSeed.Random(1));
        foreach (var own in Export(table).GroupBy(example => example.Input.Station))
        {
            // The first session is within the first origin, which is no label.
            var sessions = table.Sessions.Where(session => session.Station == own.Key).Skip(1);
            own.SkipLast(1).Sum(example => example.Label![0]).ShouldBe(sessions.Sum(session => session.Kwh), 1e-4);
        }
    }

    [Theory]
    [InlineData(false, "[0,0,0]")]
    [InlineData(true, "[[0],[0],[0]]")]
    public void The_input_of_an_idle_window_has_the_series(bool isKeyed, string expected)
    {
        var examples = Export(new SessionTable([Session(0.2, 0.8, 20), Session(200, 201, 20)]) { Window = 3, LatenessHours = 2, IsKeyed = isKeyed });
        JsonSerializer.Serialize(examples[100].Input.GetElement("kwh")).ShouldBe(expected);
    }

    [Theory]
    [InlineData("", 30 * 24)]
    [InlineData("\"ttl\": \"50h\",", 50)]
    public void The_clock_calls_a_silent_station_every_period_until_its_limit(string options, int hours)
    {
        var node = new Recorder(1);
        var table = new SessionTable([Session(0.2, 0.5, 5), Session(1_000.2, 1_000.5, 5)]) { Window = 2, Horizon = 1, Options = options };
        table.Run(node);
        // The second session can cause a call of its own, for the periods before it.
        node.CallsMs.Remove(table.Sessions[1].EndMs);
        node.CallsMs.ShouldBe([.. Enumerable.Range(1, hours).Append(1_001).Select(hour => StartMs + hour * HourMs + 5_000)]);
    }

    [Fact]
    public void The_clock_does_not_overtake_a_replay_of_old_sessions()
    {
        var node = new Recorder(1);
        var runner = new OfflineRunner(new SessionTable([]) { Horizon = 1 }.Pipeline, node, StartMs + 1_000 * HourMs, skipsIdleWork: true);
        var row = new { stationId = "S", id = 1, start = StartMs, end = StartMs + HourMs / 2, kwh = 5 };
        runner.Record(new LogRecord(new TopicPartition("SESSIONS", 0), 0, runner.NowMs, JsonSerializer.SerializeToUtf8Bytes(row)));
        runner.Advance(100 * HourMs);
        node.CallsMs.ShouldBe([StartMs + 1_000 * HourMs + HourMs / 2 + 5_000]);
    }

    [Theory]
    [InlineData(10, "")]
    [InlineData(9, "late-session")]
    public void A_session_that_adds_to_final_labels_raises_a_warning(int latenessHours, string expected)
    {
        var node = new Recorder(24);
        var table = new SessionTable([Session(0, 1, 5), Session(20.5, 30.5, 5)]) { LatenessHours = latenessHours };
        var summary = new OfflineSummary(table.Pipeline, null);
        table.Run(summary.Watch(node));
        string.Concat(node.Warnings).ShouldBe(expected);
        using var printed = new StringWriter();
        summary.WriteTo(printed);
        printed.ToString().Contains("late-session", StringComparison.Ordinal).ShouldBe(expected.Length > 0);
    }

    [Fact]
    public void Periods_that_a_running_session_can_change_have_no_label_if_the_records_are_cut_off()
    {
        var table = new SessionTable([Session(0.2, 0.5, 5), Session(30.2, 30.5, 5)]) { Window = 2, Horizon = 1, LatenessHours = 10 };
        var labelled = Export(table, isCutOff: true).Where(example => !double.IsNaN(example.Label![0]));
        labelled.Select(example => (example.OriginMs!.Value - StartMs) / HourMs + 1).ShouldBe(Enumerable.Range(1, 20).Select(hour => (long)hour));
    }

    [Theory]
    [InlineData(11, 1)]
    [InlineData(12, 0)]
    public void A_ttl_that_removes_sessions_before_they_are_final_gets_a_warning(int ttlHours, int warnings) =>
        new SessionTable([]) { LatenessHours = 10, Options = $"\"ttl\": \"{ttlHours}h\"," }.Pipeline.Warnings
            .Count(problem => problem.ToString().Contains("loses the last labels", StringComparison.Ordinal)).ShouldBe(warnings);

    // Sessions overlap, end on the hour or not, can be longer than the window, and have gaps that are longer than the window and the lateness.
    private static SessionTable Draw(Random random)
    {
        var latenessHours = random.Next(1, 40);
        List<TableSession> sessions = [];
        foreach (var station in (string[])["A", "B"])
        {
            sessions.Add(Session(0.25, 0.5, 7, station));
            for (var hours = 1.0; hours < 200; hours += random.Next(8) == 0 ? random.Next(30, 70) : random.Next(13) / 4.0)
            {
                var length = random.Next(1, 4 * latenessHours + 1) / 4.0;
                sessions.Add(Session(hours, hours + length, random.Next(1, 80), station) with { Gun = random.Next(2) == 0 ? "1" : "2" });
            }
        }

        return new SessionTable(sessions) { Window = random.Next(2, 30), Horizon = random.Next(1, 30), LatenessHours = latenessHours };
    }

    private static List<Example> Export(SessionTable table, bool isCutOff = false)
    {
        List<Example> examples = [];
        var collector = new ExampleCollector(table.Pipeline, Module, new Dictionary<string, IModule>(), examples.Add, CancellationToken.None);
        table.Run(collector);
        collector.Finish(isCutOff);
        return examples;
    }

    private static ErrorSums Evaluate(SessionTable table)
    {
        var module = new TestForecast(Module, table.Horizon, _ => new { next = Enumerable.Repeat(Forecast, table.Horizon) });
        var backtest = new Backtest(table.Pipeline, new Dictionary<string, IModule> { [Module] = module }, new([Module]), CancellationToken.None);
        table.Run(backtest);
        backtest.Finish();
        return backtest.Modules[0].Scores.Overall.All;
    }

    private sealed class Recorder(int horizon) : IOfflineObserver
    {
        public List<long> CallsMs { get; } = [];
        public List<string> Warnings { get; } = [];
        public ForecastScores Scores { get; private set; }

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            CallsMs.Add(runner.NowMs);
            return ResultOf(Enumerable.Repeat(Forecast, horizon));
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is ForecastScored scored) Scores += scored.Scores;
            if (happened is WarningsRaised raised) Warnings.AddRange(raised.Warnings.Describe(raised.Station).Select(warning => warning.Kind));
        }
    }
}
