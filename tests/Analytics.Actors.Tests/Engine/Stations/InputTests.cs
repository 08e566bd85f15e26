using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using static Analytics.Actors.Tests.Engine.Batches.BatchTests;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Checks that a module's input is the content of the windows at trigger time, regardless of later changes.</summary>
public class InputTests
{
    [Fact]
    public void An_input_captured_at_its_trigger_survives_a_crash_although_the_window_moved_on()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Produce(Meters, Values(3, "S1"));
        node.Restart();
        for (var value = 1; value <= 3; value++) node.Complete("m", "S1", Result("{}"));
        node.Calls.Skip(1).Select(call => (int)call.Input["value"]!).ShouldBe([1, 2, 3]);
        node.Uploads("m").Count.ShouldBe(3);
    }

    [Fact]
    public void The_tariff_of_an_input_stays_that_of_its_trigger_after_a_crash()
    {
        // The local time of the stations is 10:13:20.
        var node = new CoreNode(LiveNode.Pipeline("""{ "m": { "topics": ["SCHEDULE-CAR-PRICE"], "retries": 3 } }""", ["SCHEDULE-CAR-PRICE"])).Hold("m");
        node.Produce("SCHEDULE-CAR-PRICE", """
            {"fee": [
              {"stationId": "S1", "startTime": "2025-11-01", "peakElectricFee": 0.6},
              {"stationId": "S1", "startTime": "2025-11-13 10:14:00", "peakElectricFee": 1.2}]}
            """);
        var before = node.Calls.ShouldHaveSingleItem().Input["car_price"]!.ToJsonString();
        before.ShouldContain("0.6");
        node.Restart();
        node.Calls[^1].Input["car_price"]!.ToJsonString().ShouldBe(before);
        // The second tariff takes effect while the node is down.
        node.Crash();
        node.Advance(60_000);
        node.Start();
        node.Run();
        node.Calls.Count.ShouldBe(3);
        node.Calls[^1].Input["car_price"]!.ToJsonString().ShouldBe(before);
    }

    [Fact]
    public void Each_call_keeps_its_version_of_a_global_tariff_after_a_crash()
    {
        var node = new CoreNode(PipelineFiles.Valid("""
            {
              "topics": {
                "TARIFF": { "scope": "global", "mode": "merge", "shape": { "kind": "tariff", "prefix": "fee", "count": 1 }, "fields": ["price"] },
                "METERS": { "envelope": "list", "fields": ["value"] }
              },
              "modules": { "m": { "topics": ["METERS", "TARIFF"] } }
            }
            """)).Hold("m");
        node.Produce("TARIFF", """{"price": 1, "startTime": "2025-11-01"}""");
        node.Produce("TARIFF", """{"price": 2, "startTime": "2025-11-13 10:14:00"}""");
        node.Produce("METERS", """[{"stationId": "S2", "value": 1}]""");
        node.Advance(60_000);
        node.Produce("METERS", """[{"stationId": "S1", "value": 1}]""");
        node.Restart();
        // S1 is loaded first, and its call has the later tariff.
        node.Calls.Skip(2).Select(call => (call.Station, (int)call.Input["price"]!)).ShouldBe([("S1", 2), ("S2", 1)], ignoreOrder: true);
    }

    [Fact]
    public void A_pending_call_keeps_its_tariff_when_the_topic_mode_changes_to_merge()
    {
        static PipelineConfiguration Pipeline(string mode)
        {
            var json = PipelineFiles.DefaultJson();
            foreach (var topic in json["topics"]!.AsObject().Select(topic => topic.Key).Where(topic => topic != "SCHEDULE-CAR-PRICE").ToList())
                json["topics"]!.AsObject().Remove(topic);
            json["topics"]!["SCHEDULE-CAR-PRICE"]!["mode"] = mode;
            json["modules"] = JsonNode.Parse("""{ "m": { "topics": ["SCHEDULE-CAR-PRICE"] } }""");
            return PipelineFiles.Valid(json.ToJsonString());
        }

        var node = new CoreNode(Pipeline("append")).Hold("m");
        node.Produce("SCHEDULE-CAR-PRICE", """{"fee": [{"stationId": "S1", "startTime": "2025-11-01", "peakElectricFee": 0.6}]}""");
        node.Restart(Pipeline("merge"));
        node.Calls.Count.ShouldBe(2);
        node.Calls[1].Input["car_price"]!.ToJsonString().ShouldBe(node.Calls[0].Input["car_price"]!.ToJsonString());
    }

    [Fact]
    public async Task A_pending_call_keeps_its_tariff_after_resharding_when_the_shards_had_different_global_windows()
    {
        static PipelineConfiguration Pipeline(string mode) => PipelineFiles.Valid(Build(
            $$"""
            "METERS": { "envelope": "list", "fields": ["value"] },
            "PRICES": { "scope": "global", "mode": "{{mode}}", "triggers": false, "shape": { "kind": "tariff", "prefix": "fee", "count": 1 } }
            """,
            """ "m": { "topics": ["METERS", "PRICES"] } """));

        var node = new CoreNode(Pipeline("replace"), new CoreNodeOptions { Shards = 2 }).Hold("m");
        // It is 10:13:20.
        node.Produce("PRICES", """{"startTime":"2025-11-13 10:14:00","fee1":6}""");
        node.Advance(60_000);
        // Both shards have applied the record. The test checks only the call of the second shard.
        string[] stations = [.. Enumerable.Range(0, 2).Select(shard => Enumerable.Range(0, 99).Select(number => $"S{number}")
            .First(station => Murmur2.Partition(station, 2) == shard))];
        node.Produce(Meters, Values(1, stations));
        node.Crash();
        var window = TopicWindows.Create(Pipeline("replace").Topics["PRICES"], Pipeline("replace").TimeZone);
        window.Apply([Encoding.UTF8.GetBytes("""{"startTime":"2025-11-01","fee1":7}""")], StartMs, StartMs);
        var other = await node.Store.TakeOverAsync(new ShardId(0), "test", default);
        await node.Store.CommitAsync(
            [
                new ShardCheckpoint
                {
                    Shard = other.Shard, Epoch = other.Epoch, Number = other.CheckpointNumber + 1, ShardState = other.ShardState,
                    Entities = [new EntityState(EntityKind.Global, "PRICES", window.Save())], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
                },
            ], default);

        node.Start(Pipeline("merge"));
        node.Crash();
        node.Rewrite(3).ShouldBeEmpty();
        node.Restart();
        var calls = node.Calls.Where(call => call.Station == stations[1]).ToList();
        calls.Count.ShouldBe(2);
        calls.ShouldAllBe(call => call.Input["fee"] != null && call.Input["fee"]!.ToJsonString() == "[6]");
    }

    [Fact]
    public void An_input_is_stored_with_its_trigger_only_after_the_window_has_changed()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        Trigger(node).Topics.Single().Superseded.ShouldBeFalse();
        Trigger(node).Topics.Single().Json.IsEmpty.ShouldBeTrue("the window's own row has it");
        node.Produce(Meters, Values(2, "S1"));
        Trigger(node).Topics.Single().Superseded.ShouldBeTrue();
        Trigger(node).Topics.Single().Json.ToStringUtf8().ShouldBe("""{"value":1}""");
    }

    [Fact]
    public void A_later_global_record_changes_no_captured_input()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "CALENDAR"], "requires": ["METERS"] } """)).Hold("m");
        node.Produce(Calendar, """{"day":"Monday"}""");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Calendar, """{"day":"Tuesday"}""");
        node.Restart();
        ((string)node.Calls[^1].Input["day"]!).ShouldBe("Monday");
        node.Complete("m", "S1", Result("{}"));
        node.Produce(Meters, Values(2, "S1"));
        ((string)node.Calls[^1].Input["day"]!).ShouldBe("Tuesday");
    }

    [Fact]
    public void A_later_topic_overwrites_a_field_of_the_same_name_and_the_data_quality_reports_it()
    {
        var node = new CoreNode(Build(
            """ "A": { "envelope": "list" , "fields": ["power", "stationId", "same"] }, "B": { "envelope": "list", "fields": ["power", "same"] } """,
            """ "m": { "topics": ["A", "B"], "onIncomplete": "wait" } """));
        node.Produce("B", """[{"stationId":"S1","power":2,"same":7}]""");
        node.Produce("A", """[{"stationId":"S1","power":1,"same":7}]""");
        var input = node.Calls.ShouldHaveSingleItem().Input;
        ((int)input["power"]!).ShouldBe(2);
        Texts(input["_data_quality"]!["overwritten"]).ShouldBe(["power"]);
    }

    [Fact]
    public void The_station_id_of_an_input_is_never_overwritten()
    {
        const string modules = """ "first": { "topics": ["METERS"] }, "second": { "topics": ["METERS"], "dependsOn": ["first"], "onIncomplete": "wait" } """;
        var node = new CoreNode(With(modules)).Module("first", _ => Result("""{"stationId":"other","_data_quality":"good","load":5}"""));
        node.Produce(Meters, Values(1, "00123456789012345678"));
        var input = node.Calls.Single(call => call.Module == "second").Input;
        ((string)input["stationId"]!).ShouldBe("00123456789012345678");
        input["_data_quality"].ShouldBeOfType<JsonObject>();
        ((int)input["load"]!).ShouldBe(5);
    }

    [Fact]
    public void A_module_that_modifies_its_input_affects_no_other_call_or_window()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS"], "retries": 1 }, "n": { "topics": ["METERS"] } """));
        node.Module("m", call =>
        {
            var json = call.Call.Input.ToJson();
            json.AsSpan().Fill((byte)'9');
            call.Input["value"] = "edited";
            return call.Call.Id.Attempt == 1 ? Error("again") : Result(call.Input.ToJsonString());
        });
        node.Produce(Meters, """[{"stationId":"S1","value":{"deep":[1,2]}}]""");
        node.Advance(300);
        node.Calls.Count.ShouldBe(3);
        node.Calls.Where(call => call.Module == "n" || call.Call.Id.Attempt == 2).ShouldAllBe(call =>
            JsonNode.Parse(call.Call.Input.ToJson(), null, default)!["value"]!.ToJsonString() == """{"deep":[1,2]}""");
        Encoding.UTF8.GetString(node.Shard.Stations["S1"].Windows.All[Meters].Shape()!.GetJson("value").Span).ShouldBe("""{"deep":[1,2]}""");
    }

    [Fact]
    public void A_topic_that_did_not_change_is_not_shaped_again()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "onIncomplete": "wait" } """));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        var (first, second) = (node.Calls[0].Call.Input.Fragments, node.Calls[1].Call.Input.Fragments);
        second[1].Fragment.ShouldBeSameAs(first[1].Fragment);
        second[0].Fragment.ShouldNotBeSameAs(first[0].Fragment);
    }

    [Fact]
    public void The_age_is_that_of_the_newest_entry()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "onIncomplete": "wait" } """));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""", timestampMs: StartMs - 30_000);
        node.Advance(1_500);
        node.Produce(Meters, Values(1, "S1"), timestampMs: node.NowMs + 60_000);
        var ages = node.Calls.ShouldHaveSingleItem().Input["_data_quality"]!["age_seconds"]!;
        ((double)ages[Params]!).ShouldBe(31.5);
        ((double)ages[Meters]!).ShouldBe(0, "a time in the future counts as now");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Every_topic_expires_by_its_own_ttl()
    {
        var node = new CoreNode(Build(
            """
            "METERS": { "envelope": "list", "fields": ["value"], "ttl": "10min" },
            "MONTHS": { "envelope": "list", "fields": ["month"], "ttl": "35d", "triggers": false },
            "PARAMS": { "envelope": "list", "fields": ["capacity"], "triggers": false }
            """,
            """ "m": { "topics": ["METERS", "MONTHS", "PARAMS"], "requires": "any", "trigger": { "event": true, "interval": "8min" } } """));
        node.Produce("MONTHS", """[{"stationId":"S1","month":11}]""");
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Produce(Meters, Values(1, "S1"));
        Missing().ShouldBeEmpty();
        node.Advance(8 * 60_000);
        Missing().ShouldBeEmpty();
        node.Advance(8 * 60_000);
        Missing().ShouldBe([Meters]);
        node.Restart();
        node.Advance(36L * 24 * 3_600_000);
        Missing().ShouldBe([Meters, "MONTHS"]);
        ((int)node.Calls[^1].Input["capacity"]!).ShouldBe(5);

        IEnumerable<string> Missing() => Texts(node.Calls[^1].Input["_data_quality"]!["missing_topics"]);
    }

    [Fact]
    public void A_station_with_no_data_left_is_removed_from_memory_and_from_the_store()
    {
        var node = new CoreNode(OneModule(topicOptions: "\"ttl\": \"10min\""));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Advance(9 * 60_000);
        node.Produce(Meters, Values(1, "S2"));
        node.Advance(3 * 60_000);
        node.Shard.Stations.Keys.ShouldBe(["S2"]);
        node.TakeOverAll().Single().Entities.Where(entity => entity.Kind is EntityKind.Station or EntityKind.Window).Select(entity => entity.Key)
            .ShouldBe([$"S2\u001f{Meters}"]);
    }

    private static TriggerState Trigger(CoreNode node)
    {
        var rows = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).ToLookup(entity => entity.Kind);
        var station = CallRows.FillIn([rows[EntityKind.Station].Last()], rows[EntityKind.Call].Reverse().DistinctBy(row => row.Key)).Single();
        return StationState.Parser.ParseFrom(station.State).Triggers[0];
    }
}
