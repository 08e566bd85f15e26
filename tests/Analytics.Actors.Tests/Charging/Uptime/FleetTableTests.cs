using System.Text.Json.Nodes;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tests.Tool.Reporting;
using Analytics.Actors.Tool.Authoring;

namespace Analytics.Actors.Tests.Charging.Uptime;

/// <summary>Tests the table of chargers and the table of excluded periods in a report and in a pipeline.</summary>
[Trait("Tier", "Component")]
public sealed class FleetTableTests : IDisposable
{
    private const string Topics = """ "topics": { "UP": { "ocpp": "availability" } }, "modules": {} """;

    private readonly LogFiles files = new();

    [Theory]
    [InlineData("from,until,charger\n2025-11-03 01:00,2025-11-03 01:30,A")]
    [InlineData("Start;End;Charger;Ticket\n03.11.2025 01:00;03.11.2025 01:30;A;7\n13.11.2025 01:00;13.11.2025 02:00;A;8")]
    [InlineData("from\tuntil\tsite\n11/03/2025 1:00 AM\t11/03/2025 1:30 AM\tnorth\n11/13/2025 1:00 AM\t\tnorth")]
    [InlineData("from,until,charger,connector\n2025-11-03T02:00+01:00,2025-11-03T01:20Z,A,1\n2025-11-03 01:10,2025-11-03 01:30,A,")]
    public async Task An_excluded_period_raises_only_the_adjusted_uptime(string table)
    {
        var report = await ReportAsync("charger,site\nA,north\nB,south\nC,south", "--excluded", files.Write("excluded.csv", [table]));
        Figures(report["guns"]![0]!).ShouldBe((0.9, 0.95, 30));
        report["days"]![0]!["adjustedUptime"]!.ToString().ShouldBe(report["fleet"]!["adjustedUptime"]!.ToString());
        report["warnings"]!.AsArray().ShouldBeEmpty();
    }

    [Fact]
    public async Task Time_outside_the_dates_of_service_is_not_observed()
    {
        var report = await ReportAsync("charger,start,end\nA,2025-11-03 00:30,2025-11-03 01:30\nB,,2025-11-01\nC,2025-12-01,\nD,2025-12-01,");
        Figures(report["guns"]!.AsArray().ShouldHaveSingleItem()!).ShouldBe((0.5, 0.5, 0));
        ((string?)report["outages"]!.AsArray().ShouldHaveSingleItem()!["end"]).ShouldBe("2025-11-03T01:30:00Z");
        report["warnings"]!.AsArray().ShouldBeEmpty();
    }

    [Fact]
    public async Task The_time_between_two_ids_of_a_charger_is_an_outage_of_the_new_id()
    {
        var log = new ReportLog().Boot("OLD").Heartbeats("OLD", 10, 200).Status("NEW", 300, "Available").Heartbeats("NEW", 310, 1_000);
        var report = await ReportLog.JsonAsync(
            "--records", files.Write("a.log", log.Lines), "--sites", files.Write("chargers.csv", ["charger,replaces", "NEW,OLD"]));
        var gun = report["guns"]!.AsArray().ShouldHaveSingleItem()!;
        ((string?)gun["station"], Figures(gun)).ShouldBe(("NEW", (0.9, 0.9, 0)));
    }

    [Fact]
    public async Task Chargers_are_grouped_by_any_label()
    {
        const string Table = "charger,Vendor,firmware\nA,<b>Keba,1\nB,<b>Keba,2\nB,,2\nC,,2";
        var report = await ReportAsync(Table, "--group-by", "vendor", "--out", files.PathOf("report.html"));
        report["groups"]!.AsArray().Select(group => $"{group!["value"]} {group["uptime"]}").ShouldBe(["<b>Keba 0.95", " 1"]);
        File.ReadAllText(files.PathOf("report.html")).ShouldContain("<td>&lt;b&gt;Keba</td>");
        (await RunAsync("--sites", files.PathOf("chargers.csv"), "--group-by", "firmware")).Output.ShouldMatch(@"FIRMWARE +UPTIME.*\n1 +90.00%");
        (await RunAsync("--sites", files.PathOf("chargers.csv"), "--group-by", "model")).Error.ShouldContain("Its labels are: site, Vendor, firmware");
    }

    [Fact]
    public async Task A_row_that_matches_no_charger_raises_a_warning()
    {
        var report = await ReportAsync(
            "charger\nA\nB\nC\nZ", "--excluded", files.Write("excluded.csv", ["from,site,charger", "2025-11-03,,A", "2025-11-03,,A-*"]));
        string.Join('\n', report["warnings"]!.AsArray())
            .ShouldMatch(@"^unmatched-row: .*chargers.csv:5 \(Z\).*\nunmatched-row: .*: \S*excluded.csv:3\. ");
    }

    [Fact]
    public async Task A_new_id_without_a_message_raises_a_warning() =>
        $"{(await ReportAsync("charger,replaces\nTYPO,A"))["warnings"]![0]}".ShouldMatch(@"New ids without a message: \S*:2 \(TYPO\)");

    [Theory]
    [InlineData("excluded", "until,charger\n2025-11-03,A", ":1: The column \"from\" is missing")]
    [InlineData("excluded", "from,until\n2025-11-03,2025-11-04\nsoon,", ":3: The value \"soon\" of \"from\" is not a time")]
    [InlineData("excluded", "from,until\n2025-11-03,2025-11-03", ":2: The end 2025-11-03")]
    [InlineData("excluded", "from,until\n45964,", ":2: \"45964\" is not a time")]
    [InlineData("excluded", "from,until\n03/11/2025,04/11/2025", ":2: the date \"03/11/2025\" is ambiguous")]
    [InlineData("excluded", "from,until,charger\n,2025-11-03,A", ":2: The period has no start")]
    [InlineData("excluded", "from,connector\n2025-11-03,2", ":2: The connector \"2\" would match")]
    [InlineData("excluded", "from,until,chager\n2025-11-03,,A", ":1: The column \"chager\" is unknown")]
    [InlineData("excluded", "from,until,site,charger a,charger b\n2025-11-03,,north,A,B", ":1: The column \"charger a\" is unknown")]
    [InlineData("excluded", "from,from time,until\n2025-11-03 08:00,09:00,", ":2: The time of day 09:00 needs a date")]
    [InlineData("chargers", "charger,replaces\nA,B\nB,A", ":2: The charger \"A\" replaces itself")]
    [InlineData("chargers", "charger,replaces\nA,X\nB,X", ":3: The charger \"X\" is already replaced in line 2")]
    [InlineData("chargers", "charger,until\nA,2025-11-03\nA,2025-11-04", ":3: The charger \"A\" has other dates")]
    [InlineData("chargers", "charger,site\n1.23457E+14,north", ":2: A spreadsheet has rounded the id")]
    public async Task A_bad_row_is_named_with_its_line(string key, string table, string message)
    {
        var file = files.Write("table.csv", [table]);
        var report = await RunAsync(key == "excluded" ? "--excluded" : "--sites", file);
        (report.Code, report.Error.Contains($"table.csv{message}", StringComparison.Ordinal)).ShouldBe((2, true), report.Error);
        var pipeline = files.Write("pipeline.json", [$$"""{ "fleet": { "{{key}}": "table.csv" }, {{Topics}} }"""]);
        (await CommandRun.RunAsync("report", "--records", Log(), "--pipeline", pipeline)).Error.ShouldContain($"table.csv{message}");
    }

    [Fact]
    public void An_embedded_node_reads_the_tables_as_csv()
    {
        var table = FleetFiles.ReadCsv(files.Write("a.csv", ["charger;site", "=\"007\";north"]));
        table.Cell(table.Rows.ShouldHaveSingleItem(), FleetTableReader.Charger).ShouldBe("007");
    }

    [Fact]
    public async Task Config_suggest_writes_the_key()
    {
        var pipeline = files.PathOf("pipeline.json");
        var table = files.Write("chargers.csv", ["charger,site,vendor", "A,north,x"]);
        var run = await CommandRun.RunAsync("config", "suggest", Log(), "--write", pipeline, "--sites", table);
        run.Code.ShouldBe(0, run.Error);
        File.ReadAllText(pipeline).ShouldContain("\"fleet\": { \"chargers\": \"chargers.csv\" }");
        ((string?)(await ReportLog.JsonAsync("--records", Log(), "--pipeline", pipeline))["sites"]![0]!["site"]).ShouldBe("north");
    }

    [Theory]
    [InlineData("""{"fleet": {}}""", """{"fleet": { "chargers": "a" }}""")]
    [InlineData("""{"fleet": {"excluded": "e"}}""", """{"fleet": { "chargers": "a","excluded": "e"}}""")]
    [InlineData("""{"x": {"fleet": 1}, "fleet": {"chargers": "old"}}""", """{"x": {"fleet": 1}, "fleet": {"chargers": "a"}}""")]
    public void The_key_is_added_to_an_existing_section(string before, string after) => FleetKey.Set(before, "a").ShouldBe(after);

    public void Dispose() => files.Dispose();

    private static (double, double, double) Figures(JsonNode gun) =>
        ((double)gun["uptime"]!, (double)gun["adjustedUptime"]!, (double)gun["excludedMinutes"]!);

    // A is faulted in the second of ten hours.
    private string Log()
    {
        var log = new ReportLog();
        foreach (var charger in new[] { "A", "B", "C" }) log.Boot(charger).Heartbeats(charger, 10, 600);
        return files.Write("fleet.log", log.Status("A", 60, "Faulted").Status("A", 120, "Available").Lines);
    }

    private Task<CommandRun> RunAsync(params string[] options) => CommandRun.RunAsync(["report", "--records", Log(), .. options]);

    private Task<JsonNode> ReportAsync(string chargers, params string[] options) =>
        ReportLog.JsonAsync(["--records", Log(), "--sites", files.Write("chargers.csv", [chargers]), .. options]);
}
