using System.Text.Json.Nodes;
using Analytics.Actors.Samples;
using static Analytics.Actors.Tests.Samples.ReliabilityCalls;

namespace Analytics.Actors.Tests.Samples;

public sealed class ReliabilityFigureTests
{
    // 40 minutes are unknown, 100 faulted, 200 offline and 50 unavailable.
    private const string Mixed = "0 unknown, 40 available, 100 faulted, 200 occupied, 300 offline, 500 unavailable, 550 available";

    [Theory]
    [InlineData("nevi", 1_050.0 / 1_400, 350, 40)]
    [InlineData("uk", 1_290.0 / 1_440, 150, 240)]
    public void The_rules_differ_in_how_silence_counts(string rule, double uptime, double down, double unknown)
    {
        var result = new ReliabilityCalls(new ReliabilitySettings(rule)).Call(Day + 30, Mixed)!;
        ((string)result["date"]!, (bool)result["dayCompleted"]!, (bool)result["meetsTarget"]!).ShouldBe(("2025-10-25", true, false));
        foreach (var period in (string[])["day", "last30Days", "last12Months"])
            Figures(result["guns"]![0]![period]).ShouldBe((Math.Round(uptime, 6), Day, down, 0, unknown), period);
        (result["calendarYear"] is not null).ShouldBe(rule == "uk");
        result["day"]!["attempts"].ShouldBeNull();
    }

    [Fact]
    public void The_periods_have_their_own_bounds()
    {
        // The day 400 is 2026-11-29. The outages are before the 12 months, in 2025, before the 30 days, in them, and across the last two midnights.
        var outages = new[] { (36 * Day - 1, 1), (36 * Day, 2), (371 * Day - 4, 4), (371 * Day, 8), (400 * Day - 16, 48), (401 * Day - 64, 100) };
        var timeline = "0 up" + string.Concat(outages.Select(outage => $", {outage.Item1} faulted, {outage.Item1 + outage.Item2} up"))
            .Replace($", {36 * Day} up, {36 * Day} faulted", "").Replace($", {371 * Day} up, {371 * Day} faulted", "");
        var result = new ReliabilityCalls(new ReliabilitySettings("uk")).Call(401 * Day + 50, timeline)!;
        ((string)result["date"]!).ShouldBe("2026-11-29");
        foreach (var (period, days, down) in new[] { ("day", 1, 96), ("last30Days", 30, 120), ("last12Months", 365, 126), ("calendarYear", 333, 124) })
            ((double)result[period]!["observedMinutes"]!, (double)result[period]!["downMinutes"]!).ShouldBe((days * Day, down), period);
    }

    [Fact]
    public void A_day_is_reported_once_and_follows_the_time_zone()
    {
        // The 26th of October has 25 hours in Berlin.
        var calls = new ReliabilityCalls(zone: "Europe/Berlin");
        calls.Call(22 * 60 - 1, "0 available").ShouldBeNull();
        ((double)calls.Call(22 * 60, "0 available")!["day"]!["observedMinutes"]!).ShouldBe(22 * 60);
        calls.Call(22 * 60 - 5, "0 available").ShouldBeNull("the view's time has fallen back");
        calls.Call(47 * 60 - 1, "0 available").ShouldBeNull();
        var result = calls.Call(47 * 60, "0 available")!;
        ((string)result["date"]!, (double)result["day"]!["observedMinutes"]!).ShouldBe(("2025-10-26", 25 * 60));
    }

    [Fact]
    public void Days_that_a_backlog_skips_are_listed()
    {
        var calls = new ReliabilityCalls(zone: "-03:30");
        calls.Call(210, "210 available");
        var result = calls.Call(3 * Day + 300, $"210 available, {Day + 210} offline, {3 * Day + 300} available")!;
        ((string)result["date"]!, (double)result["day"]!["uptime"]!).ShouldBe(("2025-10-27", 0));
        result["earlierDays"]!.AsArray().Select(day => ((string)day!["date"]!, (double)day["uptime"]!)).ShouldBe([("2025-10-25", 1), ("2025-10-26", 0)]);
    }

    [Fact]
    public void An_alert_has_the_figures_and_the_attempts_so_far()
    {
        var calls = new ReliabilityCalls
        {
            Attempts = """
                {"guns": [{"gunNo": "0", "firstDay": "2025-10-25", "attempts": [1], "failed": [1]}, {"gunNo": "2", "firstDay": null, "attempts": []},
                          {"gunNo": "1", "firstDay": "2025-09-25", "attempts": [100, 10, 0], "failed": [50, 2, 0]}]}
                """,
        };
        var result = calls.Call(100, "0 available, 90 offline", "0 unknown")!;
        ((bool)result["dayCompleted"]!, Figures(result["day"])).ShouldBe((false, (0.9, 200, 10, 0, 100)));
        Attempts(result).ShouldBe([(1, 1), (11, 3), (111, 53)]);
        Attempts(result["guns"]![0]!).ShouldBe([(0, 0), (10, 2), (110, 52)]);
        (result["guns"]![1]!["day"]!["uptime"], result["guns"]![1]!["meetsTarget"]).ShouldBe((null, null));

        static IEnumerable<(int, int)> Attempts(JsonNode figures) => ((string[])["day", "last30Days", "last12Months"])
            .Select(period => ((int)figures[period]!["attempts"]!, (int)figures[period]!["failedAttempts"]!));
    }

    [Theory]
    [InlineData("nevi", 3, false)]
    [InlineData("nevi", 2, true)]
    [InlineData("uk", 2, true)]
    [InlineData("uk", 3, false)]
    public void Nevi_judges_each_port_and_uk_the_average(string rule, int down, bool isMet)
    {
        var result = new ReliabilityCalls(new ReliabilitySettings(rule)).Call(100, $"0 available, {100 - down} faulted", "0 available")!;
        ((bool)result["meetsTarget"]!).ShouldBe(isMet);
    }

    [Fact]
    public void Excluded_periods_apply_to_the_guns_that_they_name_and_count_once()
    {
        ExcludedPeriod[] excluded =
        [
            new(Time(0), Time(110)), new(Time(105), Time(120), Station: "S1"), new(Time(0), Station: "S2"),
            new("2025-10-25T07:00+02:00", Time(330), Charger: "B"), new(Time(540), Gun: "B/2"), new(Time(190), Time(250), Charger: "A", Gun: "1"),
        ];
        var calls = new ReliabilityCalls(new ReliabilitySettings(Excluded: excluded)) { NameOf = index => ((string[])["A/1", "A/2", "B/1", "B/2"])[index] };
        var guns = calls.Call(Day, Mixed, Mixed, Mixed, Mixed)!["guns"]!.AsArray();
        guns.Select(gun => (double)gun!["day"]!["excludedMinutes"]!).ShouldBe([30, 20, 50, 60]);
        Figures(guns[2]!["day"]).ShouldBe((Math.Round((1_400 - (350 - 50)) / 1_400.0, 6), Day, 350, 50, 40));
    }

    [Fact]
    public void A_port_is_down_only_if_all_its_connectors_are()
    {
        var calls = new ReliabilityCalls(new ReliabilitySettings(Ports: [new PortConnectors(["1", "2"], Charger: "A")]))
        {
            NameOf = index => ((string[])["A/1", "A/2", "B/1", "B/2"])[index],
        };
        var result = calls.Call(Day, "0 available, 100 faulted, 400 available", "0 available, 200 unknown, 300 unavailable, 600 available",
            "0 available", "0 available, 1400 faulted")!;
        var port = result["ports"]!.AsArray().ShouldHaveSingleItem()!;
        port["guns"]!.ToJsonString().ShouldBe("""["A/1","A/2"]""");
        Figures(port["day"]).ShouldBe((Math.Round(1_240 / 1_340.0, 6), Day, 100, 0, 100));
        ((double)result["guns"]![0]!["day"]!["downMinutes"]!).ShouldBe(300);
        ((double)result["day"]!["observedMinutes"]!, (double)result["day"]!["downMinutes"]!).ShouldBe((3 * Day, 140));
    }

    [Fact]
    public void The_rule_uk_counts_only_the_opening_hours()
    {
        // One fault begins 108 minutes before closing time and lasts until the morning.
        var calls = new ReliabilityCalls(new ReliabilitySettings("uk", OpeningHours: [new("07:00", "19:00")]));
        var result = calls.Call(10 * Day, $"0 available, {19 * 60 - 108} faulted, {Day + 7 * 60} available")!;
        Figures(result["calendarYear"]).ShouldBe((0.985, 7_200, 108, 0, 0));
        ((bool)result["meetsTarget"]!).ShouldBeFalse();
    }

    // In London, 01:00 to 02:00 is repeated on Sunday, 2025-10-26 (day 1), and skipped on Sunday, 2026-03-29 (day 155).
    [Theory]
    [InlineData(1, "00:00", "24:00", null, 25 * 60)]
    [InlineData(155, "00:00", "24:00", null, 23 * 60)]
    [InlineData(1, "07:00", "19:00", null, 12 * 60)]
    [InlineData(155, "07:00", "19:00", null, 12 * 60)]
    [InlineData(1, "22:00", "06:00", "sat", 7 * 60)]
    [InlineData(155, "22:00", "06:00", "sat", 5 * 60)]
    [InlineData(1, "22:00", "06:00", "sun", 2 * 60)]
    [InlineData(1, "22:00", "00:00", "sun", 2 * 60)]
    [InlineData(1, "01:30", "03:00", null, 120)]
    [InlineData(155, "01:30", "03:00", null, 60)]
    [InlineData(155, "01:15", "01:45", null, 0)]
    [InlineData(1, "07:00", "19:00", "mon", 0)]
    public void Opening_hours_follow_the_local_clock(int day, string from, string to, string? weekday, int minutes)
    {
        var settings = new ReliabilitySettings("uk", OpeningHours: [new(from, to, weekday is null ? null : [weekday])]);
        var figures = new ReliabilityCalls(settings, "Europe/London").Call((day + 1) * Day + 60, "0 faulted")!["day"]!;
        ((double)figures["observedMinutes"]!, (double)figures["downMinutes"]!).ShouldBe((minutes, minutes));
        ((double?)figures["uptime"]).ShouldBe(minutes == 0 ? null : 0.0);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 60)]
    [InlineData(154, 60)]
    [InlineData(155, 0)]
    public void The_opening_time_moves_with_the_clocks(int day, int downMinutes)
    {
        // The fault lasts from 18:00 to 19:00 UTC, which is after closing time in summer.
        var calls = new ReliabilityCalls(new ReliabilitySettings("uk", OpeningHours: [new("07:00", "19:00")]), "Europe/London");
        var result = calls.Call((day + 1) * Day + 60, $"0 available, {day * Day + 18 * 60} faulted, {day * Day + 19 * 60} available")!;
        ((double)result["day"]!["downMinutes"]!).ShouldBe(downMinutes);
    }

    [Theory]
    [InlineData("S1", 240)]
    [InlineData("S2", 600)]
    public void The_most_specific_opening_hours_apply_and_overlaps_count_once(string station, int minutes)
    {
        OpeningPeriod[] hours =
        [
            new("08:00", "18:00"), new("08:00", "11:00", Station: station), new("10:00", "12:00", Station: station),
            new("00:00", "01:00", Charger: "B"),
        ];
        var calls = new ReliabilityCalls(new ReliabilitySettings("uk", OpeningHours: hours)) { NameOf = index => index == 0 ? "A/1" : "B/1" };
        calls.Call(Day, "0 available", "0 available")!["guns"]!.AsArray().Select(gun => (double)gun!["day"]!["observedMinutes"]!)
            .ShouldBe([minutes, 60]);
    }

    [Fact]
    public void A_closed_charger_raises_alerts_and_a_charger_without_opening_hours_is_always_open()
    {
        var settings = new ReliabilitySettings("uk", OpeningHours: [new("07:00", "19:00", Charger: "A")]);
        var calls = new ReliabilityCalls(settings) { NameOf = index => index == 0 ? "A/1" : "B/1" };
        var result = calls.Call(100, "0 available, 90 faulted", "0 available")!;
        ((string)result["changes"]![0]!["change"]!, Figures(result["day"])).ShouldBe(("down", (1, 100, 0, 0, 0)));
    }

    private static (double Uptime, double Observed, double Down, double Excluded, double Unknown) Figures(JsonNode? period) => (
        (double)period!["uptime"]!, (double)period["observedMinutes"]!, (double)period["downMinutes"]!, (double)period["excludedMinutes"]!,
        (double)period["unknownMinutes"]!);
}
