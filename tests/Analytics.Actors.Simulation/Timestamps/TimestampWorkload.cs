using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Simulation;

/// <summary>A record with its times in ms since the start of the workload.</summary>
/// <param name="StampMs">Null if the producer sets no timestamp.</param>
/// <param name="Value">Returns the value for the start time of the workload.</param>
internal sealed record PlannedRecord(TopicPartition Partition, long ArrivalMs, long? StampMs, Func<long, string> Value)
{
    /// <summary>True if compaction has replaced the record with a later copy by the time of the backlog.</summary>
    public bool IsRewritten { get; init; }
}

/// <summary>Plans a few minutes of records whose timestamps do not show the order of their arrival. Each imperfection is drawn separately.</summary>
internal sealed class TimestampWorkload
{
    public const string Readings = "READINGS", Limits = "LIMITS";
    public const int Devices = 4;

    private const int StepMs = 3_000, Partitions = 2;
    private const long HourMs = 3_600_000;

    // The tables are declared last, so only the triggers of the modules put them first among equal timestamps.
    private const string Text = """
        {
          "timeZone": "Z",
          "lookups": { LOOKUP },
          "topics": {
            "READINGS": { SOURCE, "order": "ORDER", "fields": ["reading"] },
            "NOTES": { "source": "devices", "start": "earliest", "fields": ["note"] },
            TOPICS
            "ROWS": { SOURCE, "time": "at", "maxAhead": "10s", "mode": "merge", "period": "20s", "window": 3,
              "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "kw" }] } },
            "PRICES": { SOURCE, "fields": ["price"] },
            "LIMITS": { SOURCE, "fields": ["limit"] }
          },
          "modules": {
            "join": { "topics": ["READINGS", "PRICES", "LIMITS"], OPTIONS, "trigger": { "event": ["READINGS"] } },
            "note": { "topics": ["NOTES", "PRICES"], OPTIONS, "trigger": { "event": ["NOTES"] } },
            MODULES
            "rows": { "topics": ["ROWS"], OPTIONS }
          }
        }
        """;

    private static readonly string[] Topics = ["chargers", "devices", Readings, "ROWS", "PRICES", Limits];
    private static readonly string[] Stations = ["S0", "S1", "S2", "X0", "X1", "late0", "late1", "ahead"];
    private static readonly ConcurrentDictionary<(bool, Lookup), PipelineConfiguration> Pipelines = new();

    private readonly World world;
    private readonly bool isEstimated;
    private readonly Lookup laterLookup;

    public TimestampWorkload(World world, int steps, bool mayApply)
    {
        this.world = world;
        isEstimated = world.Chance(0.25);
        HasLateProducer = !isEstimated && world.Chance(0.6);
        HasLateTable = world.Chance(0.2);
        laterLookup = mayApply ? (Lookup)world.Random.Next(3) : Lookup.FromTopic;
        var (hasLateLookup, hasUntimed, hasEqual) = (world.Chance(0.5), world.Chance(0.5), world.Chance(0.5));

        Add(Limits, 0, hasUntimed && !HasLateTable ? null : 0, TableOf("limit"), isRewritten: HasLateTable);
        Add("PRICES", 0, 0, TableOf("price"));
        for (var device = 0; device < Devices; device++) AddEntry(device, 0, hasLateLookup);
        AddReadings(StepMs, StepMs, hasUntimed);
        for (var atMs = 2 * StepMs; atMs < steps * StepMs; atMs += StepMs)
        {
            if (atMs % 60_000 == 0) AddRows(atMs);
            switch (world.Random.Next(8))
            {
                case < 2:
                    Add("PRICES", atMs, atMs, TableOf("price"));
                    if (hasEqual) AddReadings(atMs + (StepMs / 2), atMs, hasUntimed);
                    break;
                case < 4:
                    AddReadings(atMs, atMs, hasUntimed);
                    break;
                case 4 when !hasLateLookup:
                    AddEntry(world.Random.Next(Devices), atMs, isRewritten: false);
                    break;
                default:
                    Add("devices", atMs, atMs, $$"""{"stationId":"{{Draw("S", 3)}}","device":"{{Draw("D", Devices)}}","note":"{{NextName}}"}""");
                    break;
            }
        }
    }

    private enum Lookup { FromTopic, Fixed, None }

    public static IReadOnlyList<TopicPartition> Sources { get; } =
        [.. from topic in Topics from partition in Enumerable.Range(0, Partitions) select new TopicPartition(topic, partition)];

    /// <summary>The records in the order of their arrival.</summary>
    public List<PlannedRecord> Records { get; } = [];

    public bool HasLateProducer { get; }

    /// <summary>True if the backlog has the limits only after the readings.</summary>
    public bool HasLateTable { get; }

    /// <summary>True if the second version of the pipeline removes the lookup or its topic.</summary>
    public bool ChangesLookup => laterLookup != Lookup.FromTopic;

    private string NextName => $"r{Records.Count}";

    public static void Append(SimulatedLog log, PlannedRecord record, long startMs) =>
        log.Append(record.Partition, startMs + record.StampMs ?? -1, null, Encoding.UTF8.GetBytes(record.Value(startMs)), null);

    /// <summary>Writes all records as the log has them some hours later.</summary>
    public void WriteBacklog(SimulatedLog log)
    {
        var startMs = World.StartMs - (4 * HourMs);
        foreach (var record in Records.OrderBy(record => record.IsRewritten))
            Append(log, record.IsRewritten ? record with { StampMs = HourMs } : record, startMs);
    }

    public PipelineConfiguration PipelineOf(long version) => Pipelines.GetOrAdd((isEstimated, version > 1 ? laterLookup : Lookup.FromTopic), Read);

    private static PipelineConfiguration Read((bool IsEstimated, Lookup Lookup) kind)
    {
        var (lookups, topics, modules) = ("", "", "");
        if (kind.Lookup != Lookup.None)
        {
            lookups = kind.Lookup == Lookup.Fixed ? """ "sites": { "entries": { "D0": "X0" } } """ : """ "sites": { "source": "chargers", "hold": "1min" } """;
            topics = """ "SITE": { "source": "devices", "station": { "lookup": "sites", "by": "device" }, "fields": ["note"] }, """;
            modules = """ "site": { "topics": ["SITE", "PRICES"], OPTIONS, "trigger": { "event": ["SITE"] } }, """;
        }

        // The simulated hosts read the same topics in all versions.
        if (kind.Lookup != Lookup.FromTopic)
        {
            topics += """ "chargers": { SOURCE, "station": "id" }, """;
            modules += """ "entries": { "topics": ["chargers"], OPTIONS }, """;
        }

        var text = Text.Replace("LOOKUP", lookups, StringComparison.Ordinal).Replace("TOPICS", topics, StringComparison.Ordinal)
            .Replace("MODULES", modules, StringComparison.Ordinal)
            .Replace("SOURCE", """ "envelope": ["object", "list"], "start": "earliest" """, StringComparison.Ordinal)
            .Replace("ORDER", kind.IsEstimated ? "estimated" : "timestamp", StringComparison.Ordinal)
            .Replace("OPTIONS", """ "requires": "any", "retries": 10, "callTimeout": "5min" """, StringComparison.Ordinal);
        var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    }

    private void AddReadings(long atMs, long stampMs, bool hasUntimed)
    {
        var partition = world.Random.Next(Partitions);
        // Only an estimated order can detect a clock that is less far ahead than the backlog is old. It needs the following records for that.
        var isAhead = world.Chance(0.2);
        if (isAhead) AddReading("ahead", stampMs + (isEstimated ? HourMs : 1_000 * HourMs));
        for (var count = isAhead ? 5 : 1; count > 0; count--) AddReading(Draw("S", 3), stampMs);
        if (hasUntimed && world.Chance(0.3)) AddReading(Draw("S", 3), null);
        var lateMs = world.Between(12_000, 600_000);
        for (var count = HasLateProducer ? world.Random.Next(9) : 0; count > 0; count--) AddReading(Draw("late", 2), stampMs - lateMs);

        void AddReading(string station, long? ownMs) =>
            Add(Readings, atMs, ownMs, $$"""{"stationId":"{{station}}","reading":"{{NextName}}"}""", partition);
    }

    // The record has the timestamp of its first row.
    private void AddRows(long atMs) => Records.Add(new PlannedRecord(new("ROWS", 0), atMs, atMs - 60_000, startMs =>
        ListOf(Enumerable.Range(1, 3).Select(row => atMs - (row * 20_000)).Select(ms => $$"""{"stationId":"S0","at":{{startMs + ms}},"kw":{{ms}}}"""))));

    private void AddEntry(int device, long atMs, bool isRewritten) =>
        Add("chargers", atMs, atMs, $$"""{"id":"D{{device}}","station":"{{Draw("X", 2)}}"}""", device % Partitions, isRewritten);

    private void Add(string topic, long atMs, long? stampMs, string value, int? partition = null, bool isRewritten = false) =>
        Records.Add(new PlannedRecord(new(topic, partition ?? world.Random.Next(Partitions)), atMs, stampMs, _ => value) { IsRewritten = isRewritten });

    private string TableOf(string field) => ListOf(Stations.Select(station => $$"""{"stationId":"{{station}}","{{field}}":"{{NextName}}"}"""));

    private static string ListOf(IEnumerable<string> items) => $"[{string.Join(',', items)}]";

    private string Draw(string prefix, int count) => $"{prefix}{world.Random.Next(count)}";
}
