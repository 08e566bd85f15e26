using System.Text.Json.Nodes;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the target, the trend, the sites and the attempts of a report.</summary>
[Trait("Suite", "tools")]
public sealed class FleetQuestionTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>, IDisposable
{
    private const int Day = 1_440;
    private const string FromTopic = """{ "source": "SITES" }""";

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("", 0.97, 1)]
    [InlineData("--target 98.75", 0.9875, 1)]
    [InlineData("--target 98.751%", 0.98751, 2)]
    [InlineData("--target 50", 0.5, 0)]
    public async Task Connectors_below_the_target_are_counted(string options, double target, int below)
    {
        var report = await ReportLog.JsonAsync(["--records", Log(), .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        ((double)report["target"]!, (int)report["gunsBelowTarget"]!).ShouldBe((target, below));
    }

    [Fact]
    public void The_target_is_that_of_the_pipelines_rule()
    {
        foreach (var rule in new[] { UptimeRule.Nevi, UptimeRule.Uk })
            UptimePolicy.Of(PipelineFiles.Valid(Pipeline("frames", FromTopic, rule.Name))).Rule.ShouldBe(rule);
    }

    [Fact]
    public async Task Days_and_halves_divide_the_uptime_and_the_attempts()
    {
        var report = await ReportLog.JsonAsync("--records", Log());
        Rows(report["days"], "date", "uptime", "failedAttempts")
            .ShouldBe(["2025-11-03 0.983333 0", "2025-11-04 1 0", "2025-11-05 0.666666 1", "2025-11-06 1 0"]);
        Rows(report["halves"], "from", "uptime", "failedAttempts")
            .ShouldBe(["2025-11-03T00:00:00Z 0.991666 0", "2025-11-05T00:00:00Z 0.833333 1"]);
        var shifted = await ReportLog.JsonAsync("--records", Log(), "--time-zone", "-12:00");
        Rows(shifted["days"], "date", "uptime")[2..4].ShouldBe(["2025-11-04 0.833333", "2025-11-05 0.833333"]);
    }

    [Theory]
    [InlineData("charger,site\nA,north\nB,south\nC,north")]
    [InlineData("id,station\nA,north\nB,south\nC,north")]
    [InlineData("station,site\nA,north\nB,south\nC,north\nA,north")]
    [InlineData("Site Name;Address;Charge Point ID;Charger type\nnorth;x;A;AC\nsouth;y; B ;AC\nnorth;x;C;DC")]
    [InlineData("charger_name,site_owner,charger,site\nx,y,A,north\nx,y,B,south\nx,y,C,north")]
    [InlineData("station,city\nA,north\nB,south\nC,north")]
    [InlineData("OCPP 1.6 id,site\nA,north\nB,south\nC,north")]
    [InlineData("Standort\tLadepunkt\nnorth\tA\nsouth\tB\nnorth\tC")]
    public async Task Sites_come_from_a_table_and_the_worst_comes_first(string table)
    {
        var report = await ReportLog.JsonAsync("--records", Log(), "--sites", files.Write("sites.csv", [table]));
        ShouldHaveTheSites(report);
    }

    [Theory]
    [InlineData("CP1,north\nCP2,south", "begins with the entry \"CP1\"")]
    [InlineData("charger,site owner,site name\nA,x,north", "Cannot find the chargers and the sites")]
    [InlineData("a,b,c\nx,y,z", "Cannot find the chargers and the sites")]
    [InlineData("charger,site\nA,north\nA,south", "sites.csv:3: The row assigns the charger \"A\" to \"south\", but line 2")]
    [InlineData("charger,site\n,north\n,south", "has no row with a charger")]
    public async Task A_wrong_table_of_sites_is_an_error(string table, string message)
    {
        var run = await CommandRun.RunAsync("report", "--records", Log(), "--sites", files.Write("sites.csv", [table]));
        run.Code.ShouldBe(2, run.Error);
        run.Error.ShouldContain(message);
    }

    [Fact]
    public async Task Chargers_without_a_site_form_a_group_and_raise_a_warning()
    {
        var report = await ReportLog.JsonAsync("--records", Log(), "--sites", files.Write("sites.csv", ["charger,site", "A,007"]));
        Rows(report["sites"], "site", "stations").ShouldBe([""" ["B","C"]""", """007 ["A"]"""]);
        ((string)report["warnings"]!.AsArray().ShouldHaveSingleItem()!).ShouldMatch("^no-site: .*sites.csv: 2, first B, C");
    }

    [Fact]
    public async Task Sites_come_from_the_pipelines_lookup()
    {
        var frames = Fleet().Records("frames", (_, frame) => frame).ToList();
        var inline = files.Write("inline.json", [Pipeline("frames", """{ "entries": { "A": "north", "B": "south", "C": "north" } }""")]);
        ShouldHaveTheSites(await ReportLog.JsonAsync("--records", files.Write("a.jsonl", frames), "--pipeline", inline));

        // The entries are much later than the frames, which must not make the chargers offline.
        var fromTopic = files.Write("topic.json", [Pipeline("frames", FromTopic)]);
        var both = files.Write("b.jsonl", frames.Concat(Entries("SITES")));
        ShouldHaveTheSites(await ReportLog.JsonAsync("--records", both, "--pipeline", fromTopic));

        var without = await ReportLog.JsonAsync("--records", files.PathOf("a.jsonl"), "--pipeline", fromTopic);
        without["sites"]!.AsArray().ShouldBeEmpty();
        ((string)without["warnings"]![0]!).ShouldEndWith("The input has no record of the topic SITES. Pass --sites FILE.");
    }

    [Fact]
    public async Task A_lookups_topic_is_read_from_kafka()
    {
        var (frames, sites, brokers) = (fixture.NewTopic(1), fixture.NewTopic(1), fixture.Broker.BootstrapServers);
        var pipeline = files.Write("pipeline.json", [Pipeline(frames, $$"""{ "source": "{{sites}}" }""")]);
        foreach (var (topic, lines) in new[] { (frames, Fleet().Records(frames, (_, frame) => frame)), (sites, Entries(sites)) })
        {
            var sent = await CommandRun.RunAsync("send", topic, files.Write($"{topic}.jsonl", lines), "--bootstrap", brokers, "--pipeline", pipeline);
            sent.Code.ShouldBe(0, sent.Error);
        }

        var report = await ReportLog.JsonAsync("--since", "2025-11-01", "--bootstrap", brokers, "--pipeline", pipeline);
        report["warnings"]!.AsArray().RemoveAll(warning => ((string)warning!).StartsWith("no-recent-records", StringComparison.Ordinal));
        ShouldHaveTheSites(report);
    }

    [Fact]
    public async Task The_file_of_attempts_has_the_final_outcome_of_each_attempt()
    {
        // The fault arrives after the attempt was reported as a success.
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 300).Start("A", 10, 1, 0).Stop("A", 40, 1, 5_000)
            .Start("A", 100, 2, 5_000)
            .Call("A", 130, "StopTransaction", new { transactionId = 2, meterStop = 7_000, timestamp = "2025-11-03T02:10:00Z" })
            .Status("A", 130.5, "Faulted", "GroundFailure")
            .Boot("=B").Heartbeats("=B", 10, 300).Status("=B", 50, "Preparing").Status("=B", 52, "Available");
        var records = files.Write("a.jsonl", log.Records("frames", (_, frame) => frame));
        (await CommandRun.RunAsync("report", "--records", records, "--out", files.PathOf("out/"))).Code.ShouldBe(0);
        (await File.ReadAllLinesAsync(files.PathOf("out/attempts.csv"))).ShouldBe([
            "station,gun,start,end,outcome,reason,energy_kwh,error_codes",
            "\"A\",\"1\",2025-11-03T00:10:00.000Z,2025-11-03T00:40:00.000Z,\"succeeded\",,5,",
            "\"'=B\",\"1\",2025-11-03T00:50:00.000Z,2025-11-03T00:52:00.000Z,\"failed\",\"no-transaction\",,",
            "\"A\",\"1\",2025-11-03T01:40:00.000Z,2025-11-03T02:10:00.000Z,\"failed\",\"fault\",2,\"GroundFailure\"",
        ]);
    }

    /// <summary>Four days of three chargers. A is down for 72 minutes on the first day, and B for the whole third day.</summary>
    internal static ReportLog Fleet(string a = "A", string b = "B", string c = "C", string errorCode = "GroundFailure")
    {
        var log = new ReportLog();
        foreach (var charger in new[] { a, b, c }) log.Boot(charger, 60).Heartbeats(charger, 60, 4 * Day, 60);
        return log.Status(a, 100, "Faulted", errorCode).Status(a, 172, "Available").Status(b, 2 * Day, "Unavailable").Status(b, 3 * Day, "Available")
            .Status(c, (2 * Day) + 5, "Preparing").Status(c, (2 * Day) + 8, "Available").Start(c, 30, 1, 0).Stop(c, 90, 1, 9_000);
    }

    private static IEnumerable<string> Entries(string topic) => new[] { ("A", "east"), ("A", "north"), ("B", "south"), ("C", "north") }
        .Select((entry, index) =>
            $$$"""{"topic":"{{{topic}}}","key":"{{{entry.Item1}}}","timestamp":{{{1_763_000_000_000 + index}}},"value":{"id":"{{{entry.Item1}}}","station":"{{{entry.Item2}}}"}}""");

    private static string Pipeline(string source, string lookup, string rule = "nevi") => $$"""
        { "timeZone": "Z", "lookups": { "sites": {{lookup}} },
          "topics": { "UP": { "source": "{{source}}", "ocpp": "availability", "station": { "lookup": "sites", "by": "charger" } } },
          "modules": { "reliability": { "topics": ["UP"], "settings": { "rule": "{{rule}}" } } } }
        """;

    private static void ShouldHaveTheSites(JsonNode report)
    {
        Rows(report["sites"], "site", "stations", "uptime", "gunsBelowTarget", "attempts")
            .ShouldBe(["""south ["B"] 0.75 1 0""", """north ["A","C"] 0.99375 0 2"""]);
        report["warnings"]!.AsArray().ShouldBeEmpty();
    }

    private static string[] Rows(JsonNode? list, params string[] fields) => [.. list!.AsArray()
        .Select(row => string.Join(' ', fields.Select(field => row![field] is JsonArray items ? items.ToJsonString() : $"{row[field]}")))];

    private string Log() => files.Write("a.log", Fleet().Lines);
}
