using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using static Analytics.Actors.Tests.Engine.CoreNode;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Checks that takeovers and loads of stations change neither the order nor the inputs of calls.</summary>
public sealed class BacklogRecoveryTests
{
    private const long Past = StartMs - (6 * 3_600_000);

    private static readonly CoreNodeOptions Ordered = new() { Adjust = settings => settings with { ReportsLogEnds = true } };

    [Fact]
    public void A_takeover_does_not_set_the_time_back_behind_a_misrouted_record()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "keyed": "station", "fields": ["value"] }, "PARAMS": { "fields": ["capacity"] } },
              "modules": { "m": { "topics": ["METERS", "PARAMS"], "requires": "any", "batch": "none" } } }
            """, Ordered with { Shards = 2 });
        var station = Enumerable.Range(0, 99).Select(number => $"S{number}").First(id => Murmur2.Partition(id, 2) == 1);
        var value = Encoding.UTF8.GetBytes($$"""{"stationId":"{{station}}","value":1}""");
        node.Append(new TopicPartition("METERS", 0), Encoding.UTF8.GetBytes(station), value, null, node.NowMs);
        node.Run();
        node.Crash();
        node.Write("PARAMS", $$"""{"stationId":"{{station}}","capacity":5}""", timestampMs: StartMs - 30_000);

        node.Restart();

        node.Calls.Select(call => call.Call.Input.TimeMs).ShouldBe([StartMs, StartMs]);
    }

    [Fact]
    public void A_station_with_a_postponed_interval_is_written_once_per_checkpoint()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "fields": ["value"] }, "PARAMS": {}, "OTHER": { "order": "arrival" }, "ALARMS": { "order": "arrival" } },
              "modules": { "timed": { "topics": ["METERS"], "trigger": { "interval": "10s" }, "batch": "none" },
                           "hourly": { "topics": ["METERS"], "trigger": { "window": "1h" } },
                           "other": { "topics": ["OTHER"], "batch": "none" },
                           "late": { "topics": ["ALARMS", "METERS", "PARAMS"], "trigger": { "event": ["ALARMS"] }, "batch": "none" } } }
            """, new CoreNodeOptions { CheckpointIdleMs = 5_000, Adjust = settings => Ordered.Adjust(settings) with { Entities = 0 } });
        node.Produce("METERS", """{"stationId":"S1","value":1}""");
        node.AdvanceWithEnds(6_000);
        node.Crash();
        node.Advance(60_000);

        // The clock of METERS lags from here on, so the interval is postponed after each load. That lists the station for the next checkpoint.
        node.Leaderless.Add(new TopicPartition("METERS", 0));
        node.Restart();
        node.Produce("OTHER", """{"stationId":"S1"}""");
        node.Advance(1_100);
        node.Produce("ALARMS", """{"stationId":"S1"}""");
        node.Advance(6_000);

        foreach (var checkpoint in node.Checkpoints) checkpoint.Entities.Select(row => (row.Kind, row.Key)).ShouldBeUnique();
    }

    [Fact]
    public void A_record_whose_station_loads_during_an_awaited_call_is_applied()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "fields": ["value"] } },
              "modules": { "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"], "dependsOn": ["a"] } } }
            """, Ordered).Hold("a");
        node.Crash();
        node.Write("METERS", """{"stationId":"S1","value":1}""", timestampMs: Past);
        node.Restart();

        // The load of a third station would retry the record, and hide the fault.
        node.Produce("METERS", """{"stationId":"S2","value":2}""", timestampMs: Past + 1_000);
        node.Complete("a", "S1", Result("""{"a":1}"""));
        node.AdvanceWithEnds(5_000);

        node.Calls.Where(call => call.Module == "a").Select(call => call.Station).ShouldBe(["S1", "S2"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_takeover_keeps_the_order_of_queued_calls(bool restarts)
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "fields": ["value"] }, "PARAMS": { "fields": ["capacity"], "triggers": false } },
              "modules": { "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS", "PARAMS"], "dependsOn": ["a"] } } }
            """).Hold("a");
        node.Produce("METERS", """{"stationId":"S1","value":1}""");
        node.Complete("a", "S1", Result("""{"a":1}"""));

        // The first call of b waits for PARAMS, and must stay ahead of the second call.
        node.Produce("METERS", """{"stationId":"S1","value":2}""");
        node.Produce("PARAMS", """{"stationId":"S1","capacity":5}""");
        if (restarts) node.Restart();
        node.Complete("a", "S1", Result("""{"a":2}"""));

        node.Calls.Where(call => call.Module == "b").Select(call => (int)call.Input["value"]!).ShouldBe([1, 2]);
    }

    [Theory]
    [InlineData("DEVICES", false)]
    [InlineData("DEVICES", true)]
    [InlineData("PRICES", false)]
    [InlineData("PRICES", true)]
    public void A_fenced_owner_does_not_pass_the_events_that_its_successor_has_acknowledged(string laterTopic, bool isFenced)
    {
        var node = new CoreNode("""
            { "lookups": { "sites": { "entries": { "D1": "S1" } } },
              "topics": { "DEVICES": { "station": { "lookup": "sites", "by": "id" } }, "PRICES": {} },
              "modules": { "m": { "topics": ["DEVICES", "PRICES"], "requires": "any" } } }
            """, Ordered);
        node.Restart();
        node.AdvanceWithEnds(2_000);
        node.LosesMessages = true;
        node.Produce("DEVICES", """{"id":"D1"}""");
        var entry = node.Messages.SelectMany(message => message.Entries).First(entry => entry.Sequence > 0);
        if (isFenced)
        {
            var acknowledgement = new MessageAck { Channel = entry.Channel, UpTo = entry.Sequence };
            node.Redeliver(new ShardMessage { StoreId = node.Settings.StoreId, Acks = { acknowledgement } });
        }

        node.LosesMessages = false;
        node.AdvanceWithEnds(10_000);

        // A device's record follows as an entry of the channel. An old price makes the receiver ask for the sender's progress.
        node.Produce(laterTopic, """{"id":"D1","stationId":"S1"}""", timestampMs: node.NowMs - (laterTopic == "PRICES" ? 9_000 : 0));
        node.AdvanceWithEnds(5_000);

        node.Calls.Count.ShouldBe(isFenced ? 0 : 2);
    }

    [Fact]
    public void A_takeover_keeps_an_entry_that_expired_while_its_call_waited_for_a_dependency()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "fields": ["value"], "ttl": "10s" } },
              "modules": { "a": { "topics": ["METERS"], "batch": "none" }, "b": { "topics": ["METERS"], "dependsOn": ["a"], "batch": "none" } } }
            """).Hold("a").Hold("b");
        node.Produce("METERS", """{"stationId":"S1","value":1}""");

        // The periodic sweep of expired entries after one minute would hide the fault.
        node.Advance(20_000);
        node.Complete("a", "S1", Result("""{"a":1}"""));
        node.Restart();

        node.Calls.Where(call => call.Module == "b").Select(call => (int?)call.Input["value"]).ShouldBe([1, 1]);
    }
}
