using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>What a session reports beside its energy, and exported energy.</summary>
public sealed class OcppSessionDetailTests
{
    [Fact]
    public void A_session_has_its_peak_charging_time_states_of_charge_and_error_codes()
    {
        var session = new OcppNode { Restarts = true }.At(0, Status(0, 2, "Faulted", "GroundFailure"), Start(0, 1, 1000), Result(7))
            .At(10, Meter(10, 1, 7, Wh(2000), Watts(6000), Soc(20))).At(20, Meter(20, 1, 7, Wh(3000), Watts(12_000), Soc(22)))
            .At(25, Status(25, 0, "Available", "HighTemperature")).At(30, Meter(30, 1, 7, Wh(5000), Watts(0), Soc(26)))
            .At(40, Meter(40, 1, 7, Wh(5000), Watts(0), Soc(0)), Status(40, 1, "Faulted", "EVCommunicationError")).At(50, Stop(50, 7, 5000))
            .Finish().Sessions.ShouldHaveSingleItem();

        ((string[])["chargedEnergy", "peakPower", "chargingSeconds", "beginSOC", "soc", "errorCodes", "incomplete", "warnings"])
            .Select(name => session[name]?.ToJsonString()).ShouldBe(["4", "12", "1800", "20", "26", """["HighTemperature","EVCommunicationError"]""", null, null]);
    }

    [Fact]
    public void Statuses_give_the_charging_time_of_a_session_without_readings()
    {
        var session = new OcppNode().At(0, Start(0, 1, 1000), Result(7)).At(2, Status(2, 1, "Charging")).At(12, Status(12, 1, "SuspendedEV"))
            .At(50, Stop(50, 7, 5000)).Finish().Sessions.ShouldHaveSingleItem();

        ((int?)session["chargingSeconds"], (double?)session["peakPower"]).ShouldBe((600, null));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Exported_energy_is_a_series_of_its_own(bool hasRegister)
    {
        var charger = new OcppNode(powerOptions: """, "export": true """) { Restarts = true };
        for (var minute = 30; minute <= 80; minute += 10)
        {
            var exported = hasRegister ? Exported(5000 + 100 * minute) : Wh(6000, ",'measurand':'Power.Active.Export'");
            charger.At(minute, Event(minute switch { 30 => "Started", 80 => "Ended", _ => "Updated" }, minute, "t", 1, Wh(1000), exported));
        }

        charger.At(130, Call("Heartbeat", "")).Finish().Kw("1", 3, "exportPowerPerGunAvg").ShouldBe([3, 2, 0]);
        charger.Kw("1", 3).ShouldBe([0, 0, 0]);
        ((double?)charger.Sessions.ShouldHaveSingleItem()["exportedEnergy"]).ShouldBe(5);
        charger.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_power_sample_above_the_limit_is_ignored_with_a_warning()
    {
        var charger = new OcppNode(powerOptions: """, "maxPower": 22 """).At(0, Start(0, 1, 0), Result(7)).At(10, Meter(10, 1, 7, Watts(6000)))
            .At(20, Meter(20, 1, 7, Watts(90_000))).At(30, Meter(30, 1, 7, Watts(6000)), Stop(30, 7, 0)).Finish();

        charger.SessionKwh.ShouldBe([3]);
        charger.Kw("1", series: "outputPowerPerGunMax").ShouldBe([6]);
        charger.Warnings.ShouldBe(["invalid-reading"]);
    }

    [Fact]
    public void The_first_energy_of_a_new_export_register_counts_once()
    {
        var charger = new OcppNode();
        foreach (var minute in (int[])[0, 60])
        {
            charger.At(minute, Start(minute, 1, 1000), Result(minute + 1)).At(minute + 10, Meter(minute + 10, 1, minute + 1, Exported(minute == 0 ? 0 : 5000)))
                .At(minute + 40, Meter(minute + 40, 1, minute + 1, Exported(5000)), Stop(minute + 40, minute + 1, 1000));
        }

        charger.Finish().Sessions.Select(session => (double?)session["exportedEnergy"]).ShouldBe([5, 0]);
    }

    private static string Exported(int wh) => Wh(wh, ",'measurand':'Energy.Active.Export.Register'");

    private static string Soc(int percent) => Wh(percent, ",'measurand':'SoC','unit':'Percent'");
}
