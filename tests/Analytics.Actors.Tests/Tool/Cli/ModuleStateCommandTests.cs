using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests private states as users see them: on a running node, in <c>station</c> and <c>modules try</c>, and in a pipeline test.</summary>
[Trait("Tier", "Component")]
public sealed class ModuleStateCommandTests : IDisposable
{
    private const string PipelineText = """
        { "topics": { "METERS": { "envelope": "list", "fields": ["value"], "start": "earliest" } }, "modules": { "count": { "topics": ["METERS"] } } }
        """;

    private const string Record = """[{"stationId":"S1","value":1}]""";

    private static readonly TestModule Count = new("count", (input, _) =>
    {
        var calls = (input.DeserializeState<Counter>()?.Calls ?? 0) + 1;
        return ModuleResult.Write(json => json.WriteNumber("call", calls)).WithSerializedState(new Counter(calls));
    });

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-state-").FullName;

    private string PipelineFile => Path.Combine(folder, "pipeline.json");

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task A_node_keeps_the_state_and_shows_it_and_a_tried_call_does_not_change_it()
    {
        var pipeline = PipelineFiles.Valid(PipelineText);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var platform = new Platform(broker, pipeline);
        await using (var first = new LiveNode(broker, folder, pipeline, Count))
        {
            await first.StartAsync();
            await platform.SendAsync("METERS", Record);
            await platform.SendAsync("METERS", Record);
            var upload = (await platform.ReadAsync("MODULE-OUTPUT-COUNT", 2))[1];
            ((long)upload["pipeline_version"]!).ShouldBe(1);
            ((double)upload["record_timestamp"]!).ShouldBeInRange((double)upload["timestamp"]! - 60, (double)upload["timestamp"]!);
            await first.Host.StopAsync();
        }

        await using var node = new LiveNode(broker, folder, pipeline, Count);
        await node.StartAsync();
        await node.WaitReadyAsync();
        (await CommandRun.AtAsync(node, "station", "S1")).Output.ShouldContain("private state\n  count  11 B");

        Directory.CreateDirectory(Path.Combine(folder, "modules"));
        await File.WriteAllTextAsync(Path.Combine(folder, "modules", "count.py"),
            "def count(station_id, module_input, state):\n    state['Calls'] += 10\n    return {'call': state['Calls']}\n");
        await File.WriteAllTextAsync(PipelineFile,
            PipelineText.Replace("\"count\": {", "\"count\": { \"code\": \"python:count:count\",", StringComparison.Ordinal));
        var tried = await CommandRun.AtAsync(node, "modules", "try", "count", "--station", "S1", "--pipeline", PipelineFile, "--json");
        tried.Code.ShouldBe(0, tried.Output + tried.Error);
        JsonNode.Parse(tried.Output)!["state"]!.ToJsonString().ShouldBe("""{"Calls":12}""");

        await platform.SendAsync("METERS", Record);
        (await platform.ReadAsync("MODULE-OUTPUT-COUNT", 3)).Max(upload => (int)upload["stations"]![0]!["call"]!).ShouldBe(3);
        (await node.ReadAsync("/api/v1/station?id=S1&module=count"))["state"]!.ToJsonString().ShouldBe("""{"Calls":3}""");
    }

    [Fact]
    public async Task A_pipeline_run_passes_the_state_from_call_to_call()
    {
        await File.WriteAllTextAsync(PipelineFile, PipelineText);
        var run = await PipelineRun.OfAsync(PipelineFile, $"{Record}\n{Record}", Count);
        run.ResultsOf("count").Select(result => result.GetProperty("call").GetInt32()).ShouldBe([1, 2]);
        run.StateOf("count", "S1")!.Value.GetRawText().ShouldBe("""{"Calls":2}""");
        run.StateOf("count", "S2").ShouldBeNull();
        run.UploadsOf("count")[0].GetProperty("pipeline_version").GetInt32().ShouldBe(0);
    }

    private sealed record Counter(int Calls);
}
