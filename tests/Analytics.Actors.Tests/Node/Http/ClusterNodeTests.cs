using System.Net;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests several complete nodes on one broker and one database: joining, leaving, being declared down, and node roles.</summary>
[Trait("Tier", "Component")]
public sealed class ClusterNodeTests : IDisposable
{
    private const string Meter = "SCHEDULE-DEVICE-METER";
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("cluster-");
    private readonly List<LiveNode> nodes = [];

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task Only_the_shards_of_a_joining_or_leaving_node_move()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var one = NewNode(broker, "node-1");
        await using var two = NewNode(broker, "node-2");
        await one.StartAsync();
        await OwnsAsync(one, LiveNode.Shards);
        var before = await EpochsAsync(one);
        await two.StartAsync();
        await OwnsAsync(two, LiveNode.Shards / 2);
        await OwnsAsync(one, LiveNode.Shards / 2);

        var kept = await EpochsAsync(one);
        kept.ShouldBeSubsetOf(before, "what stays is neither released nor taken over");
        var moved = (await EpochsAsync(two)).Keys.Order().ToList();
        await EventsAsync(one,
            events => events.Count(entry => entry.Kind == "takenOver" && entry.Node == "node-2") == moved.Count
                && events.Count(entry => entry.Kind == "released") == moved.Count);
        var events = await EventsAsync(one, _ => true);
        foreach (var shard in moved)
        {
            var released = events.Single(entry => entry.Kind == "released" && entry.Shard?.Value == shard);
            released.Node.ShouldBe("node-1");
            released.DurationMs.ShouldNotBeNull();
            var taken = events.Last(entry => entry.Kind == "takenOver" && entry.Shard?.Value == shard);
            // Each node writes its own events, so their order in the store is not defined.
            (taken.Node, taken.DurationMs is not null).ShouldBe(("node-2", true));
        }

        // On a very busy machine, a node may miss heartbeats and rejoin.
        events.Count(entry => entry.Kind == "joined" && !entry.Detail.StartsWith("rejoined after", StringComparison.Ordinal))
            .ShouldBe(2, string.Join("; ", events));
        (await two.ScrapeAsync()).Value("data_analysis_shard_move_seconds_count", "kind", "takeover").ShouldBe(moved.Count);
        (await one.ScrapeAsync()).Value("data_analysis_shard_move_seconds_count", "kind", "release").ShouldBe(moved.Count);

        two.Host.Leave("ann");
        two.Host.Leave("bob");
        var end = await two.Host.Ending.EventuallyAsync();
        (end.IsFailure, end.Reason).ShouldBe((false, "The node left the cluster at the request of ann."));
        (await two.Host.StopAsync()).ShouldBeEmpty();
        await OwnsAsync(one, LiveNode.Shards);
        kept.ShouldBeSubsetOf(await EpochsAsync(one));
        events = await EventsAsync(one, seen => seen.Any(entry => entry.Kind == "left"));
        events.Single(entry => entry.Kind == "leaving").ShouldBe(new ClusterEvent("leaving", "node-2", null, null, "ann", ""));
        events.Count(entry => entry is { Kind: "released", Node: "node-2" }).ShouldBe(moved.Count);
        events.ShouldAllBe(entry => entry.Kind != "lost" && entry.Kind != "fenced");
        one.Host.Connections!.Registrar.Wake();
        await one.WaitUntilAsync("the node is seen to have left",
            () => Task.FromResult(one.Host.Connections!.Registrar.Rows.Single(row => row.Entry.Node == "node-2").Entry.State == NodeState.Left));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_node_that_is_declared_down_stops_and_reports_who_did_it_and_its_shards_move()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var one = NewNode(broker, "node-1");
        await using var two = NewNode(broker, "node-2");
        await one.StartAsync();
        await two.StartAsync();
        await OwnsAsync(two, LiveNode.Shards / 2);
        await OwnsAsync(one, LiveNode.Shards / 2);
        var shards = (await EpochsAsync(two)).Keys.Order().ToList();

        (await one.Host.Connections!.DownAsync("node-2", "ann", default)).Select(shard => shard.Value).ShouldBe(shards);

        var end = await two.Host.Ending.EventuallyAsync();
        end.IsFailure.ShouldBeTrue();
        end.Reason.ShouldMatch("^Node \"node-2\" was declared down by ann at ....-..-.. ..:..:..Z\\.$");
        await two.Host.StopAsync();
        await OwnsAsync(one, LiveNode.Shards);
        (await one.Host.Connections!.Registrar.Store.ReadNodesAsync(default)).Single(row => row.Entry.Node == "node-2").Entry.State.ShouldBe(NodeState.Down);
        (await EventsAsync(one, _ => true)).Single(entry => entry.Kind == "down").By.ShouldBe("ann");
    }

    [Fact]
    public async Task Unfinished_work_is_reported_per_shard_and_the_stop_keeps_its_deadline()
    {
        using var begun = new SemaphoreSlim(0);
        using var release = new ManualResetEventSlim();
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        var clock = new ShiftedClock(TimeProvider.System);
        var blocking = new TestModule("load_prediction", (_, _) =>
        {
            begun.Release();
            release.Wait();
            return default!;
        });
        await using var one =
            new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), pipeline, dependencies => dependencies with { Time = clock }, blocking);
        await one.StartAsync();
        await OwnsAsync(one, LiveNode.Shards);
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync(Meter, """{"stationId": "S1", "meterPower": 1}""");
        (await begun.WaitAsync(Waiting.Timeout)).ShouldBeTrue();
        try
        {
            var shard = one.Host.Options.ShardOf("S1");
            var stopping = one.Host.StopAsync();
            await one.WaitUntilAsync("only the shard of the blocked call is left", async () =>
                await one.Host.Running!.Shards.PhasesAsync() is [var slot] && slot.Shard == shard && slot.Phase != ShardPhase.Running);
            // A shard waits for its calls for half of the stop deadline.
            clock.Shift = one.Host.Options.StopDeadline / 2;
            (await stopping).ShouldHaveSingleItem()
                .ShouldMatch("^Shard [0-3] was released with 1 running call and 0 unacknowledged outputs\\. The next owner completes this work\\.$");
        }
        finally
        {
            release.Set();
        }
    }

    [Fact]
    public async Task Nodes_perform_only_their_roles_and_together_process_everything()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var gateway = NewNode(broker, "gateway", options => options with { Roles = new NodeRoles(Shard: false, Api: true) });
        await using var shards = NewNode(broker, "shards", options => options with { Roles = new NodeRoles(Shard: true, Api: false) });
        await using var platform = new Platform(broker, pipeline);
        await gateway.StartAsync();
        await gateway.WaitReadyAsync();
        await shards.StartAsync();
        await shards.WaitReadyAsync();
        await OwnsAsync(shards, LiveNode.Shards);
        for (var station = 0; station < 20; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 1}""");
        await shards.WaitUntilAsync("20 parts applied",
            async () => (await shards.Host.Running!.Shards.AppliedByTopicAsync()).GetValueOrDefault(Meter) == 20);

        (await gateway.Host.Running!.Shards.PhasesAsync()).ShouldBeEmpty();
        (await gateway.Host.Running!.Progress.SourcesAsync()).ShouldBeEmpty("it has no shards that read");
        foreach (var node in new[] { gateway, shards })
        {
            (await node.ReadAsync("/health"))["status"]!.GetValue<string>().ShouldBe("healthy");
            (await node.GetAsync("/health/ready")).Status.ShouldBe(HttpStatusCode.OK);
            (await node.ScrapeAsync()).Families.Keys.ShouldContain("data_analysis_memory_usage");
            await node.ReadAsync("/api/v1/shards?scope=node");
            await node.ReadAsync("/api/v1/sources?scope=node");
            await node.ReadAsync("/api/v1/modules?scope=node");
            await node.ReadAsync("/api/v1/counters?scope=node");
        }

        // A node without the api role serves only requests with scope=node.
        var (status, refusal) = await shards.GetAsync("/api/v1/shards");
        status.ShouldBe(HttpStatusCode.NotFound);
        refusal["error"]!.GetValue<string>().ShouldStartWith("Node shards does not have the \"api\" role. Send the request to ");
        (await shards.Http.GetAsync(new Uri(shards.Server.Address!, "/"))).StatusCode.ShouldBe(HttpStatusCode.NotFound);
        (await gateway.Http.GetAsync(new Uri(gateway.Server.Address!, "/"))).StatusCode.ShouldBe(HttpStatusCode.OK);
        (await gateway.Host.StopAsync()).ShouldBeEmpty();
        (await shards.Host.StopAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task Of_two_nodes_with_one_id_the_one_that_started_later_waits_and_both_report_it()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var earlier = NewNode(broker, "node-1");
        await earlier.StartAsync();
        await using var later = NewNode(broker, "node-1");
        var starting = later.StartAsync();
        const string Conflict = "has the same nodeId";
        await earlier.WaitUntilAsync("the conflict is reported", async () => $"{(await earlier.GetAsync("/health")).Body["problems"]}".Contains(Conflict));
        await later.WaitUntilAsync("the conflict is reported", async () => $"{(await later.GetAsync("/health")).Body["problems"]}".Contains(Conflict));
        await OwnsAsync(earlier, LiveNode.Shards);
        (starting.IsCompleted, earlier.Host.Ending.IsCompleted).ShouldBe((false, false));

        await earlier.Host.StopAsync();
        await starting.EventuallyAsync();
        await OwnsAsync(later, LiveNode.Shards);
        later.Host.Ending.IsCompleted.ShouldBeFalse();
        later.Host.Connections!.Registrar.Rows.Single().Entry.Session.ShouldBe(later.Host.Connections!.Registrar.Session);
    }

    private LiveNode NewNode(EmbeddedBroker broker, string id, Func<NodeOptions, NodeOptions>? change = null)
    {
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { NodeId = id };
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        var node = new LiveNode(change?.Invoke(options) ?? options, pipeline);
        nodes.Add(node);
        return node;
    }

    private async Task OwnsAsync(LiveNode node, int count)
    {
        try
        {
            await node.WaitUntilAsync($"{count} shards run on {node.Host.Options.NodeId}",
                async () => (await EpochsAsync(node)).Count == count && await node.Host.IsReadyAsync());
        }
        catch (ConditionNotMetException late)
        {
            // The logs of the other nodes show where a missing shard is and why.
            throw new TimeoutException(
                $"{late.Message}\n{string.Join('\n', nodes.Select(one => $"{one.Host.Options.NodeId}:\n{string.Join('\n', one.Log.All)}"))}", late);
        }
    }

    private static async Task<Dictionary<int, long>> EpochsAsync(LiveNode node) =>
        (await node.Host.Running!.Shards.PhasesAsync()).Where(slot => slot.Phase == ShardPhase.Running)
            .ToDictionary(slot => slot.Shard.Value, slot => slot.Epoch!.Value.Value);

    private static async Task<List<ClusterEvent>> EventsAsync(LiveNode node, Func<List<ClusterEvent>, bool> condition)
    {
        List<ClusterEvent> events = [];
        await node.WaitUntilAsync("the cluster was told", async () =>
        {
            events = [.. (await node.Host.Connections!.Registrar.Store.ReadEventsAsync(0, 1_000, default)).Select(entry => entry.Event)];
            return condition(events);
        });
        return events;
    }
}
