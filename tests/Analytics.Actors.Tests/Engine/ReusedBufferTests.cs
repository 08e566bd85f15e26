using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Tests the code that avoids allocations on the path of a result. Sharing a buffer must not change what was handed out earlier.</summary>
public class ReusedBufferTests
{
    [Fact]
    public void Rows_have_the_bytes_that_the_generated_code_writes()
    {
        var node = new CoreNode(
            With("""
                "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS", "PARAMS"], "dependsOn": ["a"] },
                "orders": { "topics": ["ORDERS"] }, "incomplete": { "topics": ["METERS", "CALENDAR"] }
                """)).Hold("a");
        node.Produce(Params, """[{"stationId":"S1","capacity":1}]""");
        node.Advance(3_000);
        for (var value = 1; value <= 3; value++)
        {
            node.Produce(Meters, Values(value, "S1", "Süd"), traceParent: $"00-{value:x32}-{value:x16}-01");
            node.Produce(Orders, Order("S1", value));
            node.Advance(300);
        }

        node.Complete("a", "S1", Result("""{"a":1}"""));
        node.Advance(10_000);

        var rows = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(row => row.State is not null).ToLookup(row => row.Kind);
        var stations = rows[EntityKind.Station].Select(row => Reencoded(StationState.Parser, row.State!)).ToList();
        var callRows = rows[EntityKind.Call].Select(row => Reencoded(TriggerState.Parser, row.State!));
        var triggers = stations.SelectMany(station => station.Triggers).Concat(callRows).ToList();
        triggers.ShouldContain(trigger => trigger.Awaits.Count > 0);
        triggers.ShouldContain(trigger => trigger.IncompleteDueMs > 0);
        triggers.ShouldContain(trigger => trigger.Topics.Any(topic => topic.Superseded && !topic.Json.IsEmpty));
        triggers.ShouldContain(trigger => trigger.Topics.Any(topic => topic.AgeSeconds > 0));
        stations.ShouldContain(station => station.Waiting.Count > 0);
        node.Checkpoints.Select(checkpoint => Reencoded(ShardState.Parser, checkpoint.ShardState)).ToList()[^1].Destinations.ShouldNotBeEmpty();
    }

    [Fact]
    public void Numbers_of_every_length_have_the_bytes_that_the_generated_code_writes()
    {
        var writer = new StateWriter();
        foreach (var number in Enumerable.Range(0, 64).SelectMany(bit => (long[])[(1L << bit) - 1, 1L << bit, -(1L << bit)]))
        {
            writer.Number(IntervalState.DueMsFieldNumber, number);
            writer.Take().ShouldBe(new IntervalState { DueMs = number }.ToByteArray());
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(""" "trigger": { "event": ["PARAMS"] }, """)]
    public void Later_records_change_neither_an_earlier_input_nor_an_earlier_row(string trigger)
    {
        var node = new CoreNode(With($$""" "a": { {{trigger}} "topics": ["METERS", "PARAMS"] }, "b": { "topics": [], "dependsOn": ["a"] } """));
        node.Module("a", call => Result($$"""{"a":{{call.Input["value"]}}}"""));
        List<(byte[] Row, byte[] Copy)> rows = [];
        for (var value = 10; value < 40; value++)
        {
            node.Produce(Meters, Values(value, "S1"));
            if (value % 3 == 0) node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
            rows.AddRange(node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(row => row is { Kind: EntityKind.Window, State: not null })
                .Skip(rows.Count).Select(row => (row.State!, row.State!.ToArray())).ToList());
        }

        node.Calls.Count.ShouldBeGreaterThanOrEqualTo(20);
        foreach (var call in node.Calls) System.Text.Json.Nodes.JsonNode.Parse(call.Call.Input.ToJson())!.ToJsonString().ShouldBe(call.Input.ToJsonString());
        rows.Count.ShouldBeGreaterThan(30);
        foreach (var (row, copy) in rows) Reencoded(WindowState.Parser, row).ToByteArray().ShouldBe(copy);
        node.Restart();
        node.Produce(Params, """[{"stationId":"S1","capacity":6}]""");
        ((int)node.Calls.Last(call => call.Module == "a").Input["value"]!).ShouldBe(39);
    }

    [Fact]
    public void Recent_outcomes_keep_the_newest_4096()
    {
        var recent = new RecentOutcomes();
        recent.Last(null).ShouldBeEmpty();
        for (var number = 0; number < 5_000; number++) recent.Add(new RecentOutcome(number, $"S{number}", "m", $"T:0:{number}", Outcome.Result, "", 1));
        recent.Last("m").Select(outcome => outcome.BatchId).ShouldBe(Enumerable.Range(5_000 - 4_096, 4_096).Reverse().Select(number => $"T:0:{number}"));
    }

    [Fact]
    public void A_shared_list_of_topics_never_changes()
    {
        var lists = new TopicLists();
        var random = new Random(1);
        var taken = Enumerable.Range(0, 500).Select(_ =>
        {
            var names = Enumerable.Range(0, 6).Where(_ => random.Next(2) == 0).Select(number => $"T{number}").ToList();
            names.ForEach(lists.Add);
            return (Names: names, List: lists.Take());
        }).ToList();
        foreach (var (names, list) in taken) list.ShouldBe(names);
    }

    private static T Reencoded<T>(MessageParser<T> parser, byte[] row) where T : IMessage<T>
    {
        var message = parser.WithDiscardUnknownFields(true).ParseFrom(row);
        message.ToByteArray().ShouldBe(row);
        return message;
    }
}
