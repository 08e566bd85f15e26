using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Cli;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the dead letter commands against running nodes, with a pipeline that is corrected before the replay.</summary>
[Trait("Tier", "Component")]
public sealed class DeadLetterCommandTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("dead-letters-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Dead_letters_are_visible_on_all_nodes_and_replayed_once_by_their_owner()
    {
        var strict = Pipeline("number");
        using var broker = LiveNode.StartBroker(strict);
        var module = new TestModule("m", (input, _) => ModuleResult.Write(writer => writer.WriteString("value", input.GetElement("value").ToString())));
        await using var first = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), strict, module);
        await first.StartAsync();
        await first.WaitReadyAsync();
        await using var platform = new Platform(broker, strict);
        // Use enough stations to cover every shard.
        var stations = Enumerable.Range(1, 12).Select(number => $"S{number}").ToList();
        foreach (var station in stations)
            await platform.SendAsync("METERS", $$"""[{"stationId":"{{station}}","value":"a"},{"stationId":"{{station}}","value":"b"}]""");
        await platform.SendAsync("METERS", "{ no JSON \u001b[2J");
        await first.WaitUntilAsync("25 letters", async () => (await first.ReadAsync("/api/v1/dead-letters")).AsArray().Count == 25);

        // List, filter and show dead letters.
        var (code, output, _) = await Run(first, "list", "--reason", "not-json");
        code.ShouldBe(CommandRoot.Done);
        output.ShouldContain("not-json");
        var deadLetters = (await first.ReadAsync("/api/v1/dead-letters?station=S7&state=all")).AsArray();
        deadLetters.Select(deadLetter => (int)deadLetter!["index"]!).ShouldBe([1, 0]);
        var badId = (string)(await first.ReadAsync("/api/v1/dead-letters?reason=not-json"))[0]!["id"]!;
        (code, output, _) = await Run(first, "show", badId);
        code.ShouldBe(CommandRoot.Done);
        output.ShouldContain("METERS partition 0 offset 12 item 0");
        output.ShouldContain("{ no JSON \u00b7[2J");
        output.ShouldNotContain("\u001b");
        (code, _, var error) = await Run(first, "show", "0-9999");
        code.ShouldBe(CommandRoot.Failed);
        error.ShouldContain("Dead letter 0-9999 does not exist");
        (code, output, _) = await Run(first, "discard", badId, "--by", "anna");
        (code, output.Trim()).ShouldBe((CommandRoot.Done, $"1 discarded: {badId}"));
        (code, _, error) = await Run(first, "replay", badId, "3-9999", "--by", "anna");
        code.ShouldBe(CommandRoot.Failed);
        error.ShouldMatch("was already discarded at .* by anna");
        error.ShouldContain("3-9999: The dead letter does not exist");

        // Fix the pipeline for all nodes, and start a second node that takes some of the shards.
        var corrected = Pipeline("any");
        using var apply = new StringContent(new JsonObject { ["text"] = corrected.Text, ["by"] = "anna" }.ToJsonString(), Encoding.UTF8, "application/json");
        using var applied = await first.Http.PostAsync(new Uri(first.Server.Address!, "/api/v1/config/apply"), apply);
        ((bool)JsonNode.Parse(await applied.Content.ReadAsStringAsync())!["applied"]!).ShouldBeTrue();
        await using var second = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName) with { NodeId = "node-2" }, corrected, module);
        await second.StartAsync();
        await LiveNode.WaitBalancedAsync(first, second);
        var theirs = (await first.ReadAsync("/api/v1/cluster?scope=node"))["nodes"]![0]!["shards"]!.AsArray().Select(shard => (int)shard!).ToList();
        // A command for a dead letter in the other node's shards is forwarded to that node.
        (code, _, error) = await Run(second, "replay", $"{theirs[0]}-9999");
        code.ShouldBe(CommandRoot.Failed);
        error.ShouldContain("The dead letter does not exist");

        await first.Server.StopAsync();
        await first.Host.StopAsync();
        await LiveNode.WaitBalancedAsync(second);
        (code, output, error) = await Run(second, "replay", "--topic", "METERS", "--limit", "5", "--by", "bert");
        code.ShouldBe(CommandRoot.Done, error);
        output.ShouldStartWith("5 replayed: ");
        output.ShouldContain("More dead letters match");
        (code, output, error) = await Run(second, "replay", "--all", "--by", "bert");
        code.ShouldBe(CommandRoot.Done, error);
        output.ShouldStartWith("19 replayed: ");
        (code, output, _) = await Run(second, "replay", "--all", "--by", "bert");
        (code, output.Trim()).ShouldBe((CommandRoot.Done, "0 replayed"));

        await second.WaitAppliedAsync("METERS", 24);
        foreach (var station in stations)
        {
            var window = (await second.ReadAsync($"/api/v1/stations/{station}"))["windows"]!["METERS"]!["input"]!["value"]!;
            window.ToJsonString().ShouldBe("""["a","b"]""", station);
        }

        (await second.ReadAsync("/api/v1/dead-letters?state=replayed&limit=1000")).AsArray()
            .ShouldAllBe(deadLetter => (string)deadLetter!["changed_by"]! == "bert");
        (await second.ReadAsync("/api/v1/dead-letters")).AsArray().ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Replay_all_replays_each_dead_letter_once_even_if_it_fails_again()
    {
        var strict = Pipeline("number");
        using var broker = LiveNode.StartBroker(strict);
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), strict, new TestModule("m", (_, _) => default));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, strict);
        const int DeadLetterCount = 500;
        foreach (var items in Enumerable.Repeat("""{"stationId":"S1","value":"a"}""", DeadLetterCount).Chunk(50))
            await platform.SendAsync("METERS", $"[{string.Join(',', items)}]");
        Task WaitAllAsync() => node.WaitUntilAsync("all letters", async () => (await node.ReadAsync("/api/v1/dead-letters?limit=1000")).AsArray().Count == DeadLetterCount);
        await WaitAllAsync();
        var (code, output, error) = await Run(node, "replay", "--all", "--limit", "5000", "--by", "anna");
        code.ShouldBe(CommandRoot.Done, error);
        output.ShouldStartWith($"{DeadLetterCount} replayed: ");
        await WaitAllAsync();
        (code, output, error) = await Run(node, "replay", "--all", "--limit", $"{DeadLetterCount}", "--by", "anna");
        code.ShouldBe(CommandRoot.Done, error);
        output.ShouldStartWith($"{DeadLetterCount} replayed: ");
        output.ShouldNotContain("More dead letters match");
    }

    [Fact]
    public async Task The_lists_of_a_record_with_many_invalid_items_are_replayed_by_one_command()
    {
        const int Items = 3_000;
        var strict = Pipeline("number");
        using var broker = LiveNode.StartBroker(strict);
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), strict, new TestModule("m", (_, _) => default));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, strict);
        await platform.SendAsync("METERS", $"[{string.Join(',', Enumerable.Repeat("""{"stationId":"S1","value":"a"}""", Items))}]");
        var count = 0;
        await node.WaitUntilAsync("the dead letters", async () => (count = (await node.ReadAsync("/api/v1/dead-letters?limit=1000")).AsArray().Count) > 0);
        count.ShouldBeInRange(103, 110);

        var (code, output, error) = await Run(node, "replay", "--all", "--by", "anna");

        code.ShouldBe(CommandRoot.Done, error);
        output.ShouldStartWith($"{count} replayed: ");
    }

    [Fact]
    public async Task Invalid_requests_are_rejected_with_the_valid_values()
    {
        await using var node = new LiveNode(LiveNode.Options("127.0.0.1:9", folder.FullName), Pipeline("any"));
        await node.Server.StartAsync(CancellationToken.None);
        (await node.GetAsync("/api/v1/dead-letters")).Status.ShouldBe(HttpStatusCode.ServiceUnavailable, "the node is starting");
        async Task Refuses(string message, params string[] arguments)
        {
            var (code, _, error) = await Run(node, arguments);
            code.ShouldBe(CommandRoot.BadArguments);
            error.ShouldContain(message);
        }

        await Refuses("since: value \"yesterday\": must be a time such as", "list", "--since", "yesterday");
        await Refuses("such as 3-17", "list", "--after", "7");
        await Refuses("by: must be", "discard", "1-1", "--by", "");
        await Refuses("topic: contains invalid characters", "discard", "--topic", "a\u0000");
        // The commands reject these cases locally, so send them directly to the API.
        (await node.GetAsync("/api/v1/dead-letters?state=dead")).Body["error"]!.ToString().ShouldContain("must be open, replayed, discarded or all");
        (await PostReplayAsync("""{"by":"anna"}""")).ShouldContain("Select dead letters");
        (await PostReplayAsync("""{"by":"anna","ids":["1-1"],"topic":"METERS"}""")).ShouldContain("ids: cannot be combined with a filter");
        async Task<string> PostReplayAsync(string body)
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var refusal = await node.Http.PostAsync(new Uri(node.Server.Address!, "/api/v1/dead-letters/replay"), content);
            refusal.StatusCode.ShouldBe(HttpStatusCode.BadRequest);
            return await refusal.Content.ReadAsStringAsync();
        }

        using var form = new StringContent("""{"all":true,"by":"a page of another site"}""", Encoding.UTF8, "text/plain");
        using var response = await node.Http.PostAsync(new Uri(node.Server.Address!, "/api/v1/dead-letters/discard"), form);
        response.StatusCode.ShouldBe(HttpStatusCode.UnsupportedMediaType);
    }

    [Theory]
    [InlineData("list", "--since")]
    [InlineData("list", "--state", "dead")]
    [InlineData("list", "--limit", "0")]
    [InlineData("show")]
    [InlineData("show", "17")]
    [InlineData("replay")]
    [InlineData("replay", "3-17", "--all")]
    [InlineData("replay", "3-17", "--topic", "T")]
    [InlineData("discard", "3-x")]
    [InlineData("discard", "3-17", "--address", "ftp://x")]
    public async Task Bad_arguments_exit_with_code_2(params string[] arguments) =>
        (await CommandRoot.RunAsync(["dead-letters", .. arguments])).ShouldBe(CommandRoot.BadArguments);

    [Fact]
    public async Task Without_a_node_the_commands_exit_with_code_1() =>
        (await CommandRoot.RunAsync(["dead-letters", "list", "--address", "127.0.0.1:9"])).ShouldBe(CommandRoot.Failed);

    private static PipelineConfiguration Pipeline(string type) => PipelineFiles.Valid(SmallPipelines.Build(
        $$""" "METERS": { "envelope": "list", "window": 9, "fields": [{ "from": "value", "type": "{{type}}" }], "start": "earliest" } """,
        """ "m": { "topics": ["METERS"] } """));

    private static Task<CommandRun> Run(LiveNode node, params string[] arguments) => CommandRun.AtAsync(node, ["dead-letters", .. arguments]);
}
