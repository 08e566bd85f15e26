using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Checks that an unavailable partition delays its related topics only for a limited time.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public sealed class LeaderlessPartitionTests
{
    // A shard waits 30 s for the partition. The rest is a margin for a busy machine.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [RealKafkaFact]
    public async Task A_backlog_continues_without_a_leaderless_partition_and_the_health_report_names_its_topic()
    {
        // The controller quorum needs three brokers to survive the loss of one. If a surviving broker missed a short session timeout,
        // further partitions would lose their last in-sync replica.
        await using var kafka = await KafkaServer.StartAsync(
            brokers: 3, settings: ["default.replication.factor=2", "offsets.topic.replication.factor=2", "broker.session.timeout.ms=15000"]);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        await using var backlog = await BacklogCluster.CreateForCasesAsync(kafka);
        await admin.DeleteAsync(BacklogCases.Prices);
        await admin.CreateOnAsync(BacklogCases.Prices, 3);
        var records = BacklogCases.Tariff().Where(record => record.Key == "S0").Select(record => record with { Partition = 0 }).ToList();
        backlog.Send(records);
        await kafka.KillAsync(3);
        await Wait.UntilAsync(() => admin.Topics()[BacklogCases.Prices] == 0, Limit, () => $"{BacklogCases.Prices} has no leader");

        var cluster = backlog.Cluster;
        var node = cluster.StartNode("node-1");
        await cluster.SettledAsync(BacklogCluster.Limit, node);
        var readings = records.Count(record => record.Topic == BacklogCases.Readings);
        List<JsonElement> shards = [];
        await Wait.UntilAsync(
            async () =>
            {
                shards = await BacklogCluster.ShardsAsync(node);
                return backlog.Results().Count == readings;
            },
            Limit, () => $"{readings} results, but got {backlog.Results().Count}; shards:\n{string.Join('\n', shards)}\n{cluster.State()}");

        var health = "";
        await Wait.UntilAsync(
            async () => (health = $"{await node.GetAsync("health")}").Contains($"continue without {BacklogCases.Prices}[0]", StringComparison.Ordinal),
            Limit, () => $"the health report names {BacklogCases.Prices}: {health}");
    }
}
