using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests requests that a broker rejects: records that are too large or too old, and reads and writes that the ACLs deny.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class RefusalTests(SharedKafka kafka)
{
    private const string User = SharedKafka.User;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    // Older brokers do not know message.timestamp.before.max.ms.
    [RealKafkaFact(since: "3.6")]
    public async Task An_upload_that_its_topic_rejects_is_divided_or_becomes_a_dead_letter_with_its_bytes_and_processing_continues()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server);
        using var records = new CountedRecords(cluster);
        await admin.ConfigureAsync(Cluster.Evaluation, "max.message.bytes", "4000");
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0)).ToList();
        var large = await records.SendOneAsync(0, stations: 100);
        sent.AddRange(await records.SendAsync(0, 3));
        sent.AddRange(large.Numbers);
        await records.WaitUploadedAsync(sent);

        // With a limit of 0 ms, even a current timestamp is too old when the broker checks it.
        await admin.ConfigureAsync(Cluster.Evaluation, "message.timestamp.before.max.ms", "0");
        await IsDeadLetterAsync(cluster, await records.SendOneAsync(1, stations: 2));
        await admin.ConfigureAsync(Cluster.Evaluation, "message.timestamp.before.max.ms", "3600000");
        sent.AddRange(await records.SendAsync(1, 3));
        await records.WaitUploadedAsync(sent);
        cluster.Reader.Records.ShouldAllBe(record => record.Value.Length > 0);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task A_source_without_a_read_ACL_is_reported_in_log_and_health_and_is_read_once_the_ACL_is_granted()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsUserAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Read, AclOperation.Write);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Describe);
        using var records = new CountedRecords(cluster);
        var sent = (await records.SendAsync(0)).ToList();
        var node = cluster.StartNode("node-1");
        await IsNamedAsync(cluster, node, Cluster.Feed);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        await records.WaitUploadedAsync(sent);
        await IsHealthyAsync(cluster, node);

        // Revokes the ACL while the node is reading.
        await admin.RevokeAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        await IsNamedAsync(cluster, node, Cluster.Feed);
        sent.AddRange(await records.SendAsync(0, 3));
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        await records.WaitUploadedAsync(sent);
        await IsHealthyAsync(cluster, node);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    public async Task A_topic_without_a_write_ACL_is_reported_in_log_and_health_and_gets_its_results_once_it_is_granted()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsUserAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Read, AclOperation.Write);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        var sent = (await records.SendAsync(0)).ToList();
        await records.WaitUploadedAsync(sent);
        await admin.RevokeAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Write);
        sent.AddRange(await records.SendAsync(0, 3));
        await IsNamedAsync(cluster, node, Cluster.Evaluation);
        await admin.GrantAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Write);
        await records.WaitUploadedAsync(sent);
        await IsHealthyAsync(cluster, node);
        cluster.Reader.Records.ShouldNotContain(record => record.Topic == Cluster.DeadLetters, cluster.State());
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_module_whose_topic_cannot_be_created_is_rejected_and_a_deleted_topic_blocks_only_its_own_results()
    {
        const string Extra = "MODULE-OUTPUT-EXTRA";
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsUserAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Read, AclOperation.Write);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        using var records = new CountedRecords(cluster);
        var node = cluster.StartNode("node-1");
        await IsHealthyAsync(cluster, node);
        var pipeline = JsonNode.Parse(await File.ReadAllTextAsync(cluster.Pipeline))!;
        pipeline["modules"]!["extra"] = new JsonObject { ["topics"] = new JsonArray(Cluster.Feed) };
        var request = new JsonObject { ["text"] = pipeline.ToJsonString() }.ToJsonString();
        foreach (var command in new[] { "plan", "apply" })
        {
            var response = await node.PostAsync($"api/v1/config/{command}", request);
            response.GetProperty("refused").GetBoolean().ShouldBeTrue(response.ToString());
            response.GetProperty("refusals")[0].GetProperty("effect").GetString()
                .ShouldBe($"Topic {Extra} does not exist, and this user is not authorized to create it. Create it with 4 partitions, "
                    + "or add an ACL that allows Create on the topic.");
        }

        admin.Topics().ShouldNotContainKey(Extra);
        await admin.GrantAsync(User, ResourceType.Topic, Extra, AclOperation.Create);
        (await node.PostAsync("api/v1/config/plan", request)).GetProperty("refused").GetBoolean().ShouldBeFalse();
        admin.Topics().ShouldNotContainKey(Extra, "a plan changes nothing");
        (await node.PostAsync("api/v1/config/apply", request)).GetProperty("applied").GetBoolean().ShouldBeTrue();
        admin.Topics()[Extra].ShouldBe(4);

        // Deletes an older module's topic, because that module has results. The user is not authorized to re-create the topic.
        await admin.DeleteAsync(Cluster.Guidance);
        var sent = (await records.SendAsync(0)).ToList();
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health
                && health.GetProperty("problems").ToString()
                .Contains($"Results of module station_guidance are on hold while other processing continues: Topic {Cluster.Guidance}",
                        StringComparison.Ordinal),
            Limit, () => $"health names the topic; {cluster.State()}");
        sent.AddRange(await records.SendAsync(1));
        await records.WaitUploadedAsync(sent);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        // A node that starts while the topic is missing also holds back only those results.
        node = cluster.StartNode("node-1");
        sent.AddRange(await records.SendAsync(2));
        await records.WaitUploadedAsync(sent);
        await admin.CreateAsync(Cluster.Guidance, Cluster.Partitions);
        await IsHealthyAsync(cluster, node);
        await Wait.UntilAsync(
            async () => (await Task.WhenAll(Enumerable.Range(0, Cluster.Partitions).Select(partition => admin.RangeAsync(Cluster.Guidance, partition))))
                .Any(range => range.End > 0),
            Limit, () => $"the held results are uploaded; {cluster.State()}");
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_first_start_holds_back_only_the_results_whose_topic_may_not_be_created()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await using var cluster = await StartAsUserAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, "MODULE-OUTPUT-", AclOperation.Read, AclOperation.Write);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        using var records = new CountedRecords(cluster);
        await admin.DeleteAsync(Cluster.Guidance);
        var node = cluster.StartNode("node-1");
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health
                && health.GetProperty("problems").ToString()
                .Contains($"Results of module station_guidance are on hold while other processing continues: Topic {Cluster.Guidance}",
                        StringComparison.Ordinal),
            Limit, () => $"health names the topic; {cluster.State()}");
        var sent = (await records.SendAsync(0)).ToList();
        await records.WaitUploadedAsync(sent);
        // The time is after all records, so the lookup must read the last record to confirm that.
        var set = await node.PostAsync("api/v1/positions",
            $$"""{"topic": "{{Cluster.Feed}}", "to": "{{DateTimeOffset.UtcNow.AddMinutes(1):yyyy-MM-ddTHH:mm:ssZ}}", "partition": 0, "by": "the test"}""");
        set.ToString().ShouldContain($"{(await admin.RangeAsync(Cluster.Feed, 0)).End}");
        sent.AddRange(await records.SendAsync(0));
        await records.WaitUploadedAsync(sent);
        await admin.CreateAsync(Cluster.Guidance, Cluster.Partitions);
        await IsHealthyAsync(cluster, node);
        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
    }

    /// <summary>Starts a cluster whose nodes authenticate as a user with full rights to the group's own resources and no other rights.</summary>
    private async Task<Cluster> StartAsUserAsync(KafkaAdmin admin)
    {
        await SharedKafka.GrantOnlyGroupAsync(admin);
        return await Cluster.StartOnAsync(kafka.Server, settings: kafka.UserSettings);
    }

    private static Task IsHealthyAsync(Cluster cluster, Cluster.ClusterNode node) => Wait.UntilAsync(
        async () => await node.GetAsync("health") is { } health && health.GetProperty("status").GetString() == "healthy", Limit,
        () => $"the node is healthy again; {cluster.State()}");

    private static async Task IsDeadLetterAsync(Cluster cluster, (IReadOnlyList<int> Numbers, string Batch) refused)
    {
        await Wait.UntilAsync(
            () => cluster.Reader.Records.Any(record => record.Topic == Cluster.DeadLetters && Holds(record.Value)), Limit,
            () => $"the result of {refused.Batch} is a dead "
                + $"letter; {string.Join('\n', cluster.Reader.Records.Where(record => record.Topic == Cluster.DeadLetters).Select(deadLetter => System.Text.Encoding.UTF8.GetString(deadLetter.Value)))}; {cluster.State()}");

        bool Holds(byte[] deadLetter)
        {
            var bytes = JsonDocument.Parse(deadLetter).RootElement.GetProperty("bytes").GetBytesFromBase64();
            if (bytes.Length == 0) return false;
            var upload = JsonDocument.Parse(bytes).RootElement;
            return upload.GetProperty("batch_id").GetString() == refused.Batch && upload.GetProperty("stations").GetArrayLength() == refused.Numbers.Count;
        }
    }

    // The messages must use Kafka's own wording, so that users can search for it.
    private static Task IsNamedAsync(Cluster cluster, Cluster.ClusterNode node, string topic)
    {
        var health = "";
        return Wait.UntilAsync(
            async () =>
            {
                health = (await node.GetAsync("health"))?.ToString() ?? "";
                return IsNamed(health) && node.AllLines.Any(IsNamed);
            },
            Limit, () => $"log and health say that the right to {topic} is missing: {health}; {cluster.State()}");

        bool IsNamed(string text) =>
            text.Contains(topic, StringComparison.Ordinal) && text.Contains("authorization failed", StringComparison.OrdinalIgnoreCase);
    }
}
