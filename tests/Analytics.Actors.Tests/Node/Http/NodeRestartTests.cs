using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests a node that restarts before its brokers, as after a reboot. The node waits and reports the reason in one line.</summary>
[Collection(IsolatedTests.Name), Trait(IsolatedTests.Trait, IsolatedTests.Name)]
[Trait("Tier", "Gate")]
public sealed class NodeRestartTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("second-start-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task A_node_waits_for_unreachable_brokers_and_becomes_healthy_when_they_return()
    {
        using var broker = await StartUsedBrokerAsync(1);
        broker.Down(1);
        await using var node = NewNode(broker);
        var starting = node.StartAsync();
        var wanted = $"Waiting for Kafka at {broker.BootstrapServers}, which has been unreachable for ";
        await node.WaitUntilAsync("it says what it waits for",
            async () => Problems(await node.ReadAsync("/health")) is [var only] && only.StartsWith(wanted, StringComparison.Ordinal));
        var health = await node.ReadAsync("/health");
        ((string)health["status"]!).ShouldBe("starting");
        ((string)health["waits_for"]!).ShouldBe($"Kafka at {broker.BootstrapServers}");
        var run = await CommandRun.AtAsync(node, "cluster", "status");
        run.Code.ShouldBe(1);
        run.Lines[0].ShouldBe("NOT HEALTHY: 1 reason");
        run.Lines[^1].ShouldStartWith($"- node-1: {wanted}");
        starting.IsCompleted.ShouldBeFalse();

        broker.Up(1);
        await starting.EventuallyAsync();
        await node.WaitReadyAsync();
        await node.WaitUntilAsync("healthy", async () => (string)(await node.ReadAsync("/health"))["status"]! == "healthy");

        // The node detects the outage without sending any record.
        broker.Down(1);
        await node.WaitUntilAsync("it says so while it runs, too",
            async () => Problems((await node.GetAsync("/health")).Body) is [var only] && only.StartsWith(wanted, StringComparison.Ordinal));
        broker.Up(1);
        await node.WaitUntilAsync("healthy again", async () => (await node.GetAsync("/health")).Body["status"]!.ToString() == "healthy");
    }

    [Fact]
    public async Task One_unreachable_broker_of_three_is_reported_once_and_not_per_partition()
    {
        using var broker = await StartUsedBrokerAsync(3);
        broker.Down(2);
        await using var node = NewNode(broker);
        await node.StartAsync();
        await node.WaitUntilAsync("partitions of that broker are missed",
            async () => Problems((await node.GetAsync("/health")).Body).Any(problem => problem.Contains("is not responding", StringComparison.Ordinal)));
        Problems((await node.GetAsync("/health")).Body).Count(problem => problem.Contains("is not responding", StringComparison.Ordinal)).ShouldBe(1);
        broker.Up(2);
        await node.WaitUntilAsync("healthy", async () => (await node.GetAsync("/health")).Body["status"]!.ToString() == "healthy");
    }

    [Fact]
    public async Task A_module_without_code_produces_no_result_and_is_reported()
    {
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        await using var node = new LiveNode(broker, folder.FullName, LiveNode.Meters);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, LiveNode.Meters);
        await platform.SendAsync("METERS", """[{"stationId": "S1", "value": 1}]""");
        await node.WaitUntilAsync("it has answered", async () => (await node.ReadAsync("/api/v1/counters"))["answers"]!.GetValue<long>() == 1);
        var outcome = (await node.ReadAsync("/api/v1/stations/S1"))["answers"]!.AsArray().ShouldHaveSingleItem()!;
        ((string)outcome["outcome"]!, (string)outcome["reason"]!, (int)outcome["attempt"]!).ShouldBe(("nothing", CallOutcome.NoCode, 1));
        (await node.ReadAsync("/api/v1/counters"))["uploads"]!.AsObject().ShouldBeEmpty();
        (await node.ReadAsync("/api/v1/counters"))["dead_letters"]!.AsObject().ShouldBeEmpty();
        var run = await CommandRun.AtAsync(node, "cluster", "status");
        (run.Code, run.Lines[0], run.Lines[^1]).ShouldBe((0, "healthy", "- node-1: Module m has no code and produces no results (no-code)."));
    }

    [Fact]
    public async Task A_healthy_cluster_reports_failing_stations_and_dead_letters_as_notes()
    {
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        var module = new TestModule("m", (input, _) => input.Station == "good" ? ModuleResult.Nothing : throw new InvalidOperationException("no model"));
        await using var node = new LiveNode(broker, folder.FullName, LiveNode.Meters, module);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, LiveNode.Meters);
        await platform.SendAsync("METERS", """[{"stationId": "good", "value": 1}]""");
        await node.WaitUntilAsync("the first call has ended", async () => (await node.ReadAsync("/api/v1/counters"))["answers"]!.GetValue<long>() == 1);
        for (var station = 0; station < 12; station++) await platform.SendAsync("METERS", $$"""[{"stationId": "S{{station}}", "value": 1}]""");
        await platform.SendAsync("METERS", "no JSON");
        JsonNode health = new JsonObject();
        await node.WaitUntilAsync("all notes appear", async () => (health = (await node.GetAsync("/health")).Body)["notes"]!.AsArray().Count == 3);
        health["status"]!.ToString().ShouldBe("healthy");
        health["notes"]![0]!.ToString().ShouldMatch("^Module m: [0-9]+ calls? failed, .* run: analytics dead-letters replay --module m$");
        health["notes"]![1]!.ToString().ShouldMatch(
            "^Module m failed in its last call for .*S[0-9]+.*\\. Latest: .*no model \\(NodeRestartTests.cs:[0-9]+\\)\\. Run: analytics station S[0-9]+ why$");
        health["notes"]![2]!.ToString().ShouldMatch("^A dead letter was created [0-9]+ s ago\\. Run: analytics dead-letters list$");
    }

    private LiveNode NewNode(EmbeddedBroker broker) => new(broker, folder.FullName, LiveNode.Meters, new TestModule("m", (_, _) => ModuleResult.Nothing));

    private async Task<EmbeddedBroker> StartUsedBrokerAsync(int brokers)
    {
        var topics =
            new Dictionary<string, int> { ["METERS"] = 6, ["MODULE-OUTPUT-M"] = 6, [$"{LiveNode.Group}.dead-letters"] = 6, [$"{LiveNode.Group}.replays"] = 6 };
        var broker = EmbeddedBroker.Start(brokers, topics);
        await using var node = NewNode(broker);
        await node.StartAsync();
        await node.WaitReadyAsync();
        return broker;
    }

    private static List<string> Problems(JsonNode health) => [.. health["problems"]!.AsArray().Select(problem => (string)problem!)];
}
