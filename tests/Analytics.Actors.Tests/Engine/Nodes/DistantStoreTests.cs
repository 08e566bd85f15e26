using Analytics.Actors.Core.Modules;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Counts the commits that a live record waits for if a commit takes much longer than the record's calls.</summary>
public class DistantStoreTests
{
    private const long StoreMs = 50, EveryMs = 330, WarmMs = 1_000;

    private static readonly string Chain = With(""" "mean": { "topics": ["METERS"] }, "fee": { "dependsOn": ["mean"] } """);
    private static readonly CallOutcome Fast = CoreNode.Result("{}") with { DurationUs = 500 };

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_outcomes_of_dependent_modules_share_a_commit(int executors)
    {
        var node = new TimedExecutors(Chain, executors) { StoreMs = StoreMs, Module = _ => (1, Fast) };
        for (var record = 0; record < 20; record++) node.Produce(record * EveryMs, stations: 12);
        node.Run(20 * EveryMs);

        var waits = node.Uploads.Where(upload => upload.Module == "fee").Select(upload => upload.AtMs % EveryMs).Order().ToList();
        waits.Count.ShouldBe(20);
        waits[10].ShouldBeLessThan(3 * StoreMs, "one commit has the outcomes, and one has the uploads");
    }

    [Fact]
    public void A_steady_flow_of_fast_calls_delays_a_commit_by_at_most_its_duration()
    {
        var node = new TimedExecutors(OneModule()) { StoreMs = StoreMs, Module = _ => (1, Fast) };
        for (var record = 0; record < 1_000; record++) node.Produce(record * 2, stations: 3, first: record * 3);
        node.Run(2_000);

        var starts = node.Commits.Where(atMs => atMs > WarmMs).ToList();
        starts.Count.ShouldBeGreaterThan(8);
        starts.Zip(starts.Skip(1), (earlier, later) => later - earlier).ShouldAllBe(ms => ms <= 2 * StoreMs);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3_600_000)]
    public void A_fast_call_that_hangs_delays_a_commit_by_at_most_its_duration_even_if_the_clock_is_set_back(long setBackMs)
    {
        // The executor sees the new time in the report of the log ends, which arrives every full second.
        const long HangsAtMs = 995, SetBackAtMs = 1_000;
        var calls = 0;
        var pipeline = With(""" "hanging": { "topics": ["METERS"] }, "fast": { "topics": ["METERS"] } """);
        var node = new TimedExecutors(pipeline)
        {
            StoreMs = StoreMs,
            Module = call => call.Module.Name == "hanging" && ++calls > 1 ? (60_000, Fast) : (1, Fast),
            ClockBehindMs = atMs => atMs >= SetBackAtMs ? setBackMs : 0,
        };
        node.Produce(0, stations: 1);
        node.Produce(HangsAtMs, stations: 1);
        node.Run(1_500);

        node.Commits.ShouldContain(atMs => atMs >= SetBackAtMs && atMs <= HangsAtMs + StoreMs + 1);
    }

    [Fact]
    public void No_commit_waits_for_a_slow_call()
    {
        var slow = Fast with { DurationUs = 40_000 };
        var pipeline = With(""" "slow": { "topics": ["METERS"] }, "fast": { "topics": ["METERS"] } """);
        var node = new TimedExecutors(pipeline) { StoreMs = StoreMs, Module = call => call.Module.Name == "slow" ? (40, slow) : (1, Fast) };
        node.Produce(0, stations: 2);
        // A record after a whole checkpoint interval would start a commit at once.
        node.Produce(500, stations: 2);
        node.Run(1_000);

        node.Commits.First(atMs => atMs >= 500).ShouldBeInRange(501, 502);
    }
}
