using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests a node that uses the name of an existing cluster but a different database.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class OtherStoreTests(SharedKafka kafka)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [RealKafkaFact]
    public async Task A_node_with_a_different_database_waits_logs_the_reason_and_does_not_disturb_the_cluster()
    {
        await using var cluster = await Cluster.StartOnAsync(kafka.Server);
        using var records = new CountedRecords(cluster);
        // A claim expires after three intervals, so a short interval would let a stalled node lose it.
        var first = cluster.StartNode("node-1", more: "commitIntervalSeconds=15");
        var sent = (await records.SendAsync(0)).ToList();
        await records.WaitUploadedAsync(sent);
        using var lookup = new PositionLookup(new KafkaClientOptions { BootstrapServers = cluster.Bootstrap }, $"{Cluster.Group}.router");
        await Wait.UntilAsync(async () => (await GroupClaim.ReadAsync(lookup, [Cluster.Feed])).Count > 0,
            Limit, () => $"node-1 has claimed the group; {cluster.State()}");
        var other = cluster.StartNode("node-2", store: $"store.path={cluster.Database}.other");
        await other.Process.LineAsync(
            line => line.Contains("NodeWaits: ", StringComparison.Ordinal) && line.Contains("Node node-1 of group", StringComparison.Ordinal),
            Limit);
        sent.AddRange(
            (await Task.WhenAll(Enumerable.Range(0, Cluster.Partitions).Select(partition => records.SendAsync(partition)))).SelectMany(numbers => numbers));
        await records.WaitUploadedAsync(sent);
        first.Logged("ShardFenced").ShouldBe(0, "the first node keeps its shards");
        (await first.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        // The group's store is still on this machine, so the new one must not take its place.
        (await other.Process.ExitAsync(Limit)).ShouldBe(1, cluster.State());
        other.Process.Errors.ShouldContain("has its state and positions in");
    }
}
