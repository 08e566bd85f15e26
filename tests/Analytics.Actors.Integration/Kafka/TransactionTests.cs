using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>
/// Tests source records written in Kafka transactions. Only committed records are applied, and transaction markers are not treated as records.
/// </summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class TransactionTests(SharedKafka kafka)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [RealKafkaFact]
    public async Task Committed_records_count_once_aborted_ones_never_and_a_log_that_ends_in_markers_is_fully_read()
    {
        await using var cluster = await Cluster.StartOnAsync(kafka.Server);
        using var records = new CountedRecords(cluster, transactionalId: "platform");
        // Partition 2 has only aborted records.
        var sent = (await records.SendTogetherAsync(true, 0, 1)).ToList();
        await records.SendTogetherAsync(false, 0, 2);
        var node = cluster.StartNode("node-1");
        sent.AddRange(await records.SendTogetherAsync(true, 1, 1, 3));
        await records.SendTogetherAsync(false, 1, 3);
        await records.WaitUploadedAsync(sent);
        await ReadToTheEndAsync(cluster, node);

        // A restart finds the position again, even after a marker. So does a seek to a time after all records.
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        cluster.StartNode("node-1");
        sent.AddRange(await records.SendTogetherAsync(true, 0, 1, 2, 3));
        await records.WaitUploadedAsync(sent);
        await records.SendTogetherAsync(false, 0, 1, 2, 3);
        await ReadToTheEndAsync(cluster, node);
        await node.PostAsync("api/v1/positions", $$"""{"topic": "{{Cluster.Feed}}", "partition": "all", "to": "{{DateTimeOffset.UtcNow.AddMinutes(1):O}}", "by": "the test"}""");
        sent.AddRange(await records.SendTogetherAsync(true, 0, 1, 2, 3));
        await records.WaitUploadedAsync(sent);
        node.Logged("PartitionStopped").ShouldBe(0, cluster.State());
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task A_timestamp_lookup_finds_the_end_of_a_log_that_ends_in_a_transaction_marker()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, readsFeed: false);
        using var lookup = new PositionLookup(new KafkaClientOptions { BootstrapServers = cluster.Bootstrap }, "times", timeout: Limit);
        Task<long> FindAsync(DateTimeOffset time) =>
            lookup.FindAsync(new Core.TopicPartition(Cluster.Feed, 0), new StartPosition(StartKind.Timestamp, time.ToUnixTimeMilliseconds()));
        (await FindAsync(DateTimeOffset.UtcNow)).ShouldBe(0, "it is empty");

        var before = DateTimeOffset.UtcNow.AddMinutes(-1);
        using var records = new CountedRecords(cluster, "times");
        for (var transaction = 0; transaction < 3; transaction++) await records.SendTogetherAsync(isCommitted: true, 0);
        (await FindAsync(before)).ShouldBe(0);
        // The last marker is written after the commit of its transaction has been acknowledged.
        await Wait.UntilAsync(
            async () => await FindAsync(DateTimeOffset.UtcNow.AddMinutes(1)) is 6 and var found && found == (await admin.RangeAsync(Cluster.Feed, 0)).End,
            Limit, () => "what comes next is read");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task An_idle_log_that_ends_in_a_marker_has_no_lag_and_resumes_after_retention_has_emptied_it()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        using var groups = new TopicAdmin(new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap }, timeout: Limit);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, readsFeed: false);
        using var records = new CountedRecords(cluster, transactionalId: "platform");
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendTogetherAsync(true, 0, 1)).ToList();
        await records.SendTogetherAsync(false, 1, 2);
        await records.WaitUploadedAsync(sent);

        // The group's committed offsets show no lag to monitoring tools.
        var partitions = Enumerable.Range(0, 3).Select(partition => new Core.TopicPartition(Cluster.Feed, partition)).ToList();
        // Each transaction adds a record and a marker. The broker may not have written the last markers yet.
        var ends = partitions.ToDictionary(partition => partition, partition => partition.Partition == 1 ? 4L : 2L);
        IReadOnlyDictionary<Core.TopicPartition, long> committed = ends;
        await Wait.UntilAsync(
            async () => (committed = await groups.GetCommittedAsync($"{Cluster.Group}.router", partitions)) is var now
                && partitions.TrueForAll(partition => now.GetValueOrDefault(partition) == ends[partition]),
            Limit, () => $"the group stands at {string.Join(", ", ends)}: {string.Join(", ", committed)}; {cluster.State()}");
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());

        foreach (var (partition, end) in ends) await admin.TrimAsync(Cluster.Feed, partition.Partition, end);
        cluster.StartNode("node-1");
        sent.AddRange(await records.SendTogetherAsync(true, 0, 1, 2));
        await records.WaitUploadedAsync(sent);
        node.Logged("PartitionStopped").ShouldBe(0, cluster.State());
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    private static Task ReadToTheEndAsync(Cluster cluster, Cluster.ClusterNode node)
    {
        var seen = "";
        return Wait.UntilAsync(
            async () => await node.GetAsync("api/v1/sources") is { } sources && (seen = sources.ToString()).Length > 0
                && sources.EnumerateArray().Where(source => source.GetProperty("topic").GetString() == Cluster.Feed)
                .ToList() is { Count: Cluster.Partitions } feed
                && feed.TrueForAll(source => source.GetProperty("lag") is { ValueKind: System.Text.Json.JsonValueKind.Number } lag && lag.GetInt64() == 0),
            Limit, () => $"nothing of {Cluster.Feed} is left to read: {seen}; {cluster.State()}");
    }
}
