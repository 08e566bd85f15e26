using System.Diagnostics;
using Analytics.Actors.Integration.ExactlyOnce;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tests;
using Analytics.Actors.Tests.Storage;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Injects faults into nodes, three Kafka brokers and PostgreSQL while records flow. Afterwards every station and every batch must match the
/// input. ANALYTICS_FAULTS sets the number of faults in the tests with a random order, and ANALYTICS_SEED selects that order.
/// </summary>
[Collection(ReplicatedKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class FaultTests(ReplicatedKafka kafka, PostgreSqlServer database, ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = Waiting.Timeout;

    private readonly Random random = new(TestOptions.Seed);

    private enum Fault
    {
        /// <summary>Sends SIGKILL to a node, and restarts it after the other nodes have taken over.</summary>
        Kill,
        /// <summary>Sends SIGKILL to a node, and restarts it before the cluster has detected the failure.</summary>
        KillAndRestart,
        /// <summary>Sends SIGSTOP to a node, and SIGCONT after the other nodes have taken over.</summary>
        Freeze,
        /// <summary>Sends SIGTERM to a node, and restarts it.</summary>
        Restart,
        /// <summary>Starts another node, and stops it gracefully once it runs shards.</summary>
        JoinAndLeave,
        /// <summary>Sends SIGKILL to a partition leader, and restarts it. With exactly-once output, that broker is a transaction coordinator.</summary>
        BrokerKill,
        /// <summary>Stops PostgreSQL gracefully.</summary>
        DatabaseStop,
        /// <summary>Stops PostgreSQL as in a crash.</summary>
        DatabaseCrash,
        /// <summary>Kills a node, and then its successor just after that has sent outputs.</summary>
        CrashAfterSend,
        /// <summary>Kills a node, and then its successor just after a commit. With exactly-once output, this is the commit of a transaction.</summary>
        CrashAfterCommit,
    }

    [RealKafkaFact]
    public Task Every_record_counts_once_with_at_least_once_output() =>
        RunAsync(isExactlyOnce: false, nodeCount: 2, [Fault.DatabaseCrash, Fault.JoinAndLeave, Fault.Kill]);

    [RealKafkaFact]
    public Task Every_upload_is_read_once_and_in_order_with_exactly_once_output() =>
        RunAsync(isExactlyOnce: true, nodeCount: 2, [Fault.Freeze, Fault.BrokerKill]);

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public Task At_least_once_output_survives_all_faults_in_a_random_order() => RunAsync(isExactlyOnce: false, nodeCount: 3, DrawFaults());

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public Task Exactly_once_output_survives_all_faults_in_a_random_order() => RunAsync(isExactlyOnce: true, nodeCount: 3, DrawFaults());

    private async Task RunAsync(bool isExactlyOnce, int nodeCount, IReadOnlyList<Fault> faults)
    {
        var run = Stopwatch.StartNew();
        var address = database.NewSchema();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartOnAsync(
            kafka.Server, settings: [$"kafka.exactlyOnce={(isExactlyOnce ? "true" : "false")}", $"store.url={address}"]);
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, perSecond: isExactlyOnce ? 60 : null);
        List<Cluster.ClusterNode> nodes = [.. Enumerable.Range(1, nodeCount).Select(number => cluster.StartNode($"node-{number}"))];
        await cluster.SettledAsync(Limit, nodes);
        foreach (var fault in faults)
        {
            await cluster.FlowsAsync(random.Next(5, 40));
            output.WriteLine($"{run.Elapsed.TotalSeconds:0} s: {fault}, after {feed.Count} records");
            await InjectAsync(fault, cluster, nodes, feed, isExactlyOnce);

            // One time in three, the next fault is injected before the cluster has recovered from this one.
            if (random.Next(3) > 0) await cluster.SettledAsync(Limit, nodes);
        }

        await cluster.SettledAsync(Limit, nodes);
        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        await CommittedOutputs.StopAndReadAllAsync(cluster, nodes);
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address), PostgreSqlServer.Patient))
            await verdict.VerifyStoreAsync(cluster, store);
        var commits = await audit.ReadAsync();
        output.WriteLine($"{faults.Count} faults in {run.Elapsed.TotalSeconds:0} s: {verdict}; {commits}");
        verdict.Wrong.ShouldBe("");
        commits.Stale.ShouldBe(0);
        if (isExactlyOnce) CommittedOutputs.Faults(cluster).ShouldBeEmpty();
    }

    private async Task InjectAsync(Fault fault, Cluster cluster, List<Cluster.ClusterNode> nodes, NumberedFeed feed, bool isExactlyOnce)
    {
        var victim = nodes[random.Next(nodes.Count)];
        var others = nodes.FindAll(node => node != victim);
        // A node exits if it cannot reach the database during its start.
        var needsAllStarted = fault is Fault.DatabaseStop or Fault.DatabaseCrash;
        foreach (var node in needsAllStarted ? nodes : [victim]) await cluster.StartedAsync(node);
        switch (fault)
        {
            case Fault.Kill or Fault.KillAndRestart:
                await victim.EndAsync(Signal.Kill);
                if (fault == Fault.Kill) await cluster.SettledAsync(Limit, others);
                cluster.StartNode(victim.Name);
                break;
            case Fault.CrashAfterSend or Fault.CrashAfterCommit:
                await victim.EndAsync(Signal.Kill);
                var commit = isExactlyOnce ? CrashPoint.TransactionAfterCommit : CrashPoint.CheckpointAfterCommit;
                await CrashAsync(cluster, victim, others, $"{(fault == Fault.CrashAfterSend ? CrashPoint.OutboxSent : commit)}:{random.Next(1, 30)}");
                cluster.StartNode(victim.Name);
                break;
            case Fault.Freeze:
                await cluster.SettledAsync(Limit, nodes);
                victim.Process.Send(Signal.Stop);
                await cluster.SettledAsync(Limit, others);
                await cluster.FlowsAsync(20);
                victim.Process.Send(Signal.Continue);
                break;
            case Fault.Restart:
                await victim.StopAsync();
                cluster.StartNode(victim.Name);
                break;
            case Fault.JoinAndLeave:
                var guest = cluster.StartNode("guest");
                await cluster.SettledAsync(Limit, [.. nodes, guest]);
                await guest.StopAsync();
                break;
            case Fault.BrokerKill:
                await KillLeaderAsync(isExactlyOnce ? "__transaction_state" : Cluster.Evaluation, cluster);
                break;
            case Fault.DatabaseStop or Fault.DatabaseCrash:
                await StopDatabaseAsync(fault == Fault.DatabaseStop ? "fast" : "immediate", feed);
                break;
        }
    }

    // Only one shard per source partition sends uploads. A successor without such a shard reaches the point only after the others have left.
    private static async Task CrashAsync(Cluster cluster, Cluster.ClusterNode victim, List<Cluster.ClusterNode> others, string point)
    {
        var crash = cluster.CrashAsync(victim.Name, point);
        var uploadsMax = cluster.Reader.CountOf(Cluster.Guidance) + 1_000;
        await Wait.UntilAsync(() => crash.IsCompleted || cluster.Reader.CountOf(Cluster.Guidance) >= uploadsMax, Limit, cluster.State);
        var leaving = crash.IsCompleted ? [] : others;
        foreach (var node in leaving)
        {
            await cluster.StartedAsync(node);
            await node.StopAsync();
        }

        await crash;
        foreach (var node in leaving) cluster.StartNode(node.Name);
    }

    private async Task KillLeaderAsync(string topic, Cluster cluster)
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        var broker = admin.LeaderOf(topic, random.Next(admin.ReplicasOf(topic).Count));
        await kafka.Server.KillAsync(broker);
        try
        {
            await cluster.FlowsAsync(40);
        }
        finally
        {
            await kafka.Server.RestartAsync(broker);
        }

        await admin.InSyncAsync(Cluster.Evaluation, 1, 2, 3);
    }

    private async Task StopDatabaseAsync(string mode, NumberedFeed feed)
    {
        await Task.Run(() => database.Stop(mode));
        try
        {
            await feed.MoreAsync(random.Next(5, 60));
        }
        finally
        {
            await Task.Run(database.Start);
        }
    }

    // Each kind comes once in a random order, followed by random kinds.
    private List<Fault> DrawFaults()
    {
        var kinds = Enum.GetValues<Fault>();
        random.Shuffle(kinds);
        var count = TestOptions.Number("ANALYTICS_FAULTS", kinds.Length);
        return [.. Enumerable.Range(0, count).Select(index => kinds[index < kinds.Length ? index : random.Next(kinds.Length)])];
    }
}
