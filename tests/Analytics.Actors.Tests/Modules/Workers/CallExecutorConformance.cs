using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node;
using static Analytics.Actors.Tests.Modules.Workers.WorkerGroupTests;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>
/// The conformance suite for what a shard can rely on wherever its calls run. Every kind of call executor runs it behind the pool, on virtual time.
/// </summary>
public abstract class CallExecutorConformance : IAsyncLifetime
{
    /// <summary>The number of calls that the executor runs concurrently.</summary>
    protected const int Capacity = 2;

    private readonly EventLog<NodeMessage> messages = new();
    private readonly List<(string Module, CallOutcomeKind Outcome)> finished = [];
    private ModulePool? pool;
    private int next;

    private protected FakeTimeProvider Time { get; } = new();

    /// <summary>The stations whose call has started.</summary>
    private protected EventLog<string> Begun { get; } = new();

    /// <summary>The stations whose call was asked to cancel.</summary>
    private protected EventLog<string> Cancelled { get; } = new();

    private ModulePool Pool => pool ??= new ModulePool(
        new Dictionary<string, IModule> { ["m"] = Module() }, new Dictionary<string, int> { ["default"] = Capacity }, PoolMessages.To(message => messages.Add(message)),
        (module, _, outcome) =>
        {
            lock (finished) finished.Add((module, outcome));
        }, Time);

    /// <summary>Creates a module whose calls run until the test completes them.</summary>
    private protected abstract IModule Module();

    /// <summary>Completes a station's call with a JSON object, or with no result if the JSON is null.</summary>
    private protected abstract void Return(string station, string? json);

    private protected abstract void Raise(string station, string reason);

    [Fact]
    public async Task Each_call_gets_one_outcome_with_its_result_or_exception()
    {
        Begin("a", "b");
        await Begun.WaitUntil(begun => begun.Count == 2);
        Time.Advance(TimeSpan.FromMilliseconds(20));
        Return("a", """{"n":1}""");
        Raise("b", "it is broken");
        Begin("c", "d");
        await Begun.WaitUntil(begun => begun.Count == 4);
        Return("c", null);
        Return("d", "[]");
        var all = (await messages.WaitUntil(all => all.Count == 4)).Cast<CallReturned>().OrderBy(returned => returned.Call.Trigger).ToList();
        all.ShouldAllBe(returned => returned.Releases);
        all.Select(returned => returned.Outcome.Kind).ShouldBe([CallOutcomeKind.Result, CallOutcomeKind.Error, CallOutcomeKind.Nothing, CallOutcomeKind.Error]);
        Encoding.UTF8.GetString(all[0].Outcome.Json.Span).ShouldBe("""{"n":1}""");
        all[0].Outcome.DurationMs.ShouldBe(20);
        all[1].Outcome.Reason.ShouldContain("it is broken");
        all[3].Outcome.Reason.ShouldBe("the module result is not a JSON object");
    }

    [Fact]
    public async Task Calls_run_up_to_the_concurrency_limit_and_the_others_follow_in_order()
    {
        Begin("a", "b", "c", "d");
        await Begun.WaitUntil(begun => begun.Count == Capacity);
        Pool.Load["m"].ShouldBe((2, 2));
        Pool.RunningCount.ShouldBe(2);
        Time.Advance(TimeSpan.FromMilliseconds(20));
        Return("a", "{}");
        (await Begun.WaitUntil(begun => begun.Count == 3))[2].ShouldBe("c");
        Pool.Load["m"].ShouldBe((2, 1));
    }

    [Fact]
    public async Task A_timed_out_call_is_reported_and_cancelled_and_counts_as_stuck_until_it_returns()
    {
        Begin("a");
        await Begun.WaitUntil(begun => begun.Count == 1);
        Time.Advance(CallTimeout - TimeSpan.FromMilliseconds(1));
        messages.All.ShouldBeEmpty();
        Time.Advance(TimeSpan.FromMilliseconds(500));
        var returned = messages.All.ShouldHaveSingleItem().ShouldBeOfType<CallReturned>();
        returned.Releases.ShouldBeFalse();
        returned.Outcome.ShouldBe(new CallOutcome(CallOutcomeKind.Timeout, default, "timed out after 30000 ms") { DurationMs = 30_000 });
        await Cancelled.WaitUntil(cancelled => cancelled.SequenceEqual(["a"]));
        Pool.Stuck.ShouldBe([("m", "a", 30.499)]);
        Pool.RunningCount.ShouldBe(1);

        Return("a", "{}");
        (await messages.WaitUntil(all => all.Count == 2))[1].ShouldBe(new CallReleased(returned.Call));
        Pool.Stuck.ShouldBeEmpty();
        Pool.RunningCount.ShouldBe(0);
        finished.ShouldBe([("m", CallOutcomeKind.Timeout)]);
    }

    [Fact]
    public async Task The_timeout_of_a_call_starts_when_its_code_starts()
    {
        Begin("a", "b", "c");
        await Begun.WaitUntil(begun => begun.Count == Capacity);
        Time.Advance(CallTimeout);
        messages.All.Cast<CallReturned>().Select(returned => returned.Call.Trigger).Order().ShouldBe([0L, 1L]);
        Return("a", "{}");
        await Begun.WaitUntil(begun => begun.Contains("c"));
        Return("c", "{}");
        (await messages.WaitUntil(all => all.Count == 4)).OfType<CallReturned>().Last().Outcome.ShouldSatisfyAllConditions(
            outcome => outcome.Kind.ShouldBe(CallOutcomeKind.Result), outcome => outcome.DurationMs.ShouldBe(0));
    }

    [Fact]
    public async Task Cancelling_a_shard_drops_its_queued_calls_and_cancels_its_running_calls()
    {
        Begin("a", "b", "c");
        Begin(new Epoch(2), "d");
        await Begun.WaitUntil(begun => begun.Count == Capacity);
        Pool.Cancel(new ShardId(0), new Epoch(1));
        (await Cancelled.WaitUntil(cancelled => cancelled.Count == 2)).Order().ShouldBe(["a", "b"]);
        Pool.Load["m"].ShouldBe((2, 1));
        Return("a", "{}");
        (await Begun.WaitUntil(begun => begun.Count == 3))[2].ShouldBe("d");
    }

    [Fact]
    public async Task Running_calls_of_a_replaced_module_continue_and_are_counted()
    {
        Begin("a");
        await Begun.WaitUntil(begun => begun.Count == 1);
        Pool.Use(new Dictionary<string, IModule> { ["m"] = new FunctionModule("m", _ => ModuleResult.Nothing) });
        Pool.RunningCount.ShouldBe(1);
        Pool.Cancel(new ShardId(0), new Epoch(1));
        await Cancelled.WaitUntil(cancelled => cancelled.SequenceEqual(["a"]));
        Return("a", "{}");
        await messages.WaitUntil(all => all.Count == 1);
        Begin("b");
        (await messages.WaitUntil(all => all.Count == 2)).Cast<CallReturned>().Last().Outcome.Kind.ShouldBe(CallOutcomeKind.Nothing);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public virtual Task DisposeAsync()
    {
        pool?.Dispose();
        return Task.CompletedTask;
    }

    private void Begin(params string[] stations) => Begin(new Epoch(1), stations);

    private void Begin(Epoch epoch, params string[] stations)
    {
        Pool.Begin([.. stations.Select(station => NewCall(station, new CallId(new ShardId(0), epoch, next++, 1)))]);
    }
}
