using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Items;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Tests that data beyond a stated limit is refused with a reason.</summary>
[Trait("Tier", "Component")]
public sealed class RecordLimitTests
{
    [Fact]
    public void A_list_with_too_many_items_is_one_dead_letter() =>
        Run("\"window\": 1", Enumerable.Repeat("1", RecordLimits.ItemsMax + 1)).DeadLetterReasons.ShouldBe(["too-many-items"]);

    [Fact]
    public void An_item_with_too_many_fields_is_one_dead_letter()
    {
        var fields = string.Join(',', Enumerable.Range(0, RecordLimits.FieldsMax).Select(number => $"\"f{number}\":1"));
        Run("\"window\": 1", [Item(fields)]).DeadLetterReasons.ShouldBe(["too-many-fields"]);
    }

    [Fact]
    public void A_device_beyond_the_limit_of_its_station_is_a_dead_letter()
    {
        var devices = Enumerable.Range(0, MergeWindow.DevicesMax + 1).Select(number => Item($"\"code\":\"D{number}\""));
        var node = Run(""" "mode": "merge", "device": "code", "shape": {"kind": "devices", "member": "devices"} """, devices);
        node.DeadLetterReasons.ShouldBe(["too-many-devices"]);
        node.Calls.ShouldHaveSingleItem().Input["devices"]!.AsArray().Count.ShouldBe(MergeWindow.DevicesMax);
    }

    [Fact]
    public void Future_tariffs_beyond_the_limit_are_dead_letters()
    {
        var tariffs = Enumerable.Range(1, 2 * UpdateGroup.WaitingMax).Select(hour => Item($"\"kw\":1,\"from\":{CoreNode.StartMs + (hour * 3_600_000L)}"));
        var node = Run(""" "mode": "merge", "fields": ["kw"], "shape": {"kind": "tariff", "from": "from"} """, tariffs);
        node.DeadLetterReasons.Distinct().ShouldBe(["window-full"]);
    }

    [Fact]
    public void A_window_in_which_every_entry_has_its_own_field_is_a_failed_topic_with_the_cause()
    {
        var node = Run("\"window\": 2000", Enumerable.Range(0, 2_000).Select(number => Item($"\"f{number}\":1")));
        ((string)node.Calls.ShouldHaveSingleItem().Input["_data_quality"]!["failed_topics"]!["T"]!).ShouldContain("different fields, but only");
    }

    [Fact]
    public void An_object_with_too_many_fields_is_also_refused_without_a_batch()
    {
        var node = new CoreNode("""{"topics": {"T": {} }, "modules": {"m": {"topics": ["T"], "batch": "none"} } }""");
        node.Produce("T", Item(string.Join(',', Enumerable.Range(0, 2 * RecordLimits.FieldsMax).Select(number => $"\"f{number}\":1"))));
        node.DeadLetterReasons.ShouldBe(["too-many-fields"]);
    }

    [Fact]
    public void Superseded_items_of_a_long_record_do_not_evict_the_keys_of_a_merged_window()
    {
        var guns = Enumerable.Range(0, 900).Concat(Enumerable.Repeat(0, 300)).Select(gun => Item($"\"guns\":[{gun}],\"kws\":[1]"));
        var node = Run(""" "mode": "merge", "shape": {"kind": "aligned", "keys": "guns", "times": "times", "series": ["kws"]} """, guns);
        node.Calls.ShouldHaveSingleItem().Input["guns"]!.AsArray().Count.ShouldBe(900);
    }

    [Fact]
    public void Keys_that_their_own_record_evicts_from_a_merged_window_are_dead_letters()
    {
        var guns = Enumerable.Range(0, 1_024 + 20).Select(gun => Item($"\"guns\":[{gun}],\"kws\":[1]"));
        var node = Run(""" "mode": "merge", "shape": {"kind": "aligned", "keys": "guns", "times": "times", "series": ["kws"]} """, guns);

        node.Calls.ShouldHaveSingleItem().Input["guns"]!.AsArray().Select(gun => (int)gun!).Order().ShouldBe(Enumerable.Range(20, 1_024));
        node.DeadLetterReasons.ShouldBe(Enumerable.Repeat("window-full", 20));
    }

    [Fact]
    public void A_late_key_that_a_full_merged_window_rejects_calls_no_module()
    {
        var node = Run(
            """ "mode": "merge", "time": "time", "shape": {"kind": "aligned", "keys": "guns", "times": "times", "series": ["kws"]} """,
            Enumerable.Range(0, 1_024).Select(gun => Gun(gun, CoreNode.StartMs)));

        node.Produce("T", $"[{Gun(2_000, CoreNode.StartMs - 5_000)}]");

        node.DeadLetterReasons.ShouldBe(["window-full"]);
        node.Calls.Count.ShouldBe(1);

        static string Gun(int gun, long timeMs) => Item($"\"time\":{timeMs},\"guns\":[{gun}],\"kws\":[1]");
    }

    [Fact]
    public void A_late_update_that_a_much_larger_one_supersedes_calls_no_module()
    {
        var node = Run(""" "mode": "merge", "time": "time" """, [Item($"\"time\":{CoreNode.StartMs},\"kw\":5,\"text\":\"{new string('x', 2_000)}\"")]);
        node.Produce("T", $"[{Item($"\"time\":{CoreNode.StartMs - 5_000},\"kw\":1")}]");
        node.Calls.Count.ShouldBe(1);
    }

    private static string Item(string fields) => $$"""{"stationId":"S1",{{fields}}}""";

    private static CoreNode Run(string topic, IEnumerable<string> items)
    {
        var node = new CoreNode($$"""{"timeZone": "UTC", "topics": {"T": {"envelope": "list", {{topic}} } }, "modules": {"m": {"topics": ["T"]} } }""");
        node.Produce("T", $"[{string.Join(',', items)}]");
        return node;
    }
}
