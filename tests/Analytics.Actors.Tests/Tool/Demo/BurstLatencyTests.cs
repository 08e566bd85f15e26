using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests how the demo divides latencies between steady traffic and bursts.</summary>
[Trait("Suite", "tools")]
public sealed class BurstLatencyTests
{
    [Theory]
    [InlineData(999, false)]
    [InlineData(1_000, true)]
    [InlineData(1_500, true)]
    [InlineData(1_501, false)]
    public void The_start_of_a_latency_decides(long fromMs, bool isBurst)
    {
        var latency = new BurstLatency();
        latency.AddPeriod(1_000, 1_500);
        latency.Add(fromMs, fromMs + 700);
        (latency.Steady.Max, latency.Burst.Max).ShouldBe(isBurst ? (0, 700) : (700, 0));
    }

    [Fact]
    public void Any_order_of_uploads_gives_the_division_by_the_definition()
    {
        for (var round = 0; round < 200; round++)
        {
            var random = TestSeed.Random(round);
            var uploads = Enumerable.Range(0, random.Next(80))
                .Select(_ => (FromMs: random.Next(1_000), LatencyMs: random.Next(60), IsBurst: random.Next(5) == 0)).ToList();
            var latency = new BurstLatency();
            foreach (var (fromMs, latencyMs, isBurst) in uploads)
            {
                latency.Add(fromMs, fromMs + latencyMs);
                if (isBurst) latency.AddPeriod(fromMs, fromMs + latencyMs);
            }

            var (steady, burst) = (new LatencyHistogram(), new LatencyHistogram());
            foreach (var upload in uploads) (IsInBurst(upload.FromMs) ? burst : steady).Add(upload.LatencyMs);
            Figures(latency.Steady).ShouldBe(Figures(steady), $"round {round}");
            Figures(latency.Burst).ShouldBe(Figures(burst), $"round {round}");
            latency.BurstMs.ShouldBe(Enumerable.Range(0, 1_060).Count(ms => IsInBurst(ms + 0.5)), $"round {round}");

            bool IsInBurst(double ms) => uploads.Exists(other => other.IsBurst && other.FromMs <= ms && ms <= other.FromMs + other.LatencyMs);
        }
    }

    [Fact]
    public void Eviction_keeps_the_figures_and_the_period_in_progress()
    {
        var latency = new BurstLatency();
        latency.AddPeriod(0, 100);
        latency.Add(200, 210);
        latency.AddPeriod(900, 1_100);
        latency.Add(1_200, 1_230);
        latency.EvictBefore(1_000);
        latency.Add(1_050, 1_070);
        latency.AddPeriod(1_150, 1_250);
        (latency.Steady.Count, latency.Steady.Max, latency.Burst.Count, latency.Burst.Max, latency.BurstMs).ShouldBe((1, 10, 2, 30, 400));
    }

    [Fact]
    public void The_initial_data_and_every_round_of_all_stations_are_bursts()
    {
        const long StartMs = 1_763_000_000_000;
        var fleet = new StationFleet(new FleetOptions { StartMs = StartMs, Stations = 20, RecordsPerSecond = 20 });
        var records = fleet.Next(StartMs + 70_000).ToLookup(record => record.Expectation.IsBurst);

        records[true].ShouldAllBe(record => record.Expectation.Bad == null);
        records[false].Where(record => record.Expectation.Bad is null).Select(record => record.Topic).Distinct().ShouldBe(
        [
            ScheduleTopics.CarOrder, ScheduleTopics.HostDcdc, ScheduleTopics.Storage, ScheduleTopics.HostAcdc, ScheduleTopics.Gun, ScheduleTopics.Pv,
            ScheduleTopics.Meter, ScheduleTopics.Error,
        ], ignoreOrder: true);
        records[true].Where(record => record.TimestampMs > StartMs + 10_000).Select(record => record.Topic).Distinct().ShouldBe(
            [ScheduleTopics.RealtimeData, ScheduleTopics.StationParam, ScheduleTopics.CarPrice, ScheduleTopics.Weather, ScheduleTopics.Calendar],
            ignoreOrder: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Records_that_wait_behind_a_slow_push_do_not_count_as_steady_traffic(bool timesOut)
    {
        var expected = FlawlessRun.OfFleet().Report();
        var run = FlawlessRun.OfFleet();
        var push = run.Acknowledgements.Last(sent => sent.Record.Topic == ScheduleTopics.RealtimeData && sent.Record.Expectation.IsBurst
            && sent.AckMs < run.Acknowledgements[^1].AckMs - 5_000);
        var pushId = $"{push.Record.Topic}:{push.Partition}:{push.Offset}";
        var slowMs = run.Pipeline.Modules.Values.Max(module => module.Batch.DeadlineMs);
        var ackMs = run.Acknowledgements.ToDictionary(sent => $"{sent.Record.Topic}:{sent.Partition}:{sent.Offset}", sent => sent.AckMs);
        for (var index = 0; index < run.Uploads.Count; index++)
        {
            var batch = DemoUpload.Read(run.Uploads[index].Value).Upload!.BatchId!;
            if (ackMs[batch] < push.AckMs || ackMs[batch] > push.AckMs + 1_000) continue;
            run.Uploads[index] = run.Uploads[index] with { ReadMs = push.AckMs + slowMs };
            if (timesOut && batch == pushId) run.Alter(index, MissFirstStation);
        }

        var report = run.Report();

        report.UploadFaults.ShouldBeEmpty();
        (report.LatencyDetailsMs.Deadline.Count > 0).ShouldBe(timesOut);
        report.LatencyDuringBurstsMs.Max.ShouldBeInRange(slowMs - 1_000, slowMs);
        report.LatencyBetweenBurstsMs.Max.ShouldBeLessThanOrEqualTo(expected.LatencyBetweenBurstsMs.Max);
        report.LatencyBetweenBurstsMs.Count.ShouldBeInRange(100, expected.LatencyBetweenBurstsMs.Count - 100);
        (report.LatencyBetweenBurstsMs.Count + report.LatencyDuringBurstsMs.Count).ShouldBe(report.LatencyDetailsMs.All().Count);
        (report.BurstSeconds - expected.BurstSeconds).ShouldBeInRange(slowMs / 1000.0 - 0.5, slowMs / 1000.0);

        static void MissFirstStation(JsonObject upload)
        {
            var stations = upload["stations"]!.AsArray();
            upload["missing"]!.AsArray().Add((string)stations[0]!["station_id"]!);
            stations.RemoveAt(0);
            upload["station_count"] = stations.Count;
        }
    }

    [Fact]
    public void Every_form_of_the_report_has_both_latencies()
    {
        var run = FlawlessRun.OfFleet();
        var report = run.Report();
        var (steady, burst) = (report.LatencyBetweenBurstsMs, report.LatencyDuringBurstsMs);
        Math.Min(steady.Count, burst.Count).ShouldBeGreaterThan(0);

        var text = report.ToText();
        text.ShouldContain($"steady traffic: {steady.Count:N0}, p50 {steady.P50} ms, p99 {steady.P99} ms, max {steady.Max} ms");
        text.ShouldContain($"during bursts ({report.BurstSeconds:N1} s): {burst.Count:N0}, p50 {burst.P50} ms, p99 {burst.P99} ms, max {burst.Max} ms");
        report.ToText(isBrief: true).ShouldContain($"steady p50 {steady.P50} ms, p99 {steady.P99} ms; bursts p50 {burst.P50} ms, p99 {burst.P99} ms");

        var json = JsonElement.Parse(report.ToJson());
        json.GetProperty("burst_seconds").GetDouble().ShouldBe(report.BurstSeconds);
        foreach (var (name, latency) in ((string, LatencyHistogram)[])[("latency_between_bursts_ms", steady), ("latency_during_bursts_ms", burst)])
        {
            json.GetProperty(name).EnumerateObject().Select(field => (field.Name, field.Value.GetInt64()))
                .ShouldBe([("count", latency.Count), ("p50", latency.P50), ("p99", latency.P99), ("max", latency.Max)]);
        }

        var progress = run.Ledger.Progress();
        (progress.BetweenBursts, progress.DuringBursts).ShouldBe((LatencyReport.Of(steady), LatencyReport.Of(burst)));
        (report with { LatencyBetweenBurstsMs = new() }).ToText().ShouldContain("steady traffic: no uploads");
    }

    private static long[] Figures(LatencyHistogram latency) => [latency.Count, .. Enumerable.Range(0, 21).Select(step => latency.Quantile(step / 20.0))];
}
