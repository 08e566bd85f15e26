using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Workers;
using Analytics.Actors.Tests.Hosting;
using Analytics.Actors.Tests.Pipeline;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Workers;

/// <summary>Tests on virtual time how calls are assigned to worker processes, and what happens to calls when a process or a call fails.</summary>
public sealed class WorkerGroupTests : IAsyncLifetime
{
    internal static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);
    private static readonly ModuleConfiguration Module = PipelineFiles.Valid(PipelineFiles.WithModule($$"""
        "topics": ["T"], "callTimeout": "{{CallTimeout.TotalSeconds}}s"
        """)).Modules["m"];

    private readonly ManualTime time = new();
    private readonly List<FakeWorker> workers = [];
    private readonly List<string> answers = [];
    private readonly List<string> warnings = [];
    private WorkerGroup? group;
    private int threads;
    private long? shareOfMemory;

    [Fact]
    public void A_process_begins_with_the_first_call_and_gets_as_many_as_it_has_threads()
    {
        Start(processes: 1, threads: 2);
        workers.ShouldBeEmpty();
        Call("a", "b", "c");
        workers.ShouldHaveSingleItem().Calls.ShouldBeEmpty();
        workers[0].Ready();
        workers[0].Calls.ShouldBe(["a", "b"]);
        workers[0].Complete("a");
        workers[0].Calls.ShouldBe(["b", "c"]);
        answers.ShouldBe(["a: Result"]);
    }

    [Fact]
    public void Short_calls_travel_together_and_so_do_those_that_come_meanwhile()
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
    public void Answers_of_short_calls_may_be_heard_together_and_that_of_the_last_one_at_once()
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

    [Fact]
    public void Calls_behind_one_that_takes_long_go_to_another_process()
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
        answers.ShouldBe(["first: Result", "b: Result", "c: Result"]);
    }

    [Fact]
    public void Another_process_begins_only_for_a_wait_that_lasts()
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
    public void A_call_past_its_time_is_answered_cancelled_and_then_its_process_is_ended_and_the_others_are_repeated()
    {
        Start(processes: 1, threads: 2);
        Call("hangs", "beside");
        workers[0].Ready();
        Pass(CallTimeout - TimeSpan.FromSeconds(1));
        workers[0].Complete("beside");
        Call("late");
        Pass(TimeSpan.FromSeconds(1.1));
        answers.ShouldBe(["beside: Result", "hangs: Timeout, still runs"]);
        workers[0].Cancelled.ShouldBe(["hangs"]);
        Pass(TimeSpan.FromSeconds(1.1));
        workers[0].IsKilled.ShouldBeTrue();
        warnings.ShouldHaveSingleItem().ShouldContain("station hangs");
        workers[0].End("killed");
        answers[^1].ShouldBe("hangs: has returned");
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["late"]);
    }

    [Fact]
    public void A_call_that_ends_when_it_is_cancelled_leaves_its_process_alone()
    {
        Start(processes: 1, threads: 1);
        Call("slow");
        workers[0].Ready();
        Pass(CallTimeout + TimeSpan.FromMilliseconds(100));
        workers[0].Complete("slow");
        Pass(TimeSpan.FromSeconds(5));
        workers[0].IsKilled.ShouldBeFalse();
        answers.ShouldBe(["slow: Timeout, still runs", "slow: has returned"]);
    }

    [Fact]
    public void Calls_of_a_process_that_died_are_repeated_one_by_one_and_only_one_that_dies_alone_has_failed()
    {
        Start(processes: 1, threads: 3);
        Call("a", "poison", "c", "later");
        workers[0].Ready();
        workers[0].End("signal 11");
        answers.ShouldBeEmpty();
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["a"]);
        workers[1].Complete("a");
        workers[1].Calls.ShouldBe(["poison"]);
        workers[1].End("signal 11");
        answers.ShouldBe(["a: Result", "poison: Error the worker process died: signal 11"]);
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
        answers.ShouldBe(["a: Result"]);
    }

    [Fact]
    public void A_module_that_does_not_load_answers_with_the_reason_and_is_tried_again_more_and_more_seldom()
    {
        Start(processes: 1, threads: 1);
        Call("a");
        workers[0].Fail("ModuleNotFoundError: No module named 'pandas'\ntraceback");
        answers.ShouldBe(["a: Error ModuleNotFoundError: No module named 'pandas'"]);
        Call("b");
        answers.Count.ShouldBe(2);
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
        answers[^1].ShouldBe("e: Result");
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
        answers.ShouldBe(["a: Result", "b: Result", "c: Result"]);
        workers.Count.ShouldBe(2);
    }

    [Fact]
    public void A_module_that_never_gets_ready_is_ended()
    {
        Start(processes: 1, threads: 1);
        Call("a");
        Pass(WorkerGroup.StartLimit + TimeSpan.FromMilliseconds(100));
        workers[0].IsKilled.ShouldBeTrue();
        workers[0].End("killed");
        answers.ShouldBe(["a: Error the module did not load within 60 s"]);
    }

    [Fact]
    public void Processes_that_die_one_after_the_other_are_not_begun_for_ever()
    {
        Start(processes: 1, threads: 1);
        Call([.. Enumerable.Range(0, 20).Select(number => $"{number}")]);
        for (var death = 0; death < 5; death++)
        {
            workers[^1].Ready();
            workers[^1].End("signal 11");
        }

        workers.Count.ShouldBe(5);
        answers.Count.ShouldBe(20);
        answers[^1].ShouldEndWith("keep crashing: signal 11");
    }

    [Fact]
    public void A_process_that_holds_too_much_is_replaced_when_it_has_answered()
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
        answers.ShouldBe(["a: Result", "b: Result"]);
        warnings.ShouldHaveSingleItem().ShouldContain("is being replaced");
    }

    [Fact]
    public void Without_a_limit_a_process_may_hold_anything_until_memory_is_short()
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
        answers.ShouldBe(["greedy: Error the worker process ran out of memory: signal 9"]);
        workers[1].Ready();
        workers[1].Calls.ShouldBe(["b"]);
    }

    [Fact]
    public void A_call_that_ran_alone_when_memory_ran_out_has_failed_and_of_several_the_one_that_does_it_again()
    {
        Start(processes: 1, threads: 2);
        Call("greedy");
        workers[0].Ready();
        workers[0].End("signal 9", WorkerExit.Memory);
        answers.ShouldBe(["greedy: Error the worker process ran out of memory: signal 9"]);
        Call("beside", "greedy");
        workers[1].Ready();
        workers[1].End("signal 9", WorkerExit.Memory);
        workers[2].Ready();
        workers[2].Calls.ShouldBe(["beside"]);
        workers[2].Complete("beside");
        workers[2].End("signal 9", WorkerExit.Memory);
        answers[1..].ShouldBe(["beside: Result", "greedy: Error the worker process ran out of memory: signal 9"]);
    }

    [Fact]
    public void A_retired_group_answers_what_it_has_and_ends()
    {
        Start(processes: 1, threads: 1);
        Call("a", "b");
        workers[0].Ready();
        group!.Retire();
        workers[0].HasEnd.ShouldBeFalse();
        workers[0].Complete("a");
        workers[0].Complete("b");
        workers[0].HasEnd.ShouldBeTrue();
    }

    [Fact]
    public void Whatever_happens_each_call_is_answered_once()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = TestSeed.Random(seed);
            workers.Clear();
            answers.Clear();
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
            for (var step = 0; step < 5_000 && answers.Count < calls; step++) Step(true);
            answers.Select(answer => answer.Split(':')[0]).Order(StringComparer.Ordinal)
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
            group!.Enqueue([NewCall(station)], (_, answer) => answers.Add(answer.Outcome is { } outcome
                ? $"{station}: {outcome.Kind}{(outcome.Kind == CallOutcomeKind.Error ? " " + outcome.Reason : "")}{(answer.IsReleased ? "" : ", still runs")}"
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
}
