using System.Buffers;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Tests.CoreRules;
using Analytics.Actors.Tests.Lookups;
using Analytics.Actors.Tests.Pipeline;
using Google.Protobuf;
using static Analytics.Actors.Tests.CoreRules.SmallPipelines;
using static Analytics.Actors.Tests.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.RunCodecs;

/// <summary>Records of one kind, with the pipeline that reads them.</summary>
/// <param name="IsOfKind">Checks that the run really holds what the sample is meant to test.</param>
internal sealed record RunSample(string Pipeline, string Topic, Func<RoutedRun, bool> IsOfKind, params LogRecord[] Records)
{
    public const int Shards = 4;
    public const string StoreId = "c0decafe0123";

    public TopicPartition Partition => new(Topic, 1);

    /// <summary>Splits the records. They have every second offset from 100 on.</summary>
    public RoutedRun Split(out SourceOpened opened)
    {
        var pipeline = PipelineFiles.Valid(Pipeline);
        var feed = new SourceFeed(new ShardSettings { Pipeline = pipeline, Group = CoreNode.Group, ShardCount = Shards, StoreId = StoreId });
        opened = feed.Open(Partition, begin: 99, incarnation: 2);
        var records = Records.Select((record, index) => record with { Partition = Partition, Offset = 100 + (2 * index) });
        return feed.Read(Partition, 99, 101 + (2 * Records.Length), [.. records]).Run;
    }

    public RoutedRun Split() => Split(out _);
}

/// <summary>One sample for each kind of record that routing distinguishes.</summary>
internal static class RunSamples
{
    private const string Raw = "raw", Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    public static string Plain { get; } = Build(
        """ "METERS": { "envelope": "object", "fields": ["value"], "window": 5 } """, """ "m": { "topics": ["METERS"], "batch": "none" } """);

    public static string Derived { get; } = Build(
        """
        "A": { "source": "raw", "transform": "value.a[].{stationId: @, a: $.value.n}" },
        "B": { "source": "raw", "transform": "value.b[].{stationId: @, b: $.value.n}" }
        """,
        """ "a": { "topics": ["A"], "batch": "none" }, "both": { "topics": ["A", "B"], "batch": "none" } """);

    private static readonly string[] Stations = [.. Enumerable.Range(1, 12).Select(number => $"S{number}"), "站点七"];

    private static readonly string Batches = With(
        """
        "first": { "topics": ["METERS", "CALENDAR"] }, "second": { "topics": ["METERS"] },
        "window": { "topics": ["METERS"], "batch": { "kind": "window", "length": "10s" } }
        """);

    private static readonly string Ocpp = Build(
        """ "P": { "source": "raw", "ocpp": "power" }, "S": { "source": "raw", "ocpp": "sessions" }, "G": { "source": "raw", "ocpp": "status" } """,
        """ "power": { "topics": ["P"] }, "sessions": { "topics": ["S"] }, "status": { "topics": ["G"] } """);

    public static IReadOnlyDictionary<string, RunSample> All { get; } = new Dictionary<string, RunSample>
    {
        ["plain"] = new(Plain, Meters, run => run.Events.Records.Count == 13, [.. Stations.Select(station => Record(Item(station)))]),
        ["empty"] = new(Plain, Meters, run => run.Last is null),
        ["batches"] = new(Batches, Meters, run => run.Manifests.Count > 2 && HasEvent(run, one => one.Batches.Count > 0),
            Record(Values(1, Stations)), Record(Values(2, "S1")), Record(Values(3, "S2", "S3")) with { TimestampMs = CoreNode.StartMs - 20_000 }),
        ["scattered"] = new(OneModule(), Meters, run => run.Events.ItemIndexes.Count > 0, Record(Values(1, "S1", "S2", "S1", "S3", "S2"))),
        ["global"] = new(Batches, Calendar, run => HasRow(run, row => row.Global), Record("""{"day":1}"""), Tombstone(null), Record("""{"day":2}""")),
        ["derived"] = new(Derived, Raw, run => HasEvent(run, one => one.ItemTopics?.Length == 2) && HasEvent(run, one => one.Rejected?.Form == 4),
            Record("""{"n":1,"a":["S1","S2","S3"],"b":["S1","S4"]}"""), Record("""{"n":2}"""), Record("""{"n":3,"b":["S2"]}"""), Record("{")),
        ["ocpp"] = new(Ocpp, Raw, run => HasEvent(run, one => one is { ItemTopics: not null, Rejected: null }),
        [
            .. from frame in new[] { Start(0, 1, 0), Result(7), Meter(5, 1, 7, Wh(500)), Status(6, 1, "Charging"), Stop(9, 7, 900), "[9]" }
            from charger in Stations[..4]
            select Record(frame.Replace('\'', '"'), charger),
        ]),
        ["devices"] = new(LookupRig.PipelineWith(), "TICKETS", run => HasEvent(run, one => one is { ItemTopics: not null, Rejected: null }),
            [.. Stations.Select(device => Record($$"""{"device":"{{device}}","ticket":"T"}""", device))]),
        ["tombstones"] = new(Plain, Meters, run => HasEvent(run, one => one.Removes) && HasEvent(run, one => one.OfKey),
            Record(Item("S1")), Record("""{"value":2}""", "S2"), Tombstone("S1"), Tombstone(null)),
        ["rejected"] = new(OneModule(), Meters, run => HasEvent(run, one => one.Rejected?.Length > DeadLetter.KeptBytesMax),
            Record("{"), Record($$"""[{{Item("S1")}},{"value":1},5]"""), Record(new string('x', 70_000))),
        ["replays"] = new(OneModule(), CoreNode.Group + ".replays", run => HasRow(run, row => row.Replay is { Item: true }),
            Replay(0, Values(1, Stations), isItem: false), Replay(1, Item("S1"), isItem: true), Record("foreign")),
        ["outputs"] = new(OneModule(), Meters, run => run.Outputs.Count == 4,
        [
            .. new[] { (0, "S1"), (1, "S2"), (0, "S1"), (2, "S3") }
                .Select(sent => Record(Values(sent.Item1, sent.Item2, "S4")) with { Origin = $"0123456789ab.3.1.{sent.Item1}" }),
        ]),
        ["warm"] = new(OneModule(), Meters, run => HasRow(run, row => row.IsWarm), Record(Values(1, Stations)) with { IsWarm = true }, Record(Values(2, "S1"))),
        ["traced"] = new(OneModule(), Meters, run => HasRow(run, row => row.TraceParent == Trace),
            Record(Values(1, Stations)) with { TraceParent = Trace }, Record(Values(2, Stations)) with { TimestampMs = -1 }),
        ["encoded"] = new(Plain, Meters, run => HasEvent(run, one => one.Rejected?.Code == "bad-avro"),
            Record("avro") with { Encoded = new EncodedValue("avro"u8.ToArray(), new Rejection("bad-avro", "The value is truncated.")) },
            Record(Item("S1")) with { Encoded = new EncodedValue(new byte[] { 0, 0, 0, 0, 7, 4, 83, 49, 2 }) }),
    };

    public static ShardSet AllShards { get; } = new(Enumerable.Range(0, RunSample.Shards));

    public static byte[] Encode(RoutedRun run, ShardSet shards)
    {
        var output = new ArrayBufferWriter<byte>();
        RunCodec.Write(run, shards, output);
        return output.WrittenSpan.ToArray();
    }

    public static string Item(string station) => $$"""{"stationId":"{{station}}","value":1}""";

    public static LogRecord Record(string value, string? key = null) =>
        new(default, 0, CoreNode.StartMs, Encoding.UTF8.GetBytes(value), key is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(key));

    private static LogRecord Tombstone(string? key) => Record("", key) with { HasValue = false };

    private static LogRecord Replay(int sequence, string value, bool isItem) => Record("") with
    {
        Origin = $"{RunSample.StoreId}.0.1.{sequence}",
        Value = new ReplayedRecord
        {
            From = new ReplayedFrom { Topic = Meters, Partition = 3, Offset = 17, Index = sequence, Item = isItem, Shard = 2, Number = 5 + sequence },
            TimestampMs = CoreNode.StartMs - 5_000, Value = ByteString.CopyFromUtf8(value),
        }.ToByteArray(),
    };

    private static bool HasRow(RoutedRun run, Func<RoutedEvents.Record, bool> matches) => run.Events.Records.Span.ToArray().Any(matches);

    private static bool HasEvent(RoutedRun run, Func<RoutedEvents.Event, bool> matches) => run.Events.Events.Span.ToArray().Any(matches);
}
