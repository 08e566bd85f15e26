using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Writes about an hour of records before the first node starts. The pipeline has three unrelated groups of topics: stations with dependent
/// modules, sites behind a lookup that changes, and a topic of its own.
/// </summary>
internal sealed class BacklogWorkload(World world, SimulatedLog log, Scenario scenario, bool isKeyed)
{
    // One more device sends records, which wait for an entry in vain.
    private const int AssignedDevices = 4;

    private const string Text = """
        {
          "timeZone": "Z",
          "lookups": { "sites": { "source": "registry", "hold": "4min" } },
          "topics": {
            "PRICES": { SOURCE, "fields": ["price"], "ttl": "6min" },
            "LOADS": { SOURCE, "keyed": KEYED, "window": 3, "fields": ["load"] },
            "CHARGES": { SOURCE, "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" } },
            "WEATHER": { SOURCE, "scope": "global", "fields": ["sky"], "ttl": "10min" },
            "LIMITS": { SOURCE, "fields": ["limit"], "ttl": "10min" },
            "TICKETS": { "source": "devices", "start": "earliest", "keyed": KEYED, "transform": "value", "window": 4, "fields": ["ticket"],
              "station": { "lookup": "sites", "by": "device" } },
            "POWER": { "source": "devices", "transform": "value", "station": { "lookup": "sites", "by": "device" },
              "time": "t", "period": "2min", "window": 4, "lateness": "5min", "fill": "missing",
              "shape": { "kind": "grid", "times": "times", "keys": "device", "series": [{ "from": "kw", "kind": "gauge", "maxGap": "3min" }] } },
            "NOTES": { "source": "devices", "transform": "value.site && {stationId: value.site, note: value.ticket}", "fields": ["note"] },
            "COUNTS": { SOURCE, "window": 100, "fields": ["count"] }
          },
          "modules": {
            "cost": { "topics": ["PRICES", "LOADS", "WEATHER"], MODULE, "trigger": { "event": ["LOADS", "WEATHER"] }, "requires": ["PRICES"] },
            "plan": { "topics": ["CHARGES"], "dependsOn": ["cost"], MODULE },
            "total": { "topics": ["PRICES"], "dependsOn": ["plan", { "module": "total", "wait": false }], MODULE, "requires": "any" },
            "quarter": { "topics": ["LOADS", "PRICES"], MODULE, "requires": "any", "trigger": { "window": "3min", "lateness": "10s" } },
            "ticket": { "topics": ["TICKETS", "LIMITS", "NOTES"], MODULE, "requires": "any" },
            "power": { "topics": ["POWER", "LIMITS"], MODULE, "requires": ["POWER"], "trigger": { "event": ["POWER"] } },
            "count": { "topics": ["COUNTS"], MODULE, "trigger": { "window": "2min" } }
          }
        }
        """;

    // In the documented order for equal timestamps: lookups, global topics, topics that a module only reads, and the order of the declarations.
    private static readonly string[] Topics = ["registry", "WEATHER", "PRICES", "LIMITS", "LOADS", "CHARGES", "devices", "COUNTS"];

    private static readonly ConcurrentDictionary<bool, PipelineConfiguration> Pipelines = new();

    private readonly List<LogRecord> records = [];

    public IReadOnlyList<TopicPartition> Sources =>
        [.. from topic in Topics from partition in Enumerable.Range(0, PartitionsOf(topic)) select new TopicPartition(topic, partition)];

    /// <summary>The records in the order in which stations must get them.</summary>
    public IReadOnlyList<LogRecord> Ordered =>
        [.. records.OrderBy(record => (record.TimestampMs, Array.IndexOf(Topics, record.Partition.Topic), record.Partition.Partition))];

    public static PipelineConfiguration PipelineOf(bool isKeyed) => Pipelines.GetOrAdd(isKeyed, _ =>
    {
        var text = Text.Replace("SOURCE", """ "envelope": "object", "start": "earliest" """, StringComparison.Ordinal)
            .Replace("KEYED", isKeyed ? "true" : "false", StringComparison.Ordinal)
            .Replace("MODULE", """ "retries": 10, "callTimeout": "5min" """, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    });

    /// <summary>Returns the timestamp of the last records.</summary>
    public long WriteBacklog()
    {
        var timeMs = World.StartMs - (4 * 3_600_000);
        string[] mix = [.. Topics, "LOADS", "LOADS", "devices", "devices", "devices"];
        for (var count = 2 * scenario.Records; count > 0; count--)
        {
            if (world.Chance(0.8)) timeMs += world.Chance(0.4) ? world.Between(1, 2_000) : world.Between(1, 60_000);
            Write(mix[world.Random.Next(mix.Length)], timeMs);
        }

        // The first entry of a device must not be a live record, which only some owners of its shard would read ahead.
        for (var device = 0; device < AssignedDevices; device++) Write("registry", timeMs, $"D{device}");
        // Idle timers follow the records only up to the last one of their group, which every shard sees in these topics.
        foreach (var topic in (string[])["registry", "PRICES", "LIMITS", "COUNTS"]) Write(topic, timeMs);
        return timeMs;
    }

    /// <summary>Plans live traffic, which starts while the backlog is still being read.</summary>
    public void PlanLive()
    {
        for (var count = 0; count < 20; count++)
            world.After(world.Between(0, Simulator.FaultPhaseMs), () => Write(Topics[world.Random.Next(Topics.Length)], world.NowMs));
    }

    private bool IsKeyed(string topic) => isKeyed && topic is "LOADS" or "devices";

    private int PartitionsOf(string topic) => IsKeyed(topic) ? scenario.Shards : 2;

    private void Write(string topic, long timeMs, string? chosenDevice = null)
    {
        var (name, station, site) = ($"r{records.Count}", Draw("S", 4), Draw("X", 3));
        var device = chosenDevice ?? Draw("D", topic == "registry" ? AssignedDevices : AssignedDevices + 1);
        // A keyed record for a station of another shard would be misrouted, and its order is not guaranteed.
        var note = !isKeyed && world.Chance(0.3) ? $"\"{site}\"" : "null";
        var value = Encoding.UTF8.GetBytes(topic switch
        {
            "registry" => $$"""{"id":"{{device}}","station":"{{site}}"}""",
            "devices" => $$"""{"device":"{{device}}","ticket":"{{name}}","t":{{timeMs}},"kw":{{records.Count}},"site":{{note}}}""",
            "WEATHER" => $$"""{"sky":"{{name}}"}""",
            "LIMITS" => $$"""{"stationId":"{{site}}","limit":"{{name}}"}""",
            _ => $$"""{"stationId":"{{station}}","price":"{{name}}","load":"{{name}}","count":"{{name}}"}""",
        });
        var key = Encoding.UTF8.GetBytes(topic is "registry" or "devices" ? device : station);
        var partition = new TopicPartition(topic, IsKeyed(topic) ? Murmur2.Partition(key, scenario.Shards) : world.Random.Next(2));
        records.Add(new LogRecord(partition, log.Append(partition, timeMs, key, value, null, scenario.IsTransactional), timeMs, value, key));
    }

    private string Draw(string prefix, int count) => $"{prefix}{world.Random.Next(count)}";
}
