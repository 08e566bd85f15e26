using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Stations.Devices.LookupRig;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>Tests devices as actors: delivery between shards, crashes, resharding, and the difference between a device and a station.</summary>
public class DeviceActorTests
{
    private const string Periodic = """ "periodic": { "topics": ["TICKETS"], "trigger": { "interval": "70s" }, "batch": "none" }, """;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_crash_at_any_step_between_device_and_station_loses_and_doubles_nothing(int stationShard)
    {
        var (device, station) = (IdIn(0, "D"), IdIn(stationShard, "S"));
        LookupRig Run(params int[] crashes)
        {
            var rig = new LookupRig(options: new CoreNodeOptions { Shards = 3, CrashAtSteps = crashes.ToHashSet() });
            rig.Ticket(1, device, "held");
            rig.Assign(2, device, station, device);
            rig.Ticket(3, device, "direct");
            rig.Node.Advance(5_000);
            rig.Tickets.ShouldBe([$"{station}:held", $"{station}:direct"], ignoreOrder: true, $"crash at step {string.Concat(crashes)}");
            rig.StationCount.ShouldBe(1);
            return rig;
        }

        foreach (var step in Enumerable.Range(20, Run().Node.Steps - 19)) Run(step);
    }

    [Fact]
    public void A_record_that_changes_two_windows_through_a_device_calls_a_module_once()
    {
        var rig = new LookupRig(PipelineWith(
            topics: """ "COPIES": { "source": "TICKETS", "station": { "lookup": "sites", "by": "device" }, "fields": ["device"] }, """,
            modules: """ "both": { "topics": ["TICKETS", "COPIES"], "requires": "any", "coalesce": "every" }, """));
        rig.Ticket(1, "D", "held");
        rig.Assign(2, "D", "A", "D");
        rig.Ticket(3, "D", "direct");
        rig.Node.Calls.Where(call => call.Module == "both").Select(call => call.Input.ContainsKey("ticket") && call.Input.ContainsKey("device"))
            .ShouldBe([true, true]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void Resharding_keeps_entries_held_items_and_counters(int shards)
    {
        var rig = new LookupRig();
        rig.Assign(0, "list", "A", "D");
        rig.Reading(0, "D", 100);
        rig.Reading(60, "D", 110);
        rig.Ticket(60, "E", "held");
        rig.Node.Reshard(shards).ShouldBeEmpty();
        rig.StationCount.ShouldBe(1);

        rig.Reading(120, "D", 130);
        rig.Assign(121, "B", "B", "D", "E");
        rig.Reading(180, "D", 160);
        rig.Tickets.ShouldBe(["B:held"]);
        rig.Hours("A", "D").ShouldBe([10, 20, 0, 0, 0, 0]);
        rig.Hours("B", "D").ShouldBe([0, 0, 30, 0, 0, 0]);
        rig.StationCount.ShouldBe(2);
    }

    [Fact]
    public void Intervals_and_global_records_call_modules_for_stations_only()
    {
        var rig = new LookupRig(PipelineWith(
            topics: """ "PRICES": { "scope": "global", "triggers": true, "fields": ["price"] }, """,
            modules: Periodic + """ "priced": { "topics": ["PRICES"], "batch": "none" }, """));
        rig.Assign(0, "list", "A", "D");
        rig.Ticket(1, "D", "a");
        rig.Ticket(1, "unknown", "b");
        rig.Node.Restart();
        rig.Produce("PRICES", 2, "all", new { price = 1 });
        rig.Node.Advance(71_000);
        rig.Node.Calls.Select(call => $"{call.Module} {call.Station}").Distinct().ShouldBe(["ticket A", "priced A", "periodic A"]);
        rig.Node.Events.OfType<StationAppeared>().Select(appeared => appeared.Station).ShouldBe(["A"]);
        rig.StationCount.ShouldBe(1);
    }

    [Fact]
    public void A_device_whose_only_state_is_a_timer_does_not_become_a_station()
    {
        var rig = new LookupRig(PipelineWith(""" "entries": { "other": "A" } """, modules: Periodic));
        rig.Ticket(1, "D", "a");
        rig.Node.Restart(PipelineFiles.Valid(PipelineWith(""" "entries": { "D": "A" } """, modules: Periodic)));
        rig.Ticket(2, "D", "b");
        rig.Node.Restart();
        rig.Node.Advance(120_000);
        rig.Tickets.ShouldBe(["A:a", "A:b"]);
        rig.Node.Calls.Select(call => call.Station).Distinct().ShouldBe(["A"]);
        rig.StationCount.ShouldBe(1);
    }

    [Theory]
    [InlineData("")]
    [InlineData(Periodic)]
    public void A_site_whose_data_has_expired_is_not_counted_although_it_keeps_its_list_of_devices(string modules)
    {
        var rig = new LookupRig(PipelineWith(topics: """ "NOTES": { "fields": ["note"], "ttl": "10min" }, """, modules: modules));
        rig.Assign(0, "A", "A", "D");
        for (var round = 0; round < 2; round++)
        {
            rig.Node.Produce("NOTES", """{"stationId":"A","note":1}""");
            rig.StationCount.ShouldBe(1);
            rig.Node.Advance(3_600_000);
            rig.Node.Restart();
            rig.StationCount.ShouldBe(0);
        }
    }

    [Fact]
    public void Forgetting_a_device_deletes_its_entry_and_keeps_the_station_count()
    {
        var rig = new LookupRig(options: new CoreNodeOptions());
        rig.Assign(0, "D", "A", "D");
        rig.Ticket(1, "D", "a");
        rig.Node.Send(new StationCommandIssued(1, rig.Node.Shard.Id, rig.Node.Shard.Epoch, "D", StationCommand.Forget, "anna"));
        rig.Node.Send(new StationCommandIssued(2, rig.Node.Shard.Id, rig.Node.Shard.Epoch, "nobody", StationCommand.Forget, "anna"));
        rig.Ticket(2, "D", "held");
        rig.Tickets.ShouldBe(["A:a"]);
        rig.Node.CommandsEnded.Select(ended => ended.Outcome == StationCommandOutcome.UnknownStation).ShouldBe([false, true]);
        rig.StationCount.ShouldBe(1);
    }
}
