using System.Diagnostics;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Transactions;
using Analytics.Actors.Integration.Faults;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Transactions;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests.Storage;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.ExactlyOnce;

/// <summary>
/// Runs nodes with <c>kafka.exactlyOnce</c> on three Kafka brokers and PostgreSQL, and judges only what a consumer reads.
/// <see cref="FaultTests"/> injects the faults of machines.
/// </summary>
[Collection(ReplicatedKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class ExactlyOnceTests(ReplicatedKafka kafka, PostgreSqlServer database, ITestOutputHelper output)
{
    private const string On = "kafka.exactlyOnce=true", Off = "kafka.exactlyOnce=false";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [RealKafkaFact]
    public async Task A_crash_after_each_step_of_the_protocol_repeats_no_upload_and_no_dead_letter()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsync();
        await admin.ConfigureAsync(Cluster.Guidance, "message.timestamp.type", "LogAppendTime");
        using var records = new CountedRecords(cluster);
        List<int> sent = [];
        string[] points =
        [
            CrashPoint.TransactionAfterCommit, CrashPoint.TransactionAfterFence, CrashPoint.TransactionAfterClaim,
            CrashPoint.TransactionAfterTail,
            CrashPoint.OutboxSent, CrashPoint.TransactionAfterCommit,
        ];
        foreach (var (index, point) in points.Index())
        {
            sent.AddRange(await records.SendAsync(index % Cluster.Partitions, 3));
            await records.SendTextAsync(index % Cluster.Partitions, "not JSON");
            await cluster.CrashAsync("node-1", point);
        }

        await cluster.SettledAsync(Limit, cluster.StartNode("node-1"));
        sent.AddRange(await records.SendAsync(0));
        await records.WaitUploadedAsync(sent);
        await cluster.UploadedAsync(sent.Count, Limit);
        await Wait.UntilAsync(() => cluster.Reader.CountOf(Cluster.DeadLetters) >= points.Length, Limit, cluster.State);
        await CommittedOutputs.StopAndReadAllAsync(cluster);
        cluster.Reader.CountOf(Cluster.Guidance).ShouldBe(sent.Count);
        cluster.Reader.CountOf(Cluster.DeadLetters).ShouldBe(points.Length);
        CommittedOutputs.Faults(cluster).ShouldBeEmpty();
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_recovery_waits_for_a_leader_that_does_not_respond()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsync();
        using var records = new CountedRecords(cluster);
        var sent = await records.SendAsync(0, 12);
        await cluster.CrashAsync("node-1", CrashPoint.TransactionAfterCommit);
        await Wait.UntilAsync(() => cluster.Reader.CountOf(Cluster.Evaluation) > 0, Limit, cluster.State);
        var upload = cluster.Reader.Records.First(record => record.Topic == Cluster.Evaluation);
        TailQuery query = new(new TopicPartition(upload.Topic, upload.Partition), 0, new HashSet<string> { upload.Origin! });
        var leader = admin.LeaderOf(upload.Topic, upload.Partition);
        var others = string.Join(',', kafka.Server.Bootstrap.Split(',').Where((_, index) => index + 1 != leader));
        var tails = new TailReader(new KafkaClientOptions { BootstrapServers = others }, "tests", null);

        // The other brokers name the dead leader until its session ends.
        await kafka.Server.KillAsync(leader);
        try
        {
            var tail = tails.Read([query], CancellationToken.None).Single();
            (tail.Error is not null || tail.Found.Count == 1).ShouldBeTrue("a partition that was not read must not look empty");
            cluster.StartNode("node-1");
            await records.WaitUploadedAsync(sent);
        }
        finally
        {
            await kafka.Server.RestartAsync(leader);
        }

        await admin.InSyncAsync(Cluster.Evaluation, 1, 2, 3);
        await cluster.SettledAsync(Limit, cluster.Nodes);
        await CommittedOutputs.StopAndReadAllAsync(cluster);
        CommittedOutputs.Faults(cluster).ShouldBeEmpty();
    }

    // Retention has removed the evidence of a commit, which is a documented limit.
    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task The_check_finds_the_repeat_if_a_committed_upload_is_deleted_before_the_recovery()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsync();
        using var records = new CountedRecords(cluster);
        var sent = (await records.SendAsync(0)).ToList();
        await cluster.CrashAsync("node-1", CrashPoint.TransactionAfterCommit);
        await records.WaitUploadedAsync(sent);
        var upload = cluster.Reader.Records.Single(record => record.Topic == Cluster.Evaluation);
        await admin.TrimAsync(upload.Topic, upload.Partition, upload.Offset + 1);

        cluster.StartNode("node-1");
        await Wait.UntilAsync(() => cluster.Reader.CountOf(Cluster.Evaluation) == 2, Limit, cluster.State);
        CommittedOutputs.Faults(cluster).ShouldHaveSingleItem().ShouldStartWith($"repeated or out of order: {upload.Origin}");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task The_option_is_switched_on_and_off_node_by_node()
    {
        await using var cluster = await StartAsync();
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, waitingMax: 200);
        Cluster.ClusterNode[] nodes = [cluster.StartNode("node-1"), cluster.StartNode("node-2", more: Off)];
        foreach (var (node, setting) in new[] { (nodes[1], On), (nodes[0], Off) })
        {
            await cluster.SettledAsync(Limit, nodes);
            await cluster.FlowsAsync(10);
            (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
            cluster.StartNode(node.Name, more: setting);
        }

        await cluster.SettledAsync(Limit, nodes);
        await JudgeAsync(cluster, feed);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_partition_without_enough_replicas_holds_only_its_own_outputs()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsync();
        await admin.ConfigureAsync(Cluster.Guidance, "min.insync.replicas", "3");
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, waitingMax: 10_000, perSecond: 5);
        var node = cluster.StartNode("node-1");
        await cluster.FlowsAsync(5);

        await kafka.Server.KillAsync(3);
        try
        {
            await Wait.UntilAsync(
                async () => $"{await node.GetAsync("health")}".Contains("fewer in-sync replicas", StringComparison.Ordinal), Limit, cluster.State);
            var sent = feed.Count;
            await Wait.UntilAsync(() => cluster.Reader.CountOf(Cluster.Evaluation) >= sent, Limit, cluster.State);
        }
        finally
        {
            await kafka.Server.RestartAsync(3);
        }

        await admin.InSyncAsync(Cluster.Guidance, 1, 2, 3);
        await JudgeAsync(cluster, feed);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_rejected_upload_is_divided_without_repeats_and_an_expired_transactional_id_costs_nothing()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsync();
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0)).ToList();
        await records.WaitUploadedAsync(sent);

        // The node does not know the new limit, and it gets the records at once, so that their uploads share a transaction.
        node.Process.Send(Signal.Stop);
        await admin.ConfigureAsync(Cluster.Evaluation, "max.message.bytes", "4000");
        sent.AddRange(await records.SendAsync(0, 8));
        sent.AddRange((await records.SendOneAsync(0, stations: 100)).Numbers);
        sent.AddRange(await records.SendAsync(0, 8));
        node.Process.Send(Signal.Continue);
        await records.WaitUploadedAsync(sent);

        await AllIdsExpireAsync();
        sent.AddRange(await records.SendAsync(1, 3));
        await records.WaitUploadedAsync(sent);
        node.Logged("unless it can be divided").ShouldBeGreaterThan(0, cluster.State());
        await CommittedOutputs.StopAndReadAllAsync(cluster);
        cluster.Reader.CountOf(Cluster.DeadLetters).ShouldBe(0);
        CommittedOutputs.Faults(cluster, allowsGaps: true).ShouldBeEmpty();
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Timing)]
    public async Task Outputs_resume_after_a_kill_at_most_two_seconds_later_than_by_default()
    {
        Dictionary<string, List<double>> seconds = new() { [On] = [], [Off] = [] };
        await using var cluster = await StartAsync();
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, waitingMax: int.MaxValue, perSecond: 60);
        for (var run = 0; run < 10; run++)
        {
            var setting = run % 2 == 0 ? On : Off;
            await cluster.CrashAsync("node-1", $"{CrashPoint.OutboxSent}:200", setting);
            var (killed, records) = (Stopwatch.StartNew(), feed.Count);
            var node = cluster.StartNode("node-1", more: setting);
            // The feed counts a record only after its acknowledgement, so a few more uploads can precede the kill.
            await Wait.UntilAsync(() => DistinctUploads() >= records + 20, Limit, cluster.State);
            seconds[setting].Add(killed.Elapsed.TotalSeconds);
            await node.StopAsync();
        }

        var (on, off) = (seconds[On].Order().ElementAt(2), seconds[Off].Order().ElementAt(2));
        output.WriteLine($"median from a kill until new uploads: {on:0.00} s with the option, {off:0.00} s without");
        (on - off).ShouldBeLessThanOrEqualTo(2);

        // Without the option, each crash repeats some uploads.
        int DistinctUploads() => cluster.Reader.Records.Where(record => record.Topic == Cluster.Guidance).DistinctBy(record => record.Origin).Count();
    }

    private Task<Cluster> StartAsync() => Cluster.StartOnAsync(kafka.Server, settings: [On, $"store.url={database.NewSchema()}"]);

    private async Task JudgeAsync(Cluster cluster, NumberedFeed feed)
    {
        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        await CommittedOutputs.StopAndReadAllAsync(cluster);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
        CommittedOutputs.Faults(cluster).ShouldBeEmpty();
    }

    // The coordinator writes a tombstone for an expired id.
    private async Task AllIdsExpireAsync()
    {
        await using var states = await TopicReader.StartAsync(
            new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap }, [KeyValuePair.Create("__transaction_state", 4)]);
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        var ends = await Task.WhenAll(Enumerable.Range(0, 4).Select(partition => admin.RangeAsync("__transaction_state", partition)));
        await Wait.UntilAsync(
            () => ends.Index().All(range => states.PositionOf("__transaction_state", range.Index) >= range.Item.End)
                && states.Records.GroupBy(record => Encoding.UTF8.GetString(record.Key!)).All(id => id.Last().Value.Length == 0),
            Limit, () => "all transactional ids expire");
    }
}
