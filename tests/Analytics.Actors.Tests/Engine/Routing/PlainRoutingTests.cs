using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>Checks that the router's fast path for plain records sends the same events as the splitter, which has no fast path.</summary>
[Trait("Tier", "Gate")]
public class PlainRoutingTests
{
    private const int Shards = 3, ValueMax = 300;

    private static readonly ShardSettings Settings = new()
    {
        Pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """
            "METERS": { "envelope": ["object", "list"], "window": 3 },
            "STATES": { "envelope": ["items", "object"], "station": ["station_id", "stationId"] },
            "LISTS":  { "envelope": ["list"] },
            "OUTPUT": { "envelope": ["output", "object"] },
            "GLOBAL": { "envelope": ["object"], "scope": "global", "triggers": false },
            "BATCH":  { "envelope": ["object"] }
            """,
            """ "m": { "topics": ["METERS", "STATES"], "batch": "none" }, "gathers": { "topics": ["BATCH"], "batch": { "kind": "record", "deadline": "10s" } } """)),
        Group = CoreNode.Group, ShardCount = Shards, StoreId = "c0decafe0123", RecordBytesMax = 4096 + ValueMax,
    };

    private static readonly string[] Topics = ["METERS", "STATES", "LISTS", "OUTPUT", "GLOBAL", "BATCH"];

    [Fact]
    [Trait("Size", "Scaled")]
    public void Routing_sends_the_same_events_as_the_splitter_produces() => Prop.ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed =>
    {
        var random = new Random(seed);
        // One router handles many records, so that state left by one record would show in the next.
        var (router, routed, split) = (new RecordRouting(Settings), new RoutedRecord(), new SplitRecord());
        for (var offset = 0; offset < 40; offset++)
        {
            var topic = Settings.Pipeline.Topics[Topics[random.Next(Topics.Length)]];
            var value = PlainSourceTests.Value(random, PlainSourceTests.Stations[random.Next(PlainSourceTests.Stations.Length)]);
            var origin = random.Next(10) == 0 ? "0123456789ab.3.0.7" : null;
            routed.Clear();
            router.Route(new LogRecord(new TopicPartition(topic.Name, 5), offset, 1_000 + offset, value, Origin: origin), 2, routed);
            RecordSplitter.Split(topic, value, split);
            Sent(routed).ShouldBe(Expected(split, topic.Name == "BATCH"), $"{topic.Name} {Encoding.UTF8.GetString(value)}");
            // A single-station batch belongs to the station's shard and needs no manifest.
            routed.Manifests.Any().ShouldBe(topic.Name == "BATCH" && split.Events.Count(splitEvent => BytesOf(split, splitEvent) <= ValueMax) > 1);
            foreach (var record in routed.Events.Records.Span)
            {
                (record.Topic, record.Incarnation, record.Partition, record.Offset, record.TimestampMs, record.Origin, record.Global, record.Rules)
                    .ShouldBe((topic.Name, 2, 5, offset, 1_000 + offset, origin ?? "", split.IsGlobal && split.Events.Count > 0, Settings.ConfigurationVersion));
            }
        }
    }).Check(TestSeed.Config.WithMaxTest(TestSeed.Scaled(80)));

    private static List<string> Sent(RoutedRecord routed)
    {
        List<string> sent = [];
        foreach (var record in routed.Events.Records.Span)
        {
            foreach (var routedEvent in routed.Events.Events.Of(record.Events))
            {
                var what = routedEvent.Rejected is { } rejected
                    ? rejected.Code
                    : string.Join('|', routed.Events.Items.Of(routedEvent.Items).ToArray().Select(item => Convert.ToHexString(item.Span)));
                sent.Add($"{(routedEvent.Rejected is null ? record.Shard : "-")} {Encoding.UTF8.GetString(routedEvent.Station.Span)} {routedEvent.Index}.{routedEvent.Ordinal} "
                    + $"[{string.Join(',', routed.Events.ItemIndexes.Of(routedEvent.ItemIndexes).ToArray())}] {(routedEvent.Rejected is null ? record.Batches.Count : 0)} {what}");
            }
        }

        return [.. sent.Order(StringComparer.Ordinal)];
    }

    private static List<string> Expected(SplitRecord split, bool isBatched)
    {
        List<string> expected = [.. split.Rejected.Select(rejected => $"- {Encoding.UTF8.GetString(rejected.Station.Span)} {rejected.Index}.0 [] 0 {rejected.Reason.Code}")];
        foreach (var splitEvent in split.Events)
        {
            for (var shard = 0; shard < Shards; shard++)
            {
                if (!split.IsGlobal && Murmur2.Partition(splitEvent.Station.Span, Shards) != shard) continue;
                expected.Add(BytesOf(split, splitEvent) > ValueMax && !split.IsGlobal
                    ? $"- {splitEvent.StationText} {splitEvent.Index}.0 [] 0 too-large"
                    : $"{shard} {splitEvent.StationText} {splitEvent.Index}.{splitEvent.Ordinal} "
                        + $"[{string.Join(',', split.ItemIndexesOf(splitEvent).ToArray())}] {(isBatched ? 1 : 0)} {string.Join('|', split.ItemsOf(splitEvent).ToArray().Select(item => Convert.ToHexString(item.Span)))}");
            }
        }

        return [.. expected.Order(StringComparer.Ordinal)];
    }

    private static long BytesOf(SplitRecord split, SplitEvent splitEvent) => split.ItemsOf(splitEvent).ToArray().Sum(item => (long)item.Length);
}
