using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Reporting;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the inputs, the output formats and the errors of <c>analytics report</c>.</summary>
[Trait("Tier", "Component")]
public sealed class ReportCommandTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task The_sample_log_gives_the_summary_in_the_manual()
    {
        var run = await CommandRun.RunAsync("report", "--sample");
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldContain("1,058.0 kWh in 35 sessions");
        (await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "report.md"))).ShouldContain($"\n{run.Output}...\n```");
        run.Error.ShouldContain("Days and hours are in +00:00");
    }

    [Fact]
    public async Task The_sample_cannot_be_combined_with_a_file() =>
        (await CommandRun.RunAsync("report", "--sample", "--records", "mine.log")).Error.ShouldContain("--sample cannot be combined with --records");

    [Fact]
    public async Task Wrapped_records_are_recognized_and_give_the_same_report_as_the_log()
    {
        var log = Day("A");
        var records = log.Records("gateway", (charger, frame) => new JsonObject { ["chargePointId"] = charger, ["message"] = frame });
        var run = await CommandRun.RunAsync("report", "--json", "--records", files.Write("a.jsonl", records.Append("""{"topic":"other","value":{"a":1}}""")));
        run.Error.ShouldContain("{charger: value.chargePointId, frame: value.message}");
        var expected = await ReportLog.JsonAsync("--records", files.Write("a.log", log.Lines));
        expected["warnings"]!.AsArray().Add("other-topic: A record of the topic other was skipped, because the report reads gateway.");
        JsonNode.Parse(run.Output)!.ToJsonString().ShouldBe(expected.ToJsonString());
    }

    [Theory]
    [Trait("Tier", "Gate")]
    [InlineData("15-emqx-rule-envelope")]
    [InlineData("19-citrineos-envelope")]
    [InlineData("20-maeve-envelope")]
    [InlineData("21-emqx-gateway-message")]
    [InlineData("22-aws-gateway")]
    [InlineData("23-log-lines-from-a-shipper")]
    public async Task The_records_of_a_backend_are_recognized(string name)
    {
        var report = await ReportLog.JsonAsync("--records", ChargingDay.Input(name));
        var gun = report["guns"]!.AsArray().ShouldHaveSingleItem()!;
        ((string)gun["station"]!, (double)gun["energyKwh"]!, (int)gun["sessions"]!).ShouldBe(("CP1", 19, 2));
    }

    [Fact]
    public async Task A_pipeline_supplies_the_transform_and_the_limit_of_a_silence()
    {
        var pipeline = files.Write("pipeline.json", ["""
            { "timeZone": "+08:00", "lookups": { "sites": { "entries": { "xA": "site" } } }, "modules": {},
              "topics": { "UP": { "source": "in", "ocpp": "availability", "offlineAfter": "3h", "station": { "lookup": "sites", "by": "charger" },
                                  "transform": "{charger: join('', ['x', key]), frame: value}" } } } // A comment.
            """]);
        var records = files.Write("a.jsonl", Day("A").Heartbeats("A", 200, 220).Records("in", (_, frame) => frame));
        var gun = (await ReportLog.JsonAsync("--records", records, "--pipeline", pipeline))["guns"]![0]!;
        ((string)gun["station"]!, (double)gun["energyKwh"]!, (double)gun["minutes"]!["offline"]!).ShouldBe(("xA", 5, 0));
        gun = (await ReportLog.JsonAsync("--records", records, "--pipeline", pipeline, "--offline-after", "30min"))["guns"]![0]!;
        ((double)gun["minutes"]!["offline"]!).ShouldBe(80);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(""", "order": "estimated" """, true)]
    public void A_pipeline_supplies_the_order_of_its_topic(string order, bool isEstimated)
    {
        var pipeline = PipelineFiles.Valid($$"""{ "timeZone": "+08:00", "modules": {}, "topics": { "UP": { "source": "in", "ocpp": "availability" {{order}} } } }""");
        ReportViews.Of(pipeline, null)!.Pipeline(pipeline.TimeZone, null).HasEstimatedOrder("in").ShouldBe(isEstimated);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_kafka_topic_gives_the_same_report_as_its_log()
    {
        var hour = DateTime.UtcNow.AddHours(-5).Ticks / TimeSpan.TicksPerHour * TimeSpan.TicksPerHour;
        var path = files.Write("a.log", Day("A", new DateTime(hour, DateTimeKind.Utc)).Boot("B").Heartbeats("B", 10, 50).Lines);
        var (topic, brokers) = (fixture.NewTopic(2), fixture.Broker.BootstrapServers);
        var sent = await CommandRun.RunAsync("send", topic, path, "--bootstrap", brokers, "--pipeline", PipelineFiles.Default);
        sent.Code.ShouldBe(0, sent.Error);
        var report = await ReportLog.JsonAsync("--since", "30d", "--topic", topic, "--bootstrap", brokers);
        report["outages"]!.AsArray().Count.ShouldBe(2);
        ((string)report["warnings"]!.AsArray().ShouldHaveSingleItem()!).ShouldStartWith("no-recent-records");
        report["warnings"]!.AsArray().Clear();
        report.ToJsonString().ShouldBe((await ReportLog.JsonAsync("--records", path)).ToJsonString());
    }

    [Fact]
    public async Task The_csv_files_keep_ids_as_text()
    {
        string[] arguments = ["report", "--records", files.Write("a.log", Day("007", errorCode: "=1+1").Lines), "--out", files.PathOf("new/")];
        (await CommandRun.RunAsync(arguments)).Error.ShouldContain("would change the id 007");
        Directory.GetFiles(files.PathOf("new")).Length.ShouldBe(4);
        (await File.ReadAllLinesAsync(files.PathOf("new/guns.csv"))).ShouldBe([
            "station,gun,from,to,energy_kwh,sessions,attempts,failed_attempts,uptime,outage_minutes,available_minutes,occupied_minutes,faulted_minutes,"
            + "unavailable_minutes,offline_minutes,unknown_minutes,"
                + "adjusted_uptime,adjusted_outage_minutes,excluded_minutes,site",
            "\"007\",\"1\",2025-11-03T00:00:00.000Z,2025-11-03T02:00:00.000Z,5,1,1,0,0.75,30,60,30,30,0,0,0,0.75,30,0,",
        ]);
        (await File.ReadAllLinesAsync(files.PathOf("new/outages.csv")))
            .ShouldBe([
                "station,gun,start,end,minutes,cause,error_codes,causes",
                "\"007\",\"1\",2025-11-03T01:30:00.000Z,,30,\"faulted\",\"'=1+1\",\"faulted\"",
            ]);
        (await File.ReadAllLinesAsync(files.PathOf("new/sessions.csv")))[1]
            .ShouldBe("\"007\",\"1\",\"1\",2025-11-03T00:10:00.000Z,2025-11-03T00:40:00.000Z,5,,\"Local\",,");

        await CommandRun.RunAsync([.. arguments, "--spreadsheet"]);
        (await File.ReadAllLinesAsync(files.PathOf("new/guns.csv")))[1].ShouldStartWith("\"=\"\"007\"\"\",");
    }

    [Fact]
    public async Task The_page_lists_the_worst_charger_first_escapes_text_and_shows_the_warnings()
    {
        var log = Day("Z<b>", errorCode: "<script>").Boot("A").Heartbeats("A", 10, 120);
        var path = files.Write("a.log", log.Lines.Append("Stopping the server").Append($"{log.Time(120)} INFO A: receive message [2,\"x\",\"Meter"));
        var run = await CommandRun.RunAsync("report", "--records", path, "--out", files.PathOf("r.html"));
        (run.Code, run.Output).ShouldBe((0, ""), run.Error);
        var page = await File.ReadAllTextAsync(files.PathOf("r.html"));
        page.ShouldMatch(@"(?s)>Z&lt;b&gt;</th>.*class=""faulted"" d=""M750 0H1000"".*>A</th>.*<td>&lt;script&gt;</td>");
        page.ShouldNotMatch("<script|Z<b>|src=|https?:");
        page.ShouldContain("skipped-lines: Lines without an OCPP frame were skipped: 1.");
        page.ShouldMatch(@"Rejected messages: 1, first at \S+a\.log:\d+");
    }

    [Theory]
    [InlineData("a.log", "", "is empty")]
    [InlineData("a.log", "The server has started.\nIt has stopped.", "has no line with an OCPP frame")]
    [InlineData("a.jsonl", """{"stationId": "S1", "power": 3}""", "has no OCPP messages")]
    [InlineData("a.csv", "station,time,kwh\nS1,2025-11-03 08:00,5", "does not support tables of meter readings")]
    [InlineData("a.log", """2025-11-03T08:00:00Z INFO A: send [2,"1","Reset",{"type":"Soft"}]""", "has no valid OCPP message of a charger")]
    public async Task A_file_without_chargers_is_an_error_and_leaves_no_output(string name, string content, string message)
    {
        var run = await CommandRun.RunAsync("report", "--records", files.Write(name, [content]), "--out", files.PathOf("new/"));
        (run.Code, run.Output).ShouldBe((2, ""), run.Error);
        run.Error.ShouldContain(message);
        Directory.Exists(files.PathOf("new")).ShouldBeFalse();
    }

    [Theory]
    [InlineData("--out r.pdf", "must end with .html")]
    [InlineData("--out @", "is also the input")]
    [InlineData("--spreadsheet", "applies only to CSV files")]
    [InlineData("--target 0.97", "must be a percentage")]
    [InlineData("--cost price", "is an OCPP log")]
    [InlineData("--offline-after 15", "must be a duration")]
    [InlineData("--since 2025-12-01", "which is before --since")]
    [InlineData("--until 2025-01-01", "in the requested time")]
    public async Task A_wrong_option_is_an_error(string options, string message)
    {
        var path = files.Write("log.html", Day("A").Lines);
        var run = await CommandRun.RunAsync(["report", "--records", path, .. options.Split(' ').Select(word => word == "@" ? path : word)]);
        run.Code.ShouldBe(2, run.Error);
        run.Error.ShouldContain(message);
    }

    private static ReportLog Day(string charger, DateTime? start = null, string errorCode = "OverVoltage") => new ReportLog(start).Boot(charger)
        .Heartbeats(charger, 10, 120).Start(charger, 10, 1, 1_000).Stop(charger, 40, 1, 6_000).Status(charger, 90, "Faulted", errorCode);
}
