using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http.Access;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli.Administration;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>
/// Tests two nodes that share the shards. Either node can show and administer the whole cluster, and reports the nodes that it could not reach.
/// </summary>
[Trait("Tier", "Gate")]
public sealed class ClusterResponseTests : IDisposable
{
    private const string AdminToken = "steer-0123456789abcdef";
    private const string ReadToken = "read-0123456789abcdef";
    private static readonly IReadOnlyList<string> Stations = [.. Enumerable.Range(1, 12).Select(number => $"S{number:00}")];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("cluster-answers-");
    private readonly TestIssuer issuer;

    public ClusterResponseTests() => issuer = new TestIssuer(folder.FullName);

    public void Dispose()
    {
        issuer.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Any_node_shows_and_administers_the_whole_cluster_and_reports_unreachable_nodes()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "METERS": { "envelope": "list", "window": 9, "fields": [{ "from": "value", "type": "number" }], "start": "earliest" } """,
            """ "m": { "topics": ["METERS"] } """));
        using var broker = LiveNode.StartBroker(pipeline);
        LiveNode Make(string id)
        {
            var node = new LiveNode(
                LiveNode.Options(broker.BootstrapServers, folder.FullName).With(new AccessOptions
                {
                    Tokens = [AccessToken.Of("ops", Right.Steer, AdminToken), AccessToken.Of("grafana", Right.Read, ReadToken)],
                    Jwt = issuer.Options,
                    ClusterToken = new SecretText("cluster-0123456789abcdef"),
                }) with { NodeId = id },
                pipeline, new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteBoolean("seen", true))));
            node.Http.DefaultRequestHeaders.Authorization =
                new AuthenticationHeaderValue("Bearer", id == "node-1" ? issuer.Token("ops", "analytics:steer") : AdminToken);
            return node;
        }

        await using var first = Make("node-1");
        await using var second = Make("node-2");
        LiveNode[] nodes = [first, second];
        await first.StartAsync();
        await second.StartAsync();
        await LiveNode.WaitBalancedAsync(nodes);
        await first.WaitUntilAsync("a node reports each partition",
            async () => (await first.ReadAsync("/api/v1/sources")).AsArray().Count(line => line!["node"] is not null) == 2 * LiveNode.Partitions);

        await using var platform = new Platform(broker, pipeline);
        foreach (var station in Stations)
            await platform.SendAsync("METERS", $$"""[{"stationId":"{{station}}","value":1},{"stationId":"{{station}}","value":"no number"}]""");
        foreach (var node in nodes) await node.WaitAppliedAsync("METERS", 12);
        await first.WaitUntilAsync("12 letters", async () => (await first.ReadAsync("/api/v1/dead-letters")).AsArray().Count == 12);
        await first.WaitUntilAsync("12 batches", async () => (int)(await first.ReadAsync("/api/v1/counters"))["batches_completed"]! == 12);
        // A node that has not fetched the last record yet also reports no lag.
        await first.WaitUntilAsync("nothing left to read", async () => (await first.ReadAsync("/api/v1/positions")).AsArray() is var positions
            && positions.All(line => (int?)line!["lag"] == 0) && positions.Sum(line => (int)line!["next"]!) == Stations.Count);

        var ownerOf = await SamePictureAsync(nodes);
        await OneNodeAloneAsync(nodes);
        await AdministerAsync(first, ownerOf);
        await WithoutTheOtherAsync(first, second, ownerOf);
    }

    /// <summary>Checks that both nodes return the same view. Returns the node of each station.</summary>
    private static async Task<IReadOnlyDictionary<string, string>> SamePictureAsync(LiveNode[] nodes)
    {
        Dictionary<string, string> ownerOf = [];
        List<string> pictures = [];
        foreach (var node in nodes)
        {
            var stations = (await node.ReadAsync("/api/v1/stations"))["stations"]!.AsArray();
            stations.Select(line => (string)line!["station"]!).ShouldBe(Stations);
            stations.ShouldAllBe(line => line!["stale"] == null);
            ownerOf = stations.ToDictionary(line => (string)line!["station"]!, line => (string)line!["node"]!);
            List<string> paged = [];
            for (var after = ""; after is not null;)
            {
                var page = await node.ReadAsync($"/api/v1/stations?limit=5&after={after}");
                paged.AddRange(page["stations"]!.AsArray().Select(line => (string)line!["station"]!));
                after = (string?)page["next"];
            }

            paged.ShouldBe(Stations);
            foreach (var station in Stations)
            {
                var shown = await node.ReadAsync($"/api/v1/stations/{station}");
                ((string)shown["node"]!, shown["stale"]).ShouldBe((ownerOf[station], null), station);
                shown["windows"]!["METERS"]!["input"]!["value"]!.ToJsonString().ShouldBe("[1]");
                // An id with an extra character gets a suggestion, whichever node owns either id.
                ((string?)(await node.ReadAsync($"/api/v1/stations/{station}x/why"))["near"]).ShouldBe(station);
                var why = await node.ReadAsync($"/api/v1/stations/{station}/why");
                ((string)why["node"]!, (string)why["modules"]![0]!["state"]!).ShouldBe((ownerOf[station], "answers"));
                ((string)why["summary"]!).ShouldStartWith(
                    "All modules have results. Topic METERS has a warning: part of the latest record became a dead letter: wrong-type");
            }

            var health = await node.ReadAsync("/health");
            ((string)health["status"]!, (string)health["node"]!, (int)health["station_count"]!).ShouldBe(("healthy", node.Host.Options.NodeId, 12));
            health["nodes"]!.AsArray().Select(entry => (string)entry!["node"]!).Order(StringComparer.Ordinal).ShouldBe(["node-1", "node-2"]);
            var counters = await node.ReadAsync("/api/v1/counters");
            ((int)counters["parts_applied"]!["METERS"]!, (int)counters["batches_completed"]!).ShouldBe((12, 12));
            ((int)counters["records_fetched"]!["METERS"]!).ShouldBeGreaterThanOrEqualTo(12);
            var module = (await node.ReadAsync("/api/v1/modules")).AsArray().ShouldHaveSingleItem()!;
            ((int)module["batches_completed"]!, module["nodes"]!.AsArray().Count).ShouldBe((12, 2));
            (await node.ReadAsync("/api/v1/batches")).AsArray().ShouldBeEmpty();
            (await node.ReadAsync("/api/v1/problems?limit=3"))["problems"]!.AsArray().Count.ShouldBe(3);
            var sources = (await node.ReadAsync("/api/v1/sources")).AsArray();
            sources.Select(line => ((string)line!["topic"]!, (int)line["partition"]!, (int?)line["lag"]))
                .ShouldBe([("METERS", 0, 0), ("METERS", 1, 0), ("live.replays", 0, 0), ("live.replays", 1, 0)]);
            var positions = (await node.ReadAsync("/api/v1/positions")).AsArray();
            positions.ShouldAllBe(line => line!["node"] != null && line["stale"] == null);
            positions.Count.ShouldBe(2 * LiveNode.Partitions, "the source and the replays");
            (await node.ReadAsync("/api/v1/marks")).AsArray().Sum(offset => (int)offset!["applied_count"]!).ShouldBe(12);
            (await node.ReadAsync("/api/v1/status")).AsArray().Select(line => (string)line!["node"]!).ShouldBe(["node-1", "node-2"]);
            await node.WaitUntilAsync("both nodes run", async () =>
                (await node.ReadAsync("/api/v1/nodes")).AsArray().Select(line => (string)line!["state"]!).SequenceEqual(["running", "running"]));
            (await node.ReadAsync("/api/v1/cluster"))["nodes"]!.AsArray().Sum(entry => entry!["shards"]!.AsArray().Count).ShouldBe(LiveNode.Shards);
            pictures.Add(string.Join('\n', [
                (await PhasesAsync(node, "")).Order().Aggregate("", (text, shard) => $"{text} {shard}"),
                .. ownerOf.Select(pair => $"{pair.Key} {pair.Value}"), .. sources.Select(line => $"{line!["partition"]} {line["node"]}"),
                .. positions.Select(line => $"{line!["topic"]} {line["partition"]} {line["node"]} {line["next"]}")]));
        }

        pictures[1].ShouldBe(pictures[0]);
        ownerOf.Values.Distinct().Order(StringComparer.Ordinal).ShouldBe(["node-1", "node-2"]);
        return ownerOf;
    }

    private static async Task OneNodeAloneAsync(LiveNode[] nodes)
    {
        foreach (var node in nodes)
        {
            (await PhasesAsync(node, "?scope=node")).ShouldAllBe(shard => shard.Node == node.Host.Options.NodeId);
            (await node.ReadAsync("/health?scope=node"))["nodes"]!.AsArray().ShouldHaveSingleItem();
            (await node.GetAsync("/api/v1/shards?scope=world")).Status.ShouldBe(HttpStatusCode.BadRequest);
        }

        (await nodes[0].ReadAsync("/api/v1/stations?scope=node"))["stations"]!.AsArray().Count.ShouldBeLessThan(Stations.Count);
    }

    private static async Task AdministerAsync(LiveNode node, IReadOnlyDictionary<string, string> ownerOf)
    {
        // The station and some of the dead letters belong to the other node's shards.
        var station = ownerOf.First(pair => pair.Value == "node-2").Key;
        var (status, response) = await PostAsync(node, "/api/v1/station/pause", new JsonObject { ["id"] = station, ["by"] = "anna" });
        (status, (string)response["node"]!, (string)response["by"]!).ShouldBe((HttpStatusCode.OK, "node-2", "anna (ops)"), response.ToJsonString());
        (await node.ReadAsync($"/api/v1/stations/{station}"))["paused"]!.GetValue<bool>().ShouldBeTrue();
        (status, response) = await PostAsync(node, "/api/v1/dead-letters/discard", new JsonObject { ["topic"] = "METERS", ["limit"] = 10, ["by"] = "anna" });
        (status, response["done"]!.AsArray().Count, response["refused"]!.AsArray().Count, (bool)response["more"]!).ShouldBe((HttpStatusCode.OK, 10, 0, true),
            response.ToJsonString());
        (await node.ReadAsync("/api/v1/dead-letters?state=discarded")).AsArray().ShouldAllBe(deadLetter => (string)deadLetter!["changed_by"]! == "anna (ops)");

        foreach (var command in (string[])["leave", "down"])
            (await PostAsync(node, $"/api/v1/cluster/{command}", new JsonObject { ["node"] = "node-3", ["by"] = "anna" })).Status.ShouldBe(
                HttpStatusCode.NotFound);

        // Rejected commands are recorded too. Each command is recorded once, whichever node executed it.
        (status, _) = await PostAsync(node, "/api/v1/station/pause", new JsonObject { ["id"] = "nobody", ["by"] = "anna\n{\"by\":1}" });
        status.ShouldBe(HttpStatusCode.BadRequest);
        await node.WaitUntilAsync("five events", async () => (await AdminEventsAsync(node)).Count >= 5);
        var adminEvents = await AdminEventsAsync(node);
        adminEvents.Select(adminEvent => ((string)adminEvent["by"]!, (string)adminEvent["node"]!))
            .ShouldBe([.. Enumerable.Repeat(("anna (ops)", "node-1"), 4), ("anna\u00b7{\"by\":1} (ops)", "node-1")]);
        ((string)adminEvents[0]["detail"]!).ShouldBe($$"""POST /api/v1/station/pause {"id":"{{station}}"}: 200""");
        ((string)adminEvents[4]["detail"]!).ShouldEndWith(": 400");
        node.Log.Of("Steered")[0].ShouldBe($$"""Steered: anna (ops) requested the administrative command POST /api/v1/station/pause {"id":"{{station}}"}""");

        // The forwarded name includes the authenticated name, so it may exceed the length limit for callers.
        var by = new string('a', 200);
        (status, response) = await PostAsync(node, "/api/v1/station/pause", new JsonObject { ["id"] = station, ["by"] = by });
        (status, (string)response["by"]!).ShouldBe((HttpStatusCode.OK, $"{by} (ops)"), response.ToJsonString());
    }

    private static async Task WithoutTheOtherAsync(LiveNode node, LiveNode other, IReadOnlyDictionary<string, string> ownerOf)
    {
        // The other node's API stops, but the node still owns its shards and sends heartbeats to the store.
        await other.Server.StopAsync();
        using var response = await node.Http.GetAsync(new Uri(node.Server.Address!, "/api/v1/stations"));
        response.Headers.GetValues(ClusterRoutes.UnreachableHeader).ShouldBe(["node-2"]);
        (await CommandRun.AtAsync(node, "shards", "--token", ReadToken)).Error.Trim()
            .ShouldBe("No response from node-2. The affected data comes from the database or is missing.", "once, though the verb asks twice");
        var lines = JsonNode.Parse(await response.Content.ReadAsStringAsync())!["stations"]!.AsArray();
        lines.Select(line => ((string)line!["station"]!, (string)line["node"]!, line["stale"] is not null))
            .ShouldBe(ownerOf.Select(pair => (pair.Key, pair.Value, pair.Value == "node-2")));
        lines.Where(line => line!["stale"] is not null).ShouldAllBe(line => (double)line!["age_seconds"]! >= 0 && (double)line["age_seconds"]! < 60);

        var station = ownerOf.First(pair => pair.Value == "node-2").Key;
        var shown = await node.ReadAsync($"/api/v1/stations/{station}");
        ((bool)shown["stale"]!, (string)shown["node"]!, (bool)shown["paused"]!).ShouldBe((true, "node-2", true));
        ((double)shown["age_seconds"]!).ShouldBeInRange(0, 60);
        shown["windows"]!["METERS"]!["input"]!["value"]!.ToJsonString().ShouldBe("[1]");
        var why = await node.ReadAsync($"/api/v1/stations/{station}/why");
        ((string)why["summary"]!, (bool)why["known"]!, (string)why["node"]!)
            .ShouldBe(("Node node-2, which owns the station's shard, is unreachable.", true, "node-1"));
        // An unknown station may have just arrived at node-2, so the summary reports the unreachable node.
        var strange = Enumerable.Range(0, 100).Select(number => $"strange-{number}")
            .First(id => node.Host.Options.ShardOf(id) == node.Host.Options.ShardOf(station));
        why = await node.ReadAsync($"/api/v1/stations/{strange}/why");
        ((string)why["summary"]!, (bool)why["known"]!)
            .ShouldBe(("Node node-2, which owns the station's shard, is unreachable.", false));
        (await node.GetAsync("/api/v1/stations/nobody")).Status.ShouldBe(HttpStatusCode.NotFound);
        (await PostAsync(node, "/api/v1/cluster/leave", new JsonObject { ["node"] = "node-2", ["by"] = "anna" })).Status.ShouldBe(
            HttpStatusCode.ServiceUnavailable);

        var shards = await PhasesAsync(node, "");
        shards.Select(shard => shard.Shard).ShouldBe(Enumerable.Range(0, LiveNode.Shards));
        shards.ShouldAllBe(shard => shard.Phase == (shard.Node == "node-2" ? "unknown" : "running"));
        shards.Select(shard => shard.Node).Distinct().Count().ShouldBe(2);
        var health = await node.ReadAsync("/health");
        (string.Join(' ', health["problems"]!.AsArray()), (string)health["status"]!).ShouldSatisfyAllConditions(
            actual => actual.Item1.ShouldContain("Node node-2 is not responding"), actual => actual.Item2.ShouldBe("degraded"));

        var (status, refused) = await PostAsync(node, "/api/v1/station/resume", new JsonObject { ["id"] = station, ["by"] = "anna" });
        (status, (string)refused["error"]!).ShouldSatisfyAllConditions(actual => actual.status.ShouldBe(HttpStatusCode.ServiceUnavailable),
            actual => actual.Item2.ShouldContain("is owned by node-2, which is not responding"));

        // Commands print a warning in addition to their output.
        using var error = new StringWriter();
        using var http = NodeClient.Connect(node.Address, ReadToken, null, null, null, Waiting.Timeout);
        (await new NodeClient(http, error).GetAsync(ApiRoutes.Cluster.Shards, default)).ShouldNotBeNull();
        error.ToString().ShouldStartWith("No response from node-2.");
        (await new NodeClient(http, error).PostAsync(ApiRoutes.Stations.Resume, new StationOrder("S1", "anna"), default)).ShouldBeNull();
        error.ToString().ShouldContain("This request requires the \"steer\" right");
        using var nobody = NodeClient.Connect(node.Address, null, null, null, null, Waiting.Timeout);
        (await new NodeClient(nobody, error).GetAsync(ApiRoutes.Cluster.Shards, default)).ShouldBeNull();
        error.ToString().ShouldContain("requires authentication. Use --token, ANALYTICS_TOKEN or --certificate");
    }

    private static async Task<IReadOnlyList<(int Shard, string? Node, string Phase)>> PhasesAsync(LiveNode node, string query) =>
        [.. (await node.ReadAsync($"/api/v1/shards{query}")).AsArray()
            .Select(shard => ((int)shard!["shard"]!, (string?)shard["node"], (string)shard["phase"]!))];

    private static async Task<IReadOnlyList<JsonNode>> AdminEventsAsync(LiveNode node) =>
        [.. (await node.ReadAsync("/api/v1/events?limit=1000")).AsArray().Where(adminEvent => (string)adminEvent!["kind"]! == "steered")
            .Select(adminEvent => adminEvent!)];

    private static async Task<(HttpStatusCode Status, JsonNode Body)> PostAsync(LiveNode node, string path, JsonObject body)
    {
        using var content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        using var response = await node.Http.PostAsync(new Uri(node.Server.Address!, path), content);
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
    }
}
