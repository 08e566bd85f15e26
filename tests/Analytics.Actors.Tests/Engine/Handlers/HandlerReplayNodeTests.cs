using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;

namespace Analytics.Actors.Tests.Engine.Handlers;

/// <summary>Tests on a running node how a pending and a failed handler call appear, and the replay of its dead letter.</summary>
[Trait("Tier", "Gate")]
public sealed class HandlerReplayNodeTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("handler-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task A_failed_handler_is_replayed_with_the_results_of_1000_stations()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule(
            """ "retries": 0, "callTimeout": "10min", "batch": { "deadline": "10min", "handler": true } """, "\"start\": \"earliest\""));
        using var broker = LiveNode.StartBroker(pipeline);
        using var mayFail = new ManualResetEventSlim();
        var inputs = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var module = new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteString("text", new string('x', 300))));
        var handler = new TestModule("m.handler", (input, cancellation) =>
        {
            inputs.Enqueue(System.Text.Encoding.UTF8.GetString(input.ToJson()));
            mayFail.Wait(cancellation);
            if (inputs.Count == 1) throw new InvalidOperationException("the grid operator is down");
            return ModuleResult.Write(writer => writer.WriteNumber("stations", input.GetElement("results").GetArrayLength()));
        });
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), pipeline, module, handler);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync("METERS", SmallPipelines.Values(1, [.. Enumerable.Range(0, 1_000).Select(number => $"S{number}")]));

        await node.WaitUntilAsync("the handler call", () => Task.FromResult(!inputs.IsEmpty));
        (await Run("batches", "--module", "m", "--open")).ShouldMatch(@"METERS:0:0 +m\.handler .*running +1000 +1000");
        mayFail.Set();
        await node.WaitUntilAsync("the dead letter", async () => (await node.ReadAsync("/api/v1/dead-letters?reason=handler-failed")).AsArray().Count == 1);
        (await node.Log.WaitFor("HandlerFailed")).ShouldContain("m.handler for batch METERS:0:0, revision 1");
        var id = (string)(await node.ReadAsync("/api/v1/dead-letters"))[0]!["id"]!;
        var deadLetter = await node.ReadAsync($"/api/v1/dead-letters/{id}");
        JsonNode.Parse(Convert.FromBase64String((string)deadLetter["bytes"]!))!["stations"]!.AsArray().Count.ShouldBe(1_000);
        (await Run("dead-letters", "show", id)).ShouldContain("the grid operator is down");
        var problems = (await node.ReadAsync("/api/v1/problems"))["problems"]!.AsArray();
        problems.Where(problem => (string)problem!["kind"]! == "call-error").ShouldHaveSingleItem()!["station"].ShouldBeNull("a batch is no station");

        (await Run("dead-letters", "replay", "--reason", "handler-failed", "--by", "anna")).ShouldStartWith($"1 replayed: {id}");
        (await platform.ReadAsync(HandlerRig.Output, 1)).ShouldHaveSingleItem().ToJsonString().ShouldBe("""{"stations":1000}""");
        (inputs.Count, inputs.Distinct().Count()).ShouldBe((2, 1));
        var calls = (await node.ReadAsync("/api/v1/modules"))[0]!["handler"]!["calls"]!;
        ((int)calls["error"]!, (int)calls["result"]!).ShouldBe((1, 1));

        async Task<string> Run(params string[] arguments)
        {
            var (code, output, error) = await CommandRun.AtAsync(node, arguments);
            code.ShouldBe(CommandRoot.Done, error);
            return output;
        }
    }
}
