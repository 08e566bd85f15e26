using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Workshop.Bench;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Node.Metrics;

/// <summary>Checks that the metrics that the host reports appear correctly in a scrape.</summary>
[Trait("Tier", "Component")]
public sealed partial class NodeMetricsTests(ITestOutputHelper output) : IDisposable
{
    private readonly NodeMetrics metrics = new();

    public void Dispose() => metrics.Dispose();

    [Theory]
    [InlineData("data_analysis_processed_total", "counter")]
    [InlineData("data_analysis_errors_total", "counter")]
    [InlineData("data_analysis_station_count", "gauge")]
    [InlineData("data_analysis_memory_usage", "gauge")]
    [InlineData("data_analysis_processing_seconds", "histogram")]
    [InlineData("batch_success_total", "counter")]
    [InlineData("batch_timeout_total", "counter")]
    [InlineData("batch_station_count", "histogram")]
    [InlineData("data_quality_availability_ratio", "histogram")]
    [InlineData("data_quality_missing_topics", "gauge")]
    public void The_metrics_of_the_contract_exist_from_the_start(string name, string type) =>
        Scrape().Families[name].Type.ShouldBe(type);

    [Fact]
    public void Counters_without_labels_begin_at_zero()
    {
        var scraped = Scrape();
        scraped.Value("data_analysis_processed_total").ShouldBe(0);
        scraped.Value("batch_success_total").ShouldBe(0);
        scraped.Value("batch_timeout_total").ShouldBe(0);
    }

    [Fact]
    public void Records_calls_and_errors_are_counted_by_their_labels()
    {
        metrics.RecordsApplied("PARAM", 3);
        metrics.RecordsApplied("PARAM", 4);
        metrics.RecordsApplied("WEATHER", 1);
        metrics.RecordsFetched("PARAM", 2);
        metrics.CallFinished("pv_prediction", 0.003, CallOutcomeKind.Result);
        metrics.CallFinished("pv_prediction", 0.2, CallOutcomeKind.Result);
        metrics.CallFinished("pv_prediction", 0.1, CallOutcomeKind.Nothing);
        metrics.CallFinished("pv_prediction", 0.1, CallOutcomeKind.Error);
        metrics.CallFinished("pv_prediction", 0.1, CallOutcomeKind.Error);
        metrics.CallFinished("SOH_model", 30, CallOutcomeKind.Timeout);
        metrics.InputTook(0.004);
        metrics.InputsProcessed("pv_prediction", CallOutcomeKind.Result);
        metrics.InputTook(0.3);
        metrics.InputsProcessed("pv_prediction", CallOutcomeKind.Result);
        metrics.InputTook(0.2);
        metrics.InputsProcessed("pv_prediction", CallOutcomeKind.Nothing);
        metrics.InputTook(1.5);
        metrics.InputsProcessed("pv_prediction", CallOutcomeKind.Error);
        metrics.InputTook(31);
        metrics.InputsProcessed("SOH_model", CallOutcomeKind.Timeout);
        metrics.DeadLettered("PARAM", "not_json");
        metrics.CheckpointFailed(CheckpointFailure.Fenced);

        var scraped = Scrape();
        scraped.Value("data_analysis_records_total", "topic", "PARAM").ShouldBe(7);
        scraped.Value("data_analysis_records_total", "topic", "WEATHER").ShouldBe(1);
        scraped.Value("data_analysis_fetched_records_total", "topic", "PARAM").ShouldBe(2);
        scraped.Value("data_analysis_processed_total").ShouldBe(5);
        scraped.Value("data_analysis_results_total", "module", "pv_prediction").ShouldBe(2);
        scraped.Value("data_analysis_processing_seconds_count").ShouldBe(5);
        scraped.Value("data_analysis_call_seconds_count", "module", "pv_prediction", "outcome", "result").ShouldBe(2);
        scraped.Value("data_analysis_call_seconds_sum", "module", "pv_prediction", "outcome", "result").ShouldBe(0.203, 1e-12);
        scraped.Value("data_analysis_call_seconds_count", "module", "pv_prediction", "outcome", "nothing").ShouldBe(1);
        scraped.Value("data_analysis_call_seconds_count", "module", "pv_prediction", "outcome", "error").ShouldBe(2, "each attempt is a call");
        scraped.Value("data_analysis_call_seconds_count", "module", "SOH_model", "outcome", "timeout").ShouldBe(1);
        scraped.Value("data_analysis_errors_total", "error_type", "call_error").ShouldBe(1);
        scraped.Value("data_analysis_errors_total", "error_type", "call_timeout").ShouldBe(1);
        scraped.Value("data_analysis_errors_total", "error_type", "dead_letter").ShouldBe(1);
        scraped.Value("data_analysis_errors_total", "error_type", "checkpoint").ShouldBe(1);
        scraped.Value("data_analysis_dead_letters_total", "topic", "PARAM", "reason", "not_json").ShouldBe(1);
        scraped.Value("data_analysis_checkpoint_failures_total", "outcome", "fenced").ShouldBe(1);
    }

    [Fact]
    public void Batches_quality_and_dependencies_are_counted()
    {
        metrics.BatchEnded("pv_prediction", timedOut: false, 1);
        metrics.BatchEnded("pv_prediction", timedOut: false, 120);
        metrics.BatchEnded("SOH_model", timedOut: false, 1_000_000);
        metrics.BatchEnded("SOH_model", timedOut: false, 0);
        metrics.BatchEnded("SOH_model", timedOut: true, 7);
        metrics.BatchEnded("SOH_model", timedOut: true, 0);
        metrics.BatchRevised();
        metrics.BatchRevised();
        metrics.BatchForgotten();
        metrics.BatchOutcomesLate(2);
        metrics.InputAssembled("pv_prediction", Quality(available: 1, missing: 3));
        metrics.InputAssembled("pv_prediction", Quality(available: 2, missing: 2));
        metrics.DependencySeen("station_guidance", "load_prediction", available: true);
        metrics.DependencySeen("station_guidance", "load_prediction", available: false);
        metrics.DependencySeen("station_guidance", "load_prediction", available: false);

        var scraped = Scrape();
        scraped.Value("batch_success_total").ShouldBe(3);
        scraped.Value("batch_timeout_total").ShouldBe(2);
        scraped.Value("batch_empty_total").ShouldBe(2);
        scraped.Value("batch_revisions_total").ShouldBe(2);
        scraped.Value("batch_forgotten_total").ShouldBe(1);
        scraped.Value("batch_late_answers_total").ShouldBe(2);
        scraped.Value("batch_station_count_bucket", "le", "1").ShouldBe(1, "a bound belongs to its bucket");
        scraped.Value("batch_station_count_bucket", "le", "100").ShouldBe(1);
        scraped.Value("batch_station_count_bucket", "le", "200").ShouldBe(2);
        scraped.Value("batch_station_count_bucket", "le", "10000").ShouldBe(2);
        scraped.Value("batch_station_count_bucket", "le", "+Inf").ShouldBe(3);
        scraped.Value("batch_station_count_sum").ShouldBe(1_000_121);
        scraped.Value("data_quality_availability_ratio_count").ShouldBe(2);
        scraped.Value("data_quality_availability_ratio_sum").ShouldBe(0.75);
        scraped.Value("data_quality_missing_topics", "module", "pv_prediction").ShouldBe(2, "the latest input counts");
        scraped.Value("data_analysis_dependency_inputs_total", "module", "station_guidance", "dependency", "load_prediction", "available", "true").ShouldBe(1);
        scraped.Value("data_analysis_dependency_inputs_total", "module", "station_guidance", "dependency", "load_prediction", "available", "false").ShouldBe(2);
    }

    [Fact]
    public void The_remaining_metrics_are_exported_under_their_names()
    {
        metrics.Produced("MODULE-OUTPUT-PV_PREDICTION", 0.004);
        metrics.CheckpointCommitted(0.02, 70_000, 16);
        metrics.LateItems("SCHEDULE-CAR-ORDER", 2);
        metrics.GapSkipped("PARAM", GapReason.Recreated, 500);
        metrics.PartitionStopped(new("PARAM", 3), "recreated");
        metrics.RecordsMissing("PARAM", 1);
        metrics.RecordMisplaced(new("METER", 1));
        metrics.RecordMisplaced(new("METER", 2));

        var scraped = Scrape();
        scraped.Value("data_analysis_produce_seconds_count", "topic", "MODULE-OUTPUT-PV_PREDICTION").ShouldBe(1);
        scraped.Value("data_analysis_checkpoint_seconds_sum").ShouldBe(0.02);
        scraped.Value("data_analysis_checkpoint_bytes_sum").ShouldBe(70_000);
        scraped.Value("data_analysis_checkpoint_shards_sum").ShouldBe(16);
        scraped.Value("data_analysis_late_items_total", "topic", "SCHEDULE-CAR-ORDER").ShouldBe(2);
        scraped.Value("data_analysis_gaps_total", "topic", "PARAM", "reason", "recreated").ShouldBe(1);
        scraped.Value("data_analysis_partition_stopped", "topic", "PARAM", "partition", "3").ShouldBe(1);
        scraped.Value("data_analysis_gap_records_total", "topic", "PARAM").ShouldBe(500);
        scraped.Value("data_analysis_missing_records_total", "topic", "PARAM").ShouldBe(1);
        scraped.Value("data_analysis_misrouted_total", "topic", "METER").ShouldBe(2);
        scraped.Value("data_analysis_memory_usage").ShouldBeInRange(1, 1_000_000, "megabytes");
        scraped.Value("process_cpu_seconds_total").ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Views_read_the_same_counts()
    {
        metrics.RecordsFetched("PARAM", 2);
        metrics.RecordsFetched("PARAM", 3);
        metrics.RecordsFetched("METER", 1);
        metrics.CallFinished("pv_prediction", 0.25, CallOutcomeKind.Result);
        metrics.CallFinished("pv_prediction", 0.5, CallOutcomeKind.Result);
        metrics.CallFinished("pv_prediction", 2, CallOutcomeKind.Error);
        metrics.DeadLettered("PARAM", "not_json");
        metrics.DeadLettered("METER", "not_json");
        metrics.BatchEnded("pv_prediction", timedOut: false, 3);
        metrics.BatchEnded("pv_prediction", timedOut: false, 0);
        metrics.BatchEnded("pv_prediction", timedOut: true, 1);
        metrics.Uploaded("RESULTS");
        metrics.RecordMisplaced(new("METER", 1));
        metrics.RecordsMissing("PARAM", 1);
        metrics.BatchRevised();
        metrics.BatchOutcomesLate(2);
        metrics.LateItems("ORDER", 4);
        metrics.CheckpointCommitted(0.5, 1_000, 4);
        metrics.CheckpointCommitted(0.25, 500, 1);
        metrics.Produced("RESULTS", 0.1);

        metrics.FetchedByTopic.ShouldBe(new Dictionary<string, long> { ["PARAM"] = 5, ["METER"] = 1 }, ignoreOrder: true);
        metrics.Calls.ShouldBe(
            new Dictionary<(string, string), long> { [("pv_prediction", "result")] = 2, [("pv_prediction", "error")] = 1 }, ignoreOrder: true);
        metrics.CallSecondsByModule["pv_prediction"].ShouldBe(2.75);
        metrics.DeadLettersByReason["not_json"].ShouldBe(2);
        metrics.BatchesByModule[("pv_prediction", false)].ShouldBe(2);
        (metrics.BatchesCompleted, metrics.BatchesTimedOut).ShouldBe((2, 1));
        metrics.UploadsByTopic["RESULTS"].ShouldBe(1);
        metrics.MisplacedByPartition[new("METER", 1)].ShouldBe(1);
        (metrics.Missing, metrics.Revisions, metrics.LateOutcomes, metrics.LateOrders, metrics.OutputsSent).ShouldBe((1, 1, 2, 4, 1));
        (metrics.Checkpoints, metrics.CheckpointBytes, metrics.CheckpointSeconds).ShouldBe((2, 1_500, 0.75));
    }

    [Fact]
    public void Returned_snapshots_do_not_change_when_counting_continues()
    {
        var before = (metrics.FetchedByTopic, metrics.UploadsByTopic, metrics.BatchesByModule, metrics.MisplacedByPartition);

        metrics.RecordsFetched("PARAM", 2);
        metrics.Uploaded("RESULTS");
        metrics.BatchEnded("pv_prediction", timedOut: false, 1);
        metrics.RecordMisplaced(new("METER", 1));

        new[] { before.FetchedByTopic.Count, before.UploadsByTopic.Count, before.BatchesByModule.Count, before.MisplacedByPartition.Count }
            .ShouldAllBe(count => count == 0);
    }

    [Fact]
    public void The_series_of_a_lost_shard_or_partition_are_removed()
    {
        ShardId kept = new(1), lost = new(2);
        foreach (var shard in new[] { kept, lost })
        {
            metrics.ShardOwned(shard, new Epoch(7 + shard.Value));
            metrics.Stations(shard, 10 * shard.Value);
            metrics.WindowCache(shard, "PARAM", 100);
            metrics.Lag("station-events", shard.Value, 5);
        }
        var both = Scrape();
        both.Value("data_analysis_station_count").ShouldBe(30);
        both.Value("data_analysis_window_cache_bytes", "topic", "PARAM").ShouldBe(200);
        both.Value("data_analysis_shard_epoch", "shard", "2").ShouldBe(9);

        metrics.ShardLost(lost);
        metrics.PartitionLost("station-events", 2);
        metrics.ShardOwned(kept, new Epoch(11));

        var one = Scrape();
        one.Value("data_analysis_station_count").ShouldBe(10);
        one.Value("data_analysis_window_cache_bytes", "topic", "PARAM").ShouldBe(100);
        one.Families["data_analysis_shard_owned"].Samples.ShouldHaveSingleItem().Labels["shard"].ShouldBe("1");
        one.Value("data_analysis_shard_epoch", "shard", "1").ShouldBe(11);
        one.Families["data_analysis_lag_records"].Samples.ShouldHaveSingleItem().Labels["partition"].ShouldBe("1");
    }

    [Fact]
    public void Labels_survive_quotes_backslashes_line_feeds_and_other_scripts()
    {
        var odd = "a\"b\\c\nd\\n,}{=充电站 🔋";
        metrics.RecordsApplied(odd, 1);
        metrics.RecordsApplied("", 2);
        var scraped = Scrape();
        scraped.Value("data_analysis_records_total", "topic", odd).ShouldBe(1);
        scraped.Value("data_analysis_records_total", "topic", "").ShouldBe(2);
    }

    [Fact]
    public void Numbers_of_any_size_are_written_without_loss()
    {
        using var meter = new Meter("odd numbers");
        using var text = new PrometheusText(meter);
        var gauge = meter.CreateGauge<double>("some_number", null, "back\\slash\nand line feed");
        foreach (var number in new[] { 0.1 + 0.2, -1e-300, 1e300, double.NaN, double.PositiveInfinity, double.NegativeInfinity, 9007199254740993 })
        {
            gauge.Record(number);
            var scraped = ExpositionFormat.Parse(text.Render());
            scraped.Value("some_number").ShouldBe(number);
            scraped.Families["some_number"].Help.ShouldBe("back\\slash\nand line feed");
        }
    }

    [Fact]
    public void A_name_that_is_invalid_in_Prometheus_is_rejected()
    {
        using var meter = new Meter("odd names");
        using var text = new PrometheusText(meter);
        Should.Throw<ArgumentException>(() => meter.CreateCounter<long>("dotted.name"));
        Should.Throw<ArgumentException>(() => meter.CreateHistogram<long>("no_buckets"));
    }

    [Fact]
    public void Two_nodes_in_one_process_have_separate_metrics()
    {
        using var other = new NodeMetrics();
        other.BatchEnded("pv_prediction", timedOut: true, 1);
        Scrape().Value("batch_timeout_total").ShouldBe(0);
    }

    [Fact]
    public async Task No_count_is_lost_when_many_threads_count_during_scrapes()
    {
        const int Threads = 4, Times = 20_000;
        var counting = Enumerable.Range(0, Threads).Select(thread => Task.Run(() =>
        {
            for (var i = 0; i < Times; i++)
            {
                metrics.RecordsApplied(i % 2 == 0 ? "A" : "B", 1);
                metrics.CallFinished("pv_prediction", 0.001 * (i % 7), CallOutcomeKind.Result);
                metrics.Lag("A", thread, i);
            }
        })).ToArray();
        do
        {
            Scrape();
        }
        while (!Task.WhenAll(counting).IsCompleted);
        await Task.WhenAll(counting);
        var scraped = Scrape();
        scraped.Value("data_analysis_records_total", "topic", "A").ShouldBe(Threads * Times / 2);
        scraped.Value("data_analysis_call_seconds_count", "module", "pv_prediction", "outcome", "result").ShouldBe(Threads * Times);
    }

    [Fact]
    public void Hot_paths_allocate_nothing_once_the_series_exist()
    {
        var quality = Quality(available: 2, missing: 1);
        void Work()
        {
            metrics.RecordsApplied("PARAM", 1);
            metrics.RecordsFetched("PARAM", 1);
            metrics.CallFinished("pv_prediction", 0.01, CallOutcomeKind.Result);
            metrics.InputTook(0.01);
            metrics.InputsProcessed("pv_prediction", CallOutcomeKind.Error);
            metrics.InputAssembled("pv_prediction", quality);
            metrics.DependencySeen("station_guidance", "load_prediction", true);
            metrics.Produced("PARAM", 0.01);
            metrics.Lag("PARAM", 3, 100);
            metrics.WindowCache(new ShardId(1), "PARAM", 100);
            metrics.BatchEnded("pv_prediction", timedOut: false, 12);
            metrics.Uploaded("MODULE-OUTPUT-PV_PREDICTION");
            metrics.CheckpointCommitted(0.01, 1000, 4);
        }

        // Even the smallest allocation in one of these calls would add up to 240,000 bytes.
        Allocation.Of(() =>
        {
            for (var i = 0; i < 10_000; i++) Work();
        }).ShouldBe(0);
    }

    [Fact]
    public void The_monitoring_page_names_only_metrics_that_exist()
    {
        var named = Named().Matches(File.ReadAllText(Path.Combine(Repository.Root, "docs/monitoring.md")))
            .Select(metric => metric.Groups[1].Value).ToList();
        named.Count.ShouldBeGreaterThan(5);
        named.Except(Scrape().Families.Keys).ShouldBeEmpty();
    }

    /// <summary>Validates the output with Prometheus' own linter. It may object only to one name, which the contract prescribes.</summary>
    [PromtoolFact]
    public void Promtool_accepts_the_text_and_objects_only_to_the_prescribed_name()
    {
        metrics.RecordsApplied("odd \" \\ \n topic", 1);
        metrics.CallFinished("pv_prediction", 0.2, CallOutcomeKind.Result);
        metrics.BatchEnded("pv_prediction", timedOut: false, 5);
        metrics.ShardOwned(new ShardId(1), new Epoch(3));
        using var promtool = Process.Start(
            new ProcessStartInfo("promtool", "check metrics") { RedirectStandardInput = true, RedirectStandardError = true, RedirectStandardOutput = true })!;
        promtool.StandardInput.Write(metrics.Text.Render());
        promtool.StandardInput.Close();
        var complaints = (promtool.StandardOutput.ReadToEnd() + promtool.StandardError.ReadToEnd()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        promtool.WaitForExit();
        foreach (var complaint in complaints) output.WriteLine(complaint);
        promtool.ExitCode.ShouldBeOneOf(0, 3);
        complaints.ShouldAllBe(complaint => complaint.StartsWith("data_analysis_station_count ", StringComparison.Ordinal));
    }

    private ExpositionFormat Scrape() => ExpositionFormat.Parse(metrics.Text.Render());

    private static DataQuality Quality(int available, int missing) => new()
    {
        AvailableTopics = [.. Enumerable.Range(0, available).Select(i => $"A{i}")],
        MissingTopics = [.. Enumerable.Range(0, missing).Select(i => $"M{i}")],
        FailedTopics = [],
        TotalTopics = available + missing,
        AgeSeconds = [],
        Overwritten = [],
    };

    [GeneratedRegex("`((?:data|batch)_[a-z_]+)`")]
    private static partial Regex Named();

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class PromtoolFactAttribute : FactAttribute
    {
        public PromtoolFactAttribute()
        {
            var installed = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
                .Any(folder => File.Exists(Path.Combine(folder, "promtool")));
            if (!installed) Skip = "promtool is not installed (on Debian and Ubuntu: package prometheus).";
        }
    }
}

/// <summary>Checks that the strict parser rejects invalid input. Otherwise the tests that use the parser would prove nothing.</summary>
[Trait("Tier", "Component")]
public sealed class ExpositionFormatTests
{
    private const string Head = "# HELP a_total Text.\n# TYPE a_total counter\n";
    private const string Histogram = "# HELP h Text.\n# TYPE h histogram\n";

    [Theory]
    [InlineData("a_total 1\n")]
    [InlineData("# TYPE a_total counter\na_total 1\n")]
    [InlineData("# HELP a_total Text.\na_total 1\n")]
    [InlineData(Head + "a_total 1")]
    [InlineData(Head + "a_total 1\r\n")]
    [InlineData(Head + "b_total 1\n")]
    [InlineData(Head + "a_total -1\n")]
    [InlineData(Head + "a_total 1,5\n")]
    [InlineData(Head + "a_total 1\na_total 2\n")]
    [InlineData(Head + "a_total{x=\"1\"} 1\na_total{x=\"1\"} 1\n")]
    [InlineData(Head + "a_total{x=\"1\",x=\"2\"} 1\n")]
    [InlineData(Head + "a_total{x=\"a\"b\"} 1\n")]
    [InlineData(Head + "a_total{x=\"a\\tb\"} 1\n")]
    [InlineData(Head + "a_total{x-y=\"a\"} 1\n")]
    [InlineData(Head + "a_total 1\n" + Head)]
    [InlineData(Histogram + "h_bucket{le=\"1\"} 2\nh_bucket{le=\"+Inf\"} 1\nh_sum 1\nh_count 1\n")]
    [InlineData(Histogram + "h_bucket{le=\"1\"} 1\nh_bucket{le=\"+Inf\"} 2\nh_sum 1\nh_count 3\n")]
    [InlineData(Histogram + "h_bucket{le=\"1\"} 1\nh_sum 1\nh_count 1\n")]
    [InlineData(Histogram + "h_bucket{le=\"2\"} 1\nh_bucket{le=\"1\"} 1\nh_bucket{le=\"+Inf\"} 1\nh_sum 1\nh_count 1\n")]
    public void Invalid_text_is_rejected(string text) => Should.Throw<FormatException>(() => ExpositionFormat.Parse(text));

    [Fact]
    public void Valid_text_is_parsed() =>
        ExpositionFormat.Parse(Head + "a_total{x=\"a\\\"b\",y=\"\"} 1.5e+3\n").Value("a_total", "x", "a\"b", "y", "").ShouldBe(1500);
}
