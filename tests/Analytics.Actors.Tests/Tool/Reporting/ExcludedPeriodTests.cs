using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Cli.Authoring;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>
/// Tests how a report reads and shows the two fleet tables. A/1, A/2 and 7/1 are down from 09:00 to 12:00. In the tables, | ends a row, and @ stands for
/// a date.
/// </summary>
[Trait("Suite", "tools")]
public sealed class ExcludedPeriodTests : IDisposable
{
    private const string Pipeline = """ "topics": { "UP": { "source": "frames", "ocpp": "availability" } }, "modules": {} """;

    private readonly LogFiles files = new();

    private string History => Csv("history.csv", "charger,connector,time,status" + string.Concat(
        from change in (string[])["08:00,Available", "09:00,Faulted", "12:00,Available", "16:00,Charging"]
        from gun in (string[])["7,1", "A,1", "A,2"]
        select $"|{gun},@{change}"));

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("from,until,charger,port|@09:00,@12:00,A,2", "0 0 180")]
    [InlineData("from,until,charger,evse|@09:00,@12:00,A,02", "0 0 180")]
    [InlineData("from,until,Charge Point,Connector ID|@09:00,@12:00,A,2.0|@09:00,@10:00,A,NaN", "0 60 180")]
    [InlineData("from,until,charger|@09:00,NaT,7.0", "180 0 0")]
    [InlineData("from,until,location,charger id|@09:00,@10:00,A,|@09:00,@11:00,,7", "120 60 60")]
    [InlineData("from,from time,until,until time,charger|2025-06-16,22:00,2025-06-17,09:30,7", "30 0 0")]
    [InlineData("Start date,Start time,End date,End time,charger|17.06.2025,09.15,17.06.2025,10.00,7", "45 0 0")]
    [InlineData("from,time,until,Time,charger|2025-06-17,09:15,2025-06-17,10:00,7", "45 0 0")]
    [InlineData("start_time,end_time,charger,ticket|@09:00,@09:20,7,T1", "20 0 0")]
    public async Task Columns_and_numbers_are_read_as_people_write_them(string table, string minutes)
    {
        var report = await ReportLog.JsonAsync("--records", History, "--excluded", Csv("t.csv", table));
        (Excluded(report), Warnings(report)).ShouldBe((minutes, ""));
    }

    [Theory]
    [InlineData("excluded", "from,until,charger,approved|@09:00,@12:00,A,no", "ignored-column", "approved")]
    [InlineData("excluded", "from,until,charger,evse,connector|@09:00,@12:00,A,1,2", "ignored-column", "evse")]
    [InlineData("excluded", "from,until,charger,location|@09:00,@12:00,A,Main Street", "ignored-column", "location")]
    [InlineData("excluded", "from,until,charger,evses|@09:00,@12:00,A,2", "ignored-column", "evses")]
    [InlineData("excluded", "from,until,site,device|@09:00,@12:00,A,modem", "ignored-column", "device")]
    [InlineData("excluded", "from,until,time,charger|@09:00,@12:00,03:00,A", "ignored-column", "time")]
    [InlineData("chargers", "charger,site,End date|A,north,2025-06-01|7,north,", "ignored-column", "End date")]
    [InlineData("excluded", "from,until|@09:00,2025-10-26 02:30", "uncertain-zone", "t.csv:2")]
    [InlineData("chargers", "charger,site,decommissioned|A,north,2025-06-17|7,north,", "ignored-column", "decommissioned")]
    [InlineData("chargers", "charger,site,state|A,north,retired|7,north,active", "ignored-column", "retired only by a date")]
    [InlineData("chargers", "charger,site,old id|A,north,B|7,north,", "ignored-column", "replaces")]
    [InlineData("chargers", "charger,connector,until|A,2,@10:00|7,1,", "ignored-column", "all connectors")]
    [InlineData("chargers", "charger,site|A,Mill Road|7,mill road", "site-spelling", "Mill Road")]
    public async Task A_cell_without_the_expected_effect_is_named_by_the_report_and_by_the_check_of_a_pipeline(string key, string table, string kind, string text)
    {
        var option = key == "excluded" ? "--excluded" : "--sites";
        var warnings = Warnings(await ReportLog.JsonAsync("--records", History, option, Csv("t.csv", table), "--time-zone", "Europe/Berlin"));
        warnings.ShouldMatch($"^{kind}: .*{text}");
        Check($$""" "{{key}}": "t.csv" """).ShouldMatch($"{kind}: .*{text}");
    }

    [Fact]
    public async Task Two_spellings_of_a_label_raise_a_warning() => Warnings(await ReportLog.JsonAsync(
        "--records", History, "--sites", Csv("t.csv", "charger,vendor|A,ABB|7,Abb"), "--group-by", "vendor")).ShouldStartWith("label-spelling");

    [Theory]
    [InlineData("Chargers", "Excluded", "", "", null)]
    [InlineData("Sheet1", "Sheet2", "#sheet1", "#Sheet2", null)]
    [InlineData("Approved", "Rejected exclusions", "", "", "Name the sheet of each table")]
    [InlineData("Sheet1", "Sheet2", "", "", "Name the sheet of each table")]
    [InlineData("Sheet1", "Sheet2", "#Sheet1", "#Other", "has no sheet")]
    public async Task Each_table_has_its_own_sheet(string first, string second, string ofChargers, string ofPeriods, string? refusal)
    {
        var book = files.PathOf("fleet.xlsx");
        await File.WriteAllBytesAsync(book, TableSourceTests.Workbook(
            [["from", "until", "charger"], ["2025-06-17 09:00", "2025-06-17 10:00", "7"]],
            [["charger", "site", "from"], ["A", "north", "2025-01-01"], ["7", "north", "2025-01-01"]], first, second));
        var run = await CommandRun.RunAsync("report", "--records", History, "--sites", book + ofChargers, "--excluded", book + ofPeriods, "--json");
        var check = Check($$""" "chargers": "fleet.xlsx{{ofChargers}}", "excluded": "fleet.xlsx{{ofPeriods}}" """);
        if (refusal is null) (Excluded(JsonNode.Parse(run.Output)!), check.Contains("sheet", StringComparison.Ordinal)).ShouldBe(("60 0 0", false));
        else ((string[])[run.Error, check]).ShouldAllBe(text => text.Contains(refusal) && !text.Contains("--sheet"));
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("from,until|@09:00,N/A", "is not a time")]
    [InlineData("from,until|45825.4,", "day number of a spreadsheet")]
    [InlineData("from,until|@09:00,@10:00,A,B", "save the file with commas")]
    public async Task An_error_about_a_table_advises_no_option_of_the_records(string table, string message)
    {
        var run = await CommandRun.RunAsync("report", "--records", History, "--excluded", Csv("t.csv", table));
        run.Error.ShouldContain(message);
        run.Error.ShouldNotContain("--");
    }

    [Fact]
    public async Task Every_output_lists_the_periods_and_says_which_figures_are_adjusted()
    {
        var table = Csv("t.csv", "from,until,charger,comment|@10:00,@13:00,A,<b>grid</b>|@11:00,,,storm|2025-01-01,2025-01-02,A,earlier");
        var page = files.PathOf("report.html");
        var report = await ReportLog.JsonAsync("--records", History, "--excluded", table, "--out", page);
        report["excludedPeriods"]!.AsArray().Select(period => $"{period!["reason"]} {period["until"]} {period["guns"]} {period["excludedMinutes"]}")
            .ShouldBe(["<b>grid</b> 2025-06-17T13:00:00Z 2 240", "storm  3 180"]);
        report["outages"]!.AsArray().Select(outage => (int)outage!["excludedMinutes"]!).ShouldBe([60, 120, 120]);

        var html = await File.ReadAllTextAsync(page);
        // The adjusted uptime of the first half is 1 - 4/12, and the unadjusted one is 1 - 9/12.
        foreach (var text in (string[])["&lt;b&gt;grid&lt;/b&gt;", "t.csv:2", "Change in adjusted uptime<b>+33.34", "Outages (unadjusted)", "Of which excluded"])
            html.ShouldContain(text);
        html.ShouldContain("1 - (540 down - 300 excluded) / 1,440 counted minutes = 83.33%");
        (await CommandRun.RunAsync("report", "--records", History, "--excluded", table)).Output.ShouldMatch("all chargers +3h.* storm");
    }

    [Fact]
    public async Task Times_in_the_repeated_hour_are_shown_with_their_offset()
    {
        var history = Csv("t.csv", "charger,time,status|A,2025-10-26T00:00Z,Available|A,2025-10-26T00:15Z,Faulted|A,2025-10-26T01:15Z,Available");
        var page = files.PathOf("report.html");
        await ReportLog.JsonAsync("--records", history, "--time-zone", "Europe/Berlin", "--out", page);
        (await File.ReadAllTextAsync(page)).ShouldContain("<td>2025-10-26 02:15 +02:00</td><td>2025-10-26 02:15 +01:00</td>");
    }

    private static string Excluded(JsonNode report) => string.Join(' ', report["guns"]!.AsArray().Select(gun => gun!["excludedMinutes"]));

    private static string Warnings(JsonNode report) => string.Join('\n', report["warnings"]!.AsArray().Skip(1));

    private string Check(string fleet)
    {
        var pipeline = files.Write("pipeline.json", [$$"""{ "timeZone": "Europe/Berlin", "fleet": { {{fleet}} }, {{Pipeline}} }"""]);
        using var output = new StringWriter();
        ConfigCheck.Run(pipeline, null, new Dictionary<string, string>(), json: false, output, output);
        return output.ToString();
    }

    private string Csv(string name, string rows) => files.Write(name, rows.Replace("@", "2025-06-17 ", StringComparison.Ordinal).Split('|'));
}
