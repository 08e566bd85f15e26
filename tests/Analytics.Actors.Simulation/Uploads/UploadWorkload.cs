using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Simulation;

/// <summary>Results of very different sizes in batches of a record, of a window and of a handler. Short deadlines cause revisions.</summary>
internal static class UploadWorkload
{
    public const string RecordOutput = "BY-RECORD", WindowOutput = "BY-WINDOW", HandlerOutput = "BY-HANDLER";

    /// <summary>The brokers accept about three results of the medium size.</summary>
    public const int ValueBytesMax = 2_000;

    private const string Topic = "METERS";

    private static readonly int[] PaddingBytes = [.. Enumerable.Repeat(10, 20), .. Enumerable.Repeat(450, 15), 1_200, 2_500];

    public static IReadOnlyList<TopicPartition> Sources { get; } = [new(Topic, 0), new(Topic, 1)];

    public static PipelineConfiguration Pipeline { get; } = ChargingPipeline.Read(Encoding.UTF8.GetBytes("""
        {
          "timeZone": "Z",
          "topics": { "METERS": { "start": "earliest", "envelope": "list", "window": 1, "fields": ["value"] } },
          "modules": {
            "plain": { "topics": ["METERS"], "output": "BY-RECORD", "callTimeout": "5s", "batch": { "deadline": "100ms", "retention": "1min" } },
            "tumble": { "topics": ["METERS"], "output": "BY-WINDOW", "callTimeout": "5s",
              "batch": { "kind": "window", "length": "2s", "deadline": "300ms", "retention": "5s" } },
            "site": { "topics": ["METERS"], "output": "BY-HANDLER", "retries": 0, "callTimeout": "5s",
              "batch": { "deadline": "100ms", "retention": "1min", "handler": true } }
          }
        }
        """), "simulation").Configuration!;

    public static void Plan(Cluster cluster)
    {
        var (world, scenario) = (cluster.World, cluster.Scenario);
        for (var number = 0; number < Math.Min(scenario.Records, 30); number++)
        {
            var stations = Enumerable.Range(number % 3, world.Random.Next(1, scenario.Stations + 1));
            var items = JsonSerializer.SerializeToUtf8Bytes(stations.Select(station => new
            {
                stationId = $"S{station}", value = $"v{number}" + new string('x', world.Random.GetItems(PaddingBytes, 1)[0]),
            }));
            var source = Sources[number % Sources.Count];
            world.After(world.Between(0, Simulator.FaultPhaseMs - 2_000), () => cluster.Log.Append(source, world.NowMs, null, items, null));
        }
    }
}
