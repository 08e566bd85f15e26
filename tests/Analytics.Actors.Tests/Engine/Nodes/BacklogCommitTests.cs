using static Analytics.Actors.Tests.Engine.Nodes.TimedExecutors;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests how often an executor commits while a result arrives in every millisecond.</summary>
public class BacklogCommitTests
{
    private const long EndMs = 2_000;

    [Theory]
    [InlineData(0, 90, 110)]
    [InlineData(3_600_000, 11, 16)]
    public void A_backlog_is_committed_less_often_than_live_records_and_its_last_results_promptly(long ageMs, int commitsMin, int commitsMax)
    {
        var node = new TimedExecutors(OneModule("\"batch\": \"none\""), shards: 1);
        for (var atMs = 0; atMs < EndMs; atMs++) node.Produce(atMs, stations: 1, ageMs: ageMs);
        node.Run(EndMs + 1_000, logEnd: 1_000_000);

        node.Commits.Count.ShouldBeInRange(commitsMin, commitsMax);
        node.Commits.First(timeMs => timeMs >= EndMs - 1).ShouldBeLessThanOrEqualTo(EndMs + CommitMs + PauseMs);
    }

    [Fact]
    public void A_live_burst_of_short_calls_stays_in_Kafka_and_is_committed_like_a_backlog()
    {
        var node = Burst(_ => (1, 500));

        node.Returns.Count.ShouldBe(4_010);
        node.PendingCallsMax.ShouldBeLessThan(100);
        node.Commits.Count(timeMs => timeMs is >= 2_000 and < 4_000).ShouldBeInRange(10, 14);
    }

    [Fact]
    public void A_live_burst_of_slow_calls_is_read_at_once() => Burst(_ => (20, 20_000)).PendingCallsMax.ShouldBe(4_000);

    [Fact]
    public void A_fast_module_that_hangs_stops_holding_up_live_records() => Burst(call => (call < 10 ? 1 : 60_000, 500)).PendingCallsMax.ShouldBe(4_000);

    private static TimedExecutors Burst(Func<int, (long Ms, long DurationUs)> timeOf)
    {
        var calls = 0;
        var node = new TimedExecutors(OneModule("\"batch\": \"none\""), shards: 1, adjust: settings => settings with { BusyCallsOf = _ => 2 })
        {
            Module = _ => timeOf(calls++) is var time ? (time.Ms, CoreNode.Result("{}") with { DurationUs = time.DurationUs }) : default,
        };
        node.Produce(0, stations: 10);
        for (var record = 0; record < 400; record++) node.Produce(500, stations: 10);
        node.Run(5_000);
        return node;
    }
}
