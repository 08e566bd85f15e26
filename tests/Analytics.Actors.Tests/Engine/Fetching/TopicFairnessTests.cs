using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Counts the calls of a backlog that run before a record of another topic or partition. The backlog has few records with many stations.</summary>
[Trait("Tier", "Component")]
public sealed class TopicFairnessTests
{
    private const int CallsMax = 200, Stations = 10, Records = 120;

    private static readonly string[] Fleet = [.. Enumerable.Range(0, Stations).Select(number => $"S{number}")];

    [Theory]
    [InlineData(1, false)]
    [InlineData(Records, false)]
    [InlineData(Records, true)]
    public void A_backlog_whose_module_is_blocked_leaves_capacity_for_other_topics(int runLength, bool isKeyed)
    {
        var node = Node(runLength, isKeyed);
        WriteBacklog(node, Meters, partitions: 1);
        node.Run();
        node.Shard.Calls.PendingCount.ShouldBeInRange(CallsMax * 3 / 4, CallsMax * 9 / 10);
        node.Core.HasWaitingRuns(node.Shard.Id).ShouldBeTrue();
        node.Shard.Positions[new(Meters, 0)].HasDigest.ShouldBeTrue("a re-created topic must be recognized at a position within a run");
        WriteBacklog(node, Params, partitions: 2);
        node.Run();
        node.Calls.Count(call => call.Module == "other").ShouldBe(Records * Stations);
        CompleteUntil(node, () => node.WaitingCalls.Count == 0).ShouldBe(Records * Stations);
    }

    [Fact]
    public void Two_blocked_backlogs_do_not_fill_the_shard()
    {
        var node = Node(Records, callsMax: 1_000).Hold("other");
        WriteBacklog(node, Meters, partitions: 1);
        WriteBacklog(node, Params, partitions: 1);
        node.Run();
        node.Core.HasWaitingRuns(node.Shard.Id).ShouldBeTrue();
        node.Shard.IsFull.ShouldBeFalse();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(40)]
    public void A_record_that_arrives_at_a_full_shard_gets_the_next_free_capacity(int partitions)
    {
        var node = Node(runLength: 1);
        node.Write(Meters, Values(0, [.. Enumerable.Range(0, CallsMax + Stations).Select(number => $"T{number}")]));
        WriteBacklog(node, Meters, partitions);
        node.Run();
        node.Shard.IsFull.ShouldBeTrue();
        node.Produce(Params, """[{"stationId":"fresh","capacity":1}]""");
        CompleteUntil(node, () => node.Calls.Exists(call => call.Module == "other")).ShouldBe(Stations + 1);
    }

    [Fact]
    public void A_quiet_partition_does_not_wait_for_the_backlog_of_its_own_topic()
    {
        var node = Node(Records);
        WriteBacklog(node, Meters, partitions: 1);
        node.Run();
        node.Produce(Meters, Values(1, "fresh"), partition: 1);
        CompleteUntil(node, () => node.Calls.Exists(call => call.Station == "fresh")).ShouldBeLessThan(CallsMax / 4);
    }

    [Fact]
    public void Two_backlogs_advance_at_the_same_rate_whatever_their_partitions()
    {
        var node = Node(Records).Hold("other");
        WriteBacklog(node, Meters, partitions: 8);
        WriteBacklog(node, Params, partitions: 1);
        node.Run();
        long Applied(string topic) => node.Shard.AppliedByTopic.GetValueOrDefault(topic);
        CompleteUntil(node, () => Math.Max(Applied(Meters), Applied(Params)) == Records * Stations);
        Math.Min(Applied(Meters), Applied(Params)).ShouldBeGreaterThan((Records * Stations) - CallsMax);
    }

    private static CoreNode Node(int runLength, bool isKeyed = false, int callsMax = CallsMax)
    {
        var pipeline = Build(
            $$"""
            "METERS": { "envelope": "list", "fields": ["value"], "keyed": {{(isKeyed ? "true" : "false")}} },
            "PARAMS": { "envelope": "list", "fields": ["capacity"] }
            """,
            """
            "slow": { "topics": ["METERS"], "coalesce": "every", "batch": "none" },
            "other": { "topics": ["PARAMS"], "coalesce": "every", "batch": "none" }
            """);
        var options = new CoreNodeOptions { RunLengthMax = runLength, Adjust = settings => settings with { CallsInFlight = callsMax } };
        return new CoreNode(pipeline, options).Hold("slow");
    }

    private static void WriteBacklog(CoreNode node, string topic, int partitions)
    {
        for (var record = 0; record < Records; record++) node.Write(topic, Values(record, Fleet), record % partitions);
    }

    // Completes the oldest calls, and returns how many it took.
    private static int CompleteUntil(CoreNode node, Func<bool> isDone)
    {
        var count = 0;
        for (; !isDone(); count++) node.Complete(node.WaitingCalls[0].Module, node.WaitingCalls[0].Station, Nothing);
        return count;
    }
}
