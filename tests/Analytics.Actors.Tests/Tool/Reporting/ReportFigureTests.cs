using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Charging.Reliability;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the figures of <c>analytics report</c> on logs with planted incidents.</summary>
[Trait("Suite", "tools")]
public sealed class ReportFigureTests : IDisposable
{
    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task The_json_has_the_planted_fault_silence_session_and_failed_attempt()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 200).Heartbeats("A", 300, 600).Start("A", 30, 1, 1_000).Stop("A", 90, 1, 13_500)
            .Status("A", 120, "Preparing").Status("A", 122, "Available").Status("A", 540, "Faulted", "GroundFailure");
        var expected = JsonNode.Parse("""
            {"from": "2025-11-03T00:00:00Z", "to": "2025-11-03T10:00:00Z", "timeZone": "+00:00", "rule": "nevi", "target": 0.97, "gunsBelowTarget": 1,
             "fleet": {"energyKwh": 12.5, "sessions": 1, "attempts": 2, "failedAttempts": 1, "uptime": 0.733333,
               "adjustedUptime": 0.733333, "excludedMinutes": 0, "mostlyUnknown": false},
             "halves": [{"from": "2025-11-03T00:00:00Z", "energyKwh": 12.5, "sessions": 1, "attempts": 2, "failedAttempts": 1,
                         "uptime": 0.666666,
               "adjustedUptime": 0.666666, "excludedMinutes": 0, "mostlyUnknown": false},
                        {"from": "2025-11-03T05:00:00Z", "energyKwh": 0, "sessions": 0, "attempts": 0, "failedAttempts": 0,
                         "uptime": 0.8,
               "adjustedUptime": 0.8, "excludedMinutes": 0, "mostlyUnknown": false}],
             "days": [{"date": "2025-11-03", "energyKwh": 12.5, "sessions": 1, "attempts": 2, "failedAttempts": 1,
                       "uptime": 0.733333,
               "adjustedUptime": 0.733333, "excludedMinutes": 0, "mostlyUnknown": false}],
             "sites": [], "groupBy": null, "groups": [],
             "guns": [{"station": "A", "gun": "1", "energyKwh": 12.5, "sessions": 1, "attempts": 2, "failedAttempts": 1, "uptime": 0.733333,
               "adjustedUptime": 0.733333, "excludedMinutes": 0, "mostlyUnknown": false,
                       "minutes": {"available": 378, "occupied": 62, "faulted": 60, "unavailable": 0, "offline": 100, "unknown": 0}}],
             "chargers": [{"station": "A", "offlineAfterMinutes": 22, "offlineAfterSource": "announced", "warnings": []}],
             "outages": [{"station": "A", "gun": "1", "start": "2025-11-03T03:20:00Z", "end": "2025-11-03T05:00:00Z", "minutes": 100,
                          "cause": "offline", "causes": ["offline"], "errorCodes": [], "excludedMinutes": 0},
                         {"station": "A", "gun": "1", "start": "2025-11-03T09:00:00Z", "end": null, "minutes": 60,
                          "cause": "faulted", "causes": ["faulted"], "errorCodes": ["GroundFailure"], "excludedMinutes": 0}],
             "excludedPeriods": [],
             "warnings": []}
            """)!;
        (await ReportAsync(log)).ToJsonString().ShouldBe(expected.ToJsonString());
    }

    [Fact]
    public async Task A_charger_is_offline_at_the_end_only_if_its_silence_has_exceeded_the_limit()
    {
        var log = new ReportLog().Boot("A").Boot("B").Boot("C").Heartbeats("A", 10, 200).Heartbeats("B", 10, 190).Heartbeats("C", 10, 100);
        Outages(await ReportAsync(log)).ShouldBe([("C", "offline", log.Time(100), null)]);
        Outages(await ReportAsync(log, "--offline-after", "2h")).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_silence_that_crosses_the_end_of_the_report_is_an_outage()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 200).Heartbeats("A", 900, 950);
        Outages(await ReportAsync(log, "--until", log.Time(600))).ShouldBe([("A", "offline", log.Time(200), null)]);
    }

    [Fact]
    public async Task Unsorted_records_and_an_empty_rotated_file_give_the_same_figures()
    {
        var log = new ReportLog().Boot("A").Boot("B").Heartbeats("A", 10, 600).Heartbeats("B", 10, 200).Heartbeats("B", 300, 600);
        var byCharger = log.Records("frames", (_, frame) => frame).OrderBy(line => line.Contains("\"key\":\"B\"", StringComparison.Ordinal));
        var report = await ReportLog.JsonAsync("--records", files.Write("empty.jsonl", Array.Empty<byte>()), "--records", files.Write("dump.jsonl", byCharger));
        report["guns"]!.ToJsonString().ShouldBe((await ReportAsync(log))["guns"]!.ToJsonString());
    }

    [Fact]
    public async Task An_outage_before_the_first_status_counts_and_a_fault_keeps_its_code_across_a_silence()
    {
        var log = new ReportLog().Heartbeats("A", 0, 240, 60).Heartbeats("A", 600, 6_060, 60).Status("A", 3_000, "Faulted", "GroundFailure", gun: 0)
            .Status("A", 3_010, "Available", gun: 0).Status("A", 6_000, "Faulted", "OverVoltage").Heartbeats("A", 6_600, 6_660, 60);
        var outages = (await ReportAsync(log))["outages"]!.AsArray();
        outages.Select(outage => string.Join(' ', outage!["causes"]!.AsArray().Concat(outage["errorCodes"]!.AsArray())))
            .ShouldBe(["offline", "faulted GroundFailure", "faulted offline OverVoltage"]);
    }

    [Fact]
    public async Task Consecutive_down_states_are_one_outage_and_keep_their_colors()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 600).Status("A", 120, "Faulted", "GroundFailure")
            .Status("A", 240, "Unavailable")
            .Status("A", 360, "Faulted", "OverVoltage").Status("A", 480, "Available");
        Outages(await ReportAsync(log, "--out", files.PathOf("r.html"))).ShouldBe([("A", "faulted", log.Time(120), log.Time(480))]);
        var page = await File.ReadAllTextAsync(files.PathOf("r.html"));
        page.ShouldContain("""<path class="unavailable" d="M400 0H600"/><path class="faulted" d="M200 0H400M600 0H800"/>""");
        page.ShouldContain("<td>faulted, unavailable</td><td>GroundFailure, OverVoltage</td>");
    }

    [Fact]
    public async Task A_stray_old_timestamp_raises_a_warning() =>
        Warnings(await ReportAsync(new ReportLog().Heartbeats("A", -50_000, -50_000).Boot("A").Heartbeats("A", 10, 50)))
            .ShouldContain(warning => warning.StartsWith("long-gap", StringComparison.Ordinal));

    [Fact]
    public async Task A_stray_late_timestamp_does_not_extend_the_report()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 50).Heartbeats("A", 300_000, 300_000);
        var report = await ReportAsync(log, "--until", log.Time(80_000));
        ((string)report["to"]!).ShouldBe(log.Time(50));
        Outages(report).ShouldBeEmpty();
        Warnings(report).ShouldContain(warning => warning.StartsWith("long-gap", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Statuses_without_transactions_raise_a_warning()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 90).Status("A", 11, "Preparing").Status("A", 12, "Charging").Status("A", 50, "Available");
        Warnings(await ReportAsync(log)).ShouldHaveSingleItem().ShouldStartWith("no-sessions");
    }

    [Fact]
    public async Task A_silence_of_the_backend_at_the_end_of_the_report_raises_a_warning()
    {
        var log = new ReportLog();
        foreach (var charger in (string[])["A", "B", "C", "D"]) log.Boot(charger).Heartbeats(charger, 10, 100).Heartbeats(charger, 400, 500);
        var report = await ReportAsync(log, "--until", log.Time(300));
        Outages(report).ShouldBeEmpty();
        Warnings(report).ShouldContain(warning => warning.StartsWith("source-silent", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_silent_backend_is_unknown_time_with_a_warning()
    {
        var log = new ReportLog();
        foreach (var charger in (string[])["A", "B", "C", "D"]) log.Boot(charger).Heartbeats(charger, 10, 100).Heartbeats(charger, 160, 900);
        var report = await ReportAsync(log);
        Outages(report).ShouldBeEmpty();
        Guns(report).Select(gun => Minutes(gun, "unknown")).ShouldBe([60, 60, 60, 60]);
        Warnings(report).ShouldHaveSingleItem().ShouldStartWith("source-silent: No charger sent a message from 2025-11-03 01:40:00Z to 2025-11-03 02:40:00Z");
    }

    [Fact]
    public async Task An_offline_queue_of_three_days_corrects_the_states_and_keeps_its_energy()
    {
        const int Back = 3 * 1440;
        var log = new ReportLog().Boot("A").Start("A", 10, 1, 0).Heartbeats("A", Back, Back + 60);
        for (var minute = 20; minute < Back; minute += 10) log.Reading("A", minute, 1, (minute - 10) * 100, sent: Back);
        var gun = Guns(await ReportAsync(log.Stop("A", Back + 10, 1, Back * 100))).ShouldHaveSingleItem();
        ((double)gun["energyKwh"]!, Minutes(gun, "occupied"), Minutes(gun, "offline")).ShouldBe((432, Back, 0));
    }

    [Fact]
    public async Task The_end_releases_a_session_without_a_stop_but_fails_no_id_that_was_just_presented()
    {
        var log = new ReportLog().Boot("A").Boot("B").Heartbeats("A", 10, 60).Heartbeats("B", 10, 60).Start("A", 10, 1, 1_000).Reading("A", 40, 1, 6_000)
            .Status("A", 55, "Available").Call("B", 59, "Authorize", new { idTag = "A" }, new { idTagInfo = new { status = "Accepted" } });
        var report = await ReportAsync(log);
        Guns(report).Select(gun => ((int)gun["sessions"]!, (int)gun["attempts"]!, (double)gun["energyKwh"]!)).ShouldBe([(1, 1, 5), (0, 0, 0)]);
        Outages(report).ShouldBeEmpty();
        Warnings(report).ShouldHaveSingleItem().ShouldStartWith("missing-stop: Charger A, connector 1");
    }

    [Fact]
    public async Task A_gun_that_is_named_late_is_unknown_before_and_an_id_without_a_gun_counts_for_gun_0()
    {
        var log = new ReportLog().Boot("A", 60).Heartbeats("A", 60, 6_000, 60).Status("A", 4_500, "Available", gun: 2)
            .Call("A", 5_000, "Authorize", new { idTag = "X" }, new { idTagInfo = new { status = "Blocked" } });
        var report = await ReportAsync(log);
        Guns(report).Select(gun => ((string)gun["gun"]!, (int)gun["failedAttempts"]!, (double?)gun["uptime"], Minutes(gun, "unknown"), Observed(gun)))
            .ShouldBe([("0", 1, null, 0, 0), ("1", 0, 1, 0, 6_000), ("2", 0, 1, 4_500, 6_000)]);
        Warnings(report).ShouldHaveSingleItem().ShouldStartWith("unknown-state: Charger A, connector 2: The state is unknown for 75%");
    }

    [Fact]
    public async Task A_time_range_keeps_the_earlier_state_and_cuts_outages_and_energy()
    {
        var log = new ReportLog().Boot("A").Boot("B").Heartbeats("A", 10, 600).Heartbeats("B", 10, 600).Status("A", 20, "Unavailable")
            .Status("A", 400, "Available").Start("B", 90, 1, 0).Stop("B", 150, 1, 10_000);
        var report = await ReportAsync(log, "--since", log.Time(130), "--until", log.Time(305));
        ((string)report["from"]!, (string)report["to"]!).ShouldBe((log.Time(130), log.Time(305)));
        Outages(report).ShouldBe([("A", "unavailable", log.Time(130), null)]);
        Guns(report).Select(gun => ((double)gun["energyKwh"]!, Observed(gun))).ShouldBe([(0, 175), (3.333, 175)]);
        Warnings(report).ShouldBeEmpty();
    }

    [Fact]
    [Trait("Size", "Scaled")]
    public async Task Adjacent_reports_add_up_to_the_report_of_the_whole_period()
    {
        var random = TestSeed.Random(1);
        var lines = from number in Enumerable.Range(0, 6)
                    from frame in UptimeQuirkProperties.ChargerOf(3 * number).Frames
                    orderby frame.Minute
                    select $"{OcppFrames.Time(frame.Minute)} recv CP{number}: {frame.Text}";
        var file = files.Write("fleet.log", lines);
        var whole = await FiguresAsync();
        for (var run = 0; run < TestSeed.Scaled(2); run++)
        {
            var boundary = OcppFrames.Time(run % 2 == 0 ? 60 * random.Next(1, 12) : random.Next(30, 700));
            var parts = (await FiguresAsync("--until", boundary)).Concat(await FiguresAsync("--since", boundary))
                .ToLookup(figure => figure.Name, figure => figure.Value);
            foreach (var (name, value) in whole) parts[name].Sum().ShouldBe(value, 0.02, $"{name} at {boundary}");
        }

        async Task<List<(string Name, double Value)>> FiguresAsync(params string[] range) =>
        [
            .. from gun in Guns(await ReportLog.JsonAsync(["--records", file, .. range]))
               from figure in gun.AsObject().Where(field => field.Key is "energyKwh" or "sessions" or "attempts" or "failedAttempts")
                   .Concat(gun["minutes"]!.AsObject())
               select ($"{gun["station"]}/{gun["gun"]} {figure.Key}", (double)figure.Value!),
        ];
    }

    [Fact]
    public async Task The_totals_of_many_days_stay_exact_after_old_intervals_and_samples_are_dropped()
    {
        const int Days = 20;
        var log = new ReportLog().Boot("A", 60).Heartbeats("A", 60, Days * 1440, 60);
        for (var day = 0; day < Days; day++)
        {
            log.Start("A", day * 1440 + 450, day + 1, day * 9_000).Reading("A", day * 1440 + 480, day + 1, day * 9_000 + 6_000)
                .Stop("A", day * 1440 + 540, day + 1, day * 9_000 + 9_000).Status("A", day * 1440 + 700, "Faulted").Status("A", day * 1440 + 707, "Available");
        }

        var report = await ReportAsync(log, "--out", files.PathOf("r.html"), "--time-zone", "+02:00");
        var gun = Guns(report).ShouldHaveSingleItem();
        ((double)gun["energyKwh"]!, Minutes(gun, "occupied"), Minutes(gun, "faulted"), Observed(gun)).ShouldBe((9 * Days, 90 * Days, 7 * Days, 1440 * Days));
        Outages(report).Count.ShouldBe(Days);
        var page = await File.ReadAllTextAsync(files.PathOf("r.html"));
        foreach (var bar in (string[])["kWh, 09:00: 120", "kWh, 10:00: 60", "kWh, Nov 12: 9", "%, 09:00: 50", "%, 10:00: 100"])
            page.ShouldMatch($@"<title>{bar}(\.0+)?</title>");
    }

    [Fact]
    public async Task A_session_in_the_repeated_hour_has_its_own_times()
    {
        var log = new ReportLog(new DateTime(2025, 10, 26, 0, 0, 0, DateTimeKind.Utc)).Boot("A").Heartbeats("A", 10, 180).Start("A", 40, 1, 0)
            .Stop("A", 80, 1, 4_000);
        await ReportAsync(log, "--time-zone", "Europe/Berlin", "--out", files.PathOf("csv/"));
        (await File.ReadAllLinesAsync(files.PathOf("csv/sessions.csv")))[1].ShouldContain("2025-10-26T00:40:00.000Z,2025-10-26T01:20:00.000Z,4,");
    }

    // ChargerCaseTests expects the same hours from the view power.
    [Theory]
    [InlineData("01-begin-register-zero")]
    [InlineData("02-register-in-kwh-as-wh")]
    [InlineData("04-local-time-west-of-utc")]
    [InlineData("05-charging-without-start")]
    [InlineData("10-session-and-lifetime-register")]
    [InlineData("25-missing-and-reused-ids")]
    [InlineData("26-repeats-and-readings-after-stop")]
    [InlineData("27-session-registers")]
    [InlineData("28-units-phases-and-spelling")]
    public async Task The_energy_by_hour_is_that_of_the_view_power_and_adds_up_to_the_sessions(string name)
    {
        var report = await ReportLog.JsonAsync(
            "--records", ChargingDay.Input(name), "--pipeline", ChargingDay.Input(name, "pipeline.json"), "--out", files.PathOf("r.html"));
        Warnings(report).ShouldNotContain(warning => warning.StartsWith("energy-mismatch", StringComparison.Ordinal));
        var stations = JsonNode.Parse(await File.ReadAllTextAsync(ChargingDay.Input(name, "expected.json")))!["stations"]!.AsObject();
        var hours = stations.SelectMany(station => station.Value!["kwh"]!.AsObject()).SelectMany(gun => gun.Value!.AsObject()).ToList();
        Guns(report).Sum(gun => (double)gun["energyKwh"]!).ShouldBe(hours.Sum(hour => (double)hour.Value!), 0.05);
        var page = await File.ReadAllTextAsync(files.PathOf("r.html"));
        foreach (var hour in hours.GroupBy(hour => hour.Key[^5..], hour => (double)hour.Value!))
            double.Parse(page.Split($"<title>kWh, {hour.Key}: ")[1].Split('<')[0], CultureInfo.InvariantCulture).ShouldBe(hour.Sum(), 0.05, hour.Key);
    }

    [Fact]
    public async Task A_register_that_is_updated_once_per_hour_raises_a_warning()
    {
        var log = new ReportLog().Boot("A").Start("A", 0, 1, 1_000);
        for (var minute = 5; minute <= 300; minute += 5) log.Reading("A", minute, 1, 1_000 + minute / 60 * (7_000 + minute / 60 * 100));
        Warnings(await ReportAsync(log)).ShouldHaveSingleItem().ShouldStartWith("stale-counter: Charger A, connector 1");
    }

    // docs/reference/reliability.md compares these figures with those of the SQL models of kwwhat, which publishes the log.
    [SharedDataFact]
    public async Task The_published_log_of_14_days_gives_the_attempts_of_its_publisher()
    {
        var report = await ReportLog.JsonAsync("--records", SharedData.Path("data", "kwwhat-ocpp-1.6.csv.gz"));
        Guns(report).Select(gun => ($"{gun["station"]}/{gun["gun"]}", (int)gun["attempts"]!, (int)gun["failedAttempts"]!, (int)gun["sessions"]!))
            .ShouldBe([("CH-001/1", 39, 0, 39), ("CH-002/1", 101, 101, 0), ("CH-002/2", 0, 0, 0)]);
        Guns(report).Sum(gun => (double)gun["energyKwh"]!).ShouldBe(62.4, 0.01);
        Guns(report).Select(gun => Minutes(gun, "faulted")).ShouldBe([0, 101 * 1.5, 1.5], 0.011);
        Outages(report).Select(outage => outage.Cause).ShouldBe(Enumerable.Repeat("faulted", 102));
    }

    private static List<JsonNode> Guns(JsonNode report) => [.. report["guns"]!.AsArray().OfType<JsonNode>()];

    private static List<string> Warnings(JsonNode report) => [.. report["warnings"]!.AsArray().Select(warning => (string)warning!)];

    private static List<(string Station, string Cause, string Start, string? End)> Outages(JsonNode report) =>
        [.. report["outages"]!.AsArray().Select(each => ((string)each!["station"]!, (string)each["cause"]!, (string)each["start"]!, (string?)each["end"]))];

    private static double Minutes(JsonNode gun, string state) => (double)gun["minutes"]![state]!;

    private static double Observed(JsonNode gun) => gun["minutes"]!.AsObject().Sum(state => (double)state.Value!);

    private Task<JsonNode> ReportAsync(ReportLog log, params string[] more) => ReportLog.JsonAsync(["--records", files.Write("a.log", log.Lines), .. more]);
}
