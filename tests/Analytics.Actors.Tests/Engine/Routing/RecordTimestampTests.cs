using System.Text.Json.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Core.Records;
using Analytics.Actors.Tests.Core.Windows;
using Analytics.Actors.Tests.Engine.Batches;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>
/// Tests the validation of Kafka record timestamps. An implausible timestamp is replaced by the next best time with a warning, and has no other
/// effect.
/// </summary>
public class RecordTimestampTests
{
    private const long DayMs = 86_400_000, HourMs = 3_600_000;
    private const string Windows = """ "batch": { "kind": "window", "length": "10s", "lateness": "2s", "deadline": "20s", "retention": "15s" } """;

    // Values that mean no timestamp, including the smallest possible value.
    private static readonly long[] NoTimes = [-1, -2, long.MinValue];

    private static readonly string[] OddTimes =
    [
        "\"0001-01-01 00:00:00\"", "\"9999-12-31 23:59:59\"", "\"9999-12-31T23:59:59-18:00\"", "\"0001-01-01T00:00:00+18:00\"", "1e13", "99999999999999",
        "9223372036854775807", "-9223372036854775808",
        "1e28", "-1", "0", "1763000000000000", "1e999", "20251104100000", "\"2025-02-30\"", "\"\"", "null", "[]", "{}", "true",
    ];

    public static TheoryData<string> Readers => ["\"keyed\": false", "\"time\": \"at\"", "\"keyed\": \"station\"", "\"keyed\": \"station\", \"time\": \"at\""];

    [Theory]
    [MemberData(nameof(Readers))]
    public void Timestamps_in_seconds_microseconds_and_nanoseconds_are_converted(string topic)
    {
        var node = new CoreNode(OneModule(Windows, topic));
        foreach (var timestamp in new[] { StartMs / 1_000, StartMs, StartMs * 1_000, StartMs * 1_000_000 })
            node.Produce(Meters, Values(7, "S1"), timestampMs: timestamp);
        node.Advance(40_000);
        node.DeadLetters.ShouldBeEmpty();
        node.Events.OfType<WarningsRaised>().Sum(raised => raised.Warnings.Timestamp).ShouldBe(3);
        node.Uploads("m").ShouldHaveSingleItem()["batch_id"]!.GetValue<string>().ShouldBe("METERS:2025-11-13T02:13:20Z");
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public void An_event_without_any_time_cannot_be_assigned_to_an_event_time_window(string topic)
    {
        var node = new CoreNode(OneModule(Windows, topic));
        const string value = """[{"stationId":"FAST","value":7,"at":"2025-11-13 10:13:21"},{"stationId":"S2","value":7}]""";
        foreach (var timestamp in NoTimes) node.Produce(Meters, value, timestampMs: timestamp);
        node.Restart();
        var named = topic.Contains("\"time\"", StringComparison.Ordinal);
        node.DeadLetters.Select(deadLetter => $"{deadLetter["reason"]} {deadLetter["index"]}").Distinct()
            .ShouldBe(named ? ["no-time 1"] : ["no-time 0", "no-time 1"]);
        node.DeadLetters.Count.ShouldBe(NoTimes.Length * (named ? 1 : 2));
        node.Events.OfType<EventApplied>().Count().ShouldBe(named ? NoTimes.Length : 0);
        AssertUploadsContinue(node);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(long.MinValue)]
    [InlineData(StartMs + DayMs)]
    [InlineData(long.MaxValue)]
    public void Without_event_time_windows_an_implausible_timestamp_is_replaced_by_the_current_time(long timestamp)
    {
        var node = new CoreNode(OneModule("\"batch\": \"record\""));
        node.Produce(Meters, Values(7, "S1"), timestampMs: timestamp);
        node.DeadLetters.ShouldBeEmpty();
        node.Events.OfType<WarningsRaised>().ShouldHaveSingleItem().Warnings.Timestamp.ShouldBe(1);
        node.Shard.Stations["S1"].Windows.NewestTimeMs.ShouldBe(StartMs);
        node.Uploads("m").Count.ShouldBe(1);
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public void Items_for_a_window_too_far_ahead_become_dead_letters_and_other_uploads_continue(string topic)
    {
        var node = new CoreNode(OneModule(Windows, topic));
        AssertUploadsContinue(node);
        node.Produce(Meters, """[{"stationId":"FAST","value":7,"at":"2099-01-01 00:00:00"},{"stationId":"A","value":7}]""", timestampMs: node.NowMs + DayMs);
        node.DeadLetters.Select(deadLetter => $"{deadLetter["reason"]} {deadLetter["index"]} {deadLetter["station"]}")
            .ShouldBe(["timestamp-ahead 0 FAST", "timestamp-ahead 1 A"]);
        node.Advance(60_000);
        AssertUploadsContinue(node);
        node.Restart();
        AssertUploadsContinue(node);
        node.DeadLetters.Count.ShouldBe(2);
    }

    [Fact]
    public void The_time_field_of_an_item_is_used_if_the_record_timestamp_is_ahead()
    {
        var node = new CoreNode(OneModule(Windows, "\"time\": \"at\""));
        node.Produce(Meters, """[{"stationId":"S1","value":7,"at":"2025-11-13 10:13:20"}]""", timestampMs: node.NowMs + DayMs);
        node.Advance(40_000);
        node.DeadLetters.ShouldBeEmpty();
        node.Uploads("m").ShouldHaveSingleItem()["batch_id"]!.GetValue<string>().ShouldBe("METERS:2025-11-13T02:13:20Z");
    }

    [Fact]
    public void A_topic_can_allow_timestamps_further_ahead()
    {
        var node = new CoreNode(OneModule("\"batch\": \"record\"", "\"maxAhead\": \"2d\""));
        node.Produce(Meters, Values(7, "S1"), timestampMs: StartMs + DayMs);
        node.Events.OfType<WarningsRaised>().ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_record_within_the_allowed_lead_is_used_and_other_uploads_continue()
    {
        var node = new CoreNode(OneModule(Windows));
        AssertUploadsContinue(node);
        foreach (var minutes in new[] { 1, 20, 59 }) node.Produce(Meters, Values(7, "FAST"), timestampMs: node.NowMs + minutes * 60_000);
        for (var minute = 0; minute < 62; minute++)
        {
            AssertUploadsContinue(node);
            node.Advance(30_000);
        }

        node.DeadLetters.ShouldBeEmpty();
        node.Uploads("m").Count(upload => BatchTests.StationIds(upload).Contains("FAST")).ShouldBe(3, "each in its own time");
    }

    [Fact]
    public void A_global_record_with_an_implausible_timestamp_is_applied_in_every_shard_and_reported_once()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "CALENDAR"], "requires": "any", "batch": "record" } """),
            new CoreNodeOptions { Shards = 4 });
        node.Produce(Calendar, """{"day":1}""", timestampMs: -1);
        node.Produce(Calendar, """{"day":2}""", timestampMs: node.NowMs + DayMs);
        node.DeadLetters.ShouldBeEmpty();
        node.Events.OfType<GlobalCached>().Count().ShouldBe(8);
        node.Events.OfType<WarningsRaised>().Count().ShouldBe(2);
    }

    [Fact]
    public void A_dead_letter_from_the_future_can_be_replayed_later_but_one_without_a_time_cannot()
    {
        var node = new CoreNode(OneModule(Windows));
        node.Produce(Meters, Values(1, "S1"), timestampMs: node.NowMs + DayMs);
        node.Produce(Meters, Values(1, "S1"), timestampMs: -1);
        var deadLetters = node.Events.OfType<DeadLettered>().Select(happened => happened.DeadLetter).ToList();
        deadLetters.Select(deadLetter => DeadLetterReplay.FindObstacle(deadLetter, node.Settings.Pipeline)?.Split('.')[0])
            .ShouldBe([null, "The record has no timestamp and would be rejected again"]);
        node.Advance(DayMs);
        Replay(node, deadLetters[0]);
        node.Advance(1_000);
        node.Events.OfType<EventApplied>().ShouldHaveSingleItem().Station.ShouldBe("S1");
        node.DeadLetterReasons.ShouldBe(["timestamp-ahead", "no-time"], ignoreOrder: true);
    }

    [Fact]
    public void A_stored_event_time_that_is_too_far_ahead_is_discarded()
    {
        var node = new CoreNode(OneModule(Windows));
        AssertUploadsContinue(node);
        foreach (var startMs in new[] { StartMs + DayMs, StartMs * 1_000, long.MaxValue, long.MinValue })
        {
            var manifest = new Manifest { Topic = Meters, Partition = 1, Offset = 5, PreviousOffset = -1,
                Windows = { new WindowAddition { Module = "m", StartMs = startMs, NewestMs = startMs, Stations = { "FAST" } } } };
            node.Receive(MessageChannel.Batches, new BatchEnvelope { Manifests = { manifest } });
        }

        node.Advance(60_000);
        AssertUploadsContinue(node);
        node.Shard.Batches.Restore(
            new WindowClockState { Module = "m", Topic = Meters, HighestMs = StartMs + 365 * DayMs, ForgottenMs = StartMs + 365 * DayMs });
        AssertUploadsContinue(node);
    }

    /// <summary>The node must keep running for any value in any field that may hold a time, in any topic and with any record timestamp.</summary>
    [Fact]
    public void No_time_value_in_a_record_crashes_the_core()
    {
        var pipeline = PipelineFiles.DefaultJson();
        pipeline["modules"] = JsonNode.Parse(
            $$"""{ "m": { "topics": [{{string.Join(",", StationTopics(pipeline).Select(name => $"\"{name}\""))}}], "requires": "any", {{Windows}} } }""");
        foreach (var name in pipeline["topics"]!.AsObject().Select(topic => topic.Key).Where(name => name.StartsWith("MODULE-", StringComparison.Ordinal))
            .ToList())
            pipeline["topics"]!.AsObject().Remove(name);
        var node = new CoreNode(pipeline.ToJsonString());
        var random = TestSeed.Random(7);
        long[] timestamps = [0, 1, StartMs, StartMs + HourMs, StartMs * 1_000, RecordTimestamp.MaxMs, long.MaxValue, .. NoTimes];
        foreach (var name in node.Settings.Pipeline.Topics.Values.Where(topic => topic.OutputOf is null).Select(topic => topic.Name))
        {
            var sample = SampleRecords.Item(name);
            var fields = JsonNode.Parse(sample)!.AsObject().Select(field => field.Key).Where(field => field != "stationId").Append("sendTime")
                .Append("endChargeTime").Distinct().ToList();
            foreach (var field in fields)
            {
                foreach (var odd in OddTimes)
                {
                    var item = JsonNode.Parse(sample)!.AsObject();
                    item.Remove(field);
                    var text = item.ToJsonString()[..^1] + $",\"{field}\":{odd}}}";
                    node.Write(name, SampleRecords.Wrap(name, text), timestampMs: timestamps[random.Next(timestamps.Length)]);
                }
            }

            node.Run();
            node.Advance(40_000);
            node.Restart();
        }

        node.Warnings.ShouldBeEmpty();
        node.Produce(DefaultTopics.Meter, SampleRecords.Of(DefaultTopics.Meter));
        node.Events.OfType<EventApplied>().Last().Source.Topic.ShouldBe(DefaultTopics.Meter);
    }

    private static void Replay(CoreNode node, DeadLetter deadLetter)
    {
        node.Send(new DeadLettersRequested(node.Shard.Id, node.Shard.Epoch, [deadLetter], DeadLetterState.Replayed, "anna"));
        node.Run();
    }

    private static IEnumerable<string> StationTopics(JsonObject pipeline) =>
        pipeline["topics"]!.AsObject().Where(topic => (string?)topic.Value!["scope"] != "global" && !topic.Key.StartsWith("MODULE-", StringComparison.Ordinal))
        .Select(topic => topic.Key);

    // Checks that stations that send once per second for half a minute get their uploads on time.
    private static void AssertUploadsContinue(CoreNode node)
    {
        var before = node.Uploads("m").Count;
        for (var second = 0; second < 30; second++)
        {
            node.Produce(Meters, Values(second, "A", "B"));
            node.Advance(1_000);
        }

        var uploads = node.Uploads("m").Skip(before).ToList();
        uploads.Count.ShouldBeInRange(2, 4);
        foreach (var upload in uploads) BatchTests.StationIds(upload).ShouldBeSubsetOf(["A", "B", "FAST"]);
        node.DeadLetterReasons.ShouldNotContain("late-answer");
    }
}
