using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Tests a user's first steps on their own Kafka: send a record, read the result, and restart everything later.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public sealed class SendAndResultsTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [RealKafkaFact]
    public Task A_record_is_sent_its_result_is_read_and_a_restarted_node_waits_for_the_broker() => SendReadAndRestartAsync(brokers: 1);

    [RealKafkaFact]
    public Task A_restarted_node_waits_for_three_brokers() => SendReadAndRestartAsync(brokers: 3);

    private static async Task SendReadAndRestartAsync(int brokers)
    {
        await using var kafka = await KafkaServer.StartAsync(brokers: brokers);
        await using var cluster = await Cluster.StartOnAsync(kafka);
        using var admin = new KafkaAdmin(kafka.Bootstrap);
        using var folder = new TestFolder();
        var node = cluster.StartNode("node-1");
        await cluster.StartedAsync(node);
        using var following = StartCommand("results", "evaluation_model", "--follow");

        await File.WriteAllTextAsync(folder.File("feed.json"), """[{"stationId": "S1", "n": 5}]""");
        (await SendAsync()).ShouldStartWith($"1 record sent to {Cluster.Feed}");
        await following.LineAsync(line => line.StartsWith("  S1  ", StringComparison.Ordinal), Limit);
        following.Send(Signal.Terminate);
        (await following.ExitAsync(Limit)).ShouldBe(0, following.State());
        using var newest = StartCommand("results", "evaluation_model", "--station", "S1");
        (await newest.ExitAsync(Limit)).ShouldBe(0, newest.State());
        newest.Output.ShouldContain($"{Cluster.Feed}:");
        (await admin.GroupsAsync()).ShouldNotContain(group => group.Contains("results", StringComparison.Ordinal));

        (await node.EndAsync(Signal.Terminate)).ShouldBe(0, cluster.State());
        for (var broker = 1; broker <= brokers; broker++) await kafka.KillAsync(broker);
        cluster.StartNode("node-1");
        await Wait.UntilAsync(
            async () => await node.GetAsync("health") is { } health && health.GetProperty("waits_for").GetString() == $"Kafka at {kafka.Bootstrap}", Limit,
            cluster.State);
        await Wait.UntilAsync(async () => (await node.GetAsync("health"))?.GetProperty("problems").GetArrayLength() == 1, Limit, cluster.State);
        await Task.WhenAll(Enumerable.Range(1, brokers).Select(kafka.RestartAsync));
        await cluster.StartedAsync(node);
        (await SendAsync()).ShouldStartWith($"1 record sent to {Cluster.Feed}");

        AnalyticsProcess StartCommand(params string[] arguments) =>
            AnalyticsProcess.Start(folder.Path, [.. arguments, "--bootstrap", kafka.Bootstrap, "--pipeline", cluster.Pipeline]);

        async Task<string> SendAsync()
        {
            using var send = StartCommand("send", Cluster.Feed, "feed.json");
            (await send.ExitAsync(Limit)).ShouldBe(0, send.State());
            return send.Output;
        }
    }
}
