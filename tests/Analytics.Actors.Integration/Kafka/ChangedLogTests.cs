using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests partition logs that changed after a node read them: retention trimmed the log, or the topic was deleted and re-created.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class ChangedLogTests(SharedKafka kafka)
{
    internal const string SkipsGaps = """
        {
          "topics": {
            "FEED": {
              "envelope": "list", "window": 8, "fill": "zero", "pad": true, "start": "earliest", "outOfRange": "earliest",
              "fields": [{ "from": "n", "as": "outputPowerPerStationAvg", "type": "number" }]
            }
          },
          "modules": { "evaluation_model": { "topics": ["FEED"], "batch": { "kind": "record", "deadline": "2h" } } }
        }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    // KafkaAdmin.ConfigureAsync needs IncrementalAlterConfigs.
    [RealKafkaFact(since: "2.3")]
    public async Task Retention_of_read_records_is_no_gap_and_unread_ones_stop_the_partition_until_it_is_repositioned()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, readsFeed: false);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await Task.WhenAll(Enumerable.Range(0, Cluster.Partitions).Select(partition => records.SendAsync(partition, 3)))).SelectMany(numbers =>
            numbers).ToList();
        await records.WaitUploadedAsync(sent);
        // The uploads do not show that the shards without a station have also read the records.
        await Wait.UntilAsync(
            async () => await node.GetAsync("/api/v1/sources") is { ValueKind: JsonValueKind.Array } sources
                && sources.EnumerateArray().Sum(source => source.GetProperty("position").GetInt64()) == 3 * Cluster.Partitions,
            Limit, () => $"all shards have read the records; {cluster.State()}");
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());

        // Every record is older than one millisecond, so retention deletes all of them.
        await admin.ConfigureAsync(Cluster.Feed, "retention.ms", "1");
        await Wait.UntilAsync(async () => await admin.RangeAsync(Cluster.Feed, 0) is var (first, end) && first == end, Limit,
            () => $"retention empties {Cluster.Feed}");
        await admin.ConfigureAsync(Cluster.Feed, "retention.ms", "-1");
        cluster.StartNode("node-1");
        sent.AddRange(await records.SendAsync(0));
        await records.WaitUploadedAsync(sent);
        node.Logged("PartitionStopped").ShouldBe(0, cluster.State());
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());

        var away = await records.SendAsync(0, 3);
        await admin.TrimAsync(Cluster.Feed, 0, (await admin.RangeAsync(Cluster.Feed, 0)).End - 1);
        cluster.StartNode("node-1");
        sent.AddRange(await records.SendAsync(1));
        await records.WaitUploadedAsync(sent);
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health && health.GetProperty("status").GetString() == "degraded"
                && health.GetProperty("problems").ToString().Contains("trimmed", StringComparison.Ordinal),
            Limit, () => $"the node says what is trimmed; {cluster.State()}");
        await node.PostAsync("api/v1/positions", $$"""{"topic": "{{Cluster.Feed}}", "partition": "all", "to": "earliest", "by": "the test"}""");
        // The last record sent during the downtime still exists. Whether other records are read again depends on the operator's choice.
        await Wait.UntilAsync(() => records.Uploaded().Contains(away[^1]), Limit, cluster.State);
        records.Uploaded().ShouldNotContain(away[0]);

        // Retention deletes the offset that an operator chose before the node seeks to it.
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        await using (var store = new SqliteCheckpointStore(cluster.Database))
        {
            await store.OpenAsync(Cluster.Group, Cluster.Shards, CancellationToken.None);
            var row = (await store.UpdateSourcesAsync([], CancellationToken.None)).Single(row => row.Partition == new TopicPartition(Cluster.Feed, 0));
            var wanted =
                row with { Incarnation = row.Incarnation + 1, Next = 1, GapFrom = 0, GapTo = 1, GapReason = "set to earliest by the test", IsSeekRequested = true };
            (await store.UpdateSourcesAsync([wanted], CancellationToken.None)).ShouldContain(wanted);
        }

        cluster.StartNode("node-1");
        var last = (await records.SendAsync(0)).Single();
        await Wait.UntilAsync(() => records.Uploaded().Contains(last), Limit, cluster.State);
        node.Logged("PartitionStopped").ShouldBe(0, cluster.State());
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_missing_topic_is_reported_and_is_read_from_its_first_record_once_it_exists()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server,
            SkipsGaps.Replace("\"start\": \"earliest\"", "\"start\": \"latest\"", StringComparison.Ordinal), readsFeed: false);
        await admin.DeleteAsync(Cluster.Feed);
        var node = cluster.StartNode("node-1");
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health && health.GetProperty("status").GetString() == "healthy"
                && health.GetProperty("notes").ToString().Contains($"Topic {Cluster.Feed} does not exist yet", StringComparison.Ordinal),
            Limit, () => $"health names the topic; {cluster.State()}");
        admin.Topics().ShouldNotContainKey(Cluster.Feed, "to ask for it made it");
        await admin.CreateAsync(Cluster.Feed, Cluster.Partitions);
        using var records = new CountedRecords(cluster);
        await records.WaitUploadedAsync(await records.SendAsync(0, 3));
        await Wait.UntilAsync(async () => await node.GetAsync("health") is { } health && health.GetProperty("notes").GetArrayLength() == 0, Limit,
            () => $"health forgets the topic; {cluster.State()}");
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task A_topic_that_is_re_created_while_it_is_being_read_is_read_from_its_new_beginning()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, SkipsGaps, readsFeed: false);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0, 3)).ToList();
        await records.WaitUploadedAsync(sent);

        // The new log immediately grows beyond the old one, so its length does not reveal the re-creation.
        await admin.DeleteAsync(Cluster.Feed);
        await admin.CreateAsync(Cluster.Feed, Cluster.Partitions);
        using var others = new CountedRecords(cluster, from: 100);
        sent.AddRange(await others.SendAsync(0, 10));
        await records.WaitUploadedAsync(sent);

        // Re-creates the topic again, this time while no node is running.
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        await admin.DeleteAsync(Cluster.Feed);
        await admin.CreateAsync(Cluster.Feed, Cluster.Partitions);
        using var last = new CountedRecords(cluster, from: 200);
        sent.AddRange(await last.SendAsync(0, 20));
        cluster.StartNode("node-1");
        await records.WaitUploadedAsync(sent);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }
}
