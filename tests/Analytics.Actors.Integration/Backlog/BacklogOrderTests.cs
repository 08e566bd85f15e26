using System.Text.Json;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Starts nodes on a backlog of <see cref="BacklogCases"/>, and expects the results of live traffic.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class BacklogOrderTests(SharedKafka kafka, ITestOutputHelper output)
{
    [RealKafkaFact]
    public async Task One_node_applies_a_backlog_in_timestamp_order()
    {
        await using var backlog = await BacklogCluster.CreateForCasesAsync(kafka.Server);
        backlog.Send(BacklogCases.All());
        await backlog.Cluster.StartedAsync(backlog.Cluster.StartNode("node-1"));
        await backlog.VerifyAsync(BacklogCases.Faults);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Three_nodes_keep_the_order_when_one_is_killed_during_the_catch_up()
    {
        var database = await SharedPostgreSql.CreateDatabaseAsync();
        await using var backlog = await BacklogCluster.CreateForCasesAsync(kafka.Server, $"store.url={database}", "limits.callsInFlight=12");
        backlog.Send(BacklogCases.All());

        // Slow calls and backpressure keep the first node from finishing the backlog before the other nodes have joined.
        var throttle = Path.Combine(backlog.Modules, BacklogCases.ThrottleFile);
        await File.WriteAllTextAsync(throttle, "");
        var cluster = backlog.Cluster;
        Cluster.ClusterNode[] nodes = [cluster.StartNode("node-1"), cluster.StartNode("node-2"), cluster.StartNode("node-3")];
        await cluster.SettledAsync(BacklogCluster.Limit, nodes);
        var victim = nodes[1];
        await Wait.UntilAsync(
            async () => backlog.Results().DistinctBy(result => result.Module).Count() == 3 && await IsCatchingUpAsync(victim),
            BacklogCluster.Limit, () => $"every module has a result, and {victim.Name} has processed only a part of its backlog; {cluster.State()}");
        await victim.EndAsync(Signal.Kill);
        output.WriteLine($"Results before the kill: {string.Join(", ", backlog.Results().CountBy(result => result.Module))}");
        backlog.Results().Count(result => result.Module == "tariff").ShouldBeLessThan(BacklogCases.ReadingCount);

        File.Delete(throttle);
        await backlog.VerifyAsync(BacklogCases.Faults);
    }

    private static async Task<bool> IsCatchingUpAsync(Cluster.ClusterNode node) =>
        (await node.MetricAsync("data_analysis_processed_total")).Sum() > 0
        && (await BacklogCluster.ShardsAsync(node)).Exists(shard => shard.GetProperty("lag") is { ValueKind: JsonValueKind.Number } lag && lag.GetInt64() > 0);
}
