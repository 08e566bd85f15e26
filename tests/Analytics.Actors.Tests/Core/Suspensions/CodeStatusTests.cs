using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Suspensions;

namespace Analytics.Actors.Tests.Core.Suspensions;

public sealed class CodeVerdictTests
{
    private static readonly CallOutcome Success = CallOutcome.Of(ModuleResult.NoResult("none"));

    private readonly SupervisorBench bench = new();

    private CodeStatus Status => bench.Supervisor["m"].Status;

    [Fact]
    public void A_suspension_for_timeouts_blames_the_code_until_a_call_succeeds()
    {
        foreach (var station in (string[])["A", "B", "C"]) bench.End(bench.Begin(station), CoreNode.TimedOut);
        Status.ShouldBe(new CodeStatus(true, 0, 0, CoreNode.TimedOut.Reason, RepeatedCalls: 3, FailedCalls: 0));
        (bench.Offer, bench.ProbeOutcome) = (_ => bench.NewCall("A"), Success);
        bench.Advance(3_000);
        Status.ShouldBe(new CodeStatus(true, 1, 0, null, 3, 0));
    }

    [Fact]
    public void Errors_for_the_first_stations_of_a_record_blame_no_code()
    {
        bench.Fail("A", "B", "C");
        (bench.Offer, bench.ProbeOutcome) = (_ => bench.NewCall("A"), CoreNode.Error("bad"));
        bench.Advance(2_000);
        (bench.IsSuspended, Status.Error).ShouldBe((true, null));
    }

    [Fact]
    public void Code_that_replaces_suspended_code_is_blamed_after_two_failed_probes()
    {
        bench.Fail("A", "B", "C");
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        (bench.Offer, bench.ProbeOutcome) = (_ => bench.NewCall("A"), CoreNode.Error("still down"));
        while (bench.Started.Count < 2)
        {
            Status.Error.ShouldBeNull();
            bench.Advance(10);
        }

        Status.Error.ShouldBe("still down");
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "down")]
    public void A_slow_control_call_decides_whether_the_code_is_blamed(bool succeeds, string? failure)
    {
        bench.End(bench.Begin("Good"), Success);
        bench.Fail("A", "B", "C");
        bench.Advance(2_000);
        (bench.IsSuspended, Status.Error).ShouldBe((false, null));
        bench.End(bench.Started[0].Call, succeeds ? Success : CoreNode.Error("down"));
        (bench.Offer, bench.ProbeOutcome) = (_ => bench.NewCall("A"), CoreNode.Error("down"));
        bench.Advance(4_000);
        (Status.Error, Status.FailedCalls).ShouldBe((failure, 0));
    }

    [Fact]
    public void One_bad_station_counts_as_a_failed_call_and_blames_no_code()
    {
        bench.Fail("A");
        bench.End(bench.Begin("B"), Success);
        Status.ShouldBe(new CodeStatus(true, 1, 1, null, RepeatedCalls: 0, FailedCalls: 1));
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        Status.ShouldBe(new CodeStatus(false, 0, 0, null, RepeatedCalls: 0, FailedCalls: 1));
    }
}
