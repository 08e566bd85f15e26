using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>One record of the warm workload. Its name is unique and appears in the module inputs that contain the record.</summary>
internal sealed record WarmRecord(string Name, string Station, TopicPartition Partition, long Offset, bool HasHeader);

/// <summary>
/// Generates history that precedes the first start, and then live records mixed with records that have the header <c>aa-warm</c>. Some stations never
/// get a live record. The pipeline has a module for each kind of trigger.
/// </summary>
internal sealed class WarmWorkload(World world, SimulatedLog log, int partitions, bool isTransactional)
{
    public const string Meters = "VALUES", Params = "LIMITS", Orders = "CHARGES", Tickets = "TICKETS", Samples = "SAMPLES";

    public static readonly string[] LiveStations = ["L1", "L2", "L3"], WarmStations = ["W1", "W2"];

    private static readonly string[] Topics = [Meters, Params, Orders, Tickets, Samples];
    private static readonly ConcurrentDictionary<bool, PipelineConfiguration> Pipelines = new();

    private const string Text = """
        {
          "timeZone": "Z",
          "lookups": { "devices": { "entries": { "DL1": "L1", "DL2": "L2", "DL3": "L3", "DW1": "W1", "DW2": "W2" } } },
          "topics": {
            "VALUES": { SOURCE, "mode": "append", "window": 1000, "fields": ["value"] },
            "LIMITS": { SOURCE, "mode": "append", "window": 1000, "fields": ["limit"] },
            "CHARGES": { SOURCE, "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" } },
            "TICKETS": { SOURCE, "mode": "append", "window": 1000, "fields": ["value"], "station": { "lookup": "devices", "by": "device" } },
            "SAMPLES": { SOURCE, "time": "t", "period": "5s", "window": 8, "lateness": "10min", "fill": "missing",
              "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [{ "from": "kw", "kind": "gauge", "maxGap": "10s" }] } }
          },
          "modules": {
            "each": { "topics": ["VALUES", "LIMITS"], MODULE, "batch": { "kind": "record", "deadline": "10min", "retention": "1s" } },
            "dependent": { "topics": [], "dependsOn": ["each"], MODULE, "batch": "none" },
            "windowed": { "topics": ["VALUES"], MODULE, "batch": { "kind": "window", "length": "5s", "deadline": "5s", "retention": "1s" } },
            "orders": { "topics": ["CHARGES"], MODULE, "batch": "none" },
            "tickets": { "topics": ["TICKETS"], MODULE, "batch": "none" },
            "grid": { "topics": ["SAMPLES"], MODULE, "batch": { "kind": "record", "retention": "1s" } },
            "spans": { "topics": ["VALUES"], "retries": 10, "callTimeout": "5min", "trigger": { "window": "4s" } },
            "WATCH": { "topics": ["VALUES"], "retries": 10, "callTimeout": "5min", "trigger": { "interval": "30s" } }
          }
        }
        """;

    public IReadOnlyList<TopicPartition> Sources { get; } =
        [.. from topic in Topics from partition in Enumerable.Range(0, partitions) select new TopicPartition(topic, partition)];

    public List<WarmRecord> Records { get; } = [];

    public static PipelineConfiguration PipelineOf(bool isKeyed) => Pipelines.GetOrAdd(isKeyed, _ =>
    {
        var text = Text.Replace("SOURCE", $""" "envelope": "object", "warm": "1h", "keyed": {(isKeyed ? "true" : "false")} """, StringComparison.Ordinal)
            .Replace("MODULE", """ "requires": "any", "coalesce": "every", "retries": 10, "callTimeout": "5min" """, StringComparison.Ordinal)
            .Replace("WATCH", Workload.Watch, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    });

    /// <summary>Writes the history now, and plans the other records.</summary>
    public void Plan(bool isKeyed)
    {
        // A long history in one topic makes faults hit the warming, and makes the live records of the other topic wait.
        var count = (int)world.Between(50, 600);
        for (var index = 0; index < count; index++)
            Write(world.Chance(0.6) ? Meters : Pick(Topics), Pick([.. LiveStations, .. WarmStations]), world.NowMs - (count - index) * 100, false, isKeyed);
        for (var index = 0; index < 80; index++)
        {
            var station = Pick([.. LiveStations, .. LiveStations, .. WarmStations]);
            var (topic, hasHeader) = (Pick(Topics), WarmStations.Contains(station) || world.Chance(0.2));
            world.After(world.Between(0, index < 20 ? 1_000 : Simulator.FaultPhaseMs - 2_000), () => Write(topic, station, world.NowMs, hasHeader, isKeyed));
        }
    }

    /// <summary>Writes one more live record for each live station, whose call shows the final windows.</summary>
    public void Finish(bool isKeyed)
    {
        foreach (var station in LiveStations) Write(Meters, station, world.NowMs, false, isKeyed);
    }

    private string Pick(string[] choices) => choices[world.Random.Next(choices.Length)];

    private void Write(string topic, string station, long timeMs, bool hasHeader, bool isKeyed)
    {
        var name = $"r{Records.Count}";
        var key = topic == Tickets ? "D" + station : station;
        var value = topic switch
        {
            Params => $$"""{"stationId":"{{station}}","limit":"{{name}}"}""",
            Tickets => $$"""{"device":"{{key}}","value":"{{name}}"}""",
            Samples => $$"""{"stationId":"{{station}}","t":{{timeMs}},"gunNo":"1","kw":{{Records.Count}}}""",
            _ => $$"""{"stationId":"{{station}}","value":"{{name}}"}""",
        };
        var partition = new TopicPartition(topic, isKeyed ? Murmur2.Partition(key, partitions) : world.Random.Next(partitions));
        var offset = log.Append(
            partition, timeMs, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), null, isTransactional, isWarm: hasHeader);
        Records.Add(new WarmRecord(name, station, partition, offset, hasHeader));
    }
}
