using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Reporting;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests how <c>analytics report</c> shows the offline limits, the warnings and the unknown time behind an uptime.</summary>
[Trait("Suite", "tools")]
public sealed class UptimeBasisTests : IDisposable
{
    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task Each_format_has_the_limit_its_source_and_the_warnings_of_each_charger()
    {
        var log = new ReportLog().Boot("A").Heartbeats("A", 10, 600).Boot("B").Heartbeats("B", 30, 600, 30).Status("C", 0, "Available");
        var path = files.Write("a.log", log.Lines);
        (await ChargersAsync(path, "--out", files.PathOf("r.html")))
            .ShouldBe(["A 22 announced", "B 66 observed heartbeat-interval", "C 3168 default heartbeat-interval"]);
        (await File.ReadAllTextAsync(files.PathOf("r.html")))
            .ShouldMatch(""">B</th>.*>1h06m, observed <a href="#warnings">heartbeat-interval</a></td>""");
        (await CommandRun.RunAsync("report", "--records", path)).Output
            .ShouldMatch(@"\n2d04h +default +heartbeat-interval +C\n1h06m +observed +heartbeat-interval +B\n22m00s +announced +- +A\n");
        (await ChargersAsync(path, "--offline-after", "2h")).ShouldBe(["A 120 setting", "B 120 setting", "C 120 setting"]);
    }

    [Theory]
    [InlineData(1_380, true)]
    [InlineData(1_560, false)]
    public async Task A_warning_counts_for_the_day_after_it(int sinceMinute, bool isShown)
    {
        var log = new ReportLog().Boot("A", 60).Heartbeats("A", 60, 1_800, 60).Status("A", 5, "Faulted")
            .Call("A", 10, "StartTransaction", new { connectorId = 1, idTag = "A", meterStart = 0, timestamp = new ReportLog().Time(10) },
                new { transactionId = 1, idTagInfo = new { status = "Accepted" } })
            .Reading("A", 20, 1, 2_000).Stop("A", 40, 1, 5_000);
        var report = await ReportLog.JsonAsync("--records", files.Write("a.log", log.Lines), "--since", log.Time(sinceMinute));
        foreach (var warnings in new[] { report["chargers"]![0]!["warnings"]!, report["warnings"]! })
            warnings.ToJsonString().Contains("charging-while-down", StringComparison.Ordinal).ShouldBe(isShown);
    }

    [Fact]
    public async Task A_mostly_unknown_gun_gets_no_plain_percentage()
    {
        var path = files.Write("a.log", new ReportLog().Heartbeats("A", 0, 600).Status("A", 400, "Available").Lines);
        var gun = (await ReportLog.JsonAsync("--records", path, "--out", files.PathOf("r.html")))["guns"]![0]!;
        ((double)gun["uptime"]!, (bool)gun["mostlyUnknown"]!).ShouldBe((1, true));
        (await File.ReadAllTextAsync(files.PathOf("r.html"))).ShouldContain(">1</td><td class=\"uptime\">100.00% (mostly unknown)</td>");
        (await CommandRun.RunAsync("report", "--records", path)).Output.ShouldMatch(@"\nA +100\.00% \(mostly unknown\) ");
    }

    [Theory]
    [InlineData(0, 2, "all 200")]
    [InlineData(1, 3, "CP0, CP1, CP10 and 196 more")]
    [InlineData(50, 12, "Pass --json for the other 190 chargers.")]
    public void The_limits_of_a_large_fleet_take_few_lines(int differing, int lineCount, string end)
    {
        var chargers = Enumerable.Range(0, 200)
            .Select(index => ($"CP{index}", 60_000L * Math.Max(1, index + differing - 198), "observed", ""));
        var table = OfflineLimitTable.Render(["limit", "source", "warnings", "chargers"], chargers);
        table.Split('\n').Length.ShouldBe(lineCount);
        table.ShouldEndWith(end);
    }

    private static async Task<IEnumerable<string>> ChargersAsync(string path, params string[] more) =>
        (await ReportLog.JsonAsync(["--records", path, .. more]))["chargers"]!.AsArray().Select(charger =>
            $"{charger!["station"]} {charger["offlineAfterMinutes"]} {charger["offlineAfterSource"]} "
            + string.Join(' ', charger["warnings"]!.AsArray())).Select(line => line.TrimEnd());
}
