using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests;
using Confluent.Kafka;

namespace Analytics.Actors.Integration.Sites;

/// <summary>Tests <c>store switch-brokers</c> with real brokers and node processes.</summary>
[Collection(TwoKafkasTests.Name)]
public sealed class SwitchBrokersTests(TwoKafkas kafka)
{
    [RealKafkaFact, Trait(Tier.Trait, Tier.Gate)]
    public async Task A_node_waits_for_the_switch_and_then_resumes_after_the_last_copy_of_its_record()
    {
        using var job = new CountingJob { StepMs = 0 };
        await RunRoundsAndStopAsync(job, 6);
        job.Send(kafka.B, 3, 7);
        job.Send(kafka.B, 5, 8);

        var waiting = job.Start("b", job.Configure(kafka.B.Bootstrap));
        (await waiting.ProblemAsync("takes no shard")).ShouldContain("analytics store switch-brokers");
        (await job.TryAsync($"store switch-brokers --config {job.Configure(kafka.B.Bootstrap)}")).Text.ShouldContain("Nodes are still using");
        await waiting.EndAsync();
        (await job.SwitchAsync(kafka.B)).ShouldNotContain("Warning");
        var node = await job.Start("b", job.Configure(kafka.B.Bootstrap)).ReadyAsync();
        job.Send(kafka.B, 9, 9);

        (await job.ExpectAsync(1, 9, kafka.A, kafka.B)).Count.ShouldBe(9 * 40);
        await node.EndAsync();
        // Lag monitors compare the group's offsets with those of the brokers.
        using var lookup = new PositionLookup(new KafkaClientOptions { BootstrapServers = kafka.B.Bootstrap }, $"{job.Group}.router");
        (await lookup.CommittedAsync([new Core.TopicPartition(job.Topic, 0)])).Values.Single().ShouldBeInRange(8, 20);
    }

    [RealKafkaTheory, Trait(Suite.Trait, Suite.Faults)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Open_batches_end_whole_after_a_crash_with_shards_at_different_positions(bool usesTransactions)
    {
        using var job = new CountingJob { Store = await SharedPostgreSql.CreateDatabaseAsync(), Gateways = 2 };
        var exactlyOnce = $"kafka.exactlyOnce={(usesTransactions ? "true" : "false")}";
        await job.CreateTopicsAsync(kafka.A, kafka.B);
        var first = await job.Start("a1", job.Configure(kafka.A.Bootstrap), settings: exactlyOnce).ReadyAsync();
        var second = await job.Start("a2", job.Configure(kafka.A.Bootstrap), settings: exactlyOnce).ReadyAsync();
        await UntilCountAsync(job, "SELECT count(DISTINCT owner) FROM shard WHERE NOT released", 2);
        job.Send(kafka.A, 1, 3, usesTransactions);
        await job.ExpectAsync(1, 3, kafka.A);

        second.Process.Send(Signal.Stop);
        job.Send(kafka.A, 4, 8, usesTransactions);
        await UntilCountAsync(job, $"SELECT count(DISTINCT partition) FROM position WHERE next_offset >= {(usesTransactions ? 15 : 8)}", 2);
        await first.EndAsync(Signal.Kill);
        await second.EndAsync(Signal.Kill);
        job.Send(kafka.B, 2, 9);

        (await job.SwitchAsync(kafka.B)).ShouldNotContain("Warning");
        job.Start("b", job.Configure(kafka.B.Bootstrap), settings: exactlyOnce);
        var results = await job.ExpectAsync(1, 9, kafka.A, kafka.B);
        results.GroupBy(result => (result.Station, result.Round)).ShouldAllBe(same => same.DistinctBy(result => result.BatchId).Count() == 1);
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task Past_calls_the_history_and_set_positions_work_with_the_shifted_offsets()
    {
        using var job = new CountingJob();
        await RunRoundsAndStopAsync(job, 2);
        job.Send(kafka.B, 1, 4);
        await job.SwitchAsync(kafka.B);
        var config = job.Configure(kafka.B.Bootstrap);
        var node = await job.Start("b", config).ReadyAsync();
        var batchId = (await job.ExpectAsync(3, 4, kafka.B)).Single(result => result is { Station: "S0-0", Round: 4 }).BatchId;
        var connection = $"--config {config} --address {node.Address}";

        batchId.ShouldBe($"{job.Topic}:0:1000000000006");
        (await job.RunAsync($"modules try count --station S0-0 --at {batchId} {connection}")).ShouldContain("round: 4");
        await Wait.UntilAsync(
            async () => (await job.RunAsync($"recompute --module count --since 1h --out /dev/stdout {connection}")).Contains(batchId, StringComparison.Ordinal),
            Waiting.Timeout, () => "recomputed results have the live ids once the node has committed to its group");
        await Wait.UntilAsync(
            async () => (await node.GetAsync("/api/v1/stations/S0-0/history?module=count"))?.GetRawText().Contains(batchId, StringComparison.Ordinal) == true,
            Waiting.Timeout, () => "the history reads the new output topic");
        await Wait.UntilAsync(
            async () => (await node.GetAsync("/api/v1/sources"))!.Value.EnumerateArray().All(source => source.GetProperty("lag").GetRawText() is "0" or "null"),
            Waiting.Timeout, () => "there is no lag");

        await job.RunAsync($"positions set {job.Topic} --partition all --to earliest --address {node.Address}");
        await Wait.UntilAsync(
            async () => (await job.ResultsAsync(kafka.B)).Count(result => result.Round == 1) == 40, Waiting.Timeout, () => "all records are read again");
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_repeat_that_starts_at_a_duplicate_of_the_source_is_skipped_and_both_are_reported()
    {
        using var job = new CountingJob { Gateways = 1 };
        await RunRoundsAndStopAsync(job, 2);
        int[] source = [1, 2, 3, 4, 3, 5];
        int[] afterRestart = [3, 5, 6];
        foreach (var round in source.Concat(afterRestart)) job.Send(kafka.B, round, round);

        var report = await job.SwitchAsync(kafka.B);
        job.Start("b", job.Configure(kafka.B.Bootstrap));

        report.ShouldContain("have 2 repeated records");
        report.ShouldContain("do not skip: 1.");
        await Wait.UntilAsync(async () => (await job.ResultsAsync(kafka.B)).Any(result => result.Round == 6), Waiting.Timeout, () => "round 6 has results");
        (await job.ResultsAsync(kafka.B)).Where(result => result.Round == 6).ShouldAllBe(result => result.Count == 7);
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_switch_that_cannot_place_a_position_names_the_partition_and_changes_nothing()
    {
        using var job = new CountingJob();
        await RunRoundsAndStopAsync(job, 6);
        var config = job.Configure(kafka.B.Bootstrap);
        var before = await job.RunAsync($"store show --config {config}");
        using var admin = new KafkaAdmin(kafka.B.Bootstrap);

        await admin.DeleteAsync(job.Topic);
        await admin.CreateAsync($"a.{job.Topic}", 2);
        await RefusesAsync("", $"no topic {job.Topic}", "IdentityReplicationPolicy");
        await admin.CreateAsync(job.Topic, 1);
        await RefusesAsync("", "has 1 partitions on these brokers, but the store has read 2");
        await admin.GrowAsync(job.Topic, 2);
        job.Send(kafka.B, 1, 7);
        await RefusesAsync("--search-limit 5", $"{job.Topic}[0]", $"{job.Topic}[1]", "--resume-at");

        (await job.RunAsync($"store switch-brokers --dry-run --config {config} --search-limit 5 --resume-at 1min")).ShouldContain("resumes by time");
        (await job.RunAsync($"store switch-brokers --dry-run --config {config} --search-limit 13")).ShouldContain("in all partitions: 2.");
        (await job.RunAsync($"store switch-brokers --dry-run --config {config}")).ShouldNotContain("after the searched ranges");
        (await job.TryAsync($"store switch-brokers --config {config} --search-limit 5 --resume-at 2999-01-01")).Text.ShouldContain("in the future");
        (await job.RunAsync($"store show --config {config}")).ShouldBe(before);
        admin.Topics().Keys.ShouldNotContain(job.Output);

        await job.RunAsync($"store switch-brokers --from-start --config {config}");
        job.Start("b", config);
        await Wait.UntilAsync(async () => (await job.ResultsAsync(kafka.B)).Count == 7 * 40, Waiting.Timeout, () => "the mirror is read from its start");
        (await job.ResultsAsync(kafka.B)).ShouldAllBe(result => result.Count == result.Round + 6);

        async Task RefusesAsync(string options, params string[] parts)
        {
            var (code, text) = await job.TryAsync($"store switch-brokers --config {config} {options}");
            code.ShouldBe(1, text);
            foreach (var part in parts) text.ShouldContain(part);
        }
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_keyed_topic_is_switched_with_the_two_settings_that_an_embedded_node_has_and_reports_a_displaced_skip()
    {
        using var job = new CountingJob { IsKeyed = true, Partitions = 4, Gateways = 12, StationsPerGateway = 1 };
        await RunRoundsAndStopAsync(job, 4);
        job.Send(kafka.B, 3, 6);
        await job.RunAsync($"store skip {job.Topic} 0 999 --config {job.Configure(kafka.A.Bootstrap)}");
        File.Move(Path.Combine(job.Folder, "pipeline.json"), Path.Combine(job.Folder, "elsewhere"));

        var text = await job.RunAsync($"store switch-brokers --set store.path={job.Store} --set kafka.bootstrapServers={kafka.B.Bootstrap}");

        text.Split('\n').Single(line => line.StartsWith("Warning", StringComparison.Ordinal)).ShouldContain($"Offset 999 of {job.Topic}[0] is no longer skipped");
        File.Move(Path.Combine(job.Folder, "elsewhere"), Path.Combine(job.Folder, "pipeline.json"));
        job.Start("b", job.Configure(kafka.B.Bootstrap));
        await job.ExpectAsync(1, 6, kafka.A, kafka.B);
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_chosen_time_is_found_among_timestamps_in_seconds()
    {
        using var job = new CountingJob { TimestampUnitMs = 1_000, StepMs = 2_000 };
        await RunRoundsAndStopAsync(job, 4);
        job.Send(kafka.B, 1, 6);

        var between = job.TimeOf(4).AddMilliseconds(500);
        await job.RunAsync($"store switch-brokers --config {job.Configure(kafka.B.Bootstrap)} --search-limit 3 --resume-at {between:O}");

        job.Start("b", job.Configure(kafka.B.Bootstrap));
        await job.ExpectAsync(1, 6, kafka.A, kafka.B);
    }

    [RealKafkaFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_drill_on_the_live_brokers_counts_what_retention_has_deleted()
    {
        using var job = new CountingJob();
        await RunRoundsAndStopAsync(job, 2);
        job.Send(kafka.A, 3, 6);
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = kafka.A.Bootstrap }).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset(job.Topic, 0, 7)]);

        var text = await job.RunAsync($"store switch-brokers --dry-run --config {job.Configure(kafka.A.Bootstrap)}");

        text.ShouldMatch($"{job.Topic} +2 +0 +13 +3");
    }

    [ReleaseFact, Trait(Suite.Trait, Suite.Faults)]
    public async Task A_store_of_the_last_release_can_be_switched_and_that_release_then_refuses_it()
    {
        using var job = new CountingJob();
        await RunRoundsAndStopAsync(job, 4, Releases.Programs[^1]);
        job.Send(kafka.B, 2, 6);
        await job.SwitchAsync(kafka.B);

        var earlier = job.Start("b", job.Configure(kafka.B.Bootstrap), Releases.Programs[^1]).Process;
        (await earlier.ExitAsync(Waiting.Timeout)).ShouldNotBe(0);
        (earlier.Output + earlier.Errors).ShouldContain("supports versions up to");
        job.Start("b", job.Configure(kafka.B.Bootstrap));
        await job.ExpectAsync(1, 6, kafka.A, kafka.B);
    }

    private async Task RunRoundsAndStopAsync(CountingJob job, int rounds, string? program = null)
    {
        await job.CreateTopicsAsync(kafka.A, kafka.B);
        var node = job.Start("a", job.Configure(kafka.A.Bootstrap), program);
        job.Send(kafka.A, 1, rounds);
        await job.ExpectAsync(1, rounds, kafka.A);
        await node.EndAsync();
    }

    private static async Task UntilCountAsync(CountingJob job, string query, long count)
    {
        await using var store = StoreConnection.ToPostgreSql(job.Store);
        await using var command = store.CreateCommand();
        command.CommandText = query;
        await Wait.UntilAsync(async () => (long?)await command.ExecuteScalarAsync() == count, Waiting.Timeout, () => query);
    }
}
