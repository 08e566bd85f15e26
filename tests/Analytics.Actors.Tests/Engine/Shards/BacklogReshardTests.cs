using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Checks that a resharding in the middle of a backlog keeps the time of the backlog.</summary>
public sealed class BacklogReshardTests
{
    private const long Minute = 60_000, Hour = 60 * Minute, Past = StartMs - (6 * Hour);

    private const string Meters = """{ "topics": { "METERS": { "fields": ["value"] } }, "modules": { "m": { "topics": ["METERS"] } } }""";

    [Fact]
    public void The_barrier_of_a_resharding_is_not_the_end_of_the_backlog()
    {
        var node = Stopped(Meters);
        node.Write("METERS", """{"stationId":"S1","value":1}""", timestampMs: Past);
        node.IsAligning = true;
        node.Reshard(2).ShouldBeEmpty();
        node.Crash();
        node.IsAligning = false;
        node.Write("METERS", """{"stationId":"S2","value":2}""", timestampMs: Past - (5 * Minute));
        node.Write("METERS", """{"stationId":"S1","value":3}""", timestampMs: Past + (5 * Minute));

        node.Restart();

        node.Calls.Where(call => call.Station == "S1").Select(call => call.Call.Input.TimeMs).ShouldBe([Past, Past + (5 * Minute)]);
        node.Calls.Single(call => call.Station == "S2").Call.Input.TimeMs.ShouldBe(Past, "a late record does not set the clock back");
    }

    [Fact]
    public async Task New_shards_continue_the_backlog_although_one_old_shard_had_reached_the_present()
    {
        var node = new CoreNode(Meters, new CoreNodeOptions { Shards = 3 });
        node.Crash();
        GroupClockState[] clocks =
        [
            new() { Group = "METERS", TimeMs = Past, BacklogFromMs = Past - Hour },
            new() { Group = "METERS", TimeMs = Past + Minute, BacklogFromMs = Past - Minute },
            new() { Group = "METERS", TimeMs = StartMs },
        ];
        await node.Store.CommitAsync([.. node.TakeOverAll().Zip(clocks, (shard, clock) => new ShardCheckpoint
        {
            Shard = shard.Shard, Epoch = shard.Epoch, Number = shard.CheckpointNumber + 1,
            ShardState = new ShardState { GroupClocks = { clock } }.ToByteArray(),
            Entities = [], Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
        })], default);

        node.Rewrite(2).ShouldBeEmpty();

        node.TakeOverAll().Select(shard => ShardState.Parser.ParseFrom(shard.ShardState).GroupClocks.Single())
            .Select(clock => (clock.TimeMs, clock.BacklogFromMs)).ShouldBe(Enumerable.Repeat((Past + Minute, Past - Hour), 2));
    }

    [Fact]
    public void A_sender_at_its_barrier_does_not_hold_the_newer_records_of_its_receivers()
    {
        var node = Stopped("""
            { "lookups": { "sites": { "entries": { "D1": "S1" } } },
              "topics": { "DEVICES": { "station": { "lookup": "sites", "by": "id" } }, "PRICES": {} },
              "modules": { "m": { "topics": ["DEVICES", "PRICES"], "requires": "any" } } }
            """);
        node.Write("DEVICES", """{"id":"D1"}""", timestampMs: Past);
        node.Write("PRICES", """{"stationId":"S1"}""", timestampMs: Past + Minute);
        node.IsAligning = true;

        node.Restart();
        node.AdvanceWithEnds(5_000);

        node.Calls.Count.ShouldBe(2);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(2, 3)]
    public void A_partition_at_its_barrier_holds_neither_its_own_records_nor_those_of_other_partitions(long barrier, int calls)
    {
        var node = Stopped(Meters);
        var partition = new TopicPartition("METERS", 0);
        for (var minute = 0; minute < 25; minute += 5) node.Write("METERS", """{"stationId":"S1"}""", timestampMs: Past + (minute * Minute));
        node.Write("METERS", """{"stationId":"S2"}""", partition: 1, timestampMs: Past + Hour);
        node.Leaderless.Add(partition);
        node.Restart();

        var rules = new SourceRules(partition, 0, [new RulesFrom(0, 0)]);
        node.Send(new SourceOpened(new SourceOpening(partition, 0, 0, First: 0, SkipTo: null, rules) { Barrier = barrier }));
        if (barrier > 0) node.Leaderless.Clear();
        node.AdvanceWithEnds(2_000);

        node.Calls.Count.ShouldBe(calls);
    }

    [Fact]
    public void The_inputs_of_held_calls_do_not_stop_a_shard_before_its_barrier()
    {
        var node = Stopped(Meters, callBytesMax: 220);
        for (var minute = 0; minute < 72; minute++) node.Write("METERS", """{"stationId":"S1","value":1}""", timestampMs: Past + (minute * Minute));

        node.Start();
        node.Send(new BarrierReached());

        node.Shard.PositionOf(new("METERS", 0)).ShouldBe(72);
    }

    [Fact]
    public void The_alignment_does_not_wait_for_the_calls_that_it_holds_and_they_keep_their_time()
    {
        var node = Stopped("""
            { "topics": { "METERS": { "fields": ["value"] } },
              "modules": { "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"], "dependsOn": ["a"] } } }
            """);
        node.IsAligning = true;
        node.Write("METERS", """{"stationId":"S1","value":1}""", timestampMs: Past);
        node.Write("METERS", """{"stationId":"S1","value":2}""", timestampMs: Past + (5 * Minute));

        node.Start();
        node.Send(new BarrierReached());

        node.Calls.ShouldBeEmpty();
        node.Shard.PositionOf(new("METERS", 0)).ShouldBe(2);
        node.IsAligning = false;
        node.Restart();
        node.Calls.First(call => call.Module == "b").Call.Input.TimeMs.ShouldBe(Past);
    }

    [Theory]
    [InlineData(50, 50)]
    [InlineData(150, 950)]
    [InlineData(500, 1_000)]
    [InlineData(1_500, 1_500)]
    public void The_gap_after_a_backlog_is_no_waiting_time_even_for_a_station_from_a_faster_shard(long sinceMs, long expectedMs) =>
        new BacklogGap(BacklogFromMs: 100, FromMs: 200, UntilMs: 1_000).Skip(sinceMs).ShouldBe(expectedMs);

    private static CoreNode Stopped(string pipeline, long callBytesMax = long.MaxValue)
    {
        var node = new CoreNode(pipeline, new CoreNodeOptions
        {
            RunLengthMax = 10, Adjust = settings => settings with { ReportsLogEnds = true, CallBytes = callBytesMax },
        });
        node.Crash();
        return node;
    }
}
