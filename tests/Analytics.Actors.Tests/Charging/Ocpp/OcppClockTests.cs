using Analytics.Actors.Charging;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Each charger delivers 6 kW from minute 30 to minute 150.</summary>
public sealed class OcppClockTests
{
    [Theory]
    [InlineData(60, 30)]
    [InlineData(60, 90)]
    [InlineData(-25 * 365 * 1440, 60)]
    [InlineData(-25 * 365 * 1440, 0)]
    public void A_queue_keeps_the_distances_between_its_readings(int errorMinutes, int onlineUntil)
    {
        var charger = Charge(_ => errorMinutes, minute => minute <= onlineUntil ? minute : 150);

        charger.Kw("1", 3).ShouldBe([3, 6, 3]);
        charger.Warnings.Distinct().ShouldBe(["wrong-clock"]);
    }

    [Theory]
    [InlineData(120)]
    [InlineData(-25 * 365 * 1440)]
    public void A_clock_that_is_set_during_a_session_loses_its_offset(int errorMinutes) =>
        Charge(minute => minute < 80 ? errorMinutes : 0, minute => minute).Kw("1", 3).ShouldBe([3, 6, 3]);

    [Theory]
    [InlineData(-15, 150)]
    [InlineData(-60, 150)]
    [InlineData(-60, 110)]
    [InlineData(-1440, 150)]
    public void A_clock_that_is_set_back_during_a_session_gets_an_offset(int errorMinutes, int wrongUntil)
    {
        var charger = Charge(minute => minute >= 80 && minute <= wrongUntil ? errorMinutes : 0, minute => minute);

        charger.Kw("1", 3).ShouldBe([3, 6, 3]);
        charger.SessionKwh.ShouldBe([12]);
        charger.Warnings.Distinct().ShouldBe(["wrong-clock"]);
    }

    [Fact]
    public void A_constant_lag_raises_a_warning_that_gives_it()
    {
        var charger = Charge(_ => -20, minute => minute);

        charger.SessionKwh.ShouldBe([12]);
        charger.Node.Events.OfType<ChargerWarned>().First().Warning.Text.ShouldContain("constantly 20min behind");
    }

    [Theory]
    [InlineData(60)]
    [InlineData(1440)]
    public void A_status_from_the_future_does_not_shift_the_readings(int errorMinutes) => new OcppNode().At(30, Start(30, 1, 3000), Result(7))
        .At(35, Status(35 + errorMinutes, 2, "Available")).At(50, Meter(50, 1, 7, Wh(5000))).At(70, Stop(70, 7, 7000)).Finish().Kw("1", 2).ShouldBe([3, 1]);

    private static OcppNode Charge(Func<int, int> errorAt, Func<int, int> arrivalOf)
    {
        var charger = new OcppNode { Restarts = true }.At(arrivalOf(30), Start(30 + errorAt(30), 1, 3000), Result(7));
        for (var minute = 40; minute < 150; minute += 10) charger.At(arrivalOf(minute), Meter(minute + errorAt(minute), 1, 7, Wh(100 * minute)));
        return charger.At(150, Stop(150 + errorAt(150), 7, 15_000)).Finish();
    }
}
