using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the durations and the revenue in the report of a table of sessions.</summary>
[Trait("Suite", "tools")]
public sealed class SessionRevenueTests : IDisposable
{
    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData("Cost", "3.5|4|-1", 6.5, null)]
    [InlineData("Fee", "$3.50|$1,200.25|$0", 1203.75, null)]
    [InlineData("Kosten", "3,50 €|4,00 €|1,00 €", 8.5, null)]
    [InlineData("Price per kWh;Total price", "0.4;3|0.4;4|0.5;5", 12.0, null)]
    [InlineData("Energy cost;Idle fee;Total cost;VAT amount", "2;1;3;1|4;0;4;1|5;0;5;1", 12.0, null)]
    [InlineData("Cost;Currency", "3;EUR|4;EUR|0;USD", 7.0, null)]
    [InlineData("Cost", "3||5", 8.0, "no-cost: Sessions without an amount in \"Cost\": 1.")]
    [InlineData("Cost;Currency", "3;EUR|4;GBP|5;EUR", null, "mixed-currencies: The amounts are in EUR, GBP")]
    [InlineData("Cost", "$3|£4|$5", null, "mixed-currencies")]
    [InlineData("Price", "0.4|0.4|0.5", null, "uncertain: The report has no revenue")]
    [InlineData("Parking fee", "1|0|2", null, "uncertain: The report has no revenue")]
    [InlineData("Energy cost;Idle fee", "2;1|4;0|5;0", null, "uncertain: The report has no revenue")]
    [InlineData("Cost;Total idle fee", "3;1|4;0|5;0", null, "uncertain: The report has no revenue")]
    [InlineData("Price;Session fee", "3;1|4;1|5;1", null, "uncertain: The report has no revenue")]
    [InlineData("Total amount (incl. VAT);Transaction fee;Total refund amount", "3;1;0|4;1;0|5;1;1", 12.0, null)]
    [InlineData("Cost", "3 EUR|4 EUR|EUR 5", 12.0, null)]
    [InlineData("Cost;Currency code", "3;978|4;840|5;978", null, "mixed-currencies")]
    [InlineData("Cost per kWh;Cost center", "0.4;4711|0.4;4711|0.5;4712", null, null)]
    public async Task The_revenue_is_the_sum_of_a_column_that_is_certainly_the_cost(string columns, string cells, double? revenue, string? warning)
    {
        var report = await ReportLog.JsonAsync("--records", Table(columns, cells));
        var amounts = report["guns"]!.AsArray().Select(gun => (double?)gun!["revenue"]).ToList();
        (amounts.Contains(null) ? null : amounts.Sum()).ShouldBe(revenue);
        var warnings = report["warnings"]!.AsArray();
        if (warning is null) warnings.ShouldBeEmpty();
        else ((string)warnings.ShouldHaveSingleItem()!).ShouldStartWith(warning);
    }

    [Fact]
    public async Task The_summary_has_totals_and_durations_by_site_and_by_station()
    {
        var sites = files.Write("sites.csv", ["station,site", "S1,north", "S2,north"]);
        var run = await CommandRun.RunAsync("report", "--records", Table("Price", "3|4|5"), "--cost", "price", "--sites", sites);
        run.Output.ShouldMatch(@"\nnorth +2 +3 +30\.0 +5\.0 +1h40m +12\.00\n");
        run.Output.ShouldMatch(@"\nS1 +- +2 +21\.0 +3\.0 +1h30m +7\.00\n");
        run.Error.ShouldContain("--cost     \"Price\"");
        (await CommandRun.RunAsync("report", "--records", Table("Cost", "3|4|5"), "--cost", "none")).Output.ShouldNotContain("REVENUE");
        (await CommandRun.RunAsync("report", "--records", Table("Cost", "3|4|5"), "--cost", "station")).Error.ShouldContain("has no amounts");
    }

    [Fact]
    public async Task The_notes_about_options_come_last()
    {
        var run = await CommandRun.RunAsync("report", "--records", Table("Cost", "3|4|5"), "--out", files.PathOf("r.html"));
        run.Error.ShouldMatch("(?s)^2 stations.*Wrote .*--station");
        (await File.ReadAllTextAsync(files.PathOf("r.html"))).Split("<h2")[^1].ShouldContain("--station");
    }

    private string Table(string columns, string cells)
    {
        string[] sessions =
            ["S1;2025-11-03 08:00;2025-11-03 09:00;10", "S1;2025-11-03 12:00;2025-11-03 14:00;11", "S2;2025-11-04 08:00;2025-11-04 10:00;9"];
        return files.Write("a.csv", sessions.Zip(cells.Split('|'), (row, more) => $"{row};{more}").Prepend($"Station;Start;End;Energy (kWh);{columns}"));
    }
}
