using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Groups;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Sites;

/// <summary>Tests that no node uses other brokers than those of its store, and that a copy of a store does not run beside its original.</summary>
[Collection(TwoKafkasTests.Name)]
[Trait(Suite.Trait, Suite.Faults)]
public sealed class BrokerGuardTests(TwoKafkas kafka) : IDisposable
{
    private const string Waits = "takes no shard and writes nothing", Copy = "uses a different database", Rival = "Both clusters upload every result";

    private readonly CountingJob job = new();

    public void Dispose() => job.Dispose();

    [RealKafkaFact]
    public async Task A_stray_node_waits_is_named_in_the_status_and_creates_no_topic()
    {
        var good = await StartWithRoundsAsync(kafka, 3);
        // The test system has only newer records, so a stopped cluster would have adopted it.
        job.Send(kafka.B, 900, 902);
        var stray = job.Start("stray", job.Configure(kafka.B.Bootstrap));
        var problem = await stray.ProblemAsync(Waits);

        var status = (await job.TryAsync($"cluster status --address {good.Address}")).Text;
        var ids = problem.Split(' ').Where(word => word.Length >= 22).Select(word => word.TrimEnd(',', '.')).Take(2).ToList();
        ids.Distinct().Count().ShouldBe(2, problem);
        ids.ForEach(id => status.ShouldContain(id));
        job.Send(kafka.A, 4, 6);
        await job.ExpectAsync(1, 6, kafka.A);
        using var admin = new KafkaAdmin(kafka.B.Bootstrap);
        admin.Topics().Keys.Where(topic => topic.StartsWith(job.Group, StringComparison.Ordinal)).ShouldBe([job.Topic]);
    }

    [RealKafkaFact]
    public async Task A_running_node_that_had_found_the_same_wrong_brokers_at_first_still_blocks_a_stray_node()
    {
        await StartWithRoundsAsync(kafka, 1);
        using var lookup = new PositionLookup(new KafkaClientOptions { BootstrapServers = kafka.B.Bootstrap }, "test", timeout: Waiting.Timeout);
        var wrongId = await lookup.ClusterIdAsync();
        await ChangeOneRowAsync($"INSERT INTO routing_rule (name, rule) SELECT 'kafka proposal a', session || ' {wrongId}' FROM cluster_node");

        await job.Start("stray", job.Configure(kafka.B.Bootstrap)).ProblemAsync("Other nodes (a)");
    }

    [RealKafkaFact]
    public async Task A_stopped_cluster_continues_by_itself_on_brokers_with_only_newer_records()
    {
        await (await StartWithRoundsAsync(kafka, 3)).EndAsync();
        job.Send(kafka.B, 4, 9);
        var node = job.Start("b", job.Configure(kafka.B.Bootstrap));

        await Wait.UntilAsync(async () => (await job.ResultsAsync(kafka.B)).Count == 6 * 40, Waiting.Timeout, () => "all new records are processed");
        (await job.ResultsAsync(kafka.B)).ShouldAllBe(result => result.Count == result.Round);
        (node.Process.Output + node.Process.Errors).ShouldContain("The store has moved from cluster");
    }

    [RealKafkaFact]
    public async Task A_store_that_has_adopted_empty_topics_by_mistake_does_not_apply_its_former_brokers_again()
    {
        await (await StartWithRoundsAsync(kafka, 3)).EndAsync();
        await (await job.Start("a", job.Configure(kafka.B.Bootstrap)).ReadyAsync()).EndAsync();

        var back = job.Start("a", job.Configure(kafka.A.Bootstrap));
        await back.ProblemAsync(Waits);
        await back.EndAsync();
        var (code, text) = await job.TryAsync($"store switch-brokers --config {job.Configure(kafka.A.Bootstrap)}");
        code.ShouldBe(1, text);
        text.ShouldContain("--resume-at");

        await job.RunAsync($"store switch-brokers --config {job.Configure(kafka.A.Bootstrap)} --resume-at {job.TimeOf(4):O}");
        job.Start("a", job.Configure(kafka.A.Bootstrap));
        job.Send(kafka.A, 4, 5);
        await job.ExpectAsync(1, 5, kafka.A);
    }

    [RealKafkaFact]
    public async Task Other_brokers_are_not_adopted_by_a_resharding_or_an_api_node_nor_beside_a_node_that_waits_for_its_own()
    {
        await (await StartWithRoundsAsync(kafka, 1)).EndAsync();
        var config = job.Configure(kafka.B.Bootstrap);
        var (code, text) = await job.TryAsync($"store reshard 8 --config {config}");
        code.ShouldBe(1, text);
        text.ShouldContain("Only a node that runs shards");
        var api = job.Start("api", config, settings: "roles=[\"api\"]");
        await api.ProblemAsync("Only a node that runs shards");

        var slow = job.Start("slow", job.Configure($"127.0.0.1:{FreePorts.Find(1)}"));
        await api.ProblemAsync("(slow)");
        await job.Start("b", config).ProblemAsync("(slow)");
        await slow.EndAsync(Signal.Kill);

        // Nodes that have found the same brokers do not block each other.
        await api.ReadyAsync();
    }

    [RealKafkaTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_running_node_ignores_the_brokers_to_which_its_address_has_moved(bool isExactlyOnce) => MoveAddressAsync(kafka, isExactlyOnce);

    [RealKafkaTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reader_of_uploads_fails_on_other_brokers(bool hasOtherRecords)
    {
        kafka.MoveAliasTo(kafka.A);
        await job.CreateTopicsAsync(kafka.A, kafka.B);
        job.Send(kafka.A, 1, 1);
        if (hasOtherRecords) job.Send(kafka.B, 900, 909);
        var options = new KafkaClientOptions { BootstrapServers = kafka.Alias };
        using var lookup = new PositionLookup(options, "test", timeout: Waiting.Timeout);
        var cluster = new ExpectedCluster { Id = await lookup.ClusterIdAsync() };
        await using var reader = new GroupConsumer(options with { Cluster = cluster }, job.Group, () => job.Topic, log: null);
        using var timeout = new CancellationTokenSource(Waiting.Timeout);
        for (var gateway = 0; gateway < job.Gateways; gateway++) await reader.NextAsync(timeout.Token);

        kafka.MoveAliasTo(kafka.B);

        var refused = await Should.ThrowAsync<InvalidOperationException>(() => reader.NextAsync(timeout.Token));
        refused.Message.ShouldContain("Kafka cluster");
    }

    [RealKafkaFact]
    public async Task A_mirror_with_the_same_cluster_id_is_other_brokers_and_one_re_created_topic_is_not()
    {
        var twins = new TwoKafkas { HaveSameId = true };
        try
        {
            await twins.InitializeAsync();
            await job.CreateTopicsAsync(twins.A, twins.B);
            var node = job.Start("a", job.Configure(twins.Alias));
            job.Send(twins.A, 1, 4);
            job.Send(twins.B, 1, 4);
            await job.ExpectAsync(1, 4, twins.A);
            twins.MoveAliasTo(twins.B);
            await node.ProblemAsync("all topics have other ids");
            await node.EndAsync();

            var waiting = job.Start("b", job.Configure(twins.B.Bootstrap));
            (await waiting.ProblemAsync(Waits)).ShouldContain("the same id and other topic ids");
            await waiting.EndAsync();
            (await job.SwitchAsync(twins.B)).ShouldContain("The store now belongs");
            node = job.Start("b", job.Configure(twins.B.Bootstrap));
            job.Send(twins.B, 5, 6);
            await job.ExpectAsync(1, 6, twins.A, twins.B);
            await node.EndAsync();

            using var admin = new KafkaAdmin(twins.B.Bootstrap);
            await admin.DeleteAsync(job.Topic);
            await job.CreateTopicsAsync(twins.B);
            job.Send(twins.B, 1, 1);
            await job.Start("b", job.Configure(twins.B.Bootstrap)).ReadyAsync();
        }
        finally
        {
            await twins.DisposeAsync();
        }
    }

    [RealKafkaFact]
    public async Task A_mirror_whose_first_offsets_have_no_records_is_not_adopted()
    {
        await (await StartWithRoundsAsync(kafka, 2)).EndAsync();
        // Like compaction, aborted transactions leave offsets without records.
        job.Send(kafka.B, 900, 940, isTransactional: true, isAborted: true);
        job.Send(kafka.B, 1, 2);

        await job.Start("b", job.Configure(kafka.B.Bootstrap)).ProblemAsync(Waits);
    }

    [OldKafkaFact]
    public async Task Brokers_without_topic_ids_are_guarded_and_can_be_switched()
    {
        var old = new TwoKafkas(RealKafka.Old);
        try
        {
            await old.InitializeAsync();
            await (await MoveAddressAsync(old, isExactlyOnce: false)).EndAsync();
            // The store of an earlier release has neither a cluster id nor topic ids.
            await ForgetClusterAsync();
            var waiting = job.Start("b", job.Configure(old.B.Bootstrap));
            await waiting.ProblemAsync(Waits);
            await waiting.EndAsync();
            await (await job.Start("a", job.Configure(old.A.Bootstrap)).ReadyAsync()).EndAsync();

            await job.SwitchAsync(old.B);
            job.Start("b", job.Configure(old.B.Bootstrap));
            await job.ExpectAsync(1, 12, old.A, old.B);
        }
        finally
        {
            await old.DisposeAsync();
        }
    }

    [RealKafkaFact]
    public async Task A_store_without_a_cluster_id_adopts_only_the_brokers_that_have_its_topics()
    {
        await (await StartWithRoundsAsync(kafka, 3)).EndAsync();
        await ForgetClusterAsync();
        job.Send(kafka.B, 1, 3);

        var onMirror = job.Start("b", job.Configure(kafka.B.Bootstrap));
        (await onMirror.ProblemAsync(Waits)).ShouldContain("analytics store switch-brokers");
        job.Start("a", job.Configure(kafka.A.Bootstrap));
        job.Send(kafka.A, 4, 5);
        await job.ExpectAsync(1, 5, kafka.A);
        (await job.RunAsync($"store show --config {job.Configure(kafka.A.Bootstrap)}")).ShouldContain("Kafka cluster ");
    }

    [RealKafkaTheory]
    [InlineData("")]
    [InlineData("--keep-id")]
    public async Task A_copy_waits_for_its_original_whatever_its_id(string option)
    {
        var original = await StartWithRoundsAsync(kafka, 3);
        await job.RunAsync($"store backup --config {job.Configure(kafka.A.Bootstrap)} > backup");
        // A copy with the same id is recognized once its original has outlived the heartbeats in the backup.
        await original.EndAsync();
        original = await job.Start("a", job.Configure(kafka.A.Bootstrap)).ReadyAsync();
        var config = job.Configure(kafka.A.Bootstrap, Path.Combine(job.Folder, "copy.db"));
        await job.RunAsync($"store restore {option} --config {config} < backup");

        var copy = job.Start("a", config);
        await copy.ProblemAsync(Copy);
        job.Send(kafka.A, 4, 5);
        await job.ExpectAsync(1, 5, kafka.A);
        (await job.UploadsAsync(kafka.A)).Count.ShouldBe(5 * job.Gateways);
        await original.EndAsync();
        await copy.ReadyAsync();
    }

    [RealKafkaFact]
    public async Task A_copy_and_its_original_both_report_that_they_run()
    {
        var original = await StartWithRoundsAsync(kafka, 1);
        await job.RunAsync($"store backup --config {job.Configure(kafka.A.Bootstrap)} > backup");
        var config = job.Configure(kafka.A.Bootstrap, Path.Combine(job.Folder, "copy.db"));
        await job.RunAsync($"store restore --config {config} < backup");
        original.Process.Send(Signal.Stop);
        var copy = await job.Start("copy", config).ReadyAsync();
        original.Process.Send(Signal.Continue);

        (await original.ProblemAsync(Rival)).ShouldContain("Node copy");
        (await copy.ProblemAsync(Rival)).ShouldContain("Node a");
        await copy.EndAsync();
        await Wait.UntilAsync(async () => await original.FindProblemAsync(Rival) is null, Waiting.Timeout, original.Process.State);
    }

    // The other cluster has a longer log, so a fetch at the old offset would succeed.
    private async Task<SiteNode> MoveAddressAsync(TwoKafkas clusters, bool isExactlyOnce)
    {
        clusters.MoveAliasTo(clusters.A);
        await job.CreateTopicsAsync(clusters.A, clusters.B);
        var node = job.Start("a", job.Configure(clusters.Alias), settings: $"kafka.exactlyOnce={(isExactlyOnce ? "true" : "false")}");
        job.Send(clusters.A, 1, 4);
        job.Send(clusters.B, 3, 12);
        await job.ExpectAsync(1, 4, clusters.A);

        clusters.MoveAliasTo(clusters.B);
        await node.ProblemAsync("has stopped using Kafka");
        job.Send(clusters.A, 5, 6);
        clusters.MoveAliasTo(clusters.A);

        (await job.ExpectAsync(1, 6, clusters.A)).ShouldAllBe(result => result.Round <= 6);
        (await job.UploadsAsync(clusters.B)).ShouldBeEmpty();
        return node;
    }

    private async Task<SiteNode> StartWithRoundsAsync(TwoKafkas clusters, int rounds)
    {
        await job.CreateTopicsAsync(clusters.A, clusters.B);
        var node = await job.Start("a", job.Configure(clusters.A.Bootstrap)).ReadyAsync();
        job.Send(clusters.A, 1, rounds);
        await job.ExpectAsync(1, rounds, clusters.A);
        return node;
    }

    private Task ForgetClusterAsync() => ChangeOneRowAsync("DELETE FROM routing_rule WHERE name = 'kafka cluster'");

    private async Task ChangeOneRowAsync(string statement)
    {
        await using var store = StoreConnection.ToSqlite(job.Store);
        await using var command = store.CreateCommand();
        command.CommandText = statement;
        (await command.ExecuteNonQueryAsync()).ShouldBe(1);
    }
}
