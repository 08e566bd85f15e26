using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.Stations.Tables.TableRig;

namespace Analytics.Actors.Tests.Engine.Stations.Tables;

/// <summary>Checks the cases of tables that random changes do not reach.</summary>
public class TableChangeTests
{
    private const string Table = """ "unwrap": "debezium" """;
    private const string Devices = """ "mode": "device", "device": "gun", "shape": { "kind": "devices", "member": "guns" }, "fields": ["gun"] """;
    private const string Samples = """
        "time": "at", "period": "10min", "window": 12, "openPeriod": true, "triggers": true,
        "shape": { "kind": "grid", "times": "at", "rowSeries": [{ "from": "kw", "kind": "delta" }] }
        """;

    private const string One = """{"id":1}""", Two = """{"id":2}""";

    [Fact]
    public void The_last_delete_calls_no_module_and_leaves_nothing_in_the_store()
    {
        var rig = new TableRig(Table);
        rig.Insert(One, Row(1, "S1"));
        rig.Node.Upload("m")["batch_id"]!.ToString().ShouldBe("T:0:0");
        rig.Node.Upload("m")["expected_count"]!.ToString().ShouldBe("1");
        rig.Delete(One, One);
        rig.Node.Calls.Count.ShouldBe(1);
        rig.StoredRows().Where(row => row.Key.Contains("\u001fT", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_delete_calls_the_module_in_its_own_batch_if_it_changes_the_input(bool hasPreviousRow)
    {
        var rig = new TableRig($"""{Table}, "window": 2, "fields": ["id"] """);
        foreach (var id in (int[])[1, 2, 3]) rig.Insert($$"""{"id":{{id}}}""", Row(id, "S1"));
        rig.Delete(One, hasPreviousRow ? Row(1, "S1") : One);
        rig.Node.Calls.Count.ShouldBe(3);
        rig.Delete(Two, hasPreviousRow ? Row(2, "S1") : Two);
        rig.Node.Calls.Skip(3).ShouldHaveSingleItem().Input["id"]!.ToJsonString().ShouldBe("[3]");
        rig.Node.Uploads("m").Count(upload => upload["batch_id"]!.ToString().StartsWith("T:S1:", StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact]
    public void A_table_that_only_grows_keeps_a_bounded_number_of_rows_and_keys()
    {
        var rig = new TableRig(Table);
        for (var id = 1; id <= 200; id++) rig.Insert($$"""{"id":{{id}}}""", Row(id, "S1"));
        rig.StoredRows().Count(row => row.Key.EndsWith("#keys", StringComparison.Ordinal)).ShouldBe(33);
        rig.Node.Core.Running.Sum(shard => shard.StationCount).ShouldBe(1);
    }

    [Fact]
    public void Rows_and_their_keys_expire_with_the_window()
    {
        var rig = new TableRig($"""{Table}, "ttl": "1min" """);
        rig.Insert(One, Row(1, "S1"));
        rig.Node.Advance(200_000);
        rig.StoredRows().Where(row => row.Key.Contains("\u001fT", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    [Fact]
    public void Entries_from_before_the_table_was_declared_are_deleted_by_their_columns()
    {
        var rig = new TableRig(""" "window": 5, "fields": ["id"] """);
        foreach (var id in (int[])[1, 2, 3]) rig.Send(null, Row(id, "S1"));
        rig.Restart(PipelineOf($"""{Table}, "window": 5, "fields": ["id"] """));
        rig.Delete(Two, Row(2, "S1"));
        rig.Update(One, Row(1, "S1", kw: 9));
        rig.Field("id").ShouldBe("S1=[1,3]");
    }

    [Fact]
    public void The_updates_of_a_stations_only_row_are_its_history_and_its_tombstone_clears_them()
    {
        const string Key = """{"station_id":"S1"}""";
        var rig = new TableRig($"""{Table}, "window": 3, "fields": ["kw"] """);
        rig.Insert(Key, Row(1, "S1", kw: 1));
        rig.Update(Key, Row(1, "S1", kw: 2), Row(1, "S1", kw: 1));
        rig.Field("kw").ShouldBe("S1=[1,2]");
        rig.Delete(Key, Key);
        rig.Windows().ShouldBeEmpty();
    }

    [Fact]
    public void An_update_that_advances_the_time_is_a_new_sample_and_any_other_corrects_its_sample()
    {
        var rig = new TableRig($"{Table}, {Samples}");
        rig.Insert(One, Row(1, "S1", kw: 1, minute: 1));
        rig.Update(One, Row(1, "S1", kw: 2, minute: 25));
        rig.Update(One, Row(1, "S1", kw: 4, minute: 15));
        Sums(rig).ShouldBe([1, 4]);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_delete_that_names_no_sample_becomes_one_dead_letter_with_the_remedy(bool hasEvent, bool hasTombstone)
    {
        var rig = new TableRig($"{Table}, {Samples}");
        rig.Insert(One, Row(1, "S1"));
        if (hasEvent) rig.Send(One, Change("d", One, null));
        if (hasTombstone) rig.Send(One, null);
        var deadLetter = rig.Node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe(DeadLetter.DeleteFailed);
        ((string)deadLetter["detail"]!).ShouldContain("REPLICA IDENTITY FULL");
    }

    [Fact]
    public void The_delete_of_a_settled_sample_becomes_a_dead_letter()
    {
        var rig = new TableRig($"""{Table}, "lateness": "5min", {Samples}""");
        for (var minute = 0; minute < 60; minute++) rig.Insert($$"""{"id":{{minute + 1}}}""", Row(minute + 1, "S1", minute: minute));
        rig.Send(Two, Change("d", Row(2, "S1", minute: 1), null));
        ((string)rig.Node.DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain("Increase \"lateness\"");
    }

    [Fact]
    public void A_truncation_clears_only_its_own_table_and_reaches_passivated_stations()
    {
        var rig = new TableRig(Table, options: new CoreNodeOptions { Shards = 2, Adjust = settings => settings with { Entities = 1 } });
        for (var id = 1; id <= 8; id++) rig.Insert($$"""{"id":{{id}}}""", Row(id, $"S{id}"));
        rig.Send(null, Change("t", null, null, table: "other"));
        rig.Windows().Count.ShouldBe(8);
        rig.Send(null, Change("t", null, null));
        rig.Insert(One, Row(1, "S2"));
        rig.Node.Restart();
        rig.Field("id").ShouldBe("S2=1");
        rig.Node.Core.Running.Sum(shard => shard.StationCount).ShouldBe(1);
    }

    [Fact]
    public void A_global_table_follows_its_rows()
    {
        var rig = new TableRig($"""{Table}, "scope": "global", "window": 5, "fields": ["id"] """,
            """ "modules": { "m": { "topics": ["M", "T"], "requires": ["M"] } } """, moreTopics: """ "M": {} """);
        string Seen()
        {
            rig.Send(null, """{"stationId":"S1"}""", "M");
            return rig.Node.Calls[^1].Input["id"]?.ToJsonString() ?? "none";
        }

        foreach (var id in (int[])[1, 2, 3]) rig.Insert($$"""{"id":{{id}}}""", Row(id, "x"));
        rig.Node.Restart();
        Seen().ShouldBe("[1,2,3]");
        rig.Delete(Two, Two);
        rig.Update(One, Row(1, "y"));
        Seen().ShouldBe("[1,3]");
        rig.Send(null, Change("t", null, null));
        Seen().ShouldBe("none");
    }

    [Fact]
    public void A_lookup_follows_its_table()
    {
        var rig = new TableRig(""" "station": { "lookup": "sites", "by": "charger" }, "window": 9, "fields": ["n"] """, """
            "lookups": { "sites": { "source": "L", "unwrap": "debezium", "transform": "{id: value.charger, station: value.site}" } }, "modules": {}
            """);
        var number = 0;
        void Report(params string[] chargers)
        {
            foreach (var charger in chargers) rig.Send(null, $$"""{"charger":"{{charger}}","n":{{++number}}}""");
        }

        rig.Insert(One, """{"id":1,"charger":"2","site":"A"}""", "L");
        rig.Insert(Two, """{"id":2,"charger":"CP","site":"A"}""", "L");
        rig.Insert("""{"id":3}""", """{"id":3,"charger":"OLD","site":"B"}""", "L");
        Report("2", "CP", "OLD");
        rig.Delete(Two, Two, "L");
        rig.Update("""{"id":3}""", """{"id":3,"charger":"NEW","site":"B"}""", topic: "L");
        Report("2", "CP", "OLD", "NEW");
        rig.Send(null, Change("t", null, null), "L");
        Report("2", "NEW");
        rig.Field("n").ShouldBe("A=[1,2,4] B=[3,7]");
    }

    [Fact]
    public void A_table_whose_rows_find_their_station_in_a_lookup_follows_its_rows()
    {
        var rig = new TableRig($$"""{{Table}}, "station": { "lookup": "sites", "by": "station_id" }, "window": 9, "fields": ["id"] """,
            """ "lookups": { "sites": { "entries": { "CP1": "A", "CP2": "A", "CP3": "B" } } }, "modules": {} """);
        foreach (var id in (int[])[1, 2, 3]) rig.Insert($$"""{"id":{{id}}}""", Row(id, $"CP{id}"));
        rig.Delete(One, One);
        rig.Update(Two, Row(2, "CP3"));
        rig.Field("id").ShouldBe("B=[3,2]");
    }

    [Fact]
    public void A_delete_and_an_update_correct_an_event_time_window()
    {
        var rig = new TableRig($"""{Table}, "time": "at", "fields": ["kw"] """, """ "modules": { "m": { "topics": ["T"], "trigger": { "window": "15min" } } } """);
        rig.Insert(One, Row(1, "S1", kw: 1, minute: 1));
        rig.Insert(Two, Row(2, "S1", kw: 2, minute: 2));
        rig.Insert("""{"id":3}""", Row(3, "S1", kw: 3, minute: 20));
        string Last()
        {
            rig.Node.Advance(2_000);
            return rig.Node.Calls[^1].Input["kw"]!.ToJsonString();
        }

        Last().ShouldBe("[1,2]");
        rig.Update(One, Row(1, "S1", kw: 5, minute: 1));
        Last().ShouldBe("[5,2]");
        rig.Delete(Two, Two);
        Last().ShouldBe("[5]");
        rig.Delete(One, One);
        rig.Insert("""{"id":4}""", Row(4, "S1", kw: 4, minute: 3));
        Last().ShouldBe("[4]");
        rig.Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_deleted_or_replaced_order_is_not_delivered()
    {
        var rig = new TableRig($$"""{{Table}}, "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" }, "fields": ["kw"] """);
        rig.Write(One, Change("c", null, Row(1, "S1", kw: 1)));
        rig.Write(Two, Change("c", null, Row(2, "S1", kw: 2)));
        rig.Write(Two, Change("u", null, Row(2, "S1", kw: 3)));
        rig.Delete(One, One);
        rig.Node.Advance(3_000);
        rig.Node.Calls.ShouldHaveSingleItem().Input["orders"]!.ToJsonString().ShouldBe("""[{"kw":3}]""");
    }

    [Theory]
    [InlineData("", null)]
    [InlineData(""", "transform": "{stationId: value.station_id, plan: {text: value.note}}" """, null)]
    [InlineData(""", "transform": "{stationId: value.station_id, size: length(value.note)}" """, "unavailable-value")]
    public void An_omitted_column_keeps_its_value_or_causes_a_dead_letter(string transform, string? reason)
    {
        var rig = new TableRig(Table + transform);
        rig.Insert(One, """{"id":1,"station_id":"S1","note":"long"}""");
        var before = rig.Windows()["S1"].ToJsonString();
        rig.Update(One, """{"id":1,"station_id":"S1","note":"__debezium_unavailable_value"}""");
        rig.Windows()["S1"].ToJsonString().ShouldBe(before);
        rig.Node.DeadLetterReasons.SingleOrDefault().ShouldBe(reason);
    }

    [Fact]
    public void A_number_without_its_schema_becomes_a_dead_letter_with_the_setting_of_the_connector()
    {
        var rig = new TableRig($$"""{{Table}}, "fields": [{ "from": "price", "type": "number" }] """);
        rig.Insert(One, """{"id":1,"station_id":"S1","price":"D0g="}""");
        ((string)rig.Node.DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain("decimal.handling.mode=string");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_key_that_is_a_bare_text_deletes_only_its_row(bool hasPreviousRow)
    {
        var rig = new TableRig($"""{Table}, "window": 3, "fields": ["id"] """);
        foreach (var id in (int[])[1, 2]) rig.Insert($"C-{id}", Row(id, "S1"));
        if (hasPreviousRow) rig.Send("C-1", Change("d", Row(1, "S1"), null));
        rig.Send("C-1", null);
        rig.Field("id").ShouldBe("S1=[2]");
        rig.Node.DeadLetters.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("null")]
    [InlineData("0")]
    public void A_row_that_loses_its_station_leaves_it(string station)
    {
        var rig = new TableRig($"""{Table}, "window": 3, "fields": ["id"] """);
        rig.Insert(One, Row(1, "S1"));
        rig.Insert(Two, Row(2, "S1"));
        rig.Update(One, $$"""{"id":1,"station_id":{{station}}}""");
        rig.Field("id").ShouldBe("S1=[2]");
        rig.Node.DeadLetters.ShouldHaveSingleItem();
    }

    [Fact]
    public void A_row_whose_update_was_rejected_can_be_deleted()
    {
        var rig = new TableRig($"""{Table}, "fields": ["note"] """);
        rig.Insert(One, Row(1, "S1"));
        rig.Update(One, """{"id":1,"station_id":"S1","note":"__debezium_unavailable_value"}""");
        rig.Node.DeadLetterReasons.ShouldBe(["unavailable-value"]);
        rig.Delete(One, One);
        rig.Windows().ShouldBeEmpty();
    }

    [Fact]
    public void A_merged_window_keeps_a_field_that_only_an_old_row_has()
    {
        var rig = new TableRig($"""{Table}, "mode": "merge" """);
        rig.Insert(One, """{"id":1,"station_id":"S1","owner":"city"}""");
        for (var id = 2; id <= 100; id++) rig.Insert($$"""{"id":{{id}}}""", Row(id, "S1"));
        rig.Update("""{"id":100}""", Row(100, "S1", kw: 2));
        rig.Field("owner").ShouldBe("S1=\"city\"");
        rig.StoredRows().Count(row => row.Key.EndsWith("#keys", StringComparison.Ordinal)).ShouldBe(34);
    }

    [Fact]
    public void Tables_with_one_name_in_two_databases_are_separate()
    {
        var rig = new TableRig(""" "unwrap": "canal" """);
        void Send(string type, string database, string station) =>
            rig.Send(null, $$"""{"type":"{{type}}","database":"{{database}}","table":"t","pkNames":["id"],"data":[{{Row(1, station)}}]}""");

        Send("INSERT", "east", "S1");
        Send("INSERT", "west", "S2");
        rig.Field("id").ShouldBe("S1=1 S2=1");
        Send("TRUNCATE", "west", "S2");
        rig.Field("id").ShouldBe("S1=1");
    }

    [Fact]
    public void A_tombstone_removes_an_entry_from_before_the_lookup_was_a_table()
    {
        const string Topic = """ "station": { "lookup": "sites", "by": "charger" }, "window": 9, "fields": ["n"] """;
        var rig = new TableRig(Topic, """ "lookups": { "sites": { "source": "L" } }, "modules": {} """);
        rig.Send("CP", """{"id":"CP","station":"A"}""", "L");
        rig.Send(null, """{"charger":"CP","n":1}""");
        rig.Restart(PipelineOf(Topic, """ "lookups": { "sites": { "source": "L", "unwrap": "debezium" } }, "modules": {} """));
        rig.Send("CP", null, "L");
        rig.Send(null, """{"charger":"CP","n":2}""");
        rig.Field("n").ShouldBe("A=[1]");
    }

    [Fact]
    public void A_replayed_version_does_not_replace_a_newer_one()
    {
        var rig = new TableRig(Table);
        rig.Insert(One, Row(1, "S1", kw: 2));
        var record = new { key = One, headers = new { }, text = Change("c", null, Row(1, "S1", kw: 1)) };
        var replay = new ReplayedRecord
        {
            From = new ReplayedFrom { Topic = "T", Number = 1 }, TimestampMs = CoreNode.StartMs - 5_000,
            Value = ByteString.CopyFromUtf8("{\"aa-record\":1," + JsonSerializer.Serialize(record)[1..]),
        };
        var settings = rig.Node.Settings;
        rig.Node.Append(new TopicPartition(settings.ReplayTopic, 0), null, replay.ToByteArray(), $"{settings.StoreId}.0.0.1", rig.Node.NowMs);
        rig.Node.Run();
        rig.Field("kw").ShouldBe("S1=2");
        rig.Delete(One, One);
        rig.Windows().ShouldBeEmpty();
        rig.Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_tombstone_with_a_binary_key_becomes_a_dead_letter()
    {
        var rig = new TableRig(""" "window": 3 """);
        rig.Send("\u0001\0\0\0", null);
        rig.Node.DeadLetterReasons.ShouldBe([DeadLetter.DeleteFailed]);
    }

    [Fact]
    public void A_state_that_its_producer_omits_has_its_default()
    {
        var rig = new TableRig("""
            "time": "at", "period": "10min", "window": 3, "triggers": true,
            "shape": { "kind": "grid", "times": "at", "rowSeries": [{ "from": "status", "kind": "state", "in": ["CHARGING"], "default": "IDLE" }] }
            """);
        rig.Send(null, $$"""{"stationId":"S1","at":{{FirstMs}},"status":"CHARGING"}""");
        foreach (var minute in (int[])[5, 15, 25]) rig.Send(null, Row(1, "S1", minute: minute));
        rig.Windows()["S1"]["status"]!.AsArray().Sum(share => (double?)share).ShouldBe(0.5);
        rig.Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_frame_cannot_pose_as_a_change()
    {
        var rig = new TableRig(""" "ocpp": "status" """);
        rig.Send("CP1", "\"\\u0001\\u0000x\"");
        rig.Node.DeadLetterReasons.ShouldBe(["not-json"]);
    }

    [Fact]
    public void Before_the_upgrade_has_ended_no_rows_are_stored()
    {
        var rig = new TableRig($"{Table}, {Devices}");
        rig.Restart(rig.Pipeline.BeforeUpgrade());
        foreach (var gun in (int[])[1, 2]) rig.Insert($$"""{"id":{{gun}}}""", $$"""{"id":{{gun}},"station_id":"S1","gun":{{gun}}}""");
        rig.Delete(One, """{"id":1,"station_id":"S1","gun":1}""");
        rig.Field("guns").ShouldBe("""S1=[{"gun":2}]""");
        rig.Delete(Two, Two);
        rig.Node.DeadLetterReasons.ShouldBe([DeadLetter.DeleteFailed]);
        rig.StoredRows().Concat(rig.StoredRows(EntityKind.Global)).ShouldAllBe(row => !row.Key.Contains('#'));
    }

    [Theory]
    [InlineData(Devices, "guns", """S1=[{"gun":2}]""")]
    [InlineData(""" "window": 3, "fields": ["gun"] """, "gun", "S1=[2]")]
    [InlineData(""" "transform": "value", "window": 3, "fields": ["gun"] """, "gun", "S1=[2]")]
    public void In_a_plain_topic_a_tombstone_with_more_than_the_station_removes_only_its_row(string topic, string field, string expected)
    {
        var rig = new TableRig(topic);
        foreach (var gun in (int[])[1, 2]) rig.Send(null, $$"""{"stationId":"S1","gun":{{gun}}}""");
        rig.Send("""{"stationId":"S1","gun":1}""", null);
        rig.Field(field).ShouldBe(expected);
    }

    [Theory]
    [InlineData("""{"id":1}""")]
    [InlineData("""{"stationId":"S1","row":1}""")]
    public void In_a_plain_topic_a_tombstone_that_cannot_be_applied_becomes_a_dead_letter(string key)
    {
        var rig = new TableRig(""" "window": 3 """);
        rig.Send(null, """{"stationId":"S1","gun":1}""");
        rig.Send(key, null);
        ((string)rig.Node.DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain("\"unwrap\": \"debezium\"");
        rig.Windows().Count.ShouldBe(1);
    }

    [Theory]
    [InlineData("value.type == 'meter' && value", 1)]
    [InlineData("[value][?type == 'meter']", 1)]
    [InlineData("value.{stationId: stationId}", 0)]
    [InlineData("merge(value, {n: `1`})", 0)]
    public void A_record_without_a_value_deletes_nothing_if_the_transform_skips_it(string transform, int windows)
    {
        var rig = new TableRig($""" "transform": "{transform}" """);
        rig.Send("S1", """{"stationId":"S1","type":"meter"}""");
        rig.Send("S1", null);
        rig.Windows().Count.ShouldBe(windows);
    }

    private static string Row(int id, string station, int kw = 1, int minute = 0) =>
        $$"""{"id":{{id}},"station_id":"{{station}}","kw":{{kw}},"at":{{FirstMs + minute * 60_000L}}}""";

    private static double[] Sums(TableRig rig) => [.. rig.Windows()["S1"]["kw"]!.AsArray().Select(kw => (double?)kw ?? 0).Where(kw => kw != 0)];
}
