using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine.Batches;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>Tests how the station events of a record are routed, and how unroutable events are handled.</summary>
public class RecordRoutingTests
{
    private static readonly TopicPartition Source = new(Meters, 0);

    [Fact]
    public void A_station_is_routed_to_the_same_shard_from_every_topic()
    {
        var routing = new RecordRouting(Settings(16, With(""" "m": { "topics": ["METERS", "PARAMS", "ORDERS"] } """)));
        var routed = new RoutedRecord();
        foreach (var station in new[] { "S1", "123456789012345678", "站点七" })
        {
            int ShardOf(LogRecord record)
            {
                routed.Clear();
                routing.Route(record, 0, routed);
                routed.Events.Records.Count.ShouldBe(1);
                return routed.Events.Records[0].Shard;
            }

            int[] shards =
            [
                ShardOf(new LogRecord(Source, 0, 0, Bytes($$"""[{"stationId":"{{station}}"}]"""), null)),
                ShardOf(new LogRecord(new TopicPartition(Params, 7), 9, 0, Bytes($$"""[{"station_id":"{{station}}"}]"""), null)),
                ShardOf(new LogRecord(new TopicPartition(Orders, 3), 5, 0, Bytes($$"""{"stationId":"{{station}}"}"""), null)),
            ];
            shards.Distinct().ShouldBe([Murmur2.Partition(station, 16)]);
        }
    }

    [Fact]
    public void An_oversized_station_event_is_rejected_and_not_expected_in_the_batch()
    {
        var node = new CoreNode(OneModule(),
            new CoreNodeOptions { Shards = 4, Adjust = settings => settings with { RecordBytesMax = 10_000, EnvelopeBytesMax = 2_000 } });
        node.Produce(Meters, $$"""[{"stationId":"S1","value":1},{"stationId":"S2","value":"{{new string('x', 9_000)}}"},{"stationId":"S3","value":3}]""");
        var upload = node.Upload("m");
        BatchTests.StationIds(upload).ShouldBe(["S1", "S3"]);
        ((int)upload["expected_count"]!).ShouldBe(2);
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe("too-large");
        ((int)deadLetter["index"]!).ShouldBe(1);
    }

    [Fact]
    public void A_missing_record_is_counted_and_reported_and_processing_continues()
    {
        var node = new CoreNode(OneModule("\"batch\": \"none\""));
        var lost = new EventsEnvelope
        {
            Records = { new RecordEvents { Topic = Meters, Partition = 9, Offset = 12, PreviousOffset = 11, TimestampMs = CoreNode.StartMs,
                Events = { new RecordEvent { Station = "S1", Items = { Google.Protobuf.ByteString.CopyFromUtf8("""{"value":1}""") } } } } },
        };
        node.Receive(MessageChannel.Events, lost);
        node.Calls.Count.ShouldBe(1);
        node.Shard.MissingRecords.ShouldBe(1);
        node.Events.OfType<RecordMissing>().ShouldHaveSingleItem().Offset.ShouldBe(11);
        node.Restart();
        node.Shard.MissingRecords.ShouldBe(1);
    }

    private static ShardSettings Settings(int shards, string? pipeline = null) =>
        new() { Pipeline = PipelineFiles.Valid(pipeline ?? OneModule()), Group = CoreNode.Group, ShardCount = shards, StoreId = "c0decafe0123" };

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
