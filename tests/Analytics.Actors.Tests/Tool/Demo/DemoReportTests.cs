using System.Text.Json;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

public class DemoReportTests
{
    [Fact]
    public void The_JSON_report_has_the_fields_of_the_contract()
    {
        var json = JsonDocument.Parse(FlawlessRun.OfFleet(stations: 10, seconds: 8).Report().ToJson()).RootElement;
        foreach (var name in (string[])
        [
            "records_in", "records_applied", "records_lost", "records_duplicated", "stations", "calls", "results", "batches_completed",
            "batches_timed_out", "uploads", "dead_letters", "seconds", "records_per_second",
        ])
            json.GetProperty(name).ValueKind.ShouldBe(JsonValueKind.Number, name);
        foreach (var name in (string[])["p50", "p99", "max"]) json.GetProperty("latency_ms").GetProperty(name).ValueKind.ShouldBe(JsonValueKind.Number, name);
        json.GetProperty("latency_ms").EnumerateObject().Count().ShouldBe(3);
        json.GetProperty("canary").GetString().ShouldBe("passed");
        json.GetProperty("verdict").GetString().ShouldBe("passed");
        json.GetProperty("seconds").GetDouble().ShouldBe(20);
        json.GetProperty("records_per_second").GetDouble().ShouldBe(Math.Round(json.GetProperty("records_in").GetInt64() / 20.0, 1));
        json.TryGetProperty("exit_code", out _).ShouldBeFalse();
    }

    [Fact]
    public void Steady_state_latency_is_reported_separately_from_the_warmup()
    {
        var run = FlawlessRun.OfFleet(stations: 10, seconds: 20);
        run.Ledger.SteadyFromMs = run.Acknowledgements[0].AckMs + 10_000;
        var report = run.Report();
        var latency = report.LatencyDetailsMs;
        latency.Steady.Count.ShouldBeInRange(1, latency.All().Count - 1);
        report.LatencySteadyMs.ShouldBe(LatencyReport.Of(latency.Steady));
        (latency.Steady.Count + latency.WarmUp.Count).ShouldBe(latency.All().Count);
        foreach (var text in (string[])[report.ToText(), report.ToText(isBrief: true)])
        {
            text.ShouldContain($"latency       p50 {latency.Steady.P50} ms, p99 {latency.Steady.P99} ms, max {latency.Steady.Max} ms");
            text.ShouldContain($"warm-up       p50 {latency.WarmUp.P50} ms, p99 {latency.WarmUp.P99} ms, max {latency.WarmUp.Max} ms");
        }

        JsonDocument.Parse(report.ToJson()).RootElement.GetProperty("latency_steady_ms").EnumerateObject().Select(field => field.Name)
            .ShouldBe(["p50", "p99", "max"]);
        (report with { LatencyDetailsMs = new() }).ToText().ShouldContain("no uploads after the warm-up");
    }

    [Fact]
    public void The_text_report_names_the_failed_check()
    {
        var run = FlawlessRun.OfFleet(stations: 10, seconds: 8);
        run.DeadLetters.RemoveAt(0);
        var text = run.Report().ToText();
        text.ShouldContain("FAILED the dead letters match the invalid records: ");
        text.ShouldContain("ok     every station event was applied exactly once");
        text.TrimEnd().ShouldEndWith("failed");

        var brief = run.Report().ToText(isBrief: true);
        brief.ShouldContain("FAILED the dead letters match the invalid records: ");
        brief.TrimEnd().ShouldEndWith("failed");
        brief.Split('\n').Length.ShouldBeLessThan(24);
    }

    [Fact]
    public void A_failed_check_of_the_demo_itself_sets_the_exit_code()
    {
        var report = FlawlessRun.OfFleet(stations: 10, seconds: 8).Report();
        (report with { Checks = [.. report.Checks, new LedgerCheck("the drain ended", false, "after 30 s")] }).ExitCode.ShouldBe(1);
    }

    [Fact]
    public void Quantiles_are_those_of_the_sorted_latencies()
    {
        var latency = new LatencyHistogram();
        latency.Quantile(0.5).ShouldBe(0);
        for (var value = 1; value <= 200; value++) latency.Add(value);
        (latency.P50, latency.P99, latency.Quantile(1.0), latency.Max).ShouldBe((100L, 198L, 200L, 200L));
        var more = new LatencyHistogram();
        more.Add(-5);
        more.Add(latency);
        (more.Count, more.Quantile(0.0)).ShouldBe((201L, 0L));
    }
}
