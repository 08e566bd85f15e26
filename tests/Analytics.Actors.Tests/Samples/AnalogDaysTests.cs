using Analytics.Actors.Samples;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Samples;

public class AnalogDaysTests
{
    private static LoadDistribution Forecast(double[] history, int incompleteHours = 0) => AnalogDays.Forecast(history, incompleteHours, _ => false);

    private static double[] Days(int days, Func<int, int, double> load) => [.. Enumerable.Range(0, days * 24).Select(hour => load(hour / 24, hour % 24))];

    [Theory]
    [InlineData(7.5)]
    [InlineData(0)]
    public void A_constant_load_stays_constant(double kw)
    {
        var forecast = Forecast(Days(7, (_, _) => kw));
        forecast.Low.Concat(forecast.Median).Concat(forecast.High).Concat(forecast.Mean).ShouldAllBe(value => Math.Abs(value - kw) < 1e-9);
        forecast.HistoryHours.ShouldBe(168);
    }

    [Fact]
    public void A_load_that_repeats_every_day_repeats()
    {
        var history = Days(7, (_, hour) => hour is >= 8 and < 18 ? 40 : 0);
        var forecast = Forecast(history);
        forecast.Median.ShouldBe(history[..24]);
        forecast.Mean.Sum().ShouldBe(400, 20);
        forecast.HistoryHours.ShouldBe(168);
    }

    [Fact]
    public void The_mean_has_the_energy_that_the_median_of_a_rarely_used_charger_lacks()
    {
        var forecast = Forecast(Days(28, (day, hour) => hour == 6 + day * 5 % 14 ? 20 : 0));
        forecast.Median.ShouldAllBe(value => value == 0);
        forecast.Mean.Sum().ShouldBe(20, 1.5);
    }

    [Fact]
    public void The_quantiles_of_random_load_are_calibrated()
    {
        var random = new Random(1);
        var load = Days(128, (_, hour) => random.NextDouble() * (10 + hour));
        var pairs = Enumerable.Range(28, 100).Select(day => (Forecast: Forecast(load[((day - 28) * 24)..(day * 24)]), Day: day))
            .SelectMany(one => Enumerable.Range(0, 24)
                .Select(hour => (Low: one.Forecast.Low[hour], High: one.Forecast.High[hour], Kw: load[one.Day * 24 + hour])))
            .ToList();
        pairs.Average(pair => pair.Kw < pair.Low ? 1 : 0).ShouldBe(0.1, 0.04);
        pairs.Average(pair => pair.Kw > pair.High ? 1 : 0).ShouldBe(0.1, 0.04);
    }

    [Fact]
    public void A_day_with_a_similar_start_weighs_more_than_other_days()
    {
        // Days alternate between idle and busy, and a last hour of 50 precedes a busy day. The two histories differ only in the newest hour.
        var beforeBusy = Days(7, (day, hour) => hour == 23 ? (day % 2 == 0 ? 50 : 0) : day % 2 == 0 ? 0 : 100);
        Forecast(beforeBusy).Mean[2].ShouldBeGreaterThan(Forecast([.. beforeBusy[..^1], 0]).Mean[2] + 5);
    }

    [Fact]
    public void Days_of_the_same_kind_weigh_more()
    {
        var week = Days(7, (day, hour) => hour == 23 ? 50 : day >= 3 ? 0 : 100);
        double Noon(bool isFree) => AnalogDays.Forecast(week, 0, hour => hour < 0 ? hour >= -4 * 24 : isFree).Mean[12];
        Noon(isFree: false).ShouldBeGreaterThan(Noon(isFree: true) + 5);
    }

    [Fact]
    public void A_collector_outage_does_not_move_the_forecast()
    {
        var forecast = Forecast(Days(7, (day, hour) => day == 6 && hour is >= 2 and < 14 ? 0 : 30));
        forecast.Low.ShouldAllBe(value => value == 30);
        forecast.HistoryHours.ShouldBe(168 - 12);
    }

    [Fact]
    public void An_ongoing_run_of_zeros_counts_as_out_of_service()
    {
        var forecast = Forecast(Days(7, (day, _) => day < 5 ? 30 : 0));
        (forecast.HistoryHours, forecast.Median[0]).ShouldBe((168, 0));
    }

    [Fact]
    public void Incomplete_hours_are_ignored_unless_there_are_no_others()
    {
        Forecast(Days(7, (day, hour) => day == 6 && hour > 20 ? 0 : 30), incompleteHours: 3).Low.ShouldAllBe(value => value == 30);
        Forecast([5, 5], incompleteHours: 3).Median.ShouldAllBe(value => value == 5);
    }

    [Fact]
    public void No_known_hour_gives_no_forecast() => Forecast([double.NaN, double.NaN]).Mean.ShouldAllBe(value => double.IsNaN(value));

    [Fact]
    public void The_forecast_is_ordered_stays_within_the_history_and_scales_with_it() => Prop.ForAll(ArbMap.Default.ArbFor<int[]>(), numbers =>
    {
        double[] history = [.. numbers.Select(number => number % 7 == 3 ? double.NaN : number), 1];
        var (forecast, doubled) = (Forecast(history), Forecast([.. history.Select(value => value * 2)]));
        var (lowest, highest) = (history.Where(double.IsFinite).Min(), history.Max());
        for (var hour = 0; hour < 24; hour++)
        {
            ((double[])[lowest, forecast.Low[hour], forecast.Median[hour], forecast.High[hour], highest]).ShouldBeInOrder();
            forecast.Mean[hour].ShouldBeInRange(lowest - 1e-9, highest + 1e-9);
            doubled.Mean[hour].ShouldBe(forecast.Mean[hour] * 2, 1e-6);
        }
    }).Check(TestSeed.Config);
}
