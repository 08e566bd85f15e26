using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Tests.Engine.Stations.Devices;
using Google.Protobuf;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Executors on several threads read the same run, so shards must not change it. There is one sample for each kind of record.</summary>
public sealed class SharedRunTests
{
    private const int Shards = 4;
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private const string Raw = "raw", StoreId = "c0decafe0123", Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    private static readonly string Plain = Build(
        """ "METERS": { "envelope": "object", "fields": ["value"], "window": 5 } """, """ "m": { "topics": ["METERS"], "batch": "none" } """);

    private static readonly string Derived = Build(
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

    private static readonly Dictionary<string, Sample> Samples = new()
    {
        ["plain"] = new(Plain, Meters, run => run.Events.Records.Count == 13, [.. Stations.Select(station => Record(Item(station)))]),
        ["empty"] = new(Plain, Meters, run => run.Last is null),
        ["batches"] = new(Batches, Meters, run => run.Manifests.Count > 2 && HasEvent(run, item => item.Batches.Count > 0),
            Record(Values(1, Stations)), Record(Values(2, "S1")), Record(Values(3, "S2", "S3")) with { TimestampMs = CoreNode.StartMs - 20_000 }),
        ["scattered"] = new(OneModule(), Meters, run => run.Events.ItemIndexes.Count > 0, Record(Values(1, "S1", "S2", "S1", "S3", "S2"))),
        ["global"] = new(Batches, SmallPipelines.Calendar, run => HasRow(run, row => row.Global),
            Record("""{"day":1}"""), Tombstone(null), Record("""{"day":2}""")),
        ["derived"] = new(Derived, Raw, run => HasEvent(run, item => item.ItemTopics?.Length == 2) && HasEvent(run, item => item.Rejected?.Form == 4),
            Record("""{"n":1,"a":["S1","S2","S3"],"b":["S1","S4"]}"""), Record("""{"n":2}"""), Record("""{"n":3,"b":["S2"]}"""), Record("{")),
        ["ocpp"] = new(Ocpp, Raw, run => HasEvent(run, item => item is { ItemTopics: not null, Rejected: null }),
        [
            .. from frame in new[] { Start(0, 1, 0), Result(7), Meter(5, 1, 7, Wh(500)), Status(6, 1, "Charging"), Stop(9, 7, 900), "[9]" }
            from charger in Stations[..4]
            select Record(frame.Replace('\'', '"'), charger),
        ]),
        ["devices"] = new(LookupRig.PipelineWith(), "TICKETS", run => HasEvent(run, item => item is { ItemTopics: not null, Rejected: null }),
            [.. Stations.Select(device => Record($$"""{"device":"{{device}}","ticket":"T"}""", device))]),
        ["tombstones"] = new(Plain, Meters, run => HasEvent(run, item => item.Removes) && HasEvent(run, item => item.OfKey),
            Record(Item("S1")), Record("""{"value":2}""", "S2"), Tombstone("S1"), Tombstone(null)),
        ["rejected"] = new(OneModule(), Meters, run => HasEvent(run, item => item.Rejected?.Length > DeadLetter.KeptBytesMax),
            Record("{"), Record($$"""[{{Item("S1")}},{"value":1},5]"""), Record(new string('x', 70_000))),
        ["replays"] = new(OneModule(), CoreNode.Group + ".replays", run => HasRow(run, row => row.Replay is { Item: true }),
            Replay(0, Values(1, Stations), isItem: false), Replay(1, Item("S1"), isItem: true), Record("foreign")),
        ["outputs"] = new(OneModule(), Meters, run => run.Outputs.Count == 4,
        [
            .. new[] { (0, "S1"), (1, "S2"), (0, "S1"), (2, "S3") }
                .Select(sent => Record(Values(sent.Item1, sent.Item2, "S4")) with { Origin = $"0123456789ab.3.1.{sent.Item1}" }),
        ]),
        ["warm"] = new(OneModule(), Meters, run => HasRow(run, row => row.IsWarm),
            Record(Values(1, Stations)) with { IsWarm = true }, Record(Values(2, "S1"))),
        ["traced"] = new(OneModule(), Meters, run => HasRow(run, row => row.TraceParent == Trace),
            Record(Values(1, Stations)) with { TraceParent = Trace }, Record(Values(2, Stations)) with { TimestampMs = -1 }),
        ["encoded"] = new(Plain, Meters, run => HasEvent(run, item => item.Rejected?.Code == "bad-avro"),
            Record("avro") with { Encoded = new EncodedValue("avro"u8.ToArray(), new Rejection("bad-avro", "The value is truncated.")) },
            Record(Item("S1")) with { Encoded = new EncodedValue(new byte[] { 0, 0, 0, 0, 7, 4, 83, 49, 2 }) }),
    };

    public static TheoryData<string> Kinds => [.. Samples.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Shards_do_not_change_a_run(string kind)
    {
        var sample = Samples[kind];
        var node = new CoreNode(sample.Pipeline, new CoreNodeOptions { Shards = Shards });
        var feed = new SourceFeed(node.Settings with { StoreId = StoreId });
        var partition = new TopicPartition(sample.Topic, 1);
        node.Send(feed.Open(partition, begin: 99, incarnation: 2));
        var records = sample.Records.Select((record, index) => record with { Partition = partition, Offset = 100 + (2 * index) });
        var run = feed.Read(partition, 99, 101 + (2 * sample.Records.Length), [.. records]).Run;
        var before = ContentOf(run);
        sample.IsOfKind(run).ShouldBeTrue(before);

        run.Retain();
        node.Send(new RunArrived(run));
        node.Advance(60_000);
        node.Core.Running.Select(shard => shard.Positions[partition].Next).ShouldBe(Enumerable.Repeat(run.To, Shards));
        ContentOf(run).ShouldBe(before);
        run.Release();
    }

    private static string ContentOf(RoutedRun run) => Format(new object?[]
    {
        run.From, run.To, run.Version, run.Last, run.Behind, run.Bytes, run.Records.ToArray(), run.Outputs, run.Manifests,
        Enumerable.Range(0, Shards).Select(shard => run.RowsOf(shard).ToArray()),
        run.Events.Records.Span.ToArray(), run.Events.Events.Span.ToArray(), run.Events.Items.Span.ToArray(),
        run.Events.ItemIndexes.Span.ToArray(), run.Events.Batches.Span.ToArray(),
    });

    // Uses reflection, so that the comparison includes fields that are added to the rows later.
    private static string Format(object? value) => value switch
    {
        null => "null",
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        IMessage message => Convert.ToHexString(message.ToByteArray()),
        IConvertible plain => plain.ToString(CultureInfo.InvariantCulture),
        IEnumerable items => $"[{string.Join(',', items.Cast<object?>().Select(Format))}]",
        _ => string.Join(' ', value.GetType().GetFields(Fields).Select(field => $"{field.Name}=({Format(field.GetValue(value))})")),
    };

    private static string Item(string station) => $$"""{"stationId":"{{station}}","value":1}""";

    private static LogRecord Record(string value, string? key = null) =>
        new(default, 0, CoreNode.StartMs, Encoding.UTF8.GetBytes(value), key is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(key));

    private static LogRecord Tombstone(string? key) => Record("", key) with { HasValue = false };

    private static LogRecord Replay(int sequence, string value, bool isItem) => Record("") with
    {
        Origin = $"{StoreId}.0.1.{sequence}",
        Value = new ReplayedRecord
        {
            From = new ReplayedFrom { Topic = Meters, Partition = 3, Offset = 17, Index = sequence, Item = isItem, Shard = 2, Number = 5 + sequence },
            TimestampMs = CoreNode.StartMs - 5_000, Value = ByteString.CopyFromUtf8(value),
        }.ToByteArray(),
    };

    private static bool HasRow(RoutedRun run, Func<RoutedEvents.Record, bool> matches) => run.Events.Records.Span.ToArray().Any(matches);

    private static bool HasEvent(RoutedRun run, Func<RoutedEvents.Event, bool> matches) => run.Events.Events.Span.ToArray().Any(matches);

    /// <param name="IsOfKind">Checks that the run contains what the sample is meant to test.</param>
    private sealed record Sample(string Pipeline, string Topic, Func<RoutedRun, bool> IsOfKind, params LogRecord[] Records);
}
