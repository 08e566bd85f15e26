using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests.Core.Pipeline;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests on virtual time how calls are assigned to worker processes, and what happens to calls when a process or a call fails.</summary>
public sealed partial class WorkerGroupTests : IAsyncLifetime
{
    internal static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);
    private static readonly ModuleConfiguration Module = PipelineFiles.Valid(PipelineFiles.WithModule($$"""
        "topics": ["T"], "callTimeout": "{{CallTimeout.TotalSeconds}}s"
        """)).Modules["m"];

    private readonly CountingTime time = new();
    private readonly List<FakeWorker> workers = [];
    private readonly List<string> outcomes = [];
    private readonly List<string> warnings = [];
    private WorkerGroup? group;
    private int threads;
    private long? shareOfMemory;

    [Fact]
    public void A_process_starts_with_the_first_call_and_gets_one_call_per_thread()
    {
        Start(processes: 1, threads: 2);
        workers.ShouldBeEmpty();
        Call("a", "b", "c");
        workers.ShouldHaveSingleItem().Calls.ShouldBeEmpty();
        workers[0].Ready();
        workers[0].Calls.ShouldBe(["a", "b"]);
        workers[0].Complete("a");
        workers[0].Calls.ShouldBe(["b", "c"]);
        outcomes.ShouldBe(["a: Result"]);
    }

    [Fact]
    public async Task A_process_that_is_still_loading_does_not_delay_the_end_of_its_group()
    {
        Start(processes: 1, threads: 1);
        Call("a");

        var closing = group!.DisposeAsync().AsTask();
        Pass(TimeSpan.FromSeconds(1));

        await Waiting.UntilAsync(() => Task.FromResult(workers[0].IsKilled), () => Task.FromResult("the end of the process"));
        workers[0].End("killed");
        await closing.EventuallyAsync();
    }

    [Fact]
    public async Task A_further_process_that_is_still_loading_has_time_to_unload()
    {
        Start(processes: 2, threads: 1);
        Call("a", "b", "c");
        workers[0].Ready();
        Pass(TimeSpan.FromSeconds(1));
        workers.Count.ShouldBe(2);

        var closing = group!.DisposeAsync().AsTask();
        Pass(TimeSpan.FromSeconds(5));
        workers[0].End("exit code 0");
        workers[1].End("exit code 0");
        await closing.EventuallyAsync();

        workers[1].IsKilled.ShouldBeFalse();
    }

    [Fact]
    public void A_long_call_causes_few_checks_and_still_times_out_on_time()
    {
        Start(processes: 1, threads: 1);
        Call("a");
        workers[0].Ready();
        Pass(CallTimeout - TimeSpan.FromMilliseconds(20));
        outcomes.ShouldBeEmpty();
        time.Callbacks.ShouldBeLessThan(150);
        Pass(TimeSpan.FromMilliseconds(40));
        outcomes.ShouldHaveSingleItem().ShouldStartWith("a: Timeout");
    }

    [Fact]
    public void Short_calls_are_sent_in_groups_including_those_that_arrive_meanwhile()
    {
        Start(processes: 1, threads: 1);
        Call("first", "a", "b", "c");
        workers[0].Ready();
        workers[0].Calls.ShouldBe(["first"]);
        workers[0].Complete("first");
        workers[0].Calls.ShouldBe(["a", "b", "c"]);
        Call("d", "e");
        workers[0].Calls.ShouldBe(["a", "b", "c"]);
        workers[0].Complete("a");
        workers[0].Complete("b");
        workers[0].Calls.ShouldBe(["c"]);
        workers[0].Complete("c");
        workers[0].Calls.ShouldBe(["d", "e"]);
    }

    [Fact]
    public void Replies_to_short_calls_may_be_read_together_but_the_last_reply_is_read_immediately()
    {
        Start(processes: 1, threads: 1);
        Call("first", "a", "b", "c");
        workers[0].Ready();
        time.Advance(TimeSpan.FromMilliseconds(0.5));
        workers[0].Complete("first");
        workers[0].Busy.ShouldBe(TimeSpan.FromMilliseconds(1.5));
        time.Advance(TimeSpan.FromMilliseconds(0.5));
        workers[0].Complete("a");
        workers[0].Busy.ShouldBe(TimeSpan.FromMilliseconds(1));
        workers[0].Complete("b");
        workers[0].Busy.ShouldBe(TimeSpan.Zero);
    }

    [Theory]
    [InlineData(20, 5, 2)]
    [InlineData(20, 2, 1)]
    [InlineData(1_000, 5, 1)]
    public void One_call_of_a_long_queue_waits_in_the_pipe_until_the_running_call_is_slow(int callMs, int queued, int sent)
    {
        Start(processes: 1, threads: 1);
        Call(["first", .. Enumerable.Range(0, queued).Select(number => $"{number}")]);
        workers[0].Ready();
        Pass(TimeSpan.FromMilliseconds(callMs));
        workers[0].Complete("first");
        Pass(TimeSpan.FromMilliseconds(2 * callMs));
        workers[0].Calls.Count.ShouldBe(sent);
        Pass(TimeSpan.FromMilliseconds(60));
        workers[0].Calls.ShouldBe(["0"]);
    }

    [Fact]
    public void Calls_queued_behind_a_slow_call_move_to_another_process()
    {
        Start(processes: 2, threads: 1);
        Call("first", "slow", "b", "c");
        workers[0].Ready();
        workers[0].Complete("first");
        workers[0].Calls.ShouldBe(["slow", "b", "c"]);
        Pass(TimeSpan.FromMilliseconds(60));
        workers[0].Calls.ShouldBe(["slow"]);
        Pass(TimeSpan.FromMilliseconds(200));
        workers.Count.ShouldBe(2);
        workers[1].Ready();
        workers[1].Calls.ShouldContain("b");
        workers[1].Complete("b");
        workers[1].Complete("c");
        outcomes.ShouldBe(["first: Result", "b: Result", "c: Result"]);
    }

    [Fact]
    public void Another_process_starts_only_if_calls_keep_waiting()
    {
        Start(processes: 3, threads: 1);
        Call("a", "b");
        workers[0].Ready();
        Pass(TimeSpan.FromMilliseconds(80));
        workers.Count.ShouldBe(1);
        Pass(TimeSpan.FromMilliseconds(60));
        workers.Count.ShouldBe(2);
    }

    [Fact]
    public void A_timed_out_call_is_cancelled_and_then_its_process_is_killed_and_other_calls_are_retried()
    {
        Start(processes: 1, threads: 2);
        Call("hangs", "beside");
        workers[0].Ready();
        Pass(CallTimeout - TimeSpan.FromSeconds(1));
        workers[0].Complete("beside");
        Call("late");
        Pass(TimeSpan.FromSeconds(1.1));
        outcomes.ShouldBe(["beside: Result", "hangs: Timeout, still runs"]);
        workers[0].Cancelled.ShouldBe(["hangs"]);
        Pass(TimeSpan.FromSeconds(1.1));
        workers[0].IsKilled.ShouldBeTrue();
        warnings.ShouldHaveSingleItem().ShouldContain("station hangs");
        workers[0].End("killed");
        outcomes[^1].ShouldBe("hangs: has returned");
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["late"]);
    }

    [Fact]
    public void A_call_that_ends_on_cancellation_does_not_get_its_process_killed()
    {
        Start(processes: 1, threads: 1);
        Call("slow");
        workers[0].Ready();
        Pass(CallTimeout + TimeSpan.FromMilliseconds(100));
        workers[0].Complete("slow");
        Pass(TimeSpan.FromSeconds(5));
        workers[0].IsKilled.ShouldBeFalse();
        outcomes.ShouldBe(["slow: Timeout, still runs", "slow: has returned"]);
    }

    [Fact]
    public void Calls_of_a_crashed_process_are_retried_alone_and_only_the_call_that_crashes_again_fails()
    {
        Start(processes: 1, threads: 3);
        Call("a", "poison", "c", "later");
        workers[0].Ready();
        workers[0].End("signal 11");
        outcomes.ShouldBeEmpty();
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["a"]);
        workers[1].Complete("a");
        workers[1].Calls.ShouldBe(["poison"]);
        workers[1].End("signal 11");
        outcomes.ShouldBe(["a: Result", "poison: Error the worker process died: signal 11"]);
        workers[2].Ready();
        workers[2].Calls.ShouldBe(["c"]);
        workers[2].Complete("c");
        workers[2].Calls.ShouldBe(["later"]);
    }

    [Fact]
    public void A_call_whose_process_is_killed_from_outside_is_repeated_more_often()
    {
        Start(processes: 1, threads: 1);
        Call("a", "b");
        for (var kill = 0; kill < 3; kill++)
        {
            workers[^1].Ready();
            workers[^1].Calls.ShouldBe(["a"]);
            workers[^1].End("signal 9", WorkerExit.Killed);
        }

        workers[^1].Ready();
        workers[^1].Complete("a");
        outcomes.ShouldBe(["a: Result"]);
    }

    [Fact]
    public void A_module_that_does_not_load_fails_calls_with_the_reason_and_is_retried_with_backoff()
    {
        Start(processes: 1, threads: 1);
        Call("a");
        workers[0].Fail("ModuleNotFoundError: No module named 'pandas'\ntraceback");
        outcomes.ShouldBe(["a: Error ModuleNotFoundError: No module named 'pandas'"]);
        Call("b");
        outcomes.Count.ShouldBe(2);
        group!.Status.Failure.ShouldBe("ModuleNotFoundError: No module named 'pandas'");
        Pass(TimeSpan.FromSeconds(1.1));
        Call("c");
        workers.Count.ShouldBe(2);
        workers[1].Fail("still");
        Pass(TimeSpan.FromSeconds(1.1));
        Call("d");
        workers.Count.ShouldBe(2);
        Pass(TimeSpan.FromSeconds(1));
        Call("e");
        workers[2].Ready();
        workers[2].Complete("e");
        group.Status.Failure.ShouldBeNull();
        outcomes[^1].ShouldBe("e: Result");
    }

    [Fact]
    public void A_module_that_cannot_start_another_process_keeps_running()
    {
        Start(processes: 2, threads: 1);
        Call("a", "b", "c");
        workers[0].Ready();
        Pass(TimeSpan.FromMilliseconds(200));
        workers[1].Fail("ValueError: the model is corrupt");
        group!.Status.Failure.ShouldBeNull();
        warnings.ShouldHaveSingleItem().ShouldContain("cannot start another worker process");
        foreach (var station in (string[])["a", "b", "c"]) workers[0].Complete(station);
        outcomes.ShouldBe(["a: Result", "b: Result", "c: Result"]);
        workers.Count.ShouldBe(2);
    }

    [Fact]
    public void A_process_that_never_becomes_ready_is_killed()
    {
        Start(processes: 1, threads: 1);
        Call("a");
        Pass(WorkerGroup.StartLimit + TimeSpan.FromMilliseconds(100));
        workers[0].IsKilled.ShouldBeTrue();
        workers[0].End("killed");
        outcomes.ShouldBe(["a: Error the module did not load within 60 s"]);
    }

    [Fact]
    public void Processes_that_keep_crashing_are_not_restarted_forever()
    {
        Start(processes: 1, threads: 1);
        Call([.. Enumerable.Range(0, 20).Select(number => $"{number}")]);
        // Each station is repeated once, alone, and the fifth station reaches the limit.
        for (var death = 0; death < 9; death++)
        {
            workers[^1].Ready();
            workers[^1].End("signal 11");
        }

        workers.Count.ShouldBe(9);
        outcomes.Count.ShouldBe(20);
        outcomes[^1].ShouldEndWith("keep crashing: signal 11");
    }

    [Fact]
    public void A_process_over_the_memory_limit_is_replaced_after_its_call_completes()
    {
        Start(processes: 1, threads: 1, memoryBytes: 100);
        Call("a", "b");
        workers[0].Ready();
        workers[0].MemoryBytes = 150;
        Pass(TimeSpan.FromSeconds(1.1));
        workers[0].HasEnd.ShouldBeFalse();
        workers[0].Complete("a");
        workers[0].HasEnd.ShouldBeTrue();
        workers[0].End("the process exited with code 0");
        workers[^1].Ready();
        workers[^1].Complete("b");
        outcomes.ShouldBe(["a: Result", "b: Result"]);
        warnings.ShouldHaveSingleItem().ShouldContain("is being replaced");
    }

    [Fact]
    public void Without_a_limit_a_process_may_use_any_memory_until_memory_runs_low()
    {
        Start(processes: 1, threads: 1);
        Call("greedy", "b");
        workers[0].Ready();
        workers[0].MemoryBytes = 250;
        Pass(TimeSpan.FromSeconds(3));
        warnings.ShouldBeEmpty();
        shareOfMemory = 100;
        Pass(TimeSpan.FromSeconds(1.1));
        workers[0].IsKilled.ShouldBeTrue();
        workers[0].End("signal 9");
        outcomes.ShouldBe(["greedy: Error the worker process ran out of memory: signal 9"]);
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["b"]);
    }

    [Fact]
    public void An_out_of_memory_exit_fails_only_a_call_that_ran_alone()
    {
        Start(processes: 1, threads: 2);
        Call("greedy");
        workers[0].Ready();
        workers[0].End("signal 9", WorkerExit.Memory);
        outcomes.ShouldBe(["greedy: Error the worker process ran out of memory: signal 9"]);
        Call("beside", "greedy");
        workers[1].Ready();
        workers[1].End("signal 9", WorkerExit.Memory);
        workers[2].Ready();
        workers[2].Calls.ShouldBe(["beside"]);
        workers[2].Complete("beside");
        workers[2].End("signal 9", WorkerExit.Memory);
        outcomes[1..].ShouldBe(["beside: Result", "greedy: Error the worker process ran out of memory: signal 9"]);
    }

    [Fact]
    public void A_retired_group_completes_its_running_call_and_returns_the_queued_ones()
    {
        Start(processes: 1, threads: 1);
        Call("a", "b");
        workers[0].Ready();
        group!.Retire();
        workers[0].HasEnd.ShouldBeFalse();
        workers[0].Complete("a");
        workers[0].HasEnd.ShouldBeTrue();
        Call("c");
        workers.Count.ShouldBe(1, "no process starts with the withdrawn code");
        outcomes.ShouldBe(["b: Deferred", "a: Result", "c: Deferred"]);
    }

    [Fact]
    public void A_retired_group_takes_back_the_call_in_the_pipe()
    {
        Start(processes: 1, threads: 1);
        Call("a", "b", "c", "d", "e", "f");
        workers[0].Ready();
        Pass(TimeSpan.FromMilliseconds(20));
        workers[0].Complete("a");
        workers[0].Calls.ShouldBe(["b", "c"]);
        group!.Retire();
        workers[0].GiveBack(running: 1);
        workers[0].Complete("b");
        outcomes[^2..].ShouldBe(["c: Deferred", "b: Result"]);
        workers[0].HasEnd.ShouldBeTrue();
    }

    [Fact]
    public void A_retired_group_does_not_replace_a_process_that_dies()
    {
        Start(processes: 1, threads: 2);
        Call("hangs");
        workers[0].Ready();
        Pass(TimeSpan.FromSeconds(1));
        Call("beside", "queued");
        group!.Retire();
        workers[0].End("signal 9");
        workers.Count.ShouldBe(1);
        outcomes.ShouldBe(["queued: Deferred", "hangs: Deferred", "beside: Deferred"]);
    }

    [Fact]
    public void Each_call_gets_exactly_one_outcome_under_random_failures()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = TestSeed.Random(seed);
            workers.Clear();
            outcomes.Clear();
            Start(processes: random.Next(1, 4), threads: random.Next(1, 4));
            var calls = 0;
            void Step(bool isHealing)
            {
                var living = workers.Where(worker => !worker.IsGone).ToList();
                if (!isHealing && random.Next(3) == 0) Call($"{calls++}");
                if (random.Next(4) == 0) Pass(TimeSpan.FromMilliseconds(random.Next(1, 400)));
                if (living.Count == 0) return;
                var worker = living[random.Next(living.Count)];
                if (!worker.IsReady) worker.Ready();
                else if (worker.IsKilled || (worker.HasEnd && worker.Calls.Count == 0)) worker.End("ended");
                else if (!isHealing && random.Next(12) == 0) worker.End("signal 9");
                else if (worker.Calls.Count > 0) worker.Complete(worker.Calls[0]);
            }

            for (var step = 0; step < 200; step++) Step(false);
            for (var step = 0; step < 5_000 && outcomes.Count < calls; step++) Step(true);
            outcomes.Select(entry => entry.Split(':')[0]).Order(StringComparer.Ordinal)
                .ShouldBe(Enumerable.Range(0, calls).Select(call => $"{call}").Order(StringComparer.Ordinal), $"seed {seed}");
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (group is null) return;
        var disposing = group.DisposeAsync().AsTask();
        foreach (var worker in workers.Where(worker => !worker.IsGone).ToList()) worker.End("ended");
        await disposing;
    }

    private void Start(int processes, int threads, long? memoryBytes = null)
    {
        this.threads = threads;
        group = new WorkerGroup(
            new WorkerLimits(processes, threads, memoryBytes),
            listener =>
            {
                var worker = new FakeWorker(listener, time);
                workers.Add(worker);
                return worker;
            },
            new WorkerLog("m", NullLogger.Instance, warnings.Add, time), time, () => shareOfMemory);
    }

    private void Call(params string[] stations)
    {
        foreach (var station in stations)
        {
            group!.Enqueue([NewCall(station)], (_, report) => outcomes.Add(report.Outcome is { } outcome
                ? $"{station}: {outcome.Kind}{(outcome.Kind == CallOutcomeKind.Error ? " " + outcome.Reason : "")}{(report.IsReleased ? "" : ", still runs")}"
                : $"{station}: has returned"));
        }
    }

    // Advances in steps that are short enough for the group's periodic checks.
    private void Pass(TimeSpan span)
    {
        for (var left = span; left > TimeSpan.Zero; left -= TimeSpan.FromMilliseconds(20))
        {
            time.Advance(left < TimeSpan.FromMilliseconds(20) ? left : TimeSpan.FromMilliseconds(20));
            foreach (var worker in workers.Where(worker => !worker.IsGone).ToList()) worker.GiveBack(threads);
        }
    }

    internal static ModuleCall NewCall(string station, CallId id = default) => new(id, Module, Input(station));

    internal static ModuleInput Input(string station) =>
        new(station, 0, [],
            new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [] });

    private sealed class CountingTime : FakeTimeProvider
    {
        public int Callbacks { get; private set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback + (_ => Callbacks++), state, dueTime, period);
    }
}
