using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>The only record of a station. Its calls show when the record was applied and when its idle timers fired.</summary>
internal sealed record Probe(string Station, long WrittenMs);

/// <summary>
/// Generates probes during and after the faults, and two backlogs of few records with many slow calls. A probe feeds long windows, which stay open
/// during the faults, and short windows over a module's output.
/// </summary>
internal sealed class LivenessWorkload(World world, SimulatedLog log, int partitions, bool isKeyed)
{
    public const string Meter = "meter", Level = "level", Bulk = "bulk";
    public const string LongWindow = "long_window", LongGrid = "long_grid", OutputWindow = "output_window", OutputGrid = "output_grid";
    public const string MeterOutput = "MODULE-OUTPUT-METER", LevelOutput = "MODULE-OUTPUT-LEVEL";
    public const long LongMs = 300_000, ShortMs = 10_000, BulkCallMs = 400;

    private const string Probes = "probes";

    private const string Text = """
        {
          "timeZone": "Z",
          "topics": {
            "READINGS": { "source": "probes", "keyed": KEYED, "start": "earliest", "transform": "value", "fields": ["reading"] },
            "SAMPLES": { "source": "probes", "transform": "value", "period": "5min", "window": 2, "fill": "missing",
              "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "kw", "kind": "gauge" }] } },
            "MODULE-OUTPUT-LEVEL": { "period": "10s", "window": 2, "fill": "missing",
              "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "kw", "kind": "gauge", "maxGap": "1s" }] } },
            "BULK-A": { "envelope": "list", "order": "ORDER", "start": "earliest", "fields": ["a"] },
            "BULK-B": { "envelope": "list", "order": "ORDER", "start": "earliest", "fields": ["b"] }
          },
          "modules": {
            "meter": { "topics": ["READINGS"], MODULE, "batch": "none" },
            "level": { "topics": ["READINGS"], MODULE, "batch": "none" },
            "long_window": { "topics": ["READINGS"], MODULE, "trigger": { "window": "5min" } },
            "long_grid": { "topics": ["SAMPLES"], MODULE, "batch": "none" },
            "output_window": { "topics": [], "dependsOn": ["meter"], MODULE, "trigger": { "window": "10s" } },
            "output_grid": { "topics": ["MODULE-OUTPUT-LEVEL"], MODULE, "batch": "none" },
            "bulk": { "topics": ["BULK-A", "BULK-B"], MODULE, "requires": "any", "coalesce": "every", "batch": "none" }
          }
        }
        """;

    private static readonly string[] Backlogs = ["BULK-A", "BULK-B"];
    private static readonly ConcurrentDictionary<bool, PipelineConfiguration> Pipelines = new();

    public IReadOnlyList<TopicPartition> Sources { get; } =
    [
        .. from partition in Enumerable.Range(0, partitions) select new TopicPartition(Probes, partition),
        .. from topic in Backlogs from partition in Enumerable.Range(0, 2) select new TopicPartition(topic, partition),
    ];

    public List<Probe> Written { get; } = [];

    public static PipelineConfiguration PipelineOf(bool isKeyed) => Pipelines.GetOrAdd(isKeyed, _ =>
    {
        var text = Text.Replace("KEYED", isKeyed ? "true" : "false", StringComparison.Ordinal)
            .Replace("ORDER", isKeyed ? "arrival" : "timestamp", StringComparison.Ordinal)
            .Replace("MODULE,", """ "retries": 10, "callTimeout": "5min", """, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    });

    /// <summary>Plans the probes, and the backlogs that appear at <paramref name="backlogMs"/> after the start.</summary>
    public void Plan(int backlogMs)
    {
        for (var index = 0; index < 4; index++) world.After(world.Between(0, 3_000), WriteProbe);
        for (var index = 0; index < 8; index++) world.After(world.Between(3_000, backlogMs + 20_000), WriteProbe);
        world.After(backlogMs, WriteBacklogs);
    }

    private void WriteProbe()
    {
        var station = $"P{Written.Count}";
        var partition = new TopicPartition(Probes, isKeyed ? Murmur2.Partition(station, partitions) : world.Random.Next(partitions));
        var value = $$"""{"stationId":"{{station}}","reading":"{{station}}","kw":1}""";
        log.Append(partition, world.NowMs, Encoding.UTF8.GetBytes(station), Encoding.UTF8.GetBytes(value), null);
        Written.Add(new Probe(station, world.NowMs));
    }

    // Calls of one station never overlap, so each record takes BulkCallMs. Most records are in one partition.
    private void WriteBacklogs()
    {
        var value = Encoding.UTF8.GetBytes($"[{string.Join(',', Enumerable.Range(1, 4).Select(station => $$"""{"stationId":"B{{station}}"}"""))}]");
        for (var index = 0; index < 100; index++)
        {
            var partition = new TopicPartition(Backlogs[world.Chance(0.8) ? 0 : 1], world.Chance(0.8) ? 0 : 1);
            log.Append(partition, world.NowMs, null, value, null);
        }
    }
}
