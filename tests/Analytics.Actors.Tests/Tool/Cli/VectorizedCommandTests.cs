using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Commands that create and run vectorized modules.</summary>
[Trait("Tier", "Component")]
public sealed class VectorizedCommandTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-vectorized-");

    private string Pipeline => PathOf("pipeline.json");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task The_generated_python_module_passes_its_test_and_returns_a_result()
    {
        await File.WriteAllTextAsync(Pipeline, """{ "topics": { "T": { "fields": ["outputPowerPerGunMax"] } }, "modules": {} }""");
        await File.WriteAllTextAsync(PathOf("records.jsonl"), """{"stationId": "S1", "outputPowerPerGunMax": [[60, 72.5]]}""");
        await RunAsync("modules", "new", "peak", "--vectorized");
        (await RunAsync("modules", "try", "peak", "--records", PathOf("records.jsonl"))).ShouldContain("peakKw: 72.5");
        using var tests = Process.Start(new ProcessStartInfo("python3", ["-m", "unittest", "discover", PathOf("modules")]) { RedirectStandardError = true })!;
        (await tests.StandardError.ReadToEndAsync()).ShouldMatch(@"(?s)Ran 2 tests.*\nOK\n");

        await RunAsync("modules", "new", "other", "--vectorized", "--csharp");
        (await File.ReadAllTextAsync(PathOf("modules/Other/Other.cs"))).ShouldContain("Call(IReadOnlyDictionary<string, OtherInput> inputs)");
        (await File.ReadAllTextAsync(Pipeline)).ShouldContain("#Modules.Other\", \"vectorized\": true }");
    }

    [Theory]
    [InlineData("1h", 48)]
    [InlineData("6h", 8)]
    [Trait("Tier", "Gate")]
    public async Task Evaluate_groups_the_stations_of_a_record_and_gives_the_same_scores(string every, int groups)
    {
        await File.WriteAllTextAsync(Pipeline, """
            {
              "timeZone": "UTC",
              "topics": { "LOAD": { "envelope": "list", "time": "time", "mode": "merge", "period": "1h", "window": 24,
                                    "shape": { "kind": "grid", "times": "time", "rowSeries": ["kw"] } } },
              "modules": {
                "single": { "code": "python:models:single", "topics": ["LOAD"], "forecast": { "values": "next", "of": "kw" } },
                "many": { "code": "python:models:many", "vectorized": true, "topics": ["LOAD"], "forecast": { "values": "next", "of": "kw" } }
              }
            }
            """);
        await File.WriteAllTextAsync(Path.Combine(folder.CreateSubdirectory("modules").FullName, "models.py"), """
            def single(station_id, module_input):
                return {"next": [module_input["kw"][-1]]}

            def many(inputs):
                with open(__file__ + ".log", "a") as log: log.write(f"{len(inputs)}\n")
                return {station: single(station, module_input) for station, module_input in inputs.items()}
            """);
        var start = new DateTimeOffset(2025, 11, 1, 0, 0, 0, TimeSpan.Zero);
        await File.WriteAllLinesAsync(PathOf("records.jsonl"), Enumerable.Range(0, 48).Select(hour => JsonSerializer.Serialize(new
        {
            topic = "LOAD", partition = 0, offset = hour, timestamp = start.AddHours(hour + 1).ToUnixTimeMilliseconds(),
            value = Enumerable.Range(1, 5).Select(station => new
            {
                stationId = $"S{station}", time = start.AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture), kw = hour * station,
            }),
        })));

        var output = await RunAsync("evaluate", "--module", "single", "--module", "many", "--every", every, "--records", PathOf("records.jsonl"), "--json");

        var modules = JsonNode.Parse(output)!["modules"]!;
        modules[1]!["by_station"]!.AsArray().Count.ShouldBe(5);
        modules[1]!["by_station"]!.ToJsonString().ShouldBe(modules[0]!["by_station"]!.ToJsonString());
        (await File.ReadAllLinesAsync(PathOf("modules/models.py.log"))).ShouldBe(Enumerable.Repeat("5", groups));
    }

    private string PathOf(string name) => Path.Combine(folder.FullName, name);

    private async Task<string> RunAsync(params string[] arguments)
    {
        var run = await CommandRun.RunAsync([.. arguments, "--pipeline", Pipeline]);
        run.Code.ShouldBe(0, run.Error);
        return run.Output;
    }
}
