using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Suspensions;

namespace Analytics.Actors.Tests.Engine.Suspensions;

public sealed class CodeStatusTests
{
    private static readonly CallOutcome Success = CallOutcome.Of(ModuleResult.NoResult("none"));

    private readonly SupervisorBench bench = new();

    private CodeStatus Status => bench.Supervisor["m"].Status;

    [Fact]
    public void The_calls_of_a_suspension_count_as_repeated_and_keep_the_module_busy()
    {
        foreach (var station in (string[])["A", "B", "C"]) bench.End(bench.Begin(station), CoreNode.TimedOut);
        (Status.WasCalled, Status.HasWorked, Status.RepeatedCalls, bench.Supervisor["m"].IsBusyWith(0)).ShouldBe((true, false, 3, true));
        (bench.Offer, bench.ProbeOutcome) = (_ => bench.NewCall("A"), Success);
        bench.Advance(3_000);
        (Status.HasWorked, Status.FailedCalls, bench.Supervisor["m"].IsBusyWith(long.MaxValue)).ShouldBe((true, 0, false));
    }

    [Fact]
    public void New_code_starts_without_the_calls_of_the_previous_code()
    {
        bench.End(bench.Begin("A", isRepeat: true), CoreNode.Error("bad"));
        bench.End(bench.Begin("B"), Success);
        (Status.Successes, Status.Failures).ShouldBe((1, 1));
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        Status.ShouldBe(new CodeStatus(null, 0, 0, RepeatedCalls: 0, FailedCalls: 1));
    }
}
