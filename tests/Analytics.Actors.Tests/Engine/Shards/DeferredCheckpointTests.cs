using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Charging.Reliability;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Tests which changes a shard defers while records keep arriving, and for how long.</summary>
public sealed class DeferredCheckpointTests
{
    private const long IntervalMs = 1_000, DeferralMs = 30_000, StepMs = 250;
    private const int Shards = 8;

    private static readonly CoreNodeOptions Options = new() { Shards = Shards, CheckpointIdleMs = IntervalMs, CheckpointDeferMs = DeferralMs };

    // Only PARAMS triggers the module.
    private static readonly string Pipeline = With(""" "m": { "topics": ["METERS", "PARAMS"], "trigger": { "event": ["PARAMS"] }, "batch": "none" } """);

    private int written;

    [Fact]
    public void A_steady_flow_of_records_costs_one_checkpoint_per_shard_and_deferral()
    {
        var (eager, deferring) = (Count(0), Count(DeferralMs));

        deferring.Checkpoints.ShouldBe(4 * Shards);
        deferring.Positions.ShouldBeLessThan(eager.Positions / 5);

        (int Checkpoints, int Positions) Count(long deferralMs)
        {
            var node = Flowing(Options with { CheckpointDeferMs = deferralMs });
            Flow(node, 4 * DeferralMs);
            return (node.Checkpoints.Count, node.Checkpoints.Sum(checkpoint => checkpoint.Positions.Count));
        }
    }

    [Fact]
    public void A_result_is_committed_at_once_without_the_other_shards()
    {
        var node = Flowing();
        node.Produce(Params, """[{"stationId":"S1","capacity":1}]""");
        Flow(node, StepMs);

        node.Uploads("m").Count.ShouldBe(1);
        node.Checkpoints.ShouldAllBe(checkpoint => checkpoint.Shard == ShardOf("S1"));
        Flow(node, 2 * IntervalMs);
        node.TakeOverAll().ShouldAllBe(shard => shard.Outbox.Count == 0, "the acknowledgement is not deferred");
    }

    [Fact]
    public void A_call_without_a_result_is_stored_within_the_interval()
    {
        var node = Flowing().Hold("m");
        node.Produce(Params, """[{"stationId":"S1","capacity":1}]""");
        Flow(node, IntervalMs);
        node.Checkpoints.ShouldHaveSingleItem().Shard.ShouldBe(ShardOf("S1"));

        node.Complete("m", "S1", CoreNode.Nothing);
        Flow(node, IntervalMs);
        node.Restart();
        node.Advance(DeferralMs);
        node.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void Deferred_changes_are_stored_when_the_records_stop()
    {
        var node = Flowing();
        Flow(node, 5_000);
        node.Checkpoints.ShouldBeEmpty();

        node.Advance(2 * IntervalMs);
        node.Core.Running.ShouldAllBe(shard => !shard.IsDirty);
        node.Advance(5_000);
        StoredLags(node).ShouldAllBe(lag => lag == 0);
    }

    [Fact]
    public void A_burst_of_records_is_not_deferred()
    {
        var node = Flowing();
        for (var record = 0; record < 500; record++) Write(node);
        Flow(node, 5_000 + IntervalMs);

        StoredLags(node).ShouldAllBe(lag => lag <= (5_000 + IntervalMs) / StepMs);
    }

    [Fact]
    public void A_shard_near_its_limits_keeps_storing_its_positions()
    {
        var node = Flowing(Options with { Adjust = settings => settings with { CallsInFlight = 4 } }).Hold("m");
        node.Produce(Params, """[{"stationId":"S1","capacity":1}]""");
        Flow(node, 2 * IntervalMs);
        node.Checkpoints.Clear();
        Flow(node, 7_000);

        var stored = node.Checkpoints.Where(checkpoint => checkpoint.Shard == ShardOf("S1")).SelectMany(checkpoint => checkpoint.Positions);
        stored.Where(position => position.Partition.Topic == Meters).DistinctBy(position => position.Partition).Count().ShouldBe(4);
    }

    [Fact]
    public void A_deferral_does_not_keep_more_stations_in_memory_than_the_limit()
    {
        const int Limit = 2, StationsPerInterval = (int)(IntervalMs / StepMs);
        var node = Flowing(Options with { Shards = 1, Adjust = settings => settings with { Entities = Limit } });

        for (var ms = 0L; ms < DeferralMs; ms += StepMs)
        {
            Flow(node, StepMs);
            node.Core.Running.Single().Stations.Count.ShouldBeLessThanOrEqualTo(Limit + StationsPerInterval);
        }
    }

    [Fact]
    public void The_next_owner_restores_deferred_changes_from_the_records()
    {
        var node = Flowing();
        node.Produce(Meters, Values(42, "late"));
        Flow(node, 10_000);
        node.Checkpoints.ShouldBeEmpty();

        node.Restart();
        node.Produce(Params, """[{"stationId":"late","capacity":1}]""");
        node.Advance(IntervalMs);
        node.Calls.ShouldHaveSingleItem().Input["value"]!.ToJsonString().ShouldContain("42");
    }

    [Fact]
    public void A_changed_state_of_a_connector_is_stored_within_the_interval_but_heartbeats_are_not()
    {
        const string Views = """
            { "timeZone": "Z", "topics": { "A": { "source": "frames", "ocpp": "availability" }, "NEVER": { "envelope": "object" } },
              "modules": { "m": { "topics": ["A", "NEVER"], "trigger": { "event": ["NEVER"] } } } }
            """;
        var node = new CoreNode(Views, Options with { Shards = 1, StartMs = OcppFrames.OriginMs });
        Send(OcppFrames.Status(0, 1, "Available"), heartbeats: 8);
        node.Checkpoints.Clear();

        Send(FleetNode.Heartbeat, heartbeats: 20);
        node.Checkpoints.ShouldBeEmpty();
        Send(OcppFrames.Status(0.1, 1, "Faulted"), heartbeats: (int)(IntervalMs / StepMs) - 1);
        node.Checkpoints.ShouldHaveSingleItem().Entities.ShouldContain(row => row.Kind == EntityKind.Window && row.Key.EndsWith('A'));

        void Send(string first, int heartbeats)
        {
            foreach (var frame in Enumerable.Repeat(FleetNode.Heartbeat, heartbeats).Prepend(first))
            {
                node.Append(new TopicPartition("frames", 0), "CP1"u8.ToArray(), Encoding.UTF8.GetBytes(frame.Replace('\'', '"')), null, node.NowMs);
                node.Advance(StepMs);
            }
        }
    }

    private static ShardId ShardOf(string station) => new(Murmur2.Partition(station, Shards));

    private static List<long> StoredLags(CoreNode node) =>
    [
        .. node.TakeOverAll().SelectMany(shard => shard.Positions)
            .Select(position => node.Log(position.Partition.Topic, position.Partition.Partition).Count - position.Next),
    ];

    // Returns a node that has opened all partitions, and whose shards have begun a deferral a few seconds ago.
    private CoreNode Flowing(CoreNodeOptions? options = null)
    {
        var node = new CoreNode(Pipeline, options ?? Options);
        node.Produce(Params, "[]");
        Flow(node, 7_000);
        node.Checkpoints.Clear();
        return node;
    }

    private void Flow(CoreNode node, long ms)
    {
        for (var step = 0; step < ms / StepMs; step++)
        {
            Write(node);
            node.Advance(StepMs);
        }
    }

    private void Write(CoreNode node) => node.Write(Meters, Values(written, $"S{++written % 101}"), partition: written % 4);
}
