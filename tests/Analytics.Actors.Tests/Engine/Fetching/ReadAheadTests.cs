using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Tests how far a shard reads a backlog while its modules are busy.</summary>
public class ReadAheadTests
{
    private const int Busy = 4, Records = 400;

    [Theory]
    [InlineData(10)]
    [InlineData(20_000)]
    public void A_backlog_is_read_only_as_far_as_keeps_the_module_busy(long durationUs)
    {
        var node = Backlog(OneModule("\"coalesce\": \"every\""), stations: 20);

        for (var ended = 0; ended < Records; ended++)
        {
            // At first, the shard reads on while it loads the stations.
            if (ended >= Records / 2) node.Shard.Calls.OfStations.Count().ShouldBeInRange(Math.Min(Busy, Records - ended), 2 * Busy);
            node.Complete("m", node.WaitingCalls[0].Station, Result("{}") with { DurationUs = durationUs });
        }

        node.Uploads("m").Count.ShouldBe(Records);
    }

    [Fact]
    public void A_paused_shard_still_advances_slowly()
    {
        var node = Backlog(OneModule("\"coalesce\": \"every\""), stations: 20);
        node.Shard.Calls.Modules.Returned("m", hasContext: false);
        node.AdvanceWithEnds(ReadAhead.PauseMaxMs);
        var before = node.Shard.Calls.OfStations.Count();
        node.AdvanceWithEnds(5 * ReadAhead.PauseMaxMs);
        (node.Shard.Calls.OfStations.Count() - before).ShouldBeInRange(3, 5);
    }

    [Fact]
    public void Live_records_are_read_at_once()
    {
        var node = new CoreNode(OneModule("\"coalesce\": \"every\""), Options).Hold("m");
        for (var number = 0; number < Records; number++) node.Produce(Meters, Values(number, $"S{number}"));
        node.WaitingCalls.Count.ShouldBe(Records);
    }

    [Fact]
    public void A_busy_module_does_not_delay_a_fast_module_of_the_same_topic()
    {
        var node = Backlog(With(""" "m": { "topics": ["METERS"], "coalesce": "every" }, "fast": { "topics": ["METERS"], "coalesce": "every" } """));
        node.Uploads("fast").Count.ShouldBe(Records);
    }

    [Fact]
    public void A_module_that_coalesces_its_calls_does_not_limit_reading() =>
        Backlog(OneModule("\"coalesce\": \"latest\"")).WaitingCalls.Count.ShouldBe(Records);

    [Fact]
    public void A_suspended_module_holds_calls_up_to_the_limits_of_the_shard()
    {
        var node = Backlog(OneModule("\"coalesce\": \"every\""));
        node.Send(new ModuleSuspended("m"));
        while (node.WaitingCalls is [var call, ..]) node.Complete("m", call.Station, Analytics.Actors.Core.Modules.CallOutcome.Deferred);
        node.Shard.Calls.OfStations.Count().ShouldBe(Records);
    }

    [Fact]
    public void Reading_continues_for_an_idle_module_of_the_recent_records()
    {
        var (readAhead, idle, busy) = (new ReadAhead(), new RunningCalls("a", Busy), new RunningCalls("b", Busy) { Count = Busy });

        bool IsPausedAfter(RunningCalls module)
        {
            for (var call = 0; call < 1_000; call++) readAhead.Add(module);
            return readAhead.IsFarEnough(isBacklog: true, 0);
        }

        IsPausedAfter(idle).ShouldBeFalse();
        Enumerable.Range(0, 20).TakeWhile(_ => !IsPausedAfter(busy)).Count().ShouldBe(8);
    }

    [Fact]
    public void A_shard_that_is_behind_the_others_runs_twice_as_many_calls()
    {
        var (readAhead, running) = (new ReadAhead(), new RunningCalls("m", Busy) { Count = Busy });
        for (var call = 0; call < Busy; call++) readAhead.Add(running);
        readAhead.IsFarEnough(isBacklog: true, 0).ShouldBeTrue();
        readAhead.IsBehind = true;
        readAhead.IsFarEnough(isBacklog: true, 0).ShouldBeFalse();
    }

    [Fact]
    public void One_shard_can_fill_two_groups_of_a_vectorized_module_for_each_worker()
    {
        var pipeline = PipelineFiles.Valid(OneModule("\"code\": \"python:m:f\", \"vectorized\": { \"maxStations\": 500 }"));
        var options = new NodeOptions
        {
            Group = "g", NodeId = "n", Kafka = null!, Store = null!, Pipeline = "", Pools = new Dictionary<string, int> { [PoolOptions.Default] = 3 },
        };
        options.BusyCallsOf(pipeline.Modules["m"]).ShouldBe(2 * 3 * 500);
    }

    private static CoreNodeOptions Options =>
        new() { RunLengthMax = 50, Adjust = settings => settings with { BusyCallsOf = _ => Busy, ReportsLogEnds = true } };

    // A graceful stop comes first, because after a crash the calls wait for checkpoints.
    private static CoreNode Backlog(string pipeline, int stations = Records)
    {
        var node = new CoreNode(pipeline, Options).Hold("m");
        node.Send(new StopRequested());
        node.Crash();
        for (var number = 0; number < Records; number++)
            node.Write(Meters, Values(number, $"S{number % stations}"), timestampMs: JoinNode.Past + (number * 1_000));
        node.Restart();
        return node;
    }
}
