using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Simulation;

/// <summary>
/// A pipeline with two batch handlers, and records of one or several stations. Short deadlines cause revisions. Every fourth version of the pipeline
/// has no handlers, so handlers are removed and added while calls are pending.
/// </summary>
internal static class HandlerWorkload
{
    public const string Topic = "METERS", ByRecord = "site", ByWindow = "tumble";

    /// <summary>A value that kills the process in every handler call whose results contain it.</summary>
    public const string Poison = "deadly";

    private const string Text = """
        {
          "timeZone": "Z",
          "topics": { "METERS": { "start": "earliest", "envelope": "list", "window": 1, "fields": ["value"] } },
          "modules": {
            "site": { "topics": ["METERS"], "coalesce": "every", "retries": 1, "callTimeout": "2s",
              "batch": { "kind": "record", "deadline": "300ms", "retention": "1min", "handler": true } },
            "tumble": { "topics": ["METERS"], "retries": 2, "callTimeout": "2s", "uploadFormat": "legacy",
              "batch": { "kind": "window", "length": "2s", "deadline": "1s", "retention": "5s", "handler": true } },
            "after": { "topics": [], "dependsOn": ["site"], "batch": "none" }
          }
        }
        """;

    private static readonly PipelineConfiguration WithHandlers = Read(Text), WithoutHandlers = Read(Text.Replace("true", "false", StringComparison.Ordinal));

    public static IReadOnlyList<TopicPartition> Sources { get; } = [new(Topic, 0), new(Topic, 1)];

    public static PipelineConfiguration PipelineOf(long version) => version % 4 == 3 ? WithoutHandlers : WithHandlers;

    public static void Plan(Cluster cluster)
    {
        var (world, scenario) = (cluster.World, cluster.Scenario);
        for (var number = 0; number < Math.Min(scenario.Records, 60); number++)
        {
            var value = number < scenario.Poisons ? Poison : $"v{number}";
            var first = world.Random.Next(scenario.Stations);
            var count = world.Chance(0.3) ? 1 : world.Random.Next(2, scenario.Stations + 1);
            var items = JsonSerializer.SerializeToUtf8Bytes(
                Enumerable.Range(first, count).Select(station => new { stationId = $"S{station % scenario.Stations}", value }));
            var source = Sources[number % Sources.Count];
            world.After(world.Between(0, Simulator.FaultPhaseMs - 2_000), () => cluster.Log.Append(source, world.NowMs, null, items, null));
        }
    }

    private static PipelineConfiguration Read(string text) => ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation").Configuration!;
}
