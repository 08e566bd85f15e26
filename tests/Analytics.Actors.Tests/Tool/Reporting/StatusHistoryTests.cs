using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Apache.Arrow;
using Apache.Arrow.Types;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the report of a history of statuses. In the tables, | ends a row, and @ stands for a date.</summary>
[Trait("Suite", "tools")]
public sealed class StatusHistoryTests : IDisposable
{
    private const string Header = "charger,connector,time,status|", Hour = "A/1 available=60 faulted=30";

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("Ladestation;Anschluss;Zeit;Zustand", "A;1;{0:dd.MM.yyyy HH:mm};{1}")]
    [InlineData("Charge Point\tPort\tDate\tTime\tState", "A\t1.0\t{0:MM/dd/yyyy}\t{0:h:mm tt}\t{1}")]
    [InlineData("site,charger_id,connector_type,connector,created_at,event_time,status", "S,A,CCS,1,2025-06-20 00:00,{0:s},{1}")]
    [InlineData("stationId,evseId,connectorId,timestamp,connectorStatus", "A,1,2,{0:s}Z,{1}")]
    [InlineData("cp_id,ts,old_status,new_status", "A,{2},Charging,{1}")]
    [InlineData("charger,connector,timestamp,status,connected_at", "A,1,{0:s},{1},2025-06-01T08:15:00")]
    [InlineData("evse_id,timestamp_utc,status", "A,{0:s},{1}", "--time-zone", "Asia/Tokyo")]
    [InlineData("a,b,c,d", "A,1,{0:s},{1}", "--station", "a", "--gun", "b", "--time", "c", "--status", "d")]
    [InlineData("time,status", "{0:s},{1}", "--charger", "A")]
    [InlineData("charger,time,message,result", "A,{0:s},StatusNotification,Info= / Status={1}", "--status", "result")]
    [InlineData("", """{{"location":{{"id":"A"}},"evse":{{"uid":1,"status":"{1}"}},"last_updated":{2}000}}""")]
    public async Task Columns_and_notations_are_found(string header, string row, params string[] options)
    {
        var rows = new[] { (0, "AVAILABLE"), (60, "faulted"), (90, "Available") }.Select(entry =>
        {
            var time = new DateTime(2025, 6, 17, 8, 0, 0, DateTimeKind.Utc).AddMinutes(entry.Item1);
            return string.Format(CultureInfo.InvariantCulture, row, time, entry.Item2, LogFiles.Ms(time) / 1_000);
        });
        var report = await ReportLog.JsonAsync(
            ["--records", files.Write(header.Length > 0 ? "t.csv" : "t.jsonl", [header, .. rows]), .. options]);
        Minutes(report).ShouldBe(Hour);
        ((string?)report["from"]).ShouldBe("2025-06-17T08:00:00Z");
        Kinds(report).ShouldBe("");
    }

    [Theory]
    [InlineData("A,1,@09:30,Available|A,1,@08:00,Available|A,1,@09:00,Faulted|A,1,@08:00,Available", Hour, "")]
    [InlineData("A,1,@08:00,Available|A,1,@09:00,Available|A,1,@09:00,Faulted|A,1,@09:30,Available", Hour, "same-time")]
    [InlineData("A,01,@08:00,Available|A,1,@09:00,Faulted|A,1.0,@09:30,Available", "A/01 available=60 faulted=30", "")]
    [InlineData("A,00,@08:00,Charging|A,01,@08:00,Available|A,00,@09:00,Faulted|A,01,@09:30,Available", "A/00 occupied=60 faulted=30, A/01 available=90", "")]
    [InlineData("A,00,@08:00,Available|A,01,@08:00,Available|A,01,@09:00,Available", "A/00 available=60, A/01 available=60", "connector-zero")]
    [InlineData("A,0,@08:00,Faulted|A,1,@08:00,Available|B,0,@08:00,Charging|B,0,@09:00,Available", "A/1 faulted=60, B/1 occupied=60", "connector-zero")]
    [InlineData("A,1,17/06/2025 08.00,Available|A,1,17/06/2025 9h00,Faulted|A,1,17.06.2025 09:30 Uhr,Available", Hour, "")]
    [InlineData("A,1,06.12.2025 23:00,Available|A,1,06/13/2025 00:00,Faulted|A,１,06/13/2025 00:30,Available", Hour, "")]
    [InlineData("A,1,17.06.2025 08:00,Available|A,1,06.17.2025 08:30,Faulted|A,1,17.06.2025 09:00,Available", "A/1 available=60", "bad-row")]
    [InlineData("A,1,@08:00,Finishing|A,1,@08:00,Available|A,1,@09:00,Faulted|A,1,@09:30,Available", Hour, "")]
    [InlineData("A,1,06.07.25 23:00,Available|A,1,06.08.25 00:00,Faulted|A,1,06.08.2025 00:30,Available", Hour, "", "--date-order", "month-first")]
    [InlineData("A,1,@08:00,2.0|A,1,@09:00,4.0|A,1,@09:30,2", Hour, "", "--status-map", "2=available,4=faulted")]
    [InlineData("A,1,@09:30,Available|A,1,@09:00,Faulted|A,1,@09:00,Available|A,1,@08:00,Available", Hour, "same-time")]
    [InlineData("A,1,@10:00+02:00,Available|A,1,@09:00Z,OUTOFORDER|A,1,@04:30-05:00,Available", Hour, "")]
    [InlineData("A,1,@08:00,Available|A,0,@09:00,Faulted|A,1,@09:10,Available|A,0,@09:30,Available", Hour, "")]
    [InlineData("A,0,@08:00,Available|A,0,@09:00,Faulted|A,0,@09:30,Available", "A/0 available=60 faulted=30", "")]
    [InlineData("A,0,@08:00,Charging|A,0,@09:00,Available", "A/1 occupied=60", "")]
    [InlineData("A,0,@08:00,Charging|A,1,@08:00,Available|A,1,@09:00,Available", "A/1 available=60", "connector-zero")]
    [InlineData("A,1,@08:00,BLOCKED|A,0,@09:00,Offline|A,1,@09:20,INOPERATIVE|A,1,@09:30,Available",
        "A/1 occupied=60 unavailable=10 offline=20", "")]
    [InlineData("A,1,@08:00,Available|A,2,@09:00,Available", "A/1 available=60, A/2 unknown=60", "unknown-state uncertain")]
    [InlineData("A,1,@08:00,Available|A,1,@09:00,Kaputt|A,1,@09:05,Available", "A/1 available=60 unknown=5", "unknown-status")]
    [InlineData("A,1,@08:00,Available|A,1,@09:00,Kaputt|A,1,@09:30,Frei", Hour, "", "--status-map", "kaputt=faulted,Frei=Available")]
    [InlineData("A,1,@07:00,Available|A,1,@09:00,Faulted|A,1,@11:00,Available|B,1,@10:00,Faulted", Hour, "",
        "--since", "2025-06-17T08:00:00Z", "--until", "2025-06-17T09:30:00Z")]
    [InlineData("A,1,2025-10-26 01:30,Available|A,1,2025-10-26 02:30,Faulted|A,1,2025-10-26 02:00,Available", Hour, "",
        "--time-zone", "Europe/Berlin")]
    public async Task Rows_give_the_states(string rows, string minutes, string warnings, params string[] options)
    {
        var report = await ReportLog.JsonAsync(["--records", Csv(Header + rows), .. options]);
        Minutes(report).ShouldBe(minutes);
        Kinds(report).ShouldBe(warnings);
    }

    [Theory]
    [InlineData("A,1,soon,Faulted", "\"soon\" is not a time")]
    [InlineData("A,1,,Faulted", "has no time")]
    [InlineData("A,1,1970-01-01 00:00,Faulted", "implausible")]
    [InlineData("A,1,2999-01-01 00:00,Faulted", "implausible")]
    [InlineData(",1,@08:30,Faulted", "has no charger")]
    [InlineData("A,1,@08:30,NULL", "has no status")]
    public async Task A_bad_row_is_skipped_with_its_line(string row, string reason)
    {
        var report = await ReportLog.JsonAsync(
            "--records", Csv($"{Header}A,1,@08:00,Available|{row}|A,1,@09:00,Faulted|A,1,@09:30,Available"));
        Minutes(report).ShouldBe(Hour);
        ((string)report["warnings"]![1]!).ShouldMatch($@"^bad-row: .*t\.csv:3 was skipped\. .*{reason}");
    }

    [Theory]
    [InlineData("A/1 available=20 faulted=30 unknown=50, B/1 available=40 unknown=60")]
    [InlineData("A/1 available=20 faulted=80, B/1 available=100", "--poll-interval", "none")]
    public async Task A_gap_between_polls_is_unknown_and_does_not_end_an_outage(string minutes, params string[] options)
    {
        string[] polls = ["08:00", "08:10", "08:20", "08:31", "09:31", "09:40"];
        var rows = polls.Select((time, index) => $"A,1,@{time},{(index < 2 ? "available" : "outOfOrder")}")
            .Concat(Enumerable.Range(0, 4).Select(index => $"B,1,@08:{index}0,available"));
        var report = await ReportLog.JsonAsync(["--records", Csv(Header + string.Join('|', rows)), .. options]);
        Minutes(report).ShouldBe(minutes);
        report["outages"]!.AsArray().Count.ShouldBe(1);
        Kinds(report).ShouldBe(options.Length == 0 ? "poll-gap unknown-state" : "");
    }

    [Fact]
    public async Task Overlapping_files_share_their_date_order_and_count_a_row_once()
    {
        var later = Csv($"{Header}A,1,12/06/2025 23:30,Available|A,1,12/06/2025 23:30,Faulted|A,1,13/06/2025 00:00,Available", "b.csv");
        var earlier = Csv("Status;Time;Connector;Charger|Available;12/06/2025 22:30;1;A|Available;12/06/2025 23:30;1;A", "a.csv");
        Minutes(await ReportLog.JsonAsync("--records", later, earlier)).ShouldBe(Hour);
    }

    [Fact]
    public async Task An_EVSE_is_down_only_if_all_its_connectors_are()
    {
        var report = await ReportLog.JsonAsync("--records", Csv("station,evse,connector,time,status|A,1,1,@08:00,Occupied"
            + "|A,1,2,@08:00,Unavailable|A,1,1,@09:00,Faulted|A,1,2,@09:30,Available"));
        Minutes(report).ShouldBe("A/1 occupied=60 faulted=30");
    }

    [Fact]
    public async Task Chargers_that_are_numbered_within_their_site_stay_apart()
    {
        var table = Csv("site,charger,time,status|N,1,@08:00,Available|S,1,@08:00,Faulted|N,1,@09:00,Available");
        Minutes(await ReportLog.JsonAsync("--records", table)).ShouldBe("N/1/1 available=60, S/1/1 faulted=60");
    }

    [Fact]
    public async Task A_Parquet_file_gives_its_times_and_its_zone()
    {
        var start = new DateTimeOffset(2025, 6, 17, 8, 0, 0, TimeSpan.Zero);
        var times = new TimestampArray.Builder(new TimestampType(TimeUnit.Millisecond, "Europe/Berlin"));
        using var batch = new RecordBatch.Builder()
            .Append("charger", false, new StringArray.Builder().AppendRange(["A", "A", "A"]).Build())
            .Append("connector", false, new DoubleArray.Builder().AppendRange([1, 1, 1]).Build())
            .Append("time", false, times.AppendRange([start, start.AddMinutes(60), start.AddMinutes(90)]).Build())
            .Append("status", false, new StringArray.Builder().AppendRange(["Available", "Faulted", "Available"]).Build()).Build();
        using var builder = new ParquetSharp.Arrow.ArrowWriterPropertiesBuilder();
        using var properties = builder.StoreSchema().Build();
        using (var writer = new ParquetSharp.Arrow.FileWriter(files.PathOf("t.parquet"), batch.Schema, arrowProperties: properties))
        {
            writer.WriteRecordBatch(batch);
            writer.Close();
        }

        var report = await ReportLog.JsonAsync("--records", files.PathOf("t.parquet"));
        (Minutes(report), (string?)report["from"], (string?)report["timeZone"]).ShouldBe((Hour, "2025-06-17T08:00:00Z", "Europe/Berlin"));
    }

    [Fact]
    public async Task A_workbook_may_have_a_date_and_a_time_of_day()
    {
        object[][] rows =
        [
            ["Status history"], [], ["Charger", "Connector", "Date", "Time", "Status"],
            .. new[] { (8.0, "Available"), (9.0, "Faulted"), (9.5, "Available") }
                .Select(row => (object[])["A", (0, 1.0), (1, 45825.0), (2, row.Item1 / 24), row.Item2]),
        ];
        Minutes(await ReportLog.JsonAsync("--records", files.Write("t.xlsx", TableSourceTests.Workbook(rows)))).ShouldBe(Hour);
    }

    [Fact]
    public async Task Attempts_sessions_and_energy_are_absent_in_all_outputs()
    {
        var input = Repository.Input("exports", "03-steve-connector-status", "input.csv");
        var report = await ReportLog.JsonAsync("--records", input, "--out", files.PathOf("csv/"));
        foreach (var name in (string[])["energyKwh", "sessions", "attempts"])
            ((string[])["guns", "days", "halves"]).ShouldAllBe(list => report[list]![0]![name] == null);
        File.ReadLines(files.PathOf("csv/guns.csv")).ElementAt(1).ShouldContain("Z,,,,,0.833333,30,");

        var sites = files.Write("sites.csv", ["charger,site", "CP1,N", "CP2,S"]);
        var summary = await CommandRun.RunAsync("report", "--records", input, "--sites", sites);
        await CommandRun.RunAsync("report", "--records", input, "--sites", sites, "--out", files.PathOf("r.html"));
        var page = await File.ReadAllTextAsync(files.PathOf("r.html"));
        foreach (var text in (string[])[summary.Output, page.Split("</style>")[1]])
        {
            text.Split("shows no attempts, sessions or energy").Length.ShouldBe(2);
            text.Replace("no attempts, sessions", "", StringComparison.Ordinal).ShouldNotMatch("(?i)attempt|session|kwh|offline after");
            text.ShouldContain("GroundFailure");
        }
    }

    [Fact]
    public async Task A_table_of_sessions_with_a_status_keeps_its_sessions()
    {
        var table = Csv("station,start,end,kwh,status|A,@08:00,@09:00,5,Finishing|A,@10:00,@10:20,2,Faulted|A,@11:00,@11:30,3,Available");
        ((double?)(await ReportLog.JsonAsync("--records", table))["guns"]![0]!["energyKwh"]).ShouldBe(10);
    }

    [Theory]
    [InlineData("charger,connector,status,error_code|A,1,Available,NoError|A,1,Faulted,OtherError", "no column has the time")]
    [InlineData("charger,outage_start,resolved_at,status|A,@08:00,@08:30,Faulted|A,@10:00,@10:10,Faulted", "outages")]
    [InlineData("x,time,status|A,@08:00,Available|A,@09:00,Faulted", "Pass --station COLUMN")]
    [InlineData("charger,start,end,status|A,@08:00,@08:30,Faulted|A,@10:00,@10:10,Faulted", "t.csv")]
    [InlineData(Header + "A,1,01/02/2025 08:00,Available|A,1,01/02/2025 09:00,Faulted", "--date-order")]
    [InlineData(Header + "A,1,@08:00,2|A,1,@09:00,4", "--status-map \"2=available\"")]
    [InlineData(Header + "A,1,@08:00,Frei|A,1,@09:00,Belegt", "\"Frei\", \"Belegt\"")]
    [InlineData(Header + "A,1,01.02.2025 08:00,Available|A,1,01.13.2025 09:00,Faulted", "Pass --date-order month-first")]
    [InlineData(Header + "A,1,45825.3,Available|A,1,45825.4,Faulted", "day number of a spreadsheet")]
    [InlineData(Header + "A,1,@08:00,|A,1,@09:00,", "\"status\" is empty")]
    [InlineData("time,statId,chgerId,stat|@08:00,ME1,01,2|@09:00,ME1,01,5", "values of \"stat\" are not known")]
    [InlineData("time,station,available,occupied|@08:00,A,2,0|@09:00,A,1,1", "counts of connectors")]
    [InlineData("time,CP1,CP2|@08:00,Available,Available|@09:00,Faulted,Available", "one column of statuses per charger")]
    [InlineData(Header + "A,1,@08:00 CEST,Available|A,1,@09:00 CEST,Faulted", "has the value \"2025-06-17 08:00 CEST\"")]
    [InlineData(Header, "has only a header and no rows")]
    [InlineData(Header, "has only a header and no rows", "--status", "status")]
    [InlineData("""{"data":[{"id":"L","last_updated":"2025-06-17T09:00:00Z","evses":[{"uid":"1","status":"AVAILABLE"}]}]}""", "needs a history of statuses")]
    [InlineData(Header + "A,1,@08:00,Available", "no column with this name", "--status", "x")]
    [InlineData(Header + "A,1,@08:00,Available", "Write VALUE=STATE", "--status-map", "x=broken")]
    [InlineData(Header + "A,1,@08:00,Available", "does not apply", "--offline-after", "1h")]
    [InlineData(Header + "A,1,@08:00,Available", "before --since", "--since", "2025-07-01")]
    public async Task An_input_without_a_reliable_result_is_refused(string rows, string message, params string[] options)
    {
        var run = await CommandRun.RunAsync(["report", "--records", Csv(rows), .. options]);
        run.Code.ShouldNotBe(0);
        run.Error.ShouldContain(message);
    }

    [Fact]
    public async Task The_chargers_of_a_site_stay_apart() => Minutes(await ReportLog.JsonAsync(
            "--records", Csv("site,name,time,status|S,A,@08:00,Faulted|S,B,@08:00,Available|S,A,@09:00,Available|S,B,@09:00,Faulted")))
        .ShouldMatch("A/. faulted=60, .*B/. available=60$");

    [Theory]
    [InlineData("id", "S,Available,a|S,Faulted,b|T,Available,c", "S/a available=90, S/b faulted=90, T/c available=90", "\"id\" is used as the connector")]
    [InlineData("side", "S,Available,a|S,Faulted,b|T,Faulted,a", "S/a available=90, S/b faulted=90, T/a faulted=90", "\"side\" is used as the connector")]
    [InlineData("x", "S,Available,a|S,Faulted,b|T,Faulted,a", "S/1 faulted=90, T/1 faulted=90", "pass --gun \"x\"")]
    [InlineData("collector_id", "S,Faulted,a|S,Faulted,b|T,Available,a|T,Available,b", "S/1 faulted=90, T/1 available=90", "is ignored")]
    [InlineData("name", "S,Available,a|S,Faulted,b|T,Available,a|T,Faulted,b", "S/1 faulted=90, T/1 faulted=90", "is ignored")]
    public async Task A_column_that_explains_rows_with_the_same_time_is_used_or_named(string column, string poll, string minutes, string warning)
    {
        var rows = ((string[])["08:00", "08:10", "09:30"]).SelectMany(time => poll.Split('|').Select(row => $"|@{time},{row}"));
        var report = await ReportLog.JsonAsync("--records", Csv($"time,station_id,status,{column}" + string.Concat(rows)));
        Minutes(report).ShouldBe(minutes);
        string.Join('\n', report["warnings"]!.AsArray().Select(text => (string?)text)).ShouldContain(warning);
    }

    [Fact]
    public async Task An_unused_id_is_named_even_without_rows_of_the_same_time() => (await ReportLog.JsonAsync("--records", Csv(
            "station_id,id,time,status|S,a,@08:00,Available|S,b,@08:05,Faulted|S,a,@09:00,Charging|S,b,@09:30,Available")))["warnings"]!
        .AsArray().ShouldContain(warning => ((string)warning!).Contains("pass --gun \"id\""));

    [Theory]
    [InlineData("A,00:00,Available|B,00:00,Available|A,02:15,Faulted|B,02:50,Charging|B,02:20,Available|A,02:40,Available|B,05:00,Charging", 85, "")]
    [InlineData("B,05:00,Charging|A,02:40,Available|B,02:20,Available|B,02:50,Charging|A,02:15,Faulted|B,00:00,Available|A,00:00,Available", 85, "")]
    [InlineData("A,00:00,Available|B,00:00,Available|B,02:50,Charging|A,02:15,Faulted|A,05:00,Available", 165, "")]
    [InlineData("A,00:00,Available|A,01:30,Faulted|B,02:10:05,Charging|A,02:10:00,Available|A,05:00,Charging", 40, "uncertain-zone")]
    [InlineData("A,00:00,Available|A,02:15,Faulted|A,02:40,Available|A,05:00,Charging", 25, "uncertain-zone")]
    public async Task The_order_of_the_whole_file_resolves_the_repeated_hour(string rows, int faulted, string warnings)
    {
        var table = Csv("charger,time,status|" + rows.Replace(",0", ",2025-10-26 0", StringComparison.Ordinal));
        var report = await ReportLog.JsonAsync("--records", table, "--time-zone", "Europe/Berlin");
        ((int)report["guns"]![0]!["minutes"]!["faulted"]!, Kinds(report)).ShouldBe((faulted, warnings));
    }

    [Theory]
    [InlineData("utc_offset", "+01:00", "+02:00")]
    [InlineData("tz", "CET", "CEST")]
    public async Task A_column_of_changing_offsets_is_named(string column, string first, string second) => (await ReportLog.JsonAsync(
            "--records", Csv($"charger,time,status,{column}|A,@08:00,Available,{first}|A,@09:00,Faulted,{second}")))["warnings"]!
        .AsArray().ShouldContain(warning => ((string)warning!).Contains($"\"{column}\" is ignored"));

    [Fact]
    public async Task An_unused_id_is_named_even_if_its_second_value_follows_the_sample()
    {
        var rows = from charger in (string[])["A,1", "A,2", "B,1", "B,2"]
                   from minute in Enumerable.Range(0, 2_100)
                   select $"|{charger},{DateTime.UnixEpoch.AddYears(55).AddMinutes(minute):s},{(minute % 2 == 0 ? "Available" : "Charging")}";
        var table = Csv("site,charger,time,status" + string.Concat(rows));
        (await ReportLog.JsonAsync("--records", table))["warnings"]!.AsArray()
            .ShouldContain(warning => ((string)warning!).Contains("pass --station \"site\"+\"charger\""));
        (await ReportLog.JsonAsync("--records", table, "--station", "site+charger"))["guns"]!.AsArray()
            .Select(gun => (string?)gun!["station"]).ShouldBe(["A/1", "A/2", "B/1", "B/2"]);
    }

    [Fact]
    public async Task A_replaced_id_raises_no_warning() => Kinds(await ReportLog.JsonAsync("--records", Csv(
        "charger,serial,time,status|A,x,@08:00,Available|A,x,@08:30,Charging|A,y,@09:00,Available|A,y,@09:40,Charging"))).ShouldBe("");

    [Fact]
    public async Task A_table_of_sessions_follows_the_same_rules_for_zones_and_connectors()
    {
        var table = Csv("station,connector,Start (UTC),End (UTC),kwh|A,1,@08:00,@09:30,5|A,01,@12:00,@12:45,6|A,1,@22:10,@23:00,7");
        var report = await ReportLog.JsonAsync("--records", table, "--time-zone", "Europe/Berlin", "--until", "2025-06-18");
        ((double)report["guns"]!.AsArray().ShouldHaveSingleItem()!["energyKwh"]!).ShouldBe(11);
    }

    [Fact]
    public async Task The_offsets_of_all_files_decide_the_time_zone()
    {
        var summer = Csv(Header + "A,1,2025-10-20 08:00+02:00,Available|A,1,2025-10-21 08:00+02:00,Charging");
        var winter = Csv(Header + "A,1,2025-10-28 09:00+01:00,Faulted|A,1,2025-10-28 11:00+01:00,Available", "winter.csv");
        ((string?)(await ReportLog.JsonAsync("--records", summer, winter))["timeZone"]).ShouldBe("Europe/Berlin");
    }

    [Fact]
    public async Task A_table_of_current_statuses_raises_a_warning() =>
        $"{(await ReportLog.JsonAsync("--records", Csv(Header + "A,1,@08:00,Available|B,1,@09:00,Faulted")))["warnings"]}"
            .ShouldContain("only one row");

    private static string Minutes(JsonNode report) => string.Join(", ", report["guns"]!.AsArray().Select(gun =>
        $"{gun!["station"]}/{gun["gun"]} " + string.Join(' ',
            gun["minutes"]!.AsObject().Where(state => (double)state.Value! > 0).Select(state => $"{state.Key}={state.Value}"))));

    private static string Kinds(JsonNode report) => string.Join(' ',
        report["warnings"]!.AsArray().Select(warning => ((string)warning!).Split(':')[0]).Where(kind => kind != "statuses-only"));

    private string Csv(string rows, string name = "t.csv") =>
        files.Write(name, rows.Replace("@", "2025-06-17 ", StringComparison.Ordinal).Split('|'));
}
