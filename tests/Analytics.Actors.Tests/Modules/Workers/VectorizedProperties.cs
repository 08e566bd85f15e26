using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Vectorized and single calls of the same Python code give the same uploads, with state, retries and a dependent module.</summary>
[Trait("Tier", "Gate")]
public sealed partial class VectorizedProperties
{
    private const string Code = """
        from analytics_actors import NoResult

        def single(station_id, module_input, state):
            value = module_input["value"]
            state["sum"] = state.get("sum", 0) + value
            if value % 11 < 2: raise ValueError(f"bad value {value}")
            if value % 11 == 2: return NoResult("too small")
            if value % 11 == 3: return None
            return {"sum": state["sum"], "upstream": module_input.get("sum")}

        def many(inputs, state):
            with open(__file__ + ".log", "a") as log: log.write(f"{len(inputs)}\n")
            outcomes = {}
            for station_id, module_input in inputs.items():
                try:
                    outcomes[station_id] = single(station_id, module_input, state[station_id])
                except ValueError as failure:
                    if module_input["value"] % 11 == 0: raise
                    outcomes[station_id] = failure
            return outcomes
        """;

    [Theory]
    [InlineData(1, 1_000)]
    [InlineData(2, 7)]
    public async Task Grouping_does_not_change_the_uploads(int seed, int maxStations)
    {
        await using var folder = new ModuleFolder(Code);
        var single = Uploads(folder, seed, """ "code": "python:m:single" """);
        var grouped = Uploads(folder, seed, $$""" "code": "python:m:many", "vectorized": { "maxStations": {{maxStations}} } """);
        single.Count.ShouldBeGreaterThan(10);
        grouped.ShouldBe(single);
        (await File.ReadAllLinesAsync(Path.Combine(folder.Root, "m.py.log"))).Max(int.Parse).ShouldBeInRange(7, maxStations);
    }

    private static List<string> Uploads(ModuleFolder folder, int seed, string keys)
    {
        // Only single calls have retry jitter, which changes the time of an upload. The jitter of 1 ms rounds to 0.
        var pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            { "topics": { "T": { "envelope": "list", "fields": ["value"] }, "MODULE-OUTPUT-A": {} },
              "modules": { "a": { "topics": ["T"], "retries": 1, "retryDelay": "1ms", {{keys}} },
                           "b": { "topics": ["T", "MODULE-OUTPUT-A"], "retryDelay": "1ms", {{keys}} } } }
            """), "test");
        var configuration = pipeline.Configuration.ShouldNotBeNull(string.Join('\n', pipeline.Problems));
        var (observer, random) = (new Observer(folder.Loader.Use(configuration)), new Random(seed));
        var runner = new OfflineRunner(configuration, observer, 1_762_225_200_000, shards: 4);
        for (var offset = 0; offset < 8; offset++)
        {
            var items = Enumerable.Range(0, 60).Where(_ => random.Next(3) > 0).Select(station => new { stationId = $"S{station}", value = random.Next(99) });
            runner.Record(new LogRecord(new TopicPartition("T", 0), offset, runner.NowMs, JsonSerializer.SerializeToUtf8Bytes(items.ToList())));
            runner.Advance(random.Next(3_000));
        }

        runner.Advance(600_000);
        return observer.Uploads;
    }

    // The version depends on the function's name.
    [GeneratedRegex("\"version\":\"[0-9a-f]+\"")]
    private static partial Regex Version();

    private sealed class Observer(IReadOnlyDictionary<string, IModule> modules) : IOfflineObserver
    {
        public List<string> Uploads { get; } = [];

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call) => runner.Groups.Run(modules, call, CancellationToken.None);

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            if (happened is Uploaded upload) Uploads.Add(Version().Replace(ModuleFolder.Text(upload.Value), ""));
        }
    }
}
