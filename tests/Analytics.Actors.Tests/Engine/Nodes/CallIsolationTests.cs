using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests that the last attempt of a call runs alone in a process with several shard executors.</summary>
public class CallIsolationTests
{
    private const int Shards = 6;

    private static readonly string[] Healthy = [.. Enumerable.Range(0, 24).Select(number => $"S{number}")];
    private static readonly string[] Poisonous = ["poison-1", "poison-2"];

    [Fact]
    public void A_turn_is_granted_only_after_every_executor_has_drained()
    {
        var coordinator = new IsolationCoordinator(3);
        Send(coordinator, 1, new RequestIsolation()).ShouldBe("0:CallsSuspended 1:CallsSuspended 2:CallsSuspended");
        Send(coordinator, 1, new ReportCallsDrained()).ShouldBe("");
        Send(coordinator, 0, new ReportCallsDrained()).ShouldBe("");
        Send(coordinator, 2, new ReportCallsDrained()).ShouldBe("1:IsolationGranted");
        Send(coordinator, 1, new ReleaseIsolation()).ShouldBe("0:CallsResumed 1:CallsResumed 2:CallsResumed");
    }

    [Fact]
    public void Requests_are_served_in_order_and_calls_resume_between_turns()
    {
        var coordinator = new IsolationCoordinator(2);
        Send(coordinator, 1, new RequestIsolation());
        Send(coordinator, 0, new RequestIsolation()).ShouldBe("");
        Send(coordinator, 0, new ReportCallsDrained());
        Send(coordinator, 1, new ReportCallsDrained()).ShouldBe("1:IsolationGranted");
        Send(coordinator, 1, new ReleaseIsolation()).ShouldBe("0:CallsResumed 1:CallsResumed 0:CallsSuspended 1:CallsSuspended");
        Send(coordinator, 1, new RequestIsolation()).ShouldBe("");
        Send(coordinator, 0, new ReportCallsDrained());
        Send(coordinator, 1, new ReportCallsDrained()).ShouldBe("0:IsolationGranted");
    }

    [Fact]
    public void An_effect_out_of_order_names_its_executor()
    {
        var coordinator = new IsolationCoordinator(2);
        Should.Throw<InvalidOperationException>(() => Send(coordinator, 1, new ReportCallsDrained())).Message.ShouldContain("executor 1");
        Send(coordinator, 0, new RequestIsolation());
        Should.Throw<InvalidOperationException>(() => Send(coordinator, 0, new ReleaseIsolation())).Message.ShouldContain("ReleaseIsolation");
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 400)]
    [InlineData(8, 400)]
    [Trait("Tier", "Gate")]
    public void Crashes_fail_only_the_calls_that_cause_them(int executors, int callMsMax)
    {
        for (var seed = 0; seed < 25; seed++)
        {
            var processes = RunUntilRest(seed, executors, isCoordinated: true, callMsMax);
            var events = processes.SelectMany(process => process.Events).ToList();
            processes.Sum(process => process.Overlaps).ShouldBe(0, $"seed {seed}");
            Failed(processes).ShouldBe(Poisonous, ignoreOrder: true, $"seed {seed}");
            events.OfType<CallEnded>().Where(ended => ended.Outcome == CallOutcomeKind.Result).Select(ended => ended.Station).Distinct()
                .ShouldBe(Healthy, ignoreOrder: true, $"seed {seed}");
        }
    }

    [Fact]
    public void Without_the_coordinator_a_crash_fails_a_healthy_call_of_another_executor() =>
        Enumerable.Range(0, 25).ShouldContain(seed => Failed(RunUntilRest(seed, 3, false, 0)).Intersect(Healthy).Any());

    [Fact]
    [Trait("Tier", "Gate")]
    public void Other_calls_run_between_the_turns_of_many_isolated_calls()
    {
        var interleaved = Enumerable.Range(0, 25).SelectMany(seed => RunUntilRest(seed, 3, isCoordinated: true, 400)).Count(process =>
            process.Calls.SkipWhile(call => !call.IsIsolated).SkipWhile(call => call.IsIsolated).Any(call => call.IsIsolated));
        interleaved.ShouldBeGreaterThan(10);
    }

    private static List<string> Failed(List<IsolatedProcess> processes) =>
        [.. processes.SelectMany(process => process.Events).OfType<DeadLettered>().Select(dead => dead.DeadLetter.Station).Distinct()];

    // Restarts the process after each crash.
    private static List<IsolatedProcess> RunUntilRest(int seed, int executors, bool isCoordinated, int callMsMax)
    {
        var (store, random) = (new MemoryCheckpointStore("c0decafe0123"), new Random(seed));
        var identity = store.OpenAsync(CoreNode.Group, Shards, default).AsTask().GetAwaiter().GetResult();
        var settings = new ShardSettings
        {
            Pipeline = PipelineFiles.Valid(OneModule("\"retries\": 1")), Group = CoreNode.Group, ShardCount = Shards, StoreId = identity.StoreId,
        };
        string[] log = [Values(1, [.. Healthy, .. Poisonous]), Values(2, Healthy), Values(3, Healthy)];
        List<IsolatedProcess> processes = [];
        do
        {
            processes.Count.ShouldBeLessThan(40, $"seed {seed}: the crashes must end");
            processes.Add(new IsolatedProcess(settings, store, log, executors, isCoordinated, random)
            {
                NowMs = processes.LastOrDefault()?.NowMs ?? CoreNode.StartMs, CallMsMax = callMsMax,
            });
        }
        while (!processes[^1].Run());
        return processes;
    }

    private static string Send(IsolationCoordinator coordinator, int executor, IsolationEffect effect)
    {
        List<(int Executor, IsolationMessage Message)> messages = [];
        coordinator.Handle(executor, effect, messages);
        return string.Join(' ', messages.Select(sent => $"{sent.Executor}:{sent.Message.GetType().Name}"));
    }
}
