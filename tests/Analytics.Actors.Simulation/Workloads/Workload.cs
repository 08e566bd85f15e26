using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The expected effect of one record: the station events that must be applied. They are known by construction, independently of the router.
/// </summary>
/// <param name="BadItems">The indexes of the items that must become dead letters.</param>
internal sealed record ExpectedRecord(
    TopicPartition Partition, int Incarnation, long Offset, bool IsGlobal, IReadOnlyList<(string Station, int Index)> Events, IReadOnlyList<int> BadItems, string Value)
{
    /// <summary>True for a tombstone, which deletes the topic's data of the station in its key.</summary>
    public bool IsRemoval { get; init; }
}

/// <summary>A small pipeline that exercises every processing path, and a generator of numbered records for it.</summary>
internal sealed partial class Workload
{
    public const string Meters = "METERS", States = "STATES", Orders = "ORDERS", Calendar = "CALENDAR", Tariffs = "TARIFFS";
    public const string First = "first", Second = "second", Third = "third", Watch = "watch", Span = "span", Extra = "extra", Echo = "echo";
    public const string FirstOutput = "MODULE-OUTPUT-FIRST", SecondOutput = "MODULE-OUTPUT-SECOND", ThirdOutput = "MODULE-OUTPUT-THIRD", EchoOutput =
        "MODULE-OUTPUT-ECHO", WatchOutput = "MODULE-OUTPUT-WATCH", SpanOutput = "MODULE-OUTPUT-SPAN";

    private const string PipelineText = """
        {
          "timeZone": "+08:00",
          "topics": {
            "METERS": { "station": "STATION", "keyed": KEYED, "start": "earliest", "outOfRange": "earliest", "envelope": "list", "mode": "merge", "shape": "fields", "fields": ["value", "was", "west", "wide"] },
            "STATES": { "station": "STATION", "keyed": KEYED, "start": "earliest", "outOfRange": "earliest", "envelope": "object", "mode": "append", "window": 1, "shape": "fields", "fields": ["state"] },
            "ORDERS": { "start": "earliest", "outOfRange": "earliest", "envelope": ["object", "list"], "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "car_order" } },
            "CALENDAR": { "start": "earliest", "outOfRange": "earliest", "envelope": "object", "scope": "global", "mode": "append", "window": 1, "shape": "fields", "fields": ["day"], "triggers": false },
            "TARIFFS": { "start": "earliest", "outOfRange": "earliest", "envelope": "object", "scope": "global", "mode": "merge", "shape": { "kind": "tariff", "member": "tariff", "prefix": "fee", "count": 1 }, "fields": ["price", "after", "startTime"], "triggers": false },
            "MODULE-OUTPUT-SPAN": { "station": "station_id" }READINGS
          },
          "modules": {
            "first": { "topics": ["METERS", "CALENDAR", "TARIFFS"], "requires": ["METERS"], "callTimeout": "5s", "batch": { "kind": "record", "deadline": "5s", "retention": "1s" } },
            "second": { "topics": ["ORDERS"], "dependsOn": ["first"], "requires": "any", "coalesce": "COALESCE", "batch": { "kind": "record", "deadline": "5s", "retention": "1s" } },
            "third": { "topics": ["METERS"], "dependsOn": ["second"], "requires": "any", "onIncomplete": "wait" },
            "span": { "topics": ["METERS"], "batch": { "kind": "window", "length": "3s", "lateness": "500ms" } },
            "echo": { "topics": [], "dependsOn": ["span"] },
            "watch": { "topics": ["METERS"], "trigger": { "interval": "3s" }, "onIncomplete": "wait", "batch": "none" }GATHEREXTRA
          }
        }
        """;

    private readonly World world;
    private readonly SimulatedLog log;
    private ShardSettings settings;
    private readonly List<string> stations;
    private readonly HashSet<int> poisoned = [];
    private readonly Dictionary<string, (string West, string Wide)> sides = [];
    private (string Price, long FromMs, string After) tariff = ("", 0, "");
    private int number;

    private readonly bool isTransactional;

    /// <param name="isTransactional">True if producers write each record in a transaction.</param>
    public Workload(World world, SimulatedLog log, ShardSettings settings, int stationCount, bool isTransactional = false)
    {
        this.isTransactional = isTransactional;
        this.world = world;
        this.log = log;
        this.settings = settings;
        stations = Enumerable.Range(1, stationCount).Select(index => $"S{index}").ToList();
    }

    /// <summary>
    /// All pipeline variants: with and without coalescing, and with METERS and STATES keyed or not. The first variants have no event-time windows.
    /// </summary>
    public static IReadOnlyList<PipelineConfiguration> Pipelines { get; } = All(isOther: false);

    private static readonly IReadOnlyList<PipelineConfiguration> others = All(isOther: true);

    /// <summary>
    /// Returns a configuration version. Every second version has an extra module and reads the station id of METERS and STATES from another field, so their
    /// station events go to other stations and shards.
    /// </summary>
    public static PipelineConfiguration Version(PipelineConfiguration first, long version) =>
        IsOther(version) ? others[Pipelines.TakeWhile(pipeline => pipeline != first).Count()] : first;

    /// <summary>Returns true for the versions that differ from the first.</summary>
    public static bool IsOther(long version) => version % 2 == 0;

    /// <summary>Returns the expected station events of a record under the version that routes it.</summary>
    public static ExpectedRecord Under(long version, ExpectedRecord record) =>
        record.Partition.Topic is Meters or States && IsOther(version) && !record.IsRemoval
        ? record with { Events = [.. record.Events.Select(stationEvent => (Other(stationEvent.Station), stationEvent.Index))] }
        : record;

    private static string Other(string station) => "T" + station[1..];

    public static IReadOnlyList<TopicPartition> Sources(ShardSettings settings) =>
    [
        .. Enumerable.Range(0, MetersPartitions(settings)).Select(partition => new TopicPartition(Meters, partition)),
        .. Enumerable.Range(0, MetersPartitions(settings)).Select(partition => new TopicPartition(States, partition)),
        .. Enumerable.Range(0, HasReadings(settings) ? MetersPartitions(settings) : 0).Select(partition => new TopicPartition(Readings, partition)),
        new(Orders, 0), new(Orders, 1), new(Calendar, 0), new(Tariffs, 0), new(SpanOutput, 0), new(SpanOutput, 1),
    ];

    /// <summary>Returns true if the topic's records belong to no station.</summary>
    public static bool IsGlobal(string topic) => topic is Calendar or Tariffs;

    /// <summary>Returns the modules that a record of a topic triggers, directly or through the outputs of other modules.</summary>
    public static IReadOnlyList<string> ModulesOf(string topic, long version) => topic switch
    {
        Meters => IsOther(version) ? [First, Second, Third, Extra] : [First, Second, Third],
        Orders => [Second, Third],
        SpanOutput => [Echo],
        _ => [],
    };

    public List<ExpectedRecord> Expected { get; } = [];

    /// <summary>True while the producers of keyed topics are paused.</summary>
    public bool IsQuiet { get; set; }

    /// <summary>Resumes the producers of keyed topics with the new number of shards and partitions.</summary>
    public void Use(ShardSettings changed) => (settings, IsQuiet) = (changed, false);

    /// <summary>Returns the expected station events of an upload that is consumed from its output topic.</summary>
    public ExpectedRecord UploadAt(SimulatedLog from, TopicPartition partition, long offset)
    {
        using var upload = JsonDocument.Parse(from.At(partition, offset).Value);
        var events = upload.RootElement.GetProperty("stations").EnumerateArray().Select((item, index) => (item.GetProperty("station_id").GetString()!, index))
            .ToList();
        return new ExpectedRecord(partition, from.Incarnation(partition), offset, false, events, [], "");
    }

    private static int MetersPartitions(ShardSettings settings) => settings.IsKeyed(Meters) ? settings.ShardCount : 2;

    public void Plan(int records, int poisons, int spanMs)
    {
        while (poisoned.Count < poisons) poisoned.Add(world.Random.Next(1, records));
        for (var count = 0; count < records; count++) world.After(world.Between(0, spanMs), Produce);
    }

    private void Produce()
    {
        number++;
        var value = "v" + number.ToString(CultureInfo.InvariantCulture);
        if (poisoned.Contains(number))
        {
            ProduceMeters(SimulatedModules.Poison + value);
            return;
        }

        if (HasReadings(settings) && world.Random.Next(5) < 2)
        {
            ProduceReadings(value, world.NowMs);
            return;
        }

        switch (world.Random.Next(14))
        {
            case < 5: ProduceMeters(value); break;
            case < 9: ProduceOrder(value); break;
            case < 12: ProduceState(value); break;
            case 12: Append(new TopicPartition(Calendar, 0), new { day = value }, true, [], [], value); break;
            default: ProduceTariff(value); break;
        }
    }

    // A tariff applies from its start time until the next one starts. It names its predecessor, so each input can be verified on its own.
    private void ProduceTariff(string value)
    {
        tariff = (value, Math.Max(tariff.FromMs, world.NowMs) + world.Between(1, 4_000), tariff.Price);
        Append(new TopicPartition(Tariffs, 0), new { price = value, after = tariff.After, startTime = Text(tariff.FromMs) }, true, [], [], value);
    }

    // All records of a station go to one partition, so that their order is known.
    private void ProduceMeters(string value)
    {
        if (IsQuiet) return;
        var partition = world.Random.Next(MetersPartitions(settings));
        var chosen = stations.Where(station => MetersPartitionOf(station) == partition).OrderBy(_ => world.Random.Next()).Take(world.Random.Next(1, 4))
            .ToList();
        if (chosen.Count == 0) return;
        List<object> items = [];
        List<(string, int)> events = [];
        List<int> bad = [];
        foreach (var station in chosen)
        {
            // Several bad items of a record share a dead letter.
            for (var badCount = world.Chance(0.05) ? 3 : 0; badCount > 0; badCount--)
            {
                bad.Add(items.Count);
                items.Add(new { stationId = 0, otherId = 0, value });
            }

            events.Add((station, items.Count));
            items.Add(MeterOf(station, value));
        }

        Append(new TopicPartition(Meters, partition), items, false, events, bad, value, settings.IsKeyed(Meters) ? chosen[0] : null);
    }

    // An item updates at most one of two fields and repeats the latest value of both, so each input can be verified on its own.
    private Dictionary<string, string> MeterOf(string station, string value)
    {
        var item = new Dictionary<string, string> { ["stationId"] = station, ["otherId"] = Other(station), ["value"] = value };
        var (west, wide) = sides.GetValueOrDefault(station, ("", ""));
        if (number % 3 == 0) item["west"] = west = value;
        if (number % 3 == 1) item["wide"] = wide = value;
        sides[station] = (west, wide);
        item["was"] = $"{west} {wide}";
        return item;
    }

    // The producer of a keyed topic consistently sends one station in four to the wrong partition.
    private int MetersPartitionOf(string station)
    {
        var isWrong = settings.IsKeyed(Meters) && Murmur2.Partition(station + "?", 4) == 0;
        return Murmur2.Partition(isWrong ? station + "!" : station, MetersPartitions(settings));
    }

    private void ProduceOrder(string value)
    {
        var station = stations[world.Random.Next(stations.Count)];
        Append(new TopicPartition(Orders, Murmur2.Partition(station, 2)), new { stationId = station, order = value }, false, [(station, 0)], [], value);
    }

    // A state is a single object that no module batches, so a keyed topic takes the fast path. Every fourth record is a tombstone.
    private void ProduceState(string value)
    {
        if (IsQuiet) return;
        var station = stations[world.Random.Next(stations.Count)];
        if (number % 4 == 0)
        {
            Append(new TopicPartition(States, MetersPartitionOf(station)), null, false, [(station, 0)], [], value, station);
            return;
        }

        Append(
            new TopicPartition(States, MetersPartitionOf(station)), new { stationId = station, otherId = Other(station), state = value }, false, [(station, 0)],
            [], value,
            settings.IsKeyed(States) ? station : null);
    }

    private void Append(
        TopicPartition partition, object? value, bool isGlobal, List<(string, int)> events, List<int> bad, string named, string? key = null,
        long? sentMs = null)
    {
        var expected = new ExpectedRecord(
            partition, log.Incarnation(partition), log.End(partition), isGlobal, events, bad, named) { IsRemoval = value is null };
        Expected.Add(expected);
        world.Log(() =>
            $"{partition} {expected.Offset}: {named} for {(isGlobal ? "all" : string.Join(" ", events.Select(stationEvent => stationEvent.Item1)))}");
        log.Append(partition, sentMs ?? world.NowMs, key is null ? null : System.Text.Encoding.UTF8.GetBytes(key),
            value is null ? [] : JsonSerializer.SerializeToUtf8Bytes(value), null, isTransactional, isEmpty: value is null);
    }

    private static IReadOnlyList<PipelineConfiguration> All(bool isOther) =>
    [
        .. from gathers in Gathers
           from coalesce in (string[])["every", "latest"]
           from isKeyed in (bool[])[false, true]
           select Read(coalesce, isOther, isKeyed, gathers.First.Length + gathers.Other.Length > 0, isOther ? gathers.Other : gathers.First),
    ];

    private static PipelineConfiguration Read(string coalesce, bool isOther, bool isKeyed, bool hasReadings, string gathers)
    {
        var text = PipelineText.Replace("COALESCE", coalesce, StringComparison.Ordinal)
            .Replace("READINGS", hasReadings ? ReadingsText : "", StringComparison.Ordinal)
            .Replace("GATHER", gathers, StringComparison.Ordinal)
            .Replace("KEYED", isKeyed ? "true" : "false", StringComparison.Ordinal)
            .Replace("STATION", isOther ? "otherId" : "stationId", StringComparison.Ordinal)
            .Replace("EXTRA", isOther ? ",\n\"extra\": { \"topics\": [\"METERS\"] }" : "", StringComparison.Ordinal);
        var read = ChargingPipeline.Read(System.Text.Encoding.UTF8.GetBytes(text), "simulation");
        return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
    }
}
