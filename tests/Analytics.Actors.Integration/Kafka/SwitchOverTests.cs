using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests that an imported pipeline continues where the consumers of the Python library have stopped.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class SwitchOverTests(SharedKafka kafka)
{
    private const string Prices = "PRICES";

    // Deleting a topic removes its offsets only after a delay, so each test has its own group.
    private readonly string group = $"old-{Guid.NewGuid():N}";

    [RealKafkaFact]
    public async Task Each_partition_resumes_at_the_offset_of_either_group_and_else_at_its_end()
    {
        await using var cluster = await StartAsync("latest");
        using var records = new CountedRecords(cluster);
        var sent = await FillAsync(records);
        Commit(group, Cluster.Feed, (0, 1), (2, 2));
        Commit($"{group}-{Cluster.Feed}", Cluster.Feed, (1, 2), (2, 2));
        var node = cluster.StartNode("node-1");
        await records.WaitUploadedAsync([sent[0][1], sent[0][2], sent[1][2], sent[2][2]]);
        await AssertNothingElseAsync(records);
        node.Logged("have no committed offset for FEED[3]. Starting at the latest offset, 3").ShouldBe(1, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Without_a_commit_inside_the_log_auto_offset_reset_earliest_reads_all_records()
    {
        await using var cluster = await StartAsync("earliest");
        using var records = new CountedRecords(cluster);
        var sent = await FillAsync(records);
        Commit(group, Cluster.Feed, (1, 500));
        var node = cluster.StartNode("node-1");
        await records.WaitUploadedAsync(sent.SelectMany(partition => partition));
        node.Logged("is beyond the end of FEED[1], which is 3. Starting at the earliest offset, 0").ShouldBe(1, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task An_offset_inside_an_open_transaction_is_not_beyond_the_end()
    {
        await using var cluster = await StartAsync("earliest");
        using var records = new CountedRecords(cluster);
        var sent = await FillAsync(records);
        using var producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = cluster.Bootstrap, TransactionalId = group, TransactionTimeoutMs = 600_000 }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        await producer.ProduceAsync(new TopicPartition(Cluster.Feed, 1), new Message<Null, string> { Value = "[]" });
        Commit(group, Cluster.Feed, (0, 2), (1, 4), (2, 3), (3, 3));
        cluster.StartNode("node-1");
        await records.WaitUploadedAsync([sent[0][2]]);
        producer.CommitTransaction();
        await AssertNothingElseAsync(records);
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Groups_that_disagree_hold_all_topics_until_the_outdated_offsets_are_deleted()
    {
        await using var cluster = await StartAsync("latest");
        using var records = new CountedRecords(cluster);
        var sent = await FillAsync(records);
        Commit(group, Cluster.Feed, (0, 0), (1, 0));
        Commit($"{group}-{Cluster.Feed}", Cluster.Feed, (0, 1));
        var node = cluster.StartNode("node-1");
        var health = await HealthAsync(cluster, node, "different offsets for FEED[0]: 0 and 1");
        await HealthAsync(cluster, node, "It starts together with topic FEED");
        JsonNode.Parse(health)!["status"]!.ToString().ShouldNotBe("healthy");

        // The user lets the old service run again while the problem is open.
        var later = await records.SendAsync(0, 2);
        Commit($"{group}-{Cluster.Feed}", Cluster.Feed, (0, 4), (1, 2), (2, 3), (3, 3));
        await HealthAsync(cluster, node, "different offsets for FEED[0]: 0 and 4");
        records.Uploaded().ShouldBeEmpty();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap }).Build();
        await admin.DeleteGroupsAsync([group]);
        await records.WaitUploadedAsync([later[1], sent[1][2]]);
        await AssertNothingElseAsync(records);
        await HealthAsync(cluster, node, "\"status\":\"healthy\"");
    }

    [RealKafkaFact]
    public async Task A_group_that_the_ACLs_hide_is_not_taken_for_a_group_without_commits()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await SharedKafka.GrantOnlyGroupAsync(admin);
        await using var cluster = await StartAsync("earliest", kafka.UserSettings);
        await admin.GrantAsync(SharedKafka.User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Read, AclOperation.Write);
        foreach (var topic in new[] { Cluster.Feed, Prices }) await admin.GrantAsync(SharedKafka.User, ResourceType.Topic, topic, AclOperation.Read);
        using var records = new CountedRecords(cluster);
        var sent = await records.SendAsync(0, 3);
        Commit($"{group}-{Cluster.Feed}", Cluster.Feed, (0, 2));
        Commit($"{group}-{Prices}", Prices, (0, 0));
        var node = cluster.StartNode("node-1");
        await HealthAsync(cluster, node, $"consumer group {group}: group authorization failed");
        await admin.GrantAsync(SharedKafka.User, ResourceType.Group, $"{group}-", AclOperation.Describe);
        await records.WaitUploadedAsync([sent[2]]);
        await AssertNothingElseAsync(records);
    }

    private static async Task<List<IReadOnlyList<int>>> FillAsync(CountedRecords records)
    {
        List<IReadOnlyList<int>> sent = [];
        for (var partition = 0; partition < Cluster.Partitions; partition++) sent.Add(await records.SendAsync(partition, 3));
        return sent;
    }

    // A partition that had started too early would be read before these records.
    private static async Task AssertNothingElseAsync(CountedRecords records)
    {
        var expected = records.Uploaded();
        for (var partition = 0; partition < Cluster.Partitions; partition++) expected.AddRange(await records.SendAsync(partition));
        await records.WaitUploadedAsync(expected);
    }

    private static async Task<string> HealthAsync(Cluster cluster, Cluster.ClusterNode node, string text)
    {
        var health = "";
        await Wait.UntilAsync(
            async () => (health = (await node.GetAsync("health"))?.ToString() ?? "").Contains(text, StringComparison.Ordinal), Waiting.Timeout,
            () => $"the health reports {text}: {health}; {cluster.State()}");
        return health;
    }

    private void Commit(string to, string topic, params (int Partition, long Offset)[] offsets)
    {
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig { BootstrapServers = kafka.Server.Bootstrap, GroupId = to }).Build();
        consumer.Commit(offsets.Select(committed => new TopicPartitionOffset(topic, committed.Partition, committed.Offset)));
    }

    // Imports a service, and replaces its callback with the built-in module evaluation_model.
    private async Task<Cluster> StartAsync(string reset, params string[] settings)
    {
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder.File("config.py"), $$$"""
            KAFKA_CONFIG = {'group_id': '{{{group}}}', 'auto_offset_reset': '{{{reset}}}', 'multi_consumer_mode': True}
            TOPIC_DETAIL = {'FEED': {'window_size': 8, 'modules': ['evaluation_model']}, 'PRICES': {'modules': []}}
            """);
        using var import = AnalyticsProcess.Start(folder.Path, ["config", "import", "config.py"]);
        (await import.ExitAsync(Waiting.Timeout)).ShouldBe(0, import.State());
        var pipeline = JsonNode.Parse(await File.ReadAllTextAsync(folder.File("pipeline.json")))!;
        var feed = pipeline["topics"]![Cluster.Feed]!;
        (feed["pad"], feed["fill"]) = (true, "zero");
        feed["fields"] = JsonNode.Parse("""[{ "from": "n", "as": "outputPowerPerStationAvg", "type": "number" }]""");
        pipeline["modules"]!["evaluation_model"] = JsonNode.Parse("""{ "topics": ["FEED"], "batch": { "deadline": "2h" } }""");
        var cluster = await Cluster.StartOnAsync(kafka.Server, pipeline.ToJsonString(), settings: settings);
        cluster.ToleratesPauses = true;
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(Prices, 1);
        return cluster;
    }
}
