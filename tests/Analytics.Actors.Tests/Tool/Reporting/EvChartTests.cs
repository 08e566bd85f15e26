using System.Diagnostics;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Follows the manual's steps from a report to the files for EV-ChART, which accepts no empty value in a row with data.</summary>
[Trait("Suite", "tools")]
public sealed class EvChartTests : IDisposable
{
    private const string PortColumns = "station,gun,station_id,port_id,network_provider";

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public async Task Sessions_without_errors_or_readings_and_a_short_outage_give_complete_rows()
    {
        var log = new ReportLog().Boot("A").Boot("B").Heartbeats("A", 10, 120).Heartbeats("B", 10, 120)
            .Start("A", 10, 1, 0).Stop("A", 40, 1, 5_126).Start("A", 50, 2, 5_126).Reading("A", 56, 2, 8_126).Stop("A", 62, 2, 8_126);
        foreach (var (status, timestamp) in new[] { ("Faulted", "2025-11-03T01:30:00.000Z"), ("Available", "2025-11-03T01:30:00.120Z") })
            log.Call("A", 90.02, "StatusNotification", new { connectorId = 1, status, errorCode = "NoError", timestamp });

        var (code, error) = await ConvertAsync(files.Write("a.log", log.Lines), "A,1,S,a,n", "B,1,S,b,n");

        code.ShouldBe(0, error);
        Rows(2).ShouldBe([
            "S,a,n,1,2025-11-03T00:10:00.000Z,2025-11-03T00:40:00.000Z,NoError,5.13,10.25,card",
            "S,a,n,2,2025-11-03T00:50:00.000Z,2025-11-03T01:02:00.000Z,NoError,3.00,30.00,card",
            "S,b,n,,,,,,,",
        ]);
        Rows(3).ShouldBe([
            "S,a,n,2025-11-03T00:00:00.000Z,2025-11-03T02:00:00.000Z,99.99,0,0", "S,b,n,2025-11-03T00:00:00.000Z,2025-11-03T02:00:00.000Z,100.00,0,0",
        ]);
        Rows(4).ShouldBe(["S,a,n,2025-11-03T01:30:00.000Z,0.01", "S,b,n,,"]);
        error.ShouldMatch("(?s)their mean power as power_kw: 1,.*requires twelve months");
    }

    [Fact]
    public async Task A_mostly_unknown_state_raises_a_warning()
    {
        var log = new ReportLog().Heartbeats("A", 0, 120).Status("A", 100, "Available");
        (await ConvertAsync(files.Write("a.log", log.Lines), "A,1,S,a,n")).Error.ShouldContain("mostly unknown: 1, first a.");
    }

    [Fact]
    public async Task A_history_of_statuses_gives_no_module_of_sessions()
    {
        var (code, error) = await ConvertAsync(Repository.Input("exports", "03-steve-connector-status", "input.csv"), "CP1,1,S,a,n");
        code.ShouldBe(0, error);
        File.Exists(files.PathOf("out/module2.csv")).ShouldBeFalse();
        Rows(4).ShouldBe(["S,a,n,2025-06-17T10:30:00.000Z,30"]);
    }

    [Theory]
    [InlineData("A,1,S,a,n|A,2,S,a,n", "appears twice")]
    [InlineData("A,1,S,,n", "Fill in")]
    [InlineData("X,1,S,a,n", "names no connector of the report")]
    public async Task A_wrong_list_of_ports_is_refused(string ports, string message)
    {
        var (code, error) = await ConvertAsync(files.Write("a.log", new ReportLog().Boot("A").Heartbeats("A", 10, 20).Lines), ports.Split('|'));
        error.ShouldContain(message);
        code.ShouldBe(1);
    }

    private IEnumerable<string> Rows(int module) => File.ReadLines(files.PathOf($"out/module{module}.csv")).Skip(1);

    private async Task<(int Code, string Error)> ConvertAsync(string records, params string[] ports)
    {
        var folder = files.PathOf("report/");
        var report = await CommandRun.RunAsync("report", "--records", records, "--out", folder);
        report.Code.ShouldBe(0, report.Error);
        string[] arguments =
        [
            Path.Combine(Repository.Root, "docs", "samples", "ev_chart.py"), "--quarter", folder, "--year", folder,
            "--ports", files.Write("ports.csv", ports.Prepend(PortColumns)), "--payment-method", "card", "--out", files.PathOf("out"),
        ];
        using var python = Process.Start(new ProcessStartInfo("python3", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var error = await python.StandardError.ReadToEndAsync();
        await python.WaitForExitAsync();
        return (python.ExitCode, error);
    }
}
