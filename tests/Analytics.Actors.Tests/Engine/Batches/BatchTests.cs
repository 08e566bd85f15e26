using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests which stations a batch expects, when the batch completes, and what its upload contains.</summary>
public class BatchTests
{
    [Fact]
    public void A_batch_is_one_record_and_its_upload_names_every_station_once()
    {
        var node = new CoreNode(OneModule()).Module("m", call => Result($$"""{"saw":{{call.Input["value"]!.ToJsonString()}}}"""));
        node.Produce(Meters, Values(7, "S1", "S2", "S3"), partition: 2);

        var upload = node.Upload("m");
        ((string)upload["batch_id"]!).ShouldBe("METERS:2:0");
        ((string)upload["module"]!).ShouldBe("m");
        ((double)upload["timestamp"]!).ShouldBe(StartMs / 1000.0);
        upload["stations"]!.AsArray().Select(item => item!.ToJsonString()).ShouldBe(
            ["""{"saw":7,"station_id":"S1"}""", """{"saw":7,"station_id":"S2"}""", """{"saw":7,"station_id":"S3"}"""]);
        ((int)upload["station_count"]!).ShouldBe(3);
        ((int)upload["expected_count"]!).ShouldBe(3);
        upload["failed"]!.AsArray().ShouldBeEmpty();
        upload["missing"]!.AsArray().ShouldBeEmpty();
        ((int)upload["revision"]!).ShouldBe(1);
        upload.Count.ShouldBe(12);
        var entry = node.Logs("MODULE-OUTPUT-M").ShouldHaveSingleItem();
        entry.Key.ShouldBe("METERS:2:0"u8.ToArray());
        entry.Headers.ShouldContain(KeyValuePair.Create(Header.Batch, "METERS:2:0"));
        Origin.TryParse(entry.Origin, out var origin).ShouldBeTrue();
        origin.ShouldBe(new Origin("c0decafe0123", new ShardId(0), 0, 0));
    }

    [Fact]
    public void A_record_that_names_one_station_is_a_batch_too()
    {
        var node = new CoreNode(OneModule());
        node.Produce(Meters, Values(1, "S1"));
        ((int)node.Upload("m")["expected_count"]!).ShouldBe(1);
    }

    [Fact]
    public void A_station_that_appears_twice_in_a_record_is_expected_once()
    {
        var node = new CoreNode(OneModule());
        node.Produce(Meters, """[{"stationId":"S1","value":1},{"stationId":"S2","value":2},{"stationId":"S1","value":3}]""");
        var upload = node.Upload("m");
        ((int)upload["expected_count"]!).ShouldBe(2);
        StationIds(upload).ShouldBe(["S1", "S2"]);
        node.Calls.Count.ShouldBe(2);
        ((int)node.Calls.Single(call => call.Station == "S1").Input["value"]!).ShouldBe(3);
    }

    [Fact]
    public void The_legacy_format_writes_results_and_stations_count()
    {
        var node = new CoreNode(OneModule("\"uploadFormat\": \"legacy\""));
        node.Produce(Meters, Values(1, "S1", "S2"));
        var upload = node.Upload("m");
        upload["results"]!.AsArray().Count.ShouldBe(2);
        ((int)upload["stations_count"]!).ShouldBe(2);
        upload.ContainsKey("stations").ShouldBeFalse();
        upload.ContainsKey("station_count").ShouldBeFalse();
    }

    [Fact]
    public void Batch_none_sends_each_result_alone()
    {
        var node = new CoreNode(OneModule("\"batch\": \"none\"")).Module("m", call => call.Station == "S2" ? Nothing : Result("""{"x":1}"""));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Upload("m").ToJsonString().ShouldBe(
            """{"station_id":"S1","module":"m","output":{"x":1},"timestamp":1763000000.0,"version":null,"pipeline_version":0,"record_timestamp":1763000000.0}""");
        var entry = node.Logs("MODULE-OUTPUT-M").ShouldHaveSingleItem();
        entry.Key.ShouldBe("S1"u8.ToArray());
        entry.Headers.Select(header => header.Key).ShouldBe([Header.Origin, Header.Version, Header.PipelineVersion]);
        node.Log(Group + ".batch-results").ShouldBeEmpty();
    }

    [Theory]
    [InlineData("""{"station_id":"S9","x":1}""")]
    [InlineData("""{"x":1,"station_id":[1,{"station_id":2}]}""")]
    [InlineData("""{"station\u005fid":"S9","x":1}""")]
    public void The_station_id_in_a_result_is_always_overwritten(string result)
    {
        var node = new CoreNode(OneModule()).Module("m", _ => Result(result));
        node.Produce(Meters, Values(1, "S1"));
        node.Upload("m")["stations"]!.ToJsonString().ShouldBe("""[{"x":1,"station_id":"S1"}]""");
    }

    [Fact]
    public void Numbers_of_a_result_keep_every_digit()
    {
        var node = new CoreNode(OneModule()).Module("m", _ => Result("""{"id":1234567890123456789,"x":10.00,"nested":{"a":[1e2]}}"""));
        node.Produce(Meters, Values(1, "S1"));
        System.Text.Encoding.UTF8.GetString(node.Logs("MODULE-OUTPUT-M").Single().Value)
            .ShouldContain("""{"id":1234567890123456789,"x":10.00,"nested":{"a":[1e2]},"station_id":"S1"}""");
    }

    [Fact]
    public void At_the_deadline_the_batch_is_uploaded_with_the_available_results()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"deadline\": \"5s\", \"kind\": \"record\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Complete("m", "S2", Result("{}"));
        node.Advance(4_999);
        node.Uploads("m").ShouldBeEmpty();
        node.Advance(1);
        var upload = node.Upload("m");
        StationIds(upload).ShouldBe(["S2"]);
        Texts(upload["missing"]).ShouldBe(["S1", "S3"]);
        ((int)upload["expected_count"]!).ShouldBe(3);
        node.Events.OfType<BatchTimedOut>().ShouldHaveSingleItem().Results.ShouldBe(1);
        node.Shard.Batches.Batches.ShouldBeEmpty();
    }

    [Fact]
    public void The_deadline_survives_a_restart()
    {
        var node = new CoreNode(OneModule(Deadline)).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Advance(3_000);
        node.Restart();
        node.Advance(1_999);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
        node.Advance(1);
        node.Events.OfType<BatchTimedOut>().ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("0.5", 4, 2)]
    [InlineData("0.55", 100, 55)]
    [InlineData("0.51", 4, 3)]
    [InlineData("1.0", 3, 3)]
    public void A_batch_completes_at_the_configured_share_of_the_expected_stations(string share, int expected, int outcomes)
    {
        var node = new CoreNode(OneModule($"\"batch\": {{ \"kind\": \"record\", \"completeAt\": {share} }}")).Hold("m");
        var stations = Enumerable.Range(0, expected).Select(number => $"S{number}").ToArray();
        node.Produce(Meters, Values(1, stations));
        foreach (var station in stations.Take(outcomes - 1)) node.Complete("m", station, Result("{}"));
        node.Uploads("m").ShouldBeEmpty();
        node.Complete("m", stations[outcomes - 1], Result("{}"));
        var upload = node.Upload("m");
        ((int)upload["station_count"]!).ShouldBe(outcomes);
        upload["missing"]!.AsArray().Count.ShouldBe(expected - outcomes);
    }

    [Fact]
    public void Failed_calls_and_missing_results_are_listed_separately()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Module("m", call => call.Station switch
        {
            "S1" => Error("no"),
            "S2" => Nothing,
            "S3" => TimedOut,
            _ => Result("{}"),
        });
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"));
        var upload = node.Upload("m");
        Texts(upload["failed"]).ShouldBe(["S1", "S3"]);
        Texts(upload["missing"]).ShouldBe(["S2"]);
        StationIds(upload).ShouldBe(["S4"]);
    }

    [Fact]
    public void A_batch_without_any_result_is_counted_and_not_uploaded()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Module("m", call => call.Station == "S1" ? Nothing : Error("no"));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Logs("MODULE-OUTPUT-M").ShouldBeEmpty();
        var completed = node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem();
        completed.Expected.ShouldBe(2);
        completed.Results.ShouldBe(0);
    }

    [Fact]
    public void A_station_with_an_invalid_event_completes_immediately_with_no_result()
    {
        var node = new CoreNode(
            OneModule(topicOptions: "\"shape\": \"fields\"").Replace("\"fields\": [\"value\"]", "\"fields\": [{ \"from\": \"value\", \"type\": \"number\" }]"));
        node.Produce(Meters, """[{"stationId":"S1","value":"text"},{"stationId":"S2","value":2},{"value":3}]""");
        var upload = node.Upload("m");
        StationIds(upload).ShouldBe(["S2"]);
        Texts(upload["missing"]).ShouldBe(["S1"]);
        node.DeadLetterReasons.Order().ShouldBe(["no-id", "wrong-type"]);
    }

    [Fact]
    public void Outcomes_that_arrive_before_their_manifest_are_buffered()
    {
        var node = new CoreNode(OneModule());
        ReceiveOutcomes(node, 0, OutcomeOf("S1", 0), OutcomeOf("S3", 0));
        node.Run();
        node.Uploads("m").ShouldBeEmpty();
        node.Restart();
        ReceiveManifest(node, 0, "S1", "S2");
        node.Run();
        node.Uploads("m").ShouldBeEmpty();
        // S3 is not in this batch, so its outcome does not complete the batch.
        ReceiveOutcomes(node, 1, OutcomeOf("S2", 0));
        node.Run();
        StationIds(node.Upload("m")).ShouldBe(["S1", "S2"]);
        node.Shard.Batches.Batches.ShouldBeEmpty();
        node.Shard.Batches.LateOutcomes.ShouldBe(0);
    }

    [Fact]
    public void Buffered_results_become_dead_letters_once_their_manifest_cannot_arrive()
    {
        var node = new CoreNode(OneModule());
        ReceiveOutcomes(node, 0, OutcomeOf("S1", 3));
        node.Run();
        node.Shard.Batches.Batches.Count.ShouldBe(1);
        ReceiveManifest(node, 4, "S1");
        node.Run();
        node.Shard.Batches.Batches.Single().Key.BatchId.ShouldBe("METERS:0:4");
        node.Shard.Batches.LateOutcomes.ShouldBe(1);
        ((string)node.DeadLetters.ShouldHaveSingleItem()["reason"]!).ShouldBe("late-answer");
    }

    [Fact]
    public void Duplicate_manifests_and_outcomes_change_nothing()
    {
        // The batches and stations are on several shards, which exchange messages.
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 3 }).Hold("m");
        string[] stations = [.. Enumerable.Range(0, 9).Select(number => $"S{number}")];
        node.Produce(Meters, Values(1, stations));
        foreach (var station in stations)
        {
            node.Uploads("m").ShouldBeEmpty();
            node.Complete("m", station, Result("""{"x":1}"""));
            foreach (var message in node.Messages.ToList()) node.Redeliver(message);
        }

        node.Logs("batches/METERS/0").Count().ShouldBeGreaterThan(3);
        node.Advance(10_000);
        StationIds(node.Upload("m")).ShouldBe(stations);
        node.Events.OfType<BatchOpened>().Count().ShouldBe(1);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
        node.Core.Running.Sum(shard => shard.Batches.LateOutcomes).ShouldBe(0);
        node.DeadLetters.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("record")]
    [InlineData("window")]
    public void A_checkpoint_writes_only_the_changes_of_a_large_batch(string kind)
    {
        var batch = kind == "record" ? "" : ", \"batch\": { \"kind\": \"window\", \"length\": \"1min\" }";
        var node = new CoreNode(OneModule("\"retries\": 9" + batch)).Hold("m");
        var stations = Enumerable.Range(0, 1_000).Select(number => $"S{number}").ToArray();
        var result = $$"""{"x":"{{new string('x', 500)}}"}""";
        node.Produce(Meters, Values(1, stations), timestampMs: 1_763_000_040_000);
        foreach (var station in stations[..^1])
        {
            node.Complete("m", station, Result(result));
            if (station is "S400" or "S998") node.Restart();
        }

        // 0.5 MB of results arrived in 1,000 checkpoints. Rewriting all results whenever their size doubles adds twice that amount.
        var written = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(entity => entity.Kind == EntityKind.Batch).ToList();
        written.Sum(entity => entity.State?.Length ?? 0).ShouldBeLessThan(2_500_000);
        node.Complete("m", stations[^1], Result(result));
        if (kind == "window")
        {
            node.Advance(1_763_000_100_000 - node.NowMs);
            node.Produce(Meters, Values(1, "S0"));
            node.Complete("m", "S0", Result("{}"));
        }

        StationIds(node.Uploads("m")[0]).ShouldBe(stations);
        node.Advance(700_000);
        node.TakeOverAll().SelectMany(shard => shard.Entities).ShouldNotContain(entity => entity.Kind == EntityKind.Batch);
    }

    [Fact]
    public void A_single_station_batch_is_stored_with_the_pending_call_of_its_station()
    {
        var node = new CoreNode(HomeBatchTests.OfObjects()).Hold("m");
        node.Produce(Meters, Values(1, "S1")[1..^1]);
        node.Restart();
        node.Events.OfType<BatchOpened>().Count().ShouldBe(1);
        node.Complete("m", "S1", Result("{}"));
        StationIds(node.Upload("m")).ShouldBe(["S1"]);
        node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).ShouldNotContain(entity => entity.Kind == EntityKind.Batch);
    }

    [Fact]
    public void A_single_station_batch_that_timed_out_does_not_end_again_after_a_takeover()
    {
        var node = new CoreNode(OneModule(Deadline)).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(600_000);
        node.Restart();
        node.Complete("m", "S1", Result("{}"));
        node.Events.OfType<BatchTimedOut>().Count().ShouldBe(1);
        node.Events.OfType<BatchCompleted>().ShouldBeEmpty();
        StationIds(node.Upload("m")).ShouldBe(["S1"]);
    }

    [Fact]
    public void A_single_station_batch_of_a_removed_module_counts_no_late_outcome()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Restart(PipelineFiles.Valid(OneModule().Replace("\"m\"", "\"n\"", StringComparison.Ordinal)));
        node.Advance(600_000);
        node.Shard.Batches.LateOutcomes.ShouldBe(0);
        node.Shard.Batches.Batches.ShouldBeEmpty();
    }

    [Fact]
    public void Outcomes_of_another_store_become_dead_letters()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        var envelope = new BatchEnvelope { Origin = "ffffffffffff.0.0.0", Outcomes = { OutcomeOf("S1", 0) } };
        node.Receive(MessageChannel.Batches, envelope);
        node.Receive(MessageChannel.Batches, ByteString.CopyFromUtf8("no protobuf"));
        node.Receive(MessageChannel.Events, ByteString.CopyFromUtf8("no protobuf"));
        node.Run();
        node.Uploads("m").ShouldBeEmpty();
        node.DeadLetterReasons.ShouldBe(["bad-envelope", "bad-envelope", "bad-envelope"]);
        ((string)node.DeadLetters[0]["detail"]!).ShouldContain("another store");
    }

    // The length is 2^31 - 1. The protobuf library adds it to its position, overflows to a negative end, and reads past its buffer.
    [Theory]
    [InlineData(MessageChannel.Events)]
    [InlineData(MessageChannel.Batches)]
    public void An_envelope_that_overruns_the_protobuf_buffer_becomes_a_dead_letter(string kind)
    {
        var node = new CoreNode(OneModule());
        node.Receive(kind, ByteString.CopyFrom(Convert.FromHexString("0AFFFFFFFF071801")));
        node.Produce(Meters, Values(1, "S1"));
        node.DeadLetterReasons.ShouldBe(["bad-envelope"]);
        node.Uploads("m").Count().ShouldBe(1, "the work goes on");
    }

    [Fact]
    public void An_output_that_was_sent_twice_opens_one_batch()
    {
        // An external output topic with a custom station field must be consumed from Kafka.
        var node = new CoreNode(Build(
            """ "METERS": { "envelope": "list", "fields": ["value"] }, "MODULE-OUTPUT-FIRST": { "station": "station_id", "external": true } """,
            """ "first": { "topics": ["METERS"] }, "second": { "topics": [], "dependsOn": ["first"] } """));
        node.Produce(Meters, Values(1, "S1", "S2"));
        var upload = node.Logs("MODULE-OUTPUT-FIRST").ShouldHaveSingleItem();
        node.Append(new TopicPartition("MODULE-OUTPUT-FIRST", 0), upload.Key, upload.Value, upload.Origin, node.NowMs);
        node.Run();
        node.Advance(10_000);
        ((string)node.Upload("second")["batch_id"]!).ShouldBe("MODULE-OUTPUT-FIRST:" + upload.Origin);
        node.Calls.Count(call => call.Module == "second").ShouldBe(2);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
    }

    [Fact]
    public void A_result_that_exceeds_the_message_size_limit_is_an_error()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { RecordBytesMax = 8_000, EnvelopeBytesMax = 2_000 } })
            .Module("m", call => Result("""{"x":""" + new string('1', call.Station == "S1" ? 4_000 : 10) + "}"));
        node.Produce(Meters, Values(1, "S1", "S2"));
        Texts(node.Upload("m")["failed"]).ShouldBe(["S1"]);
        node.DeadLetterReasons.ShouldBe(["upload-too-large"]);
    }

    internal static IEnumerable<string> StationIds(JsonObject upload) => upload["stations"]!.AsArray().Select(item => (string)item!["station_id"]!);

    internal static IEnumerable<string> Texts(JsonNode? list) => list!.AsArray().Select(item => (string)item!);

    internal static BatchOutcome OutcomeOf(string station, long offset) => new()
    {
        Module = "m",
        BatchId = $"METERS:0:{offset}",
        Station = station,
        Outcome = Outcome.Result,
        Result = ByteString.CopyFromUtf8("{}"),
        Topic = Meters,
        Partition = 0,
        Offset = offset,
        Attempt = 1,
    };

    internal static void ReceiveOutcomes(CoreNode node, long sequence, params BatchOutcome[] outcomes)
    {
        var envelope = new BatchEnvelope { Origin = $"c0decafe0123.7.0.{sequence}" };
        envelope.Outcomes.AddRange(outcomes);
        node.Receive(MessageChannel.Batches, envelope);
    }

    internal static void ReceiveManifest(CoreNode node, long offset, params string[] stations)
    {
        var manifest = new Manifest { Topic = Meters, Partition = 0, Offset = offset, PreviousOffset = -1, BatchId = $"METERS:0:{offset}", Modules = { "m" } };
        manifest.Stations.AddRange(stations);
        node.Receive(MessageChannel.Batches, new BatchEnvelope { Manifests = { manifest } });
    }
}
