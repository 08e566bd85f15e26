using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

// The READINGS topic holds timestamped entries for modules with event-time windows. Entries arrive in and out of order, some are very late, and
// stations fall silent.
internal sealed partial class Workload
{
    public const string Readings = "READINGS", Tally = "tally", Revise = "revise", Both = "both";

    // The length of the phases in which a station sends or is silent.
    private const int PhaseMs = 3_000;

    private readonly Queue<(string Value, long SentMs)> kept = [];

    private const string ReadingsText = """
        ,
            "READINGS": { "station": "stationId", "keyed": KEYED, "start": "earliest", "outOfRange": "earliest", "envelope": "list", "mode": "append", "window": 1, "shape": "fields", "fields": ["reading"], "time": "at" }
        """;

    /// <summary>The modules with event-time windows, in the first configuration version and in the versions that differ from it.</summary>
    private static IReadOnlyList<(string First, string Other)> Gathers =>
    [
        ("", ""),
        // These two cases change the lateness and the length.
        (Of(Tally, "3s", "0s"), Of(Tally, "3s", "1500ms")),
        (Of(Revise, "2s", "500ms", "1min"), Of(Revise, "3s", "500ms", "1min")),
        // These two cases remove and add a module.
        (Of(Tally, "2s", "1s") + Of(Both, "4s", "0s", "5s"), Of(Both, "4s", "0s", "5s")),
        (Of(Both, "2500ms", "1s"), Of(Both, "2500ms", "1s") + Of(Revise, "5s", "0s", "20s")),
    ];

    /// <summary>Draws a pipeline. Half of the seeds have event-time windows.</summary>
    public static PipelineConfiguration Draw(Random random)
    {
        var plain = Pipelines.Count / Gathers.Count;
        return random.Next(2) == 0 ? Pipelines[random.Next(plain)] : Pipelines[random.Next(plain, Pipelines.Count)];
    }

    /// <summary>Returns the modules of a configuration version that have event-time windows.</summary>
    public static IEnumerable<ModuleConfiguration> GatheringIn(PipelineConfiguration first, long version) =>
        Version(first, version).Modules.Values.Where(module => module.Span is not null);

    public static bool HasReadings(ShardSettings settings) => settings.Pipeline.Topics.ContainsKey(Readings);

    // With the default of 24 hours, no window of a run would become final.
    private static string Of(string module, string length, string lateness, string corrected = "1ms")
    {
        var late = $$""", "late": { "correct": "{{corrected}}" }""";
        var topics = module == Both ? "\"READINGS\", \"METERS\"" : "\"READINGS\"";
        return $$""", "{{module}}": { "topics": [{{topics}}], "requires": "any", "trigger": { "window": "{{length}}", "lateness": "{{lateness}}"{{late}} } }""";
    }

    // A record holds the entries of one station, often a single entry.
    private void ProduceReadings(string value, long sentMs)
    {
        if (log.IsDown || kept.Count > 0)
        {
            if (kept.Count == 0) world.After(10, SendKept);
            kept.Enqueue((value, sentMs));
            return;
        }

        SendReadings(value, sentMs);
    }

    // Producers send the records that they buffered during a broker outage in their original order.
    private void SendKept()
    {
        for (var count = world.Between(1, 5); !log.IsDown && count > 0 && kept.TryDequeue(out var next); count--) SendReadings(next.Value, next.SentMs);
        if (kept.Count > 0) world.After(world.Between(1, 50), SendKept);
    }

    private void SendReadings(string value, long sentMs)
    {
        if (IsQuiet) return;
        var active = stations.Where((_, index) => (sentMs / PhaseMs + index) % 3 > 0).ToList();
        var station = active[world.Random.Next(active.Count)];
        var items = Enumerable.Range(0, Math.Max(1, world.Random.Next(-2, 4)))
            .Select(index => new { stationId = station, at = Text(sentMs - Delay()), reading = index == 0 ? value : $"{value}.{index}" }).ToList();
        Append(new TopicPartition(Readings, MetersPartitionOf(station)), items, false, [(station, 0)], [], value, settings.IsKeyed(Readings) ? station : null,
            sentMs);
    }

    // The delay can be negative, because a station's clock may be slightly ahead.
    private long Delay() => world.Random.Next(8) switch
    {
        0 => world.Between(2_000, 12_000),
        < 4 => world.Between(-500, 1_500),
        _ => world.Between(0, 50),
    };

    private static string Text(long timeMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(timeMs).UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
}
