using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Bursts of records for slow modules in small pools: a model, a dependent module with a batch handler, and a module with window batches. No batch has a
/// deadline. The calls of one module take similar times, from 1 ms to 10 s, except for at most one straggler.
/// </summary>
internal sealed class ModelWorkload : IPooledModules
{
    public const string Model = "model", Dependent = "plan", ByWindow = "tumble", SlowStation = "S0";
    public const int DurationMs = 40_000, StragglerMs = 28_000;

    // Limits the time that one worker needs for all records.
    private const int WorkMs = 200_000;

    private readonly World world;
    private readonly Dictionary<string, int> callMs = [];
    private readonly double errorRate;
    private readonly bool isKeyed;

    public ModelWorkload(World world, Scenario scenario)
    {
        this.world = world;
        var hasStraggler = world.Chance(0.3);
        int[] durations = hasStraggler ? [1, 15, 50] : [1, 15, 200, 1_000, 4_000, 7_000, 10_000];
        foreach (var module in (string[])[Model, Dependent, $"{Dependent}.handler", ByWindow])
            callMs[module] = module == Model || world.Chance(0.4) ? world.Random.GetItems(durations, 1)[0] : 1;
        (isKeyed, errorRate, GroupSize) = (world.Chance(0.25), world.Chance(0.3) ? 0.03 : 0, world.Chance(0.3) ? 20 : 1);
        PoolSizes = hasStraggler ? [2, 4] : [1, 2, 4];
        Sources = [.. Enumerable.Range(0, isKeyed ? scenario.Shards : 2).Select(partition => new TopicPartition(Workload.Meters, partition))];
        Pipeline = Read(world.Chance(0.2) ? "latest" : "every");
        var count = Math.Clamp(WorkMs / (scenario.Stations * callMs.Values.Max()), 2, 30);
        for (var seq = 0; seq < count; seq++)
        {
            var first = world.Chance(0.5) || seq == 0 ? 0 : 100 * world.Random.Next(4);
            Records.Add([.. Enumerable.Range(first, seq > 0 && world.Chance(0.1) ? 1 : scenario.Stations).Select(number => $"S{number}")]);
        }

        HasStraggler = hasStraggler;
        world.Note($"calls: {string.Join(", ", callMs)}; straggler {hasStraggler}, keyed {isKeyed}, group size {GroupSize}, error rate {errorRate}");
    }

    public IReadOnlyList<TopicPartition> Sources { get; }
    public PipelineConfiguration Pipeline { get; }
    public int[] PoolSizes { get; }
    public int GroupSize { get; }

    /// <summary>True if the model's call for the first record of <see cref="SlowStation"/> takes <see cref="StragglerMs"/>.</summary>
    public bool HasStraggler { get; }

    public bool HasErrors => errorRate > 0;

    /// <summary>The stations of each record.</summary>
    public List<string[]> Records { get; } = [];

    /// <summary>The place of each record that has been produced.</summary>
    public List<(TopicPartition Partition, long Offset)> Places { get; } = [];

    /// <summary>When the latest call has started.</summary>
    public long CalledMs { get; private set; }

    public void Plan(Cluster cluster)
    {
        var atMs = 3_000L;
        foreach (var (seq, stations) in Records.Index())
        {
            if (seq == 1 || world.Chance(0.2)) atMs = Math.Min(atMs + world.Between(500, 12_000), DurationMs - 1_000);
            var source = Sources[isKeyed ? Murmur2.Partition(stations[0], Sources.Count) : seq % Sources.Count];
            var items = JsonSerializer.SerializeToUtf8Bytes(stations.Select(stationId => new { stationId, seq }));
            world.After(atMs, () =>
            {
                Places.Add((source, cluster.Log.End(source)));
                cluster.Log.Append(source, world.NowMs, null, items, null);
            });
        }
    }

    public (CallOutcome Outcome, long? StopsAfterMs) OutcomeOf(SimulatedProcess process, ModuleCall call)
    {
        CalledMs = world.NowMs;
        if (call.Id.Attempt == 1 && world.Chance(errorRate)) return (new CallOutcome(CallOutcomeKind.Error, default, "simulated"), 0);
        object result = call.Module.HandlerOf is null ? new { seq = call.Input.GetElement("seq") }
            : new { batch_id = call.Input.Station, stations = call.Input.GetElement("results"), failed = call.Input.GetElement("failed") };
        return (new CallOutcome(CallOutcomeKind.Result, JsonSerializer.SerializeToUtf8Bytes(result), ""), 0);
    }

    public long DurationOf(ModuleCall call, in CallOutcome outcome)
    {
        if (!outcome.IsSuccess) return 1;
        if (HasStraggler && call is { Module.Name: Model, Input.Station: SlowStation } && call.Input.GetElement("seq").GetInt32() == 0) return StragglerMs;
        var mostMs = callMs[call.Module.Name];
        return world.Between(mostMs - (mostMs / 3), mostMs);
    }

    private PipelineConfiguration Read(string coalesce) => ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
        {
          "timeZone": "Z",
          "topics": {
            "METERS": { "start": "earliest", "outOfRange": "earliest", "keyed": {{(isKeyed ? "true" : "false")}}, "envelope": "list", "window": 1, "fields": ["seq"] }
          },
          "modules": {
            "model": { "topics": ["METERS"], "coalesce": "{{coalesce}}" },
            "plan": { "topics": [], "dependsOn": ["model"], "batch": { "handler": true } },
            "tumble": { "topics": ["METERS"], "batch": { "kind": "window", "length": "5s" } }
          }
        }
        """), "simulation").Configuration!;
}
