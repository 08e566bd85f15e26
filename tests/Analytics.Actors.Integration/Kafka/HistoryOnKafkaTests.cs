using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests the result history against what only a real broker does: ACLs, added partitions and re-created topics.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class HistoryOnKafkaTests(SharedKafka kafka)
{
    private const string User = SharedKafka.User;

    private const string Pipeline = """
        {
          "topics": {
            "FEED": { "envelope": "list", "window": 8, "fill": "zero", "pad": true, "start": "earliest",
                      "fields": [{ "from": "n", "as": "outputPowerPerStationAvg", "type": "number" }] }
          },
          "modules": { "evaluation_model": { "topics": ["FEED"], "history": "1d" } }
        }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Processing_continues_without_the_read_ACL_and_the_history_catches_up_when_it_is_granted()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await SharedKafka.GrantOnlyGroupAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Evaluation, AclOperation.Write);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, Pipeline, settings: kafka.UserSettings);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        await WaitHealthAsync(cluster, node, health => health.GetProperty("status").GetString() == "degraded"
            && health.GetProperty("problems").ToString().Contains($"not authorized to read {Cluster.Evaluation}", StringComparison.Ordinal));
        var sent = await records.SendAsync(0, 3);
        await records.WaitUploadedAsync(sent);

        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Evaluation, AclOperation.Read);
        await WaitStoredAsync(cluster, node, sent);
        await WaitHealthAsync(cluster, node, health => health.GetProperty("status").GetString() == "healthy");
        (await admin.GroupsAsync()).ShouldNotContain(group => group.Contains("history"));
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task The_history_follows_a_re_created_topic_with_more_partitions_and_survives_a_kill()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, Pipeline);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0, 12)).ToList();
        await WaitStoredAsync(cluster, node, sent);

        await admin.DeleteAsync(Cluster.Evaluation);
        await admin.CreateAsync(Cluster.Evaluation, Cluster.Partitions + 2);
        await Wait.UntilAsync(() => node.Logged("HistoryRepositioned") > 0, Limit, () => $"the history detects the new topic; {cluster.State()}");
        sent.AddRange(await records.SendAsync(1, 20));
        await WaitStoredAsync(cluster, node, sent);

        // The next process writes to the added partitions too.
        await node.EndAsync(Signal.Kill);
        node = cluster.StartNode("node-1");
        sent.AddRange(await records.SendAsync(2, 20));
        await WaitStoredAsync(cluster, node, sent);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    private static Task WaitHealthAsync(Cluster cluster, Cluster.ClusterNode node, Func<JsonElement, bool> isExpected) =>
        Wait.UntilAsync(async () => await node.GetAsync("health") is { } health && isExpected(health), Limit, () => $"the health changes; {cluster.State()}");

    // Each number is the only record of its own station.
    private static async Task WaitStoredAsync(Cluster cluster, Cluster.ClusterNode node, IEnumerable<int> numbers)
    {
        foreach (var number in numbers)
        {
            var count = 0;
            await Wait.UntilAsync(
                async () => await node.GetAsync($"api/v1/stations/station-{number}/history") is { } page && page.TryGetProperty("results", out var results)
                    && (count = results.GetArrayLength()) > 0,
                Limit, () => $"the history of station-{number} has its result; {cluster.State()}");
            count.ShouldBe(1);
        }
    }
}
