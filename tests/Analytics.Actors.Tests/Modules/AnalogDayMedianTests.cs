using Analytics.Actors.Samples;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Modules;

public class AnalogDayMedianTests
{
    private static (double[] Forecast, int Hours) Forecast(double[] history, bool[]? free = null, bool[]? freeForecast = null)
    {
        var forecast = new double[AnalogDayMedian.Horizon];
        var hours = AnalogDayMedian.Forecast(history, free ?? [], freeForecast ?? [], forecast);
        return (forecast, hours);
    }

    private static double[] Week(Func<int, int, double> load) =>
        [.. Enumerable.Range(0, 168).Select(hour => load(hour / 24, hour % 24))];

    [Fact]
    public void A_constant_load_stays_constant()
    {
        var (forecast, hours) = Forecast(Week((_, _) => 7.5));
        forecast.ShouldAllBe(value => value == 7.5);
        hours.ShouldBe(168);
    }

    [Fact]
    public void A_load_that_repeats_every_day_repeats()
    {
        // With equal starts, the seven days weigh 0.5 x 0.9^6 x 3 + the sum of 0.9^0 .. 0.9^5 = 5.48. All other samples of hour 12 weigh 3 x (0.8^12 +
        // 0.8^13 + 0.8^14) + 0.7 = 1.20. The weighted median therefore lies among the days.
        var (forecast, _) = Forecast(Week((_, hour) => hour is >= 8 and < 18 ? 40 : 0));
        forecast[12].ShouldBe(40);
        forecast[20].ShouldBe(0);
    }

    [Fact]
    public void Few_samples_give_the_weighted_median_computed_by_hand()
    {
        // The history has two hours, 10 and then 20, so the first forecast hour has no previous day. The sorted samples are 10 with weight 3 x 0.8 = 2.4,
        // 15 (the mean) with 0.7, and 20 with 3. The total weight is 6.1, and half is 3.05. The midpoints of 10, 15 and 20 are 1.2, 2.75 and 4.6. The
        // result is 15 + (3.05 - 2.75) / (4.6 - 2.75) x 5 = 15.810810...
        var (forecast, hours) = Forecast([10, 20]);
        forecast[0].ShouldBe(15.8108108108, 1e-9);
        hours.ShouldBe(2);
        // In hour 21, the newest hours weigh 3 x 0.8^21 = 0.02767 and 3 x 0.8^22 = 0.02214, and the mean still weighs 0.7. Half of the weight is 0.37490.
        // The midpoints of 15 and 20 are 0.37214 and 0.73598.
        forecast[21].ShouldBe(15 + (0.37490 - 0.37214) / (0.73598 - 0.37214) * 5, 1e-3);
        // Hour 23 has a previous day. Its value, 20, weighs 0.5 because its start is unknown. The newest hours add 3 x 0.8^23 = 0.0177 for 20 and 0.0142
        // for 10. Half of the weight is 0.6159. The midpoints of 15 and the first 20 are 0.3642 and 0.9642.
        forecast[23].ShouldBe(15 + (0.6159 - 0.3642) / (0.9642 - 0.3642) * 5, 1e-2);
    }

    [Fact]
    public void A_day_with_a_similar_start_weighs_more_than_other_days()
    {
        // Days alternate between idle and busy, and a last hour of 50 precedes a busy day. The two histories differ only in the newest hour.
        static double Load(int day, int hour) => hour == 23 ? (day % 2 == 0 ? 50 : 0) : day % 2 == 0 ? 0 : 100;
        var beforeBusy = Week(Load);
        var beforeIdle = (double[])beforeBusy.Clone();
        beforeIdle[^1] = 0;
        Forecast(beforeBusy).Forecast[12].ShouldBeGreaterThan(Forecast(beforeIdle).Forecast[12] + 20);
    }

    [Fact]
    public void Days_of_the_same_kind_weigh_more()
    {
        // The load is 100 on working days and 0 on days off, and the hour before midnight is the same on all days. Day 0 and the forecast day are Mondays.
        // Given the calendar, the forecast for a day off must be lower than for a working day.
        var week = Week((day, hour) => hour == 23 ? 50 : day >= 3 ? 0 : 100);
        var free = Enumerable.Range(0, 168).Select(hour => hour / 24 >= 3).ToArray();
        var working = Forecast(week, free, new bool[24]).Forecast[12];
        var holiday = Forecast(week, free, [.. Enumerable.Repeat(true, 24)]).Forecast[12];
        working.ShouldBeGreaterThan(holiday);
    }

    [Fact]
    public void A_dropout_in_a_load_that_is_never_zero_does_not_move_the_forecast()
    {
        var (forecast, hours) = Forecast(Week((day, hour) => day == 6 && hour is >= 2 and < 14 ? 0 : 30));
        forecast.ShouldAllBe(value => value == 30);
        hours.ShouldBe(168 - 12);
    }

    [Fact]
    public void Zeros_that_are_usual_at_their_hours_count()
    {
        var (_, hours) = Forecast(Week((_, hour) => hour is >= 8 and < 18 ? 40 : 0));
        hours.ShouldBe(168);
    }

    [Fact]
    public void An_ongoing_run_of_zeros_counts_as_out_of_service()
    {
        var (forecast, hours) = Forecast(Week((day, _) => day < 5 ? 30 : 0));
        hours.ShouldBe(168);
        forecast[0].ShouldBe(0);
    }

    [Fact]
    public void A_station_that_began_on_the_fifth_day_has_that_much_history()
    {
        var (forecast, hours) = Forecast(Week((day, _) => day < 4 ? 0 : 30));
        hours.ShouldBe(72);
        forecast.ShouldAllBe(value => value == 30);
    }

    [Fact]
    public void A_station_without_any_load_is_forecast_as_zero()
    {
        var (forecast, hours) = Forecast(Week((_, _) => 0));
        forecast.ShouldAllBe(value => value == 0);
        hours.ShouldBe(168);
    }

    [Fact]
    public void No_known_hour_gives_no_forecast()
    {
        var (forecast, hours) = Forecast([double.NaN, double.NaN]);
        forecast.ShouldAllBe(value => double.IsNaN(value));
        hours.ShouldBe(0);
    }

    [Fact]
    public void The_forecast_stays_within_the_history_and_scales_with_it()
    {
        Prop.ForAll(ArbMap.Default.ArbFor<int[]>(), numbers =>
        {
            if (numbers.Length == 0) return;
            var history = numbers.Select(number => (double)number).ToArray();
            var (forecast, hours) = Forecast(history);
            hours.ShouldBeGreaterThan(0);
            forecast.Min().ShouldBeGreaterThanOrEqualTo(history.Min() - 1e-9);
            forecast.Max().ShouldBeLessThanOrEqualTo(history.Max() + 1e-9);
            var (doubled, _) = Forecast([.. history.Select(value => value * 2)]);
            for (var hour = 0; hour < 24; hour++) doubled[hour].ShouldBe(forecast[hour] * 2, 1e-9 * (1 + Math.Abs(forecast[hour])));
        }).Check(TestSeed.Config);
    }
}
