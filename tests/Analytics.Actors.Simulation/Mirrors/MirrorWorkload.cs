using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Simulation;

/// <summary>How the producers of the mirror workload stamp their records.</summary>
internal enum Stamping { Increasing, OftenEqual, Unordered }

/// <summary>One record of the mirror workload. Its name is unique, and appears in every later input of its stations.</summary>
internal sealed class MirroredRecord(string name, TopicPartition partition, long timestampMs, IReadOnlyList<string> stations)
{
    public string Name => name;
    public TopicPartition Partition => partition;
    public long TimestampMs => timestampMs;
    public IReadOnlyList<string> Stations => stations;

    public byte[] Value { get; } =
        Encoding.UTF8.GetBytes($"[{string.Join(',', stations.Select(station => $$"""{"stationId":"{{station}}","value":"{{name}}"}"""))}]");

    /// <summary>The offset of the first copy on the present brokers, or null if they have none.</summary>
    public long? Offset { get; set; }

    /// <summary>The stations that had not applied the record when a mirror lost it.</summary>
    public HashSet<string> LostBy { get; } = [];

    /// <summary>Appends a copy, and remembers the offset of the first one.</summary>
    public void AppendTo(SimulatedLog log, bool isTransaction)
    {
        var offset = log.Append(partition, timestampMs, Encoding.UTF8.GetBytes(stations[0]), Value, null, isTransaction);
        Offset ??= offset;
    }
}

/// <summary>Generates records of several stations, which all shards read, and records of a keyed topic. Each topic has a module that batches by record.</summary>
internal sealed class MirrorWorkload(World world, SimulatedLog log, Scenario scenario, Stamping stamping)
{
    public const string Lists = "LISTS", Keyed = "SINGLES";

    private const int ListPartitions = 2;

    private const string Text = """
        {
          "timeZone": "Z",
          "topics": {
            "LISTS": { "envelope": "list", "mode": "append", "window": 1000, "fields": ["value"], "start": "earliest" },
            "SINGLES": { "envelope": "list", "mode": "append", "window": 1000, "fields": ["value"], "start": "earliest", "keyed": true }
          },
          "modules": {
            "lists": { "topics": ["LISTS"], MODULE },
            "singles": { "topics": ["SINGLES"], MODULE }
          }
        }
        """;

    private const string Module = """ "coalesce": "every", "retries": 10, "callTimeout": "5min", "batch": { "kind": "record", "deadline": "40s" } """;

    private long lastMs;

    public static PipelineConfiguration Pipeline { get; } =
        ChargingPipeline.Read(Encoding.UTF8.GetBytes(Text.Replace("MODULE", Module, StringComparison.Ordinal)), "simulation").Configuration!;

    public Stamping Stamping => stamping;

    public IReadOnlyList<string> Stations { get; } = [.. Enumerable.Range(1, scenario.Stations).Select(number => $"S{number}")];

    public IReadOnlyList<TopicPartition> Sources { get; } =
    [
        .. Enumerable.Range(0, ListPartitions).Select(partition => new TopicPartition(Lists, partition)),
        .. Enumerable.Range(0, scenario.Shards).Select(partition => new TopicPartition(Keyed, partition)),
    ];

    public List<MirroredRecord> Records { get; } = [];

    public static string ModuleOf(string topic) => topic.ToLowerInvariant();

    /// <summary>Plans bursts of records, so that a crash often finds the shards at different positions.</summary>
    public void Plan(int untilMs)
    {
        for (var planned = 0; planned < scenario.Records;)
        {
            var count = world.Random.Next(1, 9);
            world.After(world.Between(0, untilMs), () => WriteBurst(count));
            planned += count;
        }
    }

    public void WriteBurst(int count)
    {
        for (var index = 0; index < count; index++)
        {
            var stations = Stations.OrderBy(_ => world.Random.Next()).Take(world.Random.Next(1, 5)).ToList();
            if (world.Chance(0.3)) WriteKeyed(stations[0]);
            else Write(new TopicPartition(Lists, world.Random.Next(ListPartitions)), stations);
        }
    }

    /// <summary>Writes one more record for each station and topic, whose call shows the final window.</summary>
    public void Finish()
    {
        Write(new TopicPartition(Lists, 0), Stations);
        foreach (var station in Stations) WriteKeyed(station);
    }

    private void WriteKeyed(string station) => Write(new TopicPartition(Keyed, Murmur2.Partition(station, scenario.Shards)), [station]);

    private void Write(TopicPartition partition, IReadOnlyList<string> stations)
    {
        lastMs = stamping switch
        {
            Stamping.Increasing => Math.Max(lastMs + 1, world.NowMs),
            Stamping.OftenEqual => world.NowMs - (world.NowMs % 1_000),
            _ => world.NowMs - world.Between(0, 3_000),
        };
        var record = new MirroredRecord($"r{Records.Count}", partition, lastMs, stations);
        Records.Add(record);
        record.AppendTo(log, scenario.IsTransactional && world.Chance(0.5));
    }
}
