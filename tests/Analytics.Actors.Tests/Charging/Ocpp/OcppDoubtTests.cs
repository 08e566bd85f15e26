using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Messages that are doubtful, late or repeated must leave the energy right or raise a warning.</summary>
public sealed class OcppDoubtTests
{
    private static readonly string Heartbeat = Call("Heartbeat", "");

    [Fact]
    public void A_jump_in_the_stop_of_a_short_session_is_refuted()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 1_000_000), Result(7));
        foreach (var minute in (double[])[0.5, 1.5, 2.5]) charger.At(minute, Meter(minute, 1, 7, Wh(1_000_000 + 200 * minute), Watts(12_000)));
        charger.At(4, Stop(4, 7, 1_020_000)).Finish();

        charger.SessionKwh.Single()!.Value.ShouldBe(0.8, 0.05);
        charger.Warnings.ShouldContain("counter-glitch");
    }

    [Fact]
    public void A_jump_before_a_late_first_sample_raises_a_warning() => new OcppNode().At(0, Start(0, 1, 310_000), Result(7))
        .At(30, Meter(30, 1, 7, Wh(415_500), Watts(11_000))).At(60, Meter(60, 1, 7, Wh(421_000), Watts(11_000))).At(61, Stop(61, 7, 421_000)).Finish()
        .Warnings.ShouldContain("power-mismatch");

    [Fact]
    public void Power_samples_that_are_too_old_to_divide_the_energy_raise_a_warning()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 310_000), Result(7));
        for (var minute = 15; minute < 1800; minute += 15) charger.At(minute, Meter(minute, 1, 7, Watts(minute < 120 ? 10_000 : 0)));
        charger.At(1800, Stop(1800, 7, 330_000)).Finish();

        charger.SessionKwh.ShouldBe([20]);
        charger.Warnings.ShouldBe(["power-gap"]);
    }

    [Fact]
    public void Readings_of_another_gun_do_not_hide_a_missing_stop()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 3000), Result(7)).At(10, Meter(10, 1, 7, Wh(4000)));
        for (var minute = 15; minute < 150; minute += 15) charger.At(minute, Meter(minute, 2, null, Wh(500))).At(minute + 7, Heartbeat);

        charger.Finish().Warnings.ShouldBe(["missing-stop"]);
    }

    [Fact]
    public void A_late_session_whose_registers_lie_within_those_of_the_previous_session_raises_a_warning()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 0), Result(7)).At(30, Meter(30, 1, 7, Wh(15_000))).At(60, Stop(60, 7, 30_000));
        for (var minute = 190; minute < 400; minute += 15) charger.At(minute, Meter(minute, 1, null, Watts(0)));

        charger.At(400, Meter(130, 1, 8, Wh(5000)), Meter(150, 1, 8, Wh(15_000)), Stop(180, 8, 20_000)).Finish().Warnings.ShouldContain("unused-reading");
    }

    [Fact]
    public void A_late_reading_of_a_corrected_session_raises_a_warning()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 3000), Result(7));
        for (var minute = 10; minute < 200; minute += 10) charger.At(minute, Meter(minute, 1, 7, Wh(minute == 30 ? 0 : 3000 + 100 * minute)));
        charger.At(200, Meter(55, 1, 7, Wh(8500)), Stop(200, 7, 23_000)).Finish();

        charger.SessionKwh.ShouldBe([20]);
        charger.Warnings.ShouldBe(["counter-glitch", "unused-reading"]);
    }

    [Fact]
    public void A_retry_of_a_start_that_is_repeated_after_the_stop_gives_no_second_session()
    {
        var retry = Start(0.5, 1, 1_000_000, "m2");
        var charger = new OcppNode().At(0, Start(0, 1, 1_000_000, "m1")).At(0.5, retry, Result(7, "m2")).At(10, Meter(10, 1, 7, Wh(1_005_000)))
            .At(20, Stop(20, 7, 1_010_000), Status(20, 1, "Available")).At(21, retry).Finish();

        charger.SessionKwh.ShouldBe([10]);
        charger.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_start_that_arrives_after_its_session_was_reported_gives_no_second_session()
    {
        var charger = new OcppNode().At(5, Meter(5, 1, 7, Wh(3500))).At(30, Meter(30, 1, 7, Wh(6000))).At(60, Stop(60, 7, 9000))
            .At(80, Start(0, 1, 3000), Result(7)).Finish();

        charger.SessionKwh.ShouldBe([5.5]);
        charger.Kw("1").ShouldBe([6]);
        charger.Warnings.ShouldContain("late-correction");
    }
}
