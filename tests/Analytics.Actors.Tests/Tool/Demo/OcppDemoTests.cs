using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Demo.Ocpp;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests the chargers, the ledger and the arguments of <c>demo --ocpp</c>.</summary>
[Trait("Suite", "tools")]
public sealed class OcppDemoTests
{
    private const long StartMs = 1_762_214_400_000, HourMs = 3_600_000;

    [Fact]
    public void The_ledger_splits_a_charge_at_the_end_of_the_hour()
    {
        var comparison = Ledger().Compare(Inputs(10, 5.009, 0));
        comparison.Differences.ShouldBeEmpty();
        (comparison.GunHours, comparison.OfflineGunHours, comparison.ChargedKwh, comparison.LargestErrorKwh).ShouldBe((3, 0, 15, 0.009));
    }

    [Theory]
    [InlineData(10.0, 5.011, 0.0, "01:00 charged 5.000 kWh, but the input has 5.011 kWh")]
    [InlineData(9.989, 5.0, 0.0, "00:00 charged 10.000 kWh, but the input has 9.989 kWh")]
    [InlineData(10.0, 5.0, 0.02, "02:00 charged 0.000 kWh, but the input has 0.020 kWh")]
    [InlineData(10.0, null, 0.0, "01:00 charged 5.000 kWh, but the input has no value")]
    [InlineData(10.0, 5.0, null, "02:00 charged 0.000 kWh, but the input has no value")]
    public void The_ledger_reports_a_wrong_or_missing_value(double? first, double? second, double? third, string expected) =>
        Ledger().Compare(Inputs(first, second, third)).Differences.ShouldHaveSingleItem().ToString()
            .ShouldBe($"CP1 connector 1 at 2025-11-04 {expected}");

    [Fact]
    public void An_outage_excuses_a_missing_value_only_for_an_hour_without_energy()
    {
        var ledger = Ledger();
        ledger.AddOutage("CP1", StartMs + HourMs, StartMs + 3 * HourMs);
        var comparison = ledger.Compare(Inputs(10, null, null));
        comparison.OfflineGunHours.ShouldBe(1);
        comparison.Differences.ShouldHaveSingleItem().Hour.ShouldBe("2025-11-04 01:00");
    }

    [Fact]
    public void The_ledger_reports_a_gun_that_does_not_exist()
    {
        var inputs = Inputs(10, 5, 0);
        inputs[new GunHour("CP1", "0", StartMs)] = 10;
        Ledger().Compare(inputs).Differences.ShouldBe([new EnergyDifference("CP1", "0", "2025-11-04 00:00", null, 10)]);
    }

    [Fact]
    public void The_models_cover_every_version_and_quirk()
    {
        ChargerModel.All.Select(model => model.Version).Distinct().ShouldBe(Enum.GetValues<OcppVersion>(), ignoreOrder: true);
        Enum.GetValues<ChargerQuirks>().Where(quirk => !ChargerModel.All.Any(model => model.Has(quirk))).ShouldBe([ChargerQuirks.None]);
    }

    [Fact]
    public void The_seed_determines_the_frames_and_they_include_all_frame_types()
    {
        var frames = Frames(TestSeed.Value);
        Frames(TestSeed.Value).SequenceEqual(frames).ShouldBeTrue();
        Frames(TestSeed.Value + 1).SequenceEqual(frames).ShouldBeFalse();
        frames.Select(frame => (int)JsonNode.Parse(frame)![0]!).Distinct().ShouldBe([2, 3, 4, 6], ignoreOrder: true);

        static List<string> Frames(int seed) => [.. new ChargerFleet("frames", ChargerModel.All.Count, seed, LocalClock.Utc, StartMs)
            .FramesUntil(StartMs).Take(3_000).Select(frame => Encoding.UTF8.GetString(frame.Value))];
    }

    [Theory]
    [InlineData("--nodes", "2")]
    [InlineData("--rate", "10")]
    [InlineData("--data", "measurements")]
    [InlineData("--pipeline", "pipeline.json")]
    [InlineData("--bootstrap", "127.0.0.1:1")]
    public async Task An_option_that_does_not_apply_is_refused(string option, string value)
    {
        var run = await CommandRun.InWorkshopAsync("demo", "--ocpp", option, value);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain($"{option} cannot be combined with --ocpp.");
    }

    // One gun charges at 20 kW from 00:30 to 01:15, and the simulation ends at 03:30.
    private static EnergyLedger Ledger()
    {
        var ledger = new EnergyLedger(StartMs, LocalClock.Utc);
        ledger.AddGun("CP1", 1);
        ledger.AddCharge("CP1", 1, StartMs + HourMs / 2, StartMs + HourMs * 5 / 4, 20);
        ledger.Close(StartMs + HourMs * 7 / 2);
        return ledger;
    }

    private static Dictionary<GunHour, double> Inputs(params double?[] kwh) =>
        kwh.Index().Where(hour => hour.Item is not null).ToDictionary(hour => new GunHour("CP1", "1", StartMs + hour.Index * HourMs), hour => hour.Item!.Value);
}
