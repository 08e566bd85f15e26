using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Tool.Recompute;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests inputs after which every call of the same process or instance fails, as after a failed assertion on a GPU.</summary>
[Trait("Tier", "Gate")]
public sealed class HarmfulInputTests
{
    private const int Stations = 10, Records = 8;
    private const string CSharp = "csharp:Analytics.Actors.Tests.dll#Analytics.Actors.Tests.Modules.Code.BreakableModule";

    private const string Python = """
        is_broken = False
        def f(station, data):
            global is_broken
            is_broken |= data["kw"] < 0
            if is_broken: raise RuntimeError("the accelerator is in an error state")
            return {"kw": data["kw"]}
        def many(inputs): return {station: f(station, data) for station, data in inputs.items()}
        """;

    [Theory]
    [InlineData("python:model:f", "", 1)]
    [InlineData(CSharp, "", 1)]
    public Task Only_the_harmful_input_loses_its_result(string code, string keys, int harmful) => RunAsync(code, keys, harmful);

    [Theory]
    [InlineData("python:model:f", "", 3)]
    [InlineData("python:model:many", ", \"vectorized\": true", 1)]
    [InlineData(CSharp, "", 3)]
    [Trait("Suite", "scenarios")]
    public Task Only_the_harmful_inputs_lose_their_results(string code, string keys, int harmful) => RunAsync(code, keys, harmful);

    private static async Task RunAsync(string code, string keys, int harmful)
    {
        await using var cluster = new RecomputeCluster($$"""
            {
              "topics": { "METERS": { "envelope": "list", "fields": ["kw"], "start": "earliest" } },
              "modules": { "m": { "topics": ["METERS"], "code": "{{code}}", "retryDelay": "10ms", "callTimeout": "10min"{{keys}} } }
            }
            """);
        await File.WriteAllTextAsync(cluster.PathOf("modules/model.py"), Python);
        await cluster.StartNodeAsync(options => options with { Code = options.Code with { Folders = [.. options.Code.Folders, AppContext.BaseDirectory] } });
        bool IsHarmful(int station, int record) => record >= 2 && record < 2 + harmful && station == record + 2;

        for (var record = 1; record <= Records; record++)
        {
            var items = Enumerable.Range(1, Stations).Select(station => $$"""{"stationId":"S{{station}}","kw":{{(IsHarmful(station, record) ? -1 : record)}}}""");
            await cluster.SendAsync("METERS", 0, $"[{string.Join(',', items)}]", RecomputeCluster.NowMs);
            if (record == 1) await ResultsAsync(cluster, Stations);
        }

        await ResultsAsync(cluster, (Stations * Records) - harmful);
        await cluster.Node!.WaitUntilAsync("the dead letters", async () => (await cluster.Node.ReadAsync("/api/v1/dead-letters")).AsArray().Count == harmful);
    }

    private static Task ResultsAsync(RecomputeCluster cluster, int count) => cluster.Node!.WaitUntilAsync(
        $"{count} results",
        async () => (await cluster.OutputsAsync("m")).Sum(output => (int)JsonNode.Parse(output.Record.Value.Span)!["station_count"]!) == count);
}

/// <summary>Fails all calls after a negative power.</summary>
public sealed class BreakableModule : SynchronousModule
{
    private volatile bool isBroken;

    public override string Name => "m";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        var kw = (int)JsonNode.Parse(input.ToJson())!["kw"]!;
        if (kw < 0) isBroken = true;
        return isBroken ? throw new InvalidOperationException("the accelerator is in an error state") : ModuleResult.Write(json => json.WriteNumber("kw", kw));
    }
}
