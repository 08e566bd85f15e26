using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Stations.Devices.LookupRig;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>Tests which station a device's items reach as the entries of a lookup appear, change and disappear.</summary>
public class LookupEntryTests
{
    [Fact]
    public void Items_wait_for_their_entry_and_keep_their_order()
    {
        var rig = new LookupRig();
        rig.Ticket(1, "D", "a");
        rig.Ticket(2, "D", "b");
        rig.Node.Calls.ShouldBeEmpty();
        rig.Node.Restart();
        rig.Assign(3, "D", "A", "D");
        rig.Ticket(4, "D", "c");
        rig.Tickets.ShouldBe(["A:a", "A:b", "A:c"]);
        rig.Node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_record_goes_to_the_station_that_the_device_had_at_its_timestamp()
    {
        var rig = new LookupRig();
        rig.Assign(0, "D", "A", "D");
        rig.Assign(10, "D", "B", "D");
        rig.Ticket(11, "D", "after");
        rig.Ticket(9, "D", "before");
        rig.Tickets.ShouldBe(["B:after", "A:before"]);
    }

    [Fact]
    public void The_last_record_of_a_key_counts_even_if_its_timestamp_is_older()
    {
        var rig = new LookupRig();
        rig.Assign(10, "D", "A", "D");
        rig.Assign(9, "D", "B", "D");
        rig.Ticket(11, "D", "a");
        rig.Delete(8, "D");
        rig.Ticket(12, "D", "held");
        rig.Tickets.ShouldBe(["B:a"]);
    }

    [Theory]
    [InlineData("D")]
    [InlineData("list")]
    public void A_tombstone_removes_the_entry_until_the_next_one(string key)
    {
        var rig = new LookupRig();
        rig.Assign(0, key, "A", "D");
        rig.Ticket(1, "D", "a");
        rig.Delete(2, key);
        rig.Ticket(3, "D", "b");
        rig.Tickets.ShouldBe(["A:a"]);
        rig.Assign(4, key, "B", "D");
        rig.Tickets.ShouldBe(["A:a", "B:b"]);
    }

    [Fact]
    public void The_tombstone_of_a_list_spares_a_device_that_has_moved_to_another_list()
    {
        var rig = new LookupRig();
        rig.Assign(0, "A", "A", "D", "E");
        rig.Assign(1, "B", "B", "D");
        rig.Delete(2, "A");
        rig.Ticket(3, "D", "moved");
        rig.Ticket(3, "E", "removed");
        rig.Tickets.ShouldBe(["B:moved"]);
    }

    [Fact]
    public void The_tombstone_of_a_list_spares_a_device_with_the_same_id()
    {
        var rig = new LookupRig();
        rig.Assign(0, "1", "A", "7");
        rig.Assign(0, "2", "B", "1");
        rig.Delete(1, "1");
        rig.Ticket(2, "1", "kept");
        rig.Ticket(2, "7", "removed");
        rig.Tickets.ShouldBe(["B:kept"]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_list_that_is_created_again_is_not_removed_by_its_delayed_tombstone(int minute)
    {
        var rig = new LookupRig();
        rig.Assign(0, "list", "A", "D");
        rig.Node.LosesMessages = true;
        rig.Delete(1, "list");
        rig.Assign(minute, "list", "A", "D");
        rig.Node.LosesMessages = false;
        rig.Node.Restart();
        rig.Ticket(3, "D", "a");
        rig.Tickets.ShouldBe(["A:a"]);
    }

    [Fact]
    public void Items_beyond_the_hold_count_and_time_become_dead_letters_that_can_be_replayed()
    {
        var rig = new LookupRig(PipelineWith(FromTopic + """, "hold": "10min", "holdItems": 2"""));
        foreach (var ticket in (string[])["a", "b", "c"]) rig.Ticket(1, "D", ticket);
        rig.Node.DeadLetterReasons.ShouldBe(["unknown-device"]);
        rig.Node.Advance(9 * 60_000);
        rig.Node.Restart();
        rig.Node.DeadLetters.Count.ShouldBe(1);
        rig.Node.Advance(60_000);
        rig.Node.DeadLetterReasons.ShouldBe(["unknown-device", "unknown-device", "unknown-device"]);
        rig.Node.DeadLetters.Select(deadLetter => $"{deadLetter["topic"]} {deadLetter["offset"]}").ShouldBe(["TICKETS 0", "TICKETS 1", "TICKETS 2"]);

        rig.Assign(20, "D", "A", "D");
        rig.Tickets.ShouldBeEmpty();
        rig.ReplayDeadLetters();
        rig.Tickets.ShouldBe(["A:a", "A:b", "A:c"], ignoreOrder: true);
        rig.Node.DeadLetters.Count.ShouldBe(3);
    }

    [Fact]
    public void A_device_holds_a_limited_number_of_bytes()
    {
        var rig = new LookupRig();
        for (var count = 0; count < 34; count++) rig.Write("TICKETS", 1, "D", new { device = "D", ticket = new string('x', 500_000) });
        rig.Node.Run();
        rig.Node.DeadLetterReasons.ShouldBe(["unknown-device"]);
    }

    [Fact]
    public void A_new_pipeline_version_changes_inline_entries_and_releases_held_items()
    {
        var rig = new LookupRig(PipelineWith(""" "entries": { "D": "A" } """));
        rig.Ticket(1, "D", "a");
        rig.Ticket(1, "E", "held");
        rig.Reading(0, "D", 100);
        rig.Reading(60, "D", 110);
        rig.Node.Restart(PipelineFiles.Valid(PipelineWith(""" "entries": { "D": "B", "E": "B", "clock-A": "A", "clock-B": "B" } """)));
        rig.Ticket(61, "D", "b");
        rig.Reading(120, "D", 130);
        rig.Node.Advance(30_000);
        rig.Tickets.ShouldBe(["A:a", "B:b", "B:held"], ignoreOrder: true);
        rig.Hours("A", "D").ShouldBe([10, 0, 0, 0, 0, 0]);
        rig.Hours("B", "D").ShouldBe([0, 20, 0, 0, 0, 0]);
    }
}
