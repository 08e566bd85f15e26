using System.Diagnostics;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests output topics that an operator creates or deletes, or that the nodes create.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class OutputTopicTests(SharedKafka kafka, ITestOutputHelper output)
{
    // A client that waited for its regular metadata refresh would take minutes.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [RealKafkaFact]
    public async Task Pending_results_are_sent_after_an_operator_recreates_a_deleted_topic()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, readsFeed: false);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0)).ToList();
        await records.WaitUploadedAsync(sent);

        await admin.DeleteAsync(Cluster.Guidance);
        for (var partition = 0; partition < Cluster.Partitions; partition++) sent.AddRange(await records.SendAsync(partition, 10));
        await WaitForProblemAsync(cluster, node, $"Topic {Cluster.Guidance} was deleted", "Create it with 4 partitions", Limit);
        admin.Topics().ShouldNotContainKey(Cluster.Guidance, "the node had it made");

        // Imitates a broker that auto-creates the topic for another client.
        await admin.CreateAsync(Cluster.Guidance, 1);
        await WaitForProblemAsync(cluster, node, Cluster.Guidance, "re-created with fewer partitions", Limit);
        await admin.GrowAsync(Cluster.Guidance, Cluster.Partitions);
        var repaired = Stopwatch.StartNew();
        await using var reader = await TopicReader.StartAsync(new KafkaClientOptions { BootstrapServers = cluster.Bootstrap },
            [KeyValuePair.Create(Cluster.Guidance, Cluster.Partitions)]);
        await Wait.UntilAsync(() => reader.Records.DistinctBy(record => record.Partition).Count() == Cluster.Partitions, Limit,
            () => $"what waited has left for each partition; {cluster.State()}");
        output.WriteLine($"The pending results arrived {repaired.Elapsed.TotalSeconds:0.0} s after the repair.");
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Created_topics_use_the_replication_factor_of_other_topics_and_lower_factors_are_reported()
    {
        await using var three = await KafkaServer.StartAsync(brokers: 3, settings: ["default.replication.factor=1"]);
        using var admin = new KafkaAdmin(three.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(three, readsFeed: false);
        await admin.DeleteAsync(Cluster.Feed, Cluster.DeadLetters);
        await admin.CreateOnAsync(Cluster.Feed, 1, 2, 3);
        var node = cluster.StartNode("node-1");
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health
                && health.GetProperty("status").GetString() != "starting"
                && health.GetProperty("notes").ToString()
                    .Contains($"The replication factor of {Cluster.Evaluation}, {Cluster.Guidance} is lower", StringComparison.Ordinal),
            Limit, () => $"health names topics with one copy; {cluster.State()}");
        admin.ReplicasOf(Cluster.DeadLetters).ShouldAllBe(replicas => replicas == 3);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task A_compacted_output_topic_causes_a_warning()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, readsFeed: false);
        await admin.ConfigureAsync(Cluster.Guidance, "cleanup.policy", "compact");
        var node = cluster.StartNode("node-1");

        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health
                && $"{health.GetProperty("notes")}".Contains($"Topic {Cluster.Guidance} is compacted", StringComparison.Ordinal),
            Limit, () => $"health names the compacted topic; {cluster.State()}");

        $"{await node.GetAsync("health")}".ShouldNotContain($"Topic {Cluster.Evaluation} is compacted");
        await cluster.StartedAsync(node);
        await node.StopAsync();
    }

    // An error for one topic, here that it does not exist, fails the whole request of the client library. A missing ACL does the same.
    [RealKafkaFact]
    public async Task A_topic_that_cannot_be_described_hides_no_other_limit()
    {
        var topic = $"limited-{Guid.NewGuid():n}";
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(topic, 1, ("max.message.bytes", "100000"));
        using var topics = new TopicAdmin(new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap });

        var configurations = await topics.GetConfigurationsAsync([topic, $"absent-{topic}"]);

        configurations.SizeLimits.ShouldBe(new Dictionary<string, int> { [topic] = 100_000 });
        await admin.DeleteAsync(topic);
    }

    private static Task WaitForProblemAsync(Cluster cluster, Cluster.ClusterNode node, string what, string whatToDo, TimeSpan limit) => Wait.UntilAsync(
        async () => await node.GetAsync("health") is { } health && health.GetProperty("problems").EnumerateArray()
            .Any(problem => problem.GetString()!.Contains(what, StringComparison.Ordinal) && problem.GetString()!.Contains(whatToDo, StringComparison.Ordinal)),
        limit, () => $"health says '{what}' and '{whatToDo}'; {cluster.State()}");
}
