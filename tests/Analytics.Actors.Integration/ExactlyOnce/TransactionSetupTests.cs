using System.Text.Json;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.ExactlyOnce;

/// <summary>Tests what <c>kafka.exactlyOnce</c> needs from the brokers, and what a node reports if it is missing.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class TransactionSetupTests(SharedKafka kafka)
{
    private const string User = SharedKafka.User, On = "kafka.exactlyOnce=true", Outputs = "MODULE-OUTPUT-", Ids = $"{Cluster.Group}.outputs.";

    // librdkafka knows this resource type, but the enum of Confluent.Kafka lacks it.
    private const ResourceType TransactionalId = (ResourceType)5;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [RealKafkaFact]
    public async Task Each_missing_ACL_holds_the_outputs_and_is_named_in_the_health_report()
    {
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await SharedKafka.GrantOnlyGroupAsync(admin);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Feed, AclOperation.Read);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Evaluation, AclOperation.Read, AclOperation.Write);
        await admin.GrantAsync(User, ResourceType.Topic, Outputs, AclOperation.Describe);
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, settings: [On, .. kafka.UserSettings]);
        using var records = new CountedRecords(cluster);
        var sent = (await records.SendAsync(0, 2)).ToList();
        var node = cluster.StartNode("node-1");
        await ReportsAsync(cluster, node, $"Grant the Write ACL on the transactional ids with the prefix {Ids}");
        cluster.Reader.CountOf(Cluster.Evaluation).ShouldBe(0);

        await admin.GrantAsync(User, TransactionalId, Ids, AclOperation.Write);
        await ReportsAsync(cluster, node, $"Grant the Read ACL on topic {Cluster.Guidance}");
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Guidance, AclOperation.Read);
        await ReportsAsync(cluster, node, "Grant the Write ACL on the topic");
        sent.AddRange(await records.SendAsync(1, 12));
        await records.WaitUploadedAsync(sent);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Guidance, AclOperation.Write);
        await cluster.UploadedAsync(sent.Count, Limit);

        // After a failed transaction, the node must search the partitions that have records.
        await admin.RevokeAsync(User, ResourceType.Topic, Cluster.Guidance, AclOperation.Read, AclOperation.Write);
        sent.AddRange(await records.SendAsync(1, 12));
        await ReportsAsync(cluster, node, $"Grant the Read ACL on topic {Cluster.Guidance}");
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Guidance, AclOperation.Read, AclOperation.Write);
        await Wait.UntilAsync(
            async () => (await node.GetAsync("health"))?.GetProperty("status").GetString() == "healthy", Limit, cluster.State);
        await cluster.UploadedAsync(sent.Count, Limit);
        await CommittedOutputs.StopAndReadAllAsync(cluster);
        CommittedOutputs.Faults(cluster).ShouldBeEmpty();
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Brokers_that_cannot_coordinate_transactions_hold_the_outputs()
    {
        await using var single = await KafkaServer.StartAsync(settings: ["transaction.state.log.replication.factor=3"]);
        await using var cluster = await Cluster.StartOnAsync(single, settings: On);
        using var records = new CountedRecords(cluster);
        await records.SendAsync(0);
        await ReportsAsync(cluster, cluster.StartNode("node-1"), "transaction.state.log.replication.factor");
        cluster.Reader.CountOf(Cluster.Evaluation).ShouldBe(0);
    }

    [Fact]
    public async Task The_option_is_refused_with_the_embedded_broker()
    {
        await using var cluster = await Cluster.StartAsync((folder, _) => $"store.path={folder.File("node.db")}");
        var node = cluster.StartNode("node-1", more: On);
        (await node.Process.ExitAsync(Limit)).ShouldBe(1, cluster.State());
        node.Process.Errors.ShouldContain("kafka.exactlyOnce needs a real Kafka");
    }

    [RealKafkaFact]
    [Trait(Suite.Trait, Suite.Scenarios)]
    public async Task Our_own_readers_skip_aborted_records_and_reach_the_end_behind_the_last_marker()
    {
        const string Pipeline = """
            {
              "topics": {
                "FEED": { "envelope": "list", "window": 8, "fill": "zero", "pad": true, "start": "earliest",
                          "fields": [{ "from": "n", "as": "outputPowerPerStationAvg", "type": "number" }] },
                "MODULE-OUTPUT-EVALUATION_MODEL": { "start": "earliest" }
              },
              "modules": {
                "evaluation_model": { "topics": ["FEED"], "history": "1d" },
                "station_guidance": { "topics": [], "dependsOn": ["evaluation_model"] }
              }
            }
            """;
        await using var cluster = await Cluster.StartOnAsync(kafka.Server, Pipeline, settings: On);
        using var records = new CountedRecords(cluster);
        var sent = await records.SendAsync(0);
        // The upload is in the log, but its transaction is open. The next process aborts it and sends the upload again.
        (await cluster.StartNode("node-1", CrashPoint.OutboxSent).Process.ExitAsync(Limit)).ShouldBe(137, cluster.State());
        var node = cluster.StartNode("node-1");
        await records.WaitUploadedAsync(sent);
        await cluster.UploadedAsync(1, Limit);

        await AwaitAsync(
            "api/v1/stations/station-1/history", page => page.TryGetProperty("results", out var all) && all.GetArrayLength() == 1);
        foreach (var metric in (string[])["data_analysis_lag_records", "data_analysis_history_lag_records"])
        {
            await Wait.UntilAsync(
                async () => await node.MetricAsync(metric) is [_, ..] lags && lags.All(lag => lag == 0), Limit, () => $"{metric} is 0");
        }

        await CommittedOutputs.StopAndReadAllAsync(cluster);
        cluster.Reader.CountOf(Cluster.Guidance).ShouldBe(1);
        (await RunAsync("results", "evaluation_model", "--bootstrap", cluster.Bootstrap, "--pipeline", cluster.Pipeline))
            .Split('\n').Count(line => line.Contains("station-1", StringComparison.Ordinal)).ShouldBe(1);

        Task AwaitAsync(string path, Func<JsonElement, bool> isExpected)
        {
            JsonElement? last = null;
            return Wait.UntilAsync(
                async () => (last = await node.GetAsync(path)) is { } found && isExpected(found), Limit, () => $"{path}: {last}");
        }
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using var folder = new TestFolder();
        using var command = AnalyticsProcess.Start(folder.Path, arguments);
        (await command.ExitAsync(Limit)).ShouldBe(0, command.State());
        return command.Output;
    }

    private static Task ReportsAsync(Cluster cluster, Cluster.ClusterNode node, string text)
    {
        var problems = "";
        return Wait.UntilAsync(
            async () => (problems = (await node.GetAsync("health"))?.GetProperty("problems").ToString() ?? "").Contains(
                text, StringComparison.Ordinal),
            Limit, () => $"the health report says \"{text}\": {problems}; {cluster.State()}");
    }
}
