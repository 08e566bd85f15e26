using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Engine.Forecasts;
using Analytics.Actors.Tool.Evaluation;
using static Analytics.Actors.Tests.Engine.Forecasts.SessionTable;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks that the baselines of a series of sessions include the sessions that were running at the forecast's origin.</summary>
public sealed class SessionBaselineTests
{
    [Fact]
    public void Yesterday_has_no_error_if_all_nights_are_equal()
    {
        var table = Nights(3) with { Window = 24, Horizon = 24, LatenessHours = 14 };
        Evaluate(table).Overall.Yesterday.Mae.ShouldNotBeNull().ShouldBe(0, 1e-9);
        Live(table).Yesterday.Mae.ShouldNotBeNull().ShouldBe(0, 1e-9);
    }

    [Theory]
    [Trait("Suite", "tools")]
    [InlineData(48, 60, 100)]
    [InlineData(6, 24, 14)]
    [InlineData(168, 24, 48)]
    public void The_baselines_of_identical_nights_have_no_error(int window, int horizon, int latenessHours)
    {
        var table = Nights(11) with { Window = window, Horizon = horizon, LatenessHours = latenessHours };
        foreach (var compared in Evaluate(table).Details.Periods.Compared.SkipLast(1)) compared.Baseline.Mae.ShouldNotBeNull().ShouldBe(0, 1e-9);
        Live(table).Yesterday.Mae.ShouldNotBeNull().ShouldBe(0, 1e-9);
    }

    [Theory]
    [Trait("Suite", "tools")]
    [InlineData(50, 30)]
    [InlineData(3, 40)]
    public void Yesterday_is_the_final_value_of_the_latest_day_before_the_origin(int horizon, int latenessHours)
    {
        const int Window = 24, Days = 6;
        var random = TestSeed.Random(horizon);
        var sessions = Enumerable.Range(0, Days).Select(day => Session(24 * day, 24 * day + 26 + day % 3, random.Next(1, 200)));
        var table = new SessionTable([.. sessions]) { Window = Window, Horizon = horizon, LatenessHours = latenessHours };
        var lastHour = (int)((table.Sessions[^1].EndMs - StartMs) / HourMs);

        // The first session ends after 26 hours, and its record closes the periods up to hour 24.
        double ErrorUntil(int hour) => (
            from origin in Enumerable.Range(24, lastHour - 23)
            from lead in Enumerable.Range(1, horizon)
            where origin + lead <= hour
            select Math.Abs(Kwh(origin + lead) - Kwh(origin + lead - (lead + 23) / 24 * 24))).Sum();

        double Kwh(int hour) => table.KwhIn("S", StartMs + hour * HourMs);

        Evaluate(table).Overall.Yesterday.AbsoluteError.ShouldBe(ErrorUntil(lastHour), 1e-3);
        Live(table).Yesterday.AbsoluteError.ShouldBe(ErrorUntil(lastHour - latenessHours), 1e-3);
    }

    private static SessionTable Nights(int count) => new([.. Enumerable.Range(0, count).Select(day => Session(24 * day + 18, 24 * day + 31, 130))]);

    private static ScoreBreakdown Evaluate(SessionTable table)
    {
        var module = new TestForecast(Module, table.Horizon, _ => new { next = new double[table.Horizon] });
        var backtest = new Backtest(table.Pipeline, new Dictionary<string, IModule> { [Module] = module }, new([Module]), CancellationToken.None);
        table.Run(backtest);
        backtest.Finish();
        return backtest.Modules[0].Scores;
    }

    private static ForecastScores Live(SessionTable table)
    {
        var node = new Recorder(table.Horizon);
        table.Run(node);
        return node.Scores;
    }

    private sealed class Recorder(int horizon) : IOfflineObserver
    {
        public ForecastScores Scores { get; private set; }

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call) => ResultOf(new double[horizon]);

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is ForecastScored scored) Scores += scored.Scores;
        }
    }
}
