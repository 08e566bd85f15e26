using System.Text.Json.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests which shard owns a batch: the station's shard if the record names one station, otherwise a shard chosen for the batch.</summary>
public class HomeBatchTests
{
    private const int Shards = 8;

    /// <summary>Returns a pipeline whose records can name only one station.</summary>
    internal static string OfObjects(string moduleOptions = "") => OneModule(moduleOptions).Replace("\"list\"", "\"object\"", StringComparison.Ordinal);

    [Fact]
    public void A_single_station_record_causes_no_messages_between_shards()
    {
        var node = new CoreNode(OfObjects(), new CoreNodeOptions { Shards = Shards });
        for (var station = 0; station < 20; station++) node.Produce(Meters, Values(station, $"S{station}")[1..^1]);
        node.Uploads("m").Select(upload => ((string)upload["batch_id"]!, Named(upload)))
            .ShouldBe(Enumerable.Range(0, 20).Select(station => ($"METERS:0:{station}", $"S{station}")), ignoreOrder: true);
        EntriesSent(node).ShouldBe(0);
        // The batches of a list share one owner, so that they stay in order.
        node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = Shards });
        node.Produce(Meters, Values(1, "S1", "S2"));
        EntriesSent(node).ShouldBeGreaterThan(0);
    }

    [Fact]
    public void A_single_station_batch_survives_a_restart()
    {
        var node = new CoreNode(OfObjects("\"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }"), new CoreNodeOptions { Shards = Shards }).Hold("m");
        node.Produce(Meters, Values(7, "S1")[1..^1]);
        node.Advance(5_000);
        node.Restart();
        node.Advance(1_000);
        node.Complete("m", "S1", Result("""{"x":1}"""));
        node.Advance(1_000);
        Named(node.Upload("m")).ShouldBe("S1");
        EntriesSent(node).ShouldBe(0);
    }

    [Fact]
    public void An_outcome_that_arrives_after_the_deadline_is_uploaded_as_a_revision()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"deadline\": \"10s\" }"), new CoreNodeOptions { Shards = Shards }).Hold("m");
        node.Produce(Meters, Values(7, "S1"));
        node.Advance(20_000);
        node.Uploads("m").ShouldBeEmpty();
        node.Complete("m", "S1", Result("""{"x":1}"""));
        node.Advance(5_000);
        Named(node.Upload("m")).ShouldBe("S1");
    }

    /// <summary>
    /// Version 0.1 announced single-station records to another shard. If it stopped between a record's station events and its manifest, the batch is never
    /// announced, and only the outcome refers to it.
    /// </summary>
    [Fact]
    public void An_outcome_whose_batch_is_never_announced_is_still_uploaded()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 1 });
        var outcome = new BatchOutcome { Module = "m", BatchId = "METERS:0:3", Station = "S1", Outcome = Outcome.Result,
            Result = ByteString.CopyFromUtf8("""{"x":1}"""), Topic = Meters, Offset = 3 };
        node.Receive(MessageChannel.Batches, new BatchEnvelope { Outcomes = { outcome }, Origin = "c0decafe0123.0.0.0" });
        node.Advance(60_000);
        node.Uploads("m").ShouldBeEmpty();
        node.Restart();
        node.Advance(1_200_000);
        var upload = node.Upload("m");
        ((string)upload["batch_id"]!, Named(upload), (int)upload["expected_count"]!).ShouldBe(("METERS:0:3", "S1", 1));
    }

    private static string Named(JsonObject upload) => string.Join(' ', upload["stations"]!.AsArray().Select(item => (string)item!["station_id"]!));

    private static int EntriesSent(CoreNode node) => node.Messages.Sum(message => message.Entries.Count);
}
