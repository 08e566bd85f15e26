using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>Calls after repeated crashes, timers after a clock correction, rewound positions, and the expiry of passivated stations.</summary>
public class RecoveryTimingTests
{
    private const long HourMs = 3_600_000;

    [Theory]
    [InlineData(0, 1)]
    [InlineData(2, 1)]
    [InlineData(2, 4)]
    public void A_call_that_crashes_its_node_takes_no_other_call_along(int retries, int shards)
    {
        var node = new CoreNode(OneModule($$""" "retries": {{retries}}, "batch": { "kind": "record", "deadline": "1h" } """), new() { Shards = shards }).Hold("m");
        node.Produce(Meters, Values(1, "A", "B", "DEADLY", "C", "D"));
        for (var step = 0; step < 50 && node.WaitingCalls.Count > 0; step++)
        {
            if (node.WaitingCalls.Any(call => call.Call.Id.Attempt > Math.Max(1, retries))) node.WaitingCalls.ShouldHaveSingleItem();
            if (node.WaitingCalls.Any(call => call.Station == "DEADLY")) node.Restart();
            else node.Complete("m", node.WaitingCalls[0].Station, CoreNode.Result("{}"));
            node.Advance(10);
        }

        node.Advance(5_000);
        node.Upload("m")["failed"]!.ToJsonString().ShouldBe("""["DEADLY"]""");
        ((int)node.Upload("m")["station_count"]!).ShouldBe(4);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void An_interval_is_not_delayed_by_a_clock_that_is_set_back(bool restarts, bool isPassivated)
    {
        var options = new CoreNodeOptions { Adjust = settings => settings with { Entities = isPassivated ? 0 : 10 } };
        var node = new CoreNode(OneModule(""" "trigger": { "interval": "30s" } """), options);
        node.Produce(Meters, Values(1, "A"));
        node.Calls.Clear();
        SetBack(node, restarts);
        node.Advance(60_000);
        node.Calls.ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Retries_and_deadlines_are_not_delayed_by_a_clock_that_is_set_back(bool restarts)
    {
        var node = new CoreNode(OneModule(Deadline)).Module("m", call => call.Station == "SLOW" ? null : call.Call.Id.Attempt == 1 ? CoreNode.Error("once") : CoreNode.Result("{}"));
        node.Produce(Meters, Values(1, "A", "SLOW"));
        SetBack(node, restarts);
        node.Advance(6_000);
        ((int)node.Upload("m")["station_count"]!).ShouldBe(1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Uploads_of_records_that_are_read_again_are_marked(int shards)
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = shards });
        node.Produce(Meters, Values(1, "A"));
        node.Produce(Meters, Values(2, "A", "B", "C"));
        var partition = new TopicPartition(Meters, 0);
        node.Send(new SourceOpened(new SourceOpening(partition, 1, 0, 0, null, new SourceRules(partition, 1, [new RulesFrom(0, 0)])) { IsSetByOperator = true }));
        node.Produce(Meters, Values(3, "A", "B"));
        node.Advance(10_000);

        node.Uploads("m").Select(upload => $"{upload["batch_id"]} {upload["reprocessed"]}").Order(StringComparer.Ordinal)
            .ShouldBe(["METERS:0:0 ", "METERS:0:0 true", "METERS:0:1 ", "METERS:0:1 true", "METERS:0:2 "]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10_000)]
    public void The_rows_of_passivated_stations_are_deleted_after_their_ttl(int stationsMax)
    {
        var options = new CoreNodeOptions { Adjust = settings => settings with { PassivateAfterMs = 1_000, Entities = stationsMax } };
        var node = new CoreNode(OneModule(topicOptions: """ "ttl": "1h" """), options);
        node.Produce(Meters, Values(1, [.. Enumerable.Range(1, 450).Select(number => $"S{number}")]));
        node.Advance(HourMs / 2);
        (node.Shard.Stations.Count, node.Shard.StationCount).ShouldBe((0, 450));
        node.Advance(HourMs);
        node.Produce(Meters, Values(1, "FRESH"));
        node.Advance(HourMs * 3 / 4);

        node.Shard.StationCount.ShouldBe(1);
        node.TakeOverAll()[0].Entities.ShouldHaveSingleItem().Key.ShouldStartWith("FRESH");
    }

    private static void SetBack(CoreNode node, bool restarts)
    {
        node.Advance(-HourMs);
        if (restarts) node.Restart();
        else node.Send(new TimePassed());
    }
}
