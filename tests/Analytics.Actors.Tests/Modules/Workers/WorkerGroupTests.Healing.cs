using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

// The replacement of processes that fail because of their own state.
public sealed partial class WorkerGroupTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_candidate_replaces_the_old_process_only_if_one_of_two_calls_succeeds(bool succeeds)
    {
        StartReady();
        group!.Renew();
        workers[1].Ready();
        Call("a");
        workers[1].Raise("a", "bad input");
        Call("b");
        if (succeeds) workers[1].Complete("b");
        else workers[1].Raise("b", "down");
        (workers[0].HasEnd, workers[1].HasEnd).ShouldBe((succeeds, !succeeds));
    }

    [Fact]
    public void A_candidate_that_cannot_load_leaves_the_module_running_and_a_slow_load_delays_the_next()
    {
        StartReady();
        group!.Renew();
        Pass(TimeSpan.FromSeconds(20));
        workers[1].End("connection refused");
        Pass(TimeSpan.FromSeconds(79));
        group.Renew();
        (workers.Count, group.Status.Failure).ShouldBe((2, null));
        Pass(TimeSpan.FromSeconds(2));
        group.Renew();
        Call("a");
        workers[0].Complete("a");
        (workers[0].HasEnd, workers[2].HasEnd).ShouldBe((false, true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_process_retires_if_its_failed_calls_succeed_in_another_one(bool isBroken)
    {
        StartReady(processes: 2);
        Call("busy", "a");
        Pass(TimeSpan.FromMilliseconds(200));
        workers[1].Ready();
        Call("b", "c", "d");
        foreach (var station in (string[])["a", "b", "c", "d"]) workers[1].Raise(station, "error");
        var running = "busy";
        foreach (var station in isBroken ? ["a", "b", "c", "d"] : (string[])["w", "x", "y", "z"])
        {
            group!.Enqueue([NewCall(station, new CallId { Attempt = 2 }) with { HasWorked = true }], (_, _) => { });
            workers[1].Calls.ShouldBeEmpty("a retry waits for the process that works");
            workers[0].Complete(running);
            running = station;
        }

        Call("e");
        workers[1].Raise("e", "error");
        workers[1].HasEnd.ShouldBe(isBroken);
    }

    [Theory]
    [InlineData(1, WorkerExit.Killed, false)]
    [InlineData(8, WorkerExit.Own, false)]
    [InlineData(8, WorkerExit.Own, true)]
    internal void Inputs_that_kill_their_process_fail_no_other_call(int count, WorkerExit exit, bool areReplays)
    {
        StartReady();
        var order = areReplays ? CallOrder.Replay : default;
        group!.Enqueue([.. Enumerable.Range(0, count).Select(number => NewCall($"fatal{number}") with { Order = order })], (_, _) => { });
        CallOutcomeKind? innocent = null;
        group.Enqueue([NewCall("good") with { HasWorked = !areReplays, Order = order }], (_, report) => innocent = report.Outcome?.Kind);
        while (innocent is null)
        {
            if (!workers[^1].IsReady) workers[^1].Ready();
            if (workers[^1].Calls[0] == "good") workers[^1].Complete("good");
            else workers[^1].End("killed", exit);
        }

        innocent.ShouldBe(CallOutcomeKind.Result);
    }

    [Fact]
    public void Two_candidates_in_a_row_do_not_begin_with_the_same_input()
    {
        StartReady();
        group!.Renew();
        workers[1].Ready();
        Fail(workers[1], "bad", "victim");
        workers[1].End("ended");
        Pass(TimeSpan.FromSeconds(2));
        group.Renew();
        workers[2].Ready();

        Fail(workers[0], "bad");
        Call("victim");
        workers[2].Complete("victim");

        workers[0].HasEnd.ShouldBeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_input_with_which_two_processes_began_to_fail_runs_alone_and_its_failure_ends_the_process(bool failsAgain)
    {
        StartReady();
        for (var renewals = 0; renewals < 2; renewals++)
        {
            Fail(workers[^1], "bad", "victim");
            Pass(TimeSpan.FromSeconds(2));
            group!.Renew();
            workers[^1].Ready();
            Call("victim");
            workers[^1].Complete("victim");
            workers[^2].End("ended");
        }

        Call("bad", "next");
        workers[2].Calls.ShouldBe(["bad"]);
        if (failsAgain) workers[2].Raise("bad", "error");
        else workers[2].Complete("bad");

        (workers[2].HasEnd, workers[2].Calls.Count).ShouldBe((failsAgain, failsAgain ? 0 : 1));
    }

    private void Fail(FakeWorker worker, params string[] stations)
    {
        foreach (var station in stations)
        {
            Call(station);
            Pass(TimeSpan.FromMilliseconds(1));
            worker.Raise(station, "error");
        }
    }

    private void StartReady(int processes = 1)
    {
        Start(processes, threads: 1);
        Call("first");
        workers[0].Ready();
        Pass(TimeSpan.FromSeconds(1));
        workers[0].Complete("first");
    }
}
