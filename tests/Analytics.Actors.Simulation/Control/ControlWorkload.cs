using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Writes about an hour of records before the first node starts. Items travel from chargers to sites and transformers, and back on a second way. The
/// pipeline also has a sender with a dependency, a re-keyed output, and a receiver that waits for a topic from Kafka.
/// </summary>
internal sealed class ControlWorkload(World world, SimulatedLog log, Scenario scenario, bool isKeyed)
{
    private const string Text = """
        { "topics": {
            "METERS": { "envelope": ["object", "list"], "start": "earliest", "keyed": KEYED, "fields": ["kw", "site"], "ttl": "5min" },
            "EVENTS": { "start": "earliest", "fields": ["type"] },
            "GRID": { "start": "earliest", "fields": ["limit"], "ttl": "10min" },
            "DEMAND": { "from": ["report"], "mode": "device", "device": "charger", "shape": { "kind": "devices", "member": "chargers" }, "ttl": "8min" },
            "CHARGERS": { "from": ["report"], "window": 2, "fields": ["charger"], "triggers": false },
            "NOTES": { "from": ["report", "relay"], "window": 3, "fields": ["note"] },
            "LOADS": { "from": ["site"], "window": 2, "fields": ["load"] },
            "SHARES": { "from": ["transformer"], "fields": ["share"] },
            "LIMITS": { "from": ["share"], "window": 2, "fields": ["limit"] },
            "MODULE-OUTPUT-TAG": { "station": "fleet", "shape": "fields", "window": 3, "fields": ["station_id", "sum"] } },
          "modules": {
            "report": { "topics": ["METERS", "EVENTS"], MODULE, "requires": "any" },
            "clean": { "topics": ["METERS"], MODULE },
            "relay": { "topics": ["EVENTS"], "dependsOn": ["clean"], MODULE, "requires": "any" },
            "tag": { "topics": ["METERS"], MODULE },
            "fleet": { "topics": ["MODULE-OUTPUT-TAG"], MODULE },
            "site": { "topics": [SITE], MODULE, "requires": "any" },
            "audit": { "topics": ["NOTES"], MODULE },
            "transformer": { "topics": ["LOADS", "GRID"], MODULE },
            "share": { "topics": ["SHARES", "CHARGERS"], MODULE, "requires": ["SHARES"] },
            "command": { "topics": ["LIMITS"], MODULE, "batch": "none" } } }
        """;

    // In the order for equal timestamps, which is that of the declarations.
    private static readonly string[] Topics = ["METERS", "EVENTS", "GRID"];
    private static readonly ConcurrentDictionary<(bool, bool), PipelineConfiguration> Pipelines = new();

    private readonly List<LogRecord> records = [];

    public IReadOnlyList<TopicPartition> Sources =>
        [.. from topic in Topics from partition in Enumerable.Range(0, PartitionsOf(topic)) select new TopicPartition(topic, partition)];

    /// <summary>The records in the order in which stations must get them.</summary>
    public IReadOnlyList<LogRecord> Ordered =>
        [.. records.OrderBy(record => (record.TimestampMs, Array.IndexOf(Topics, record.Partition.Topic), record.Partition.Partition))];

    /// <param name="isRegrouped">True for a version in which the notes form a group of their own.</param>
    public static PipelineConfiguration PipelineOf(bool isKeyed, bool isRegrouped) => Pipelines.GetOrAdd((isKeyed, isRegrouped), _ =>
    {
        var text = Text.Replace("KEYED", isKeyed ? "true" : "false", StringComparison.Ordinal)
            .Replace("SITE", isRegrouped ? """ "DEMAND" """ : """ "DEMAND", "NOTES" """, StringComparison.Ordinal)
            .Replace("MODULE,", """ "retries": 10, "callTimeout": "5min", """, StringComparison.Ordinal)
            .Replace("MODULE }", """ "retries": 10, "callTimeout": "5min" } """, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    });

    public void WriteBacklog()
    {
        var timeMs = World.StartMs - (4 * 3_600_000);
        string[] mix = [.. Topics, "METERS", "METERS"];
        for (var count = scenario.Records / 2; count > 0; count--)
        {
            if (world.Chance(0.8)) timeMs += world.Chance(0.4) ? world.Between(1, 2_000) : world.Between(1, 90_000);
            Write(mix[world.Random.Next(mix.Length)], timeMs);
        }
    }

    /// <summary>Plans live traffic, which starts while the backlog is still being read.</summary>
    public void PlanLive()
    {
        for (var count = 0; count < 15; count++)
            world.After(world.Between(0, Simulator.FaultPhaseMs), () => Write(Topics[world.Random.Next(Topics.Length)], world.NowMs));
    }

    private bool IsKeyed(string topic) => isKeyed && topic == "METERS";

    private int PartitionsOf(string topic) => IsKeyed(topic) ? scenario.Shards : 2;

    private void Write(string topic, long timeMs)
    {
        var station = topic == "GRID" ? $"T{world.Random.Next(2)}" : $"C{world.Random.Next(6)}";
        var isList = topic == "METERS" && !isKeyed && world.Chance(0.3);
        var value = Encoding.UTF8.GetBytes(isList ? $"[{string.Join(',', ((string[])["C5", "C1", "C3"]).Select(ItemOf))}]" : ItemOf(station));
        var key = Encoding.UTF8.GetBytes(station);
        var partition = new TopicPartition(topic, IsKeyed(topic) ? Murmur2.Partition(key, scenario.Shards) : world.Random.Next(2));
        records.Add(new LogRecord(partition, log.Append(partition, timeMs, key, value, null, scenario.IsTransactional), timeMs, value, key));
    }

    private string ItemOf(string station) =>
        $$"""{"stationId":"{{station}}","site":"X{{world.Random.Next(3)}}","kw":{{records.Count}},"type":"t{{records.Count}}","limit":{{records.Count}}}""";
}
