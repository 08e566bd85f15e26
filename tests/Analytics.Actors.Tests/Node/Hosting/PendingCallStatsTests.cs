using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Tests the statistics that a node reports about its pending calls.</summary>
public class PendingCallStatsTests
{
    [Fact]
    public void Pending_calls_are_reported_with_their_age_and_estimated_completion_time()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 3 }).Hold("m");
        var hour = new RecentActivity();
        PendingCallStats.Of([.. new ReadOnlyNode(node.Core).Running.Select(PendingCallStats.Sample)], hour, node.NowMs).ShouldBe(new PendingCallStats(0, null, 0));
        for (var number = 0; number < 2; number++) node.Produce(Meters, Values(number, "S1", "S2", "S3"));
        node.Advance(90_000);
        PendingCallStats.Of([.. new ReadOnlyNode(node.Core).Running.Select(PendingCallStats.Sample)], hour, node.NowMs).ShouldBe(new PendingCallStats(6, 90, null), "nothing was answered");
        node.Complete("m", "S1", Result("{}"));
        for (var second = 0; second < 60; second++) AddOutcome(hour, node.NowMs + second * 1_000);
        node.Advance(59_000);
        var pending = PendingCallStats.Of([.. new ReadOnlyNode(node.Core).Running.Select(PendingCallStats.Sample)], hour, node.NowMs);
        pending.Count.ShouldBe(5);
        pending.OldestSeconds.ShouldBe(149);
        pending.DoneInSeconds!.Value.ShouldBe(5, 0.5);
    }

    [Fact]
    public void Outcomes_per_second_cover_the_last_minute()
    {
        var hour = new RecentActivity();
        for (var second = 0; second < 10; second++) AddOutcome(hour, StartMs + second * 1_000);
        hour.OutcomesPerSecond(StartMs + 10_000).ShouldBe(1);
        hour.OutcomesPerSecond(StartMs + 40_000).ShouldBe(0.25);
        hour.OutcomesPerSecond(StartMs + 80_000).ShouldBe(0);
    }

    [Fact]
    public void The_history_keeps_one_hour_of_steps_and_drops_older_ones()
    {
        var hour = new RecentActivity();
        var begin = StartMs / RecentActivity.StepMs * RecentActivity.StepMs;
        hour.Fetched(begin, 5);
        hour.Fetched(begin + 1_000, 2);
        hour.DeadLettered(begin + 2_000);
        hour.Add(begin + 3_000, default(ActivityBucket).WithCall(CallOutcomeKind.Error, isFinal: false, 10));
        hour.Add(begin + 4_000, default(ActivityBucket).WithCall(CallOutcomeKind.Result, isFinal: true, 30));
        hour.Add(begin + 5_000, default(ActivityBucket).WithCall(CallOutcomeKind.Nothing, isFinal: true, 20));
        hour.Fetched(begin + 600_000, 1);
        var first = new ActivityBucket(begin, 7, 2, 1, 1, 1, 50, 30);
        var second = new ActivityBucket(begin + 600_000, 1, 0, 0, 0, 0, 0, 0);
        hour.Take(begin + 600_000).ShouldBe([first, second]);
        hour.Take(begin + 3_599_999).ShouldBe([first, second]);
        hour.Take(begin + 3_600_000).ShouldBe([second]);
        // The step one hour later reuses the slot of the first step.
        hour.Fetched(begin + 3_600_000, 3);
        hour.Take(begin + 3_600_000).ShouldBe([second, new ActivityBucket(begin + 3_600_000, 3, 0, 0, 0, 0, 0, 0)]);
    }

    [Fact]
    public void Silence_is_reported_when_it_is_much_longer_than_earlier_pauses()
    {
        var hour = new RecentActivity();
        var begin = StartMs / RecentActivity.StepMs * RecentActivity.StepMs;
        hour.SilentSince(begin).ShouldBeNull("nothing has ever come");
        // With a record every two minutes, three intervals without one are not yet reported.
        for (var minute = 0; minute < 12; minute += 2) hour.Fetched(begin + minute * 60_000, 1);
        var lastMs = begin + 10 * 60_000 + RecentActivity.StepMs;
        hour.SilentSince(lastMs + 5 * 60_000).ShouldBeNull();
        hour.SilentSince(lastMs + 7 * 60_000).ShouldBe(lastMs);
        // A new record ends the silence.
        hour.Fetched(lastMs + 7 * 60_000, 1);
        hour.SilentSince(lastMs + 8 * 60_000).ShouldBeNull();
    }

    private static void AddOutcome(RecentActivity hour, long atMs) =>
        hour.Add(atMs, default(ActivityBucket).WithCall(CallOutcomeKind.Result, isFinal: true, 0));
}
