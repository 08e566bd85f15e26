using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using static Analytics.Actors.Tests.Engine.Stations.Devices.LookupRig;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>Tests moves of devices whose series arrive in separate, late or faulty records, and stations with several devices.</summary>
public class SeriesHandoverTests
{
    private const string ByDevice = """ "station": { "lookup": "sites", "by": "device" }, "time": "t", "period": "1h", "window": 3, "fill": "missing" """;

    private readonly LookupRig rig = new();

    public SeriesHandoverTests() => rig.Assign(0, "D", "A", "D");

    [Theory]
    [InlineData(0, 1030, 1040, 40)]
    [InlineData(500, 1030, 1040, 40)]
    [InlineData(0, 0, 1040, 40)]
    [InlineData(4, 9, 15, 25)]
    [InlineData(1020, 4, 15, 35)]
    [InlineData(1020, 0, 1040, 40)]
    public void A_glitch_or_reset_counts_the_same_wherever_the_move_falls(double third, double fourth, double fifth, double total)
    {
        double[] readings = [1000, 1010, third, fourth, fifth];
        for (var last = 0; last < readings.Length - 1; last++)
        {
            var moving = new LookupRig();
            moving.Assign(0, "D", "A", "D");
            moving.Assign(60 * last + 12, "D", "B", "D");
            foreach (var (hour, kwh) in readings.Index()) moving.Reading(60 * hour, "D", kwh);
            (moving.Hours("A", "D").Sum() + moving.Hours("B", "D").Sum()).ShouldBe(total, 1e-6, $"move after reading {last}");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_state_that_precedes_the_last_reading_continues_at_the_new_station(bool isLate)
    {
        rig.Reading(0, "D", 100);
        if (!isLate) rig.Status(15, "D", "Charging");
        rig.Reading(120, "D", 120);
        rig.Assign(132, "D", "B", "D");
        rig.Node.Restart();
        rig.Reading(180, "D", 130);
        if (isLate) rig.Status(15, "D", "Charging");
        rig.Status(270, "D", "Available");
        rig.Hours("A", "D", "status").ShouldBe([0.75, 1, 0, 0, 0, 0]);
        rig.Hours("B", "D", "status").ShouldBe([0, 0, 1, 1, 0.5, 0]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_state_of_a_silent_device_ends_with_its_entry(bool isDeleted)
    {
        rig.Status(0, "D", "Charging");
        if (isDeleted) rig.Delete(90, "D");
        else rig.Assign(90, "D", "B", "D");
        rig.Hours("A", "D", "status").ShouldBe([1, 0.5, 0, 0, 0, 0]);
    }

    [Theory]
    [InlineData("kw", 10)]
    [InlineData("status", 1)]
    public void A_connector_that_is_silent_while_its_device_leaves_and_returns_loses_nothing(string series, double hourly)
    {
        var moving = WithGauge("1h");
        for (var minute = 0; minute <= 360; minute += 5)
        {
            if (minute is 130 or 140) moving.Assign(minute, "D", minute == 130 ? "B" : "A", "D");
            if (minute % 60 == 0) Gauge(moving, minute, "silent", 10);
            Gauge(moving, minute, "busy", 0);
        }

        Sum(moving, "silent", series).ShouldBe(Enumerable.Repeat(hourly, 6));
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 3)]
    public void A_move_does_not_restart_the_gap_of_a_gauge(bool hasLateValue, int hours)
    {
        var moving = WithGauge("70min");
        Gauge(moving, 0, "g", 10);
        Gauge(moving, 59, "g", null);
        moving.Assign(60, "D", "B", "D");
        Gauge(moving, 300, "g", null);
        if (hasLateValue) Gauge(moving, 59, "g", 20);
        Sum(moving, "g", "kw").Count(kw => kw > 0).ShouldBe(hours);
    }

    private static LookupRig WithGauge(string maxGap)
    {
        var moving = new LookupRig($$"""
            { "timeZone": "Z", "lookups": { "sites": { {{FromTopic}} } },
              "topics": { "METERS": { "station": { "lookup": "sites", "by": "device" }, "time": "t", "period": "1h", "window": 6, "fill": "missing",
                "shape": { "kind": "grid", "times": "times", "keys": "gun", "series": [
                  { "from": "kw", "kind": "gauge", "maxGap": "{{maxGap}}" }, { "from": "status", "kind": "state", "in": ["Charging"] } ] } } },
              "modules": { "meter": { "topics": ["METERS"] } } }
            """);
        moving.Assign(0, "D", "A", "D");
        return moving;
    }

    private static void Gauge(LookupRig moving, int minute, string gun, double? kw, string device = "D") =>
        moving.Produce("METERS", minute, device, new { device, gun, t = Ms(minute), kw, status = "Charging" });

    // Closes the first six hours of both sites, and adds up one series of a connector.
    private static double[] Sum(LookupRig moving, string gun, string series)
    {
        var hours = new double[6];
        foreach (var site in (string[])["A", "B"])
        {
            moving.Assign(0, "clock-" + site, site, "clock-" + site);
            Gauge(moving, 361, "clock", 0, "clock-" + site);
            var input = moving.Node.Calls.Last(call => call.Station == site).Input;
            var column = input["gun"]!.AsArray().Select(key => (string)key!).ToList().IndexOf($"D/{gun}");
            var rows = input[series]!.AsArray();
            for (var back = 1; back <= rows.Count && column >= 0; back++) hours[^back] += (double?)rows[^back]![column] ?? 0;
        }

        return hours;
    }

    [Fact]
    public void Readings_that_are_newer_than_their_record_count_once_after_a_move()
    {
        for (var hour = 0; hour < 4; hour++) rig.Reading(60 * hour, "D", 10 * hour, sentMinute: 0);
        rig.Assign(200, "D", "B", "D");
        rig.Reading(240, "D", 40);
        (rig.Hours("A", "D").Sum(), rig.Hours("B", "D").Sum()).ShouldBe((30, 10));
    }

    [Fact]
    public void A_state_that_is_suspended_right_after_its_sample_counts_once()
    {
        rig.Status(30, "D", "Charging");
        rig.Delete(30, "D");
        rig.Assign(40, "D", "A", "D");
        rig.Status(120, "D", "Available");
        rig.Hours("A", "D", "status").ShouldBe([0.5, 1, 0, 0, 0, 0]);
    }

    [Fact]
    public void A_state_continues_if_a_deleted_entry_is_restored()
    {
        rig.Status(0, "D", "Charging");
        rig.Delete(90, "D");
        rig.Node.Restart();
        rig.Assign(100, "D", "A", "D");
        rig.Status(180, "D", "Available");
        rig.Hours("A", "D", "status").ShouldBe([1, 1, 1, 0, 0, 0]);
    }

    [Fact]
    public void An_entry_that_ends_long_after_the_samples_does_not_make_them_late()
    {
        rig.Delete(1_440, "D");
        rig.Status(0, "D", "Charging");
        rig.Status(120, "D", "Available");
        rig.Hours("A", "D", "status").ShouldBe([1, 1, 0, 0, 0, 0]);
    }

    [Fact]
    public void A_late_item_between_the_last_reading_and_the_last_status_counts_once()
    {
        rig.Reading(0, "D", 100);
        rig.Status(120, "D", "Available");
        rig.Assign(132, "D", "B", "D");
        rig.Reading(180, "D", 130);
        rig.Produce("METERS", 181, "D", new { device = "D", t = Ms(60), kwh = 120, status = "Charging" });
        rig.Hours("A", "D").Sum().ShouldBe(0);
        rig.Hours("B", "D").ShouldBe([20, 5, 5, 0, 0, 0]);
        rig.Hours("A", "D", "status").ShouldBe([0, 1, 0, 0, 0, 0]);
        rig.Hours("B", "D", "status").Sum().ShouldBe(0);
    }

    [Fact]
    public void A_gauge_has_no_value_at_the_old_station_in_the_period_that_begins_with_the_move()
    {
        var site = Grid("""{ "from": "kw", "kind": "gauge", "maxGap": "1h" }""");
        foreach (var (minute, device) in new[] { (0, "D"), (60, "D"), (120, "D"), (181, "E") })
        {
            if (minute == 120) site.Assign(61, "D", "B", "D");
            site.Produce("T", minute, device, new { device, gun = 1, t = Ms(minute), kw = 10 });
        }

        InputOf(site, "grid", "A")["kw"]!.AsArray().Select(row => (double?)row![0]).ShouldBe([10, null, null]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Devices_with_the_same_keys_and_ids_are_kept_apart(bool isDeviceInItem)
    {
        var site = Grid("""{ "from": "kwh", "kind": "delta" }""", """ "id": "id", """);
        foreach (var (minute, device, id, kwh) in new[] { (10, "D", 1, 15), (10, "E", 1, 6), (10, "D", 1, 20), (181, "E", 2, 0) })
            site.Produce("T", minute, device, isDeviceInItem ? new { device, gun = 1, t = Ms(minute), id, kwh } : new { gun = 1, t = Ms(minute), id, kwh });
        InputOf(site, "grid", "A")["gun"]!.ToJsonString().ShouldBe("""["D/1","E/1"]""");
        InputOf(site, "grid", "A")["kwh"]![0]!.ToJsonString().ShouldBe("[20,6]");
    }

    [Fact]
    public void Row_series_with_a_lookup_raise_a_warning_that_names_the_keys_to_declare()
    {
        var text = PipelineWith(
            topics: $$""" "T": { {{ByDevice}}, "shape": { "kind": "grid", "times": "h", "rowSeries": [{ "from": "kwh", "kind": "counter" }] } }, """,
            modules: """ "grid": { "topics": ["T"] }, """);
        ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "test").Configuration!.Warnings.ShouldHaveSingleItem().ToString()
            .ShouldContain("declare \"keys\": \"device\"");
    }

    [Fact]
    public void The_status_and_errors_of_a_charger_follow_its_entry()
    {
        var ocpp = new LookupRig(PipelineWith(
            topics: """
                "STATUS": { "source": "frames", "ocpp": "status", "station": { "lookup": "sites" } },
                "ERRORS": { "source": "frames", "ocpp": "errors", "station": { "lookup": "sites" } },
                """,
            modules: """ "status": { "topics": ["STATUS"] }, "errors": { "topics": ["ERRORS"] }, """));
        (string, string) Seen(string site) =>
            (InputOf(ocpp, "status", site)["status"]!.ToJsonString(), InputOf(ocpp, "errors", site)["terminalError"]!.ToJsonString());
        var (faulted, gone) = (("""[["Faulted"]]""", """["GroundFailure"]"""), ("""[["Unavailable"]]""", "[]"));

        ocpp.Assign(0, "C", "A", "C");
        var payload = new { connectorId = 1, status = "Faulted", errorCode = "GroundFailure" };
        ocpp.Produce("frames", 1, "C", new object[] { 2, "m", "StatusNotification", payload });
        ocpp.Node.Restart();
        ocpp.Assign(10, "C", "B", "C");
        (Seen("A"), Seen("B")).ShouldBe((gone, faulted));
        ocpp.Assign(20, "C", "A", "C");
        (Seen("A"), Seen("B")).ShouldBe((faulted, gone));
        ocpp.Delete(30, "C");
        Seen("A").ShouldBe(gone);
    }

    private static LookupRig Grid(string series, string keys = "")
    {
        var site = new LookupRig(PipelineWith(
            topics: $$""" "T": { {{keys}} {{ByDevice}}, "shape": { "kind": "grid", "times": "h", "keys": "gun", "series": [{{series}}] } }, """,
            modules: """ "grid": { "topics": ["T"] }, """));
        site.Assign(0, "D", "A", "D");
        site.Assign(0, "E", "A", "E");
        return site;
    }

    private static JsonObject InputOf(LookupRig site, string module, string station) =>
        site.Node.Calls.Last(call => call.Module == module && call.Station == station).Input;
}
