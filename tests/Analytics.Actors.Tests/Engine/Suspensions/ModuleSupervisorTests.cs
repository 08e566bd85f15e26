using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Suspensions;
using static Analytics.Actors.Tests.Engine.CoreNode;

namespace Analytics.Actors.Tests.Engine.Suspensions;

public class ModuleSupervisorTests
{
    private readonly SupervisorBench bench = new();

    [Fact]
    public void Three_stations_suspend_the_module_and_keep_their_calls()
    {
        bench.Fail("a", "b");
        bench.Outcomes.ShouldBeEmpty();
        bench.Fail("c");
        bench.Supervisor["m"].Admit(bench.NewCall("d")).ShouldBeFalse();
        bench.Outcomes.ShouldBe(["a Deferred", "b Deferred", "c Deferred", "d Deferred"]);
        bench.Supervisor.Outages(bench.NowMs).ShouldHaveSingleItem().ShouldBe(new ModuleOutage("m", true, 0, "down", 0, 0));
    }

    [Fact]
    public void A_failure_is_final_only_after_a_later_success()
    {
        var slow = bench.Begin("slow");
        bench.FailAgain("a");
        bench.Advance(60_000);
        bench.Outcomes.ShouldBeEmpty();
        bench.End(slow, Result("{}"));
        bench.Outcomes.ShouldBe(["a Error", "slow Result"]);

        // No other call comes, so the successful one is repeated.
        bench.FailAgain("b");
        bench.Advance(3_100);
        bench.Outcomes.Count.ShouldBe(2);
        bench.End(bench.Started.ShouldHaveSingleItem().Call, Result("{}"));
        bench.Outcomes[^1].ShouldBe("b Error");
    }

    [Fact]
    public void One_failed_station_suspends_a_module_whose_successful_call_fails_too()
    {
        bench.End(bench.Begin("other"), Result("{}"));
        bench.Advance(10_000);
        bench.Fail("a");
        bench.ProbeOutcome = Error("down");
        bench.Advance(3_100);
        bench.IsSuspended.ShouldBeTrue();
        bench.Outcomes.ShouldBe(["other Result", "a Deferred"]);
    }

    [Fact]
    public void Stations_whose_previous_call_failed_suspend_nothing_but_make_the_module_failing()
    {
        foreach (var station in (string[])["a", "b", "c", "d"]) bench.End(bench.Begin(station, hasWorked: false), Error("broken"));
        bench.Outcomes.ShouldBe(["a Error", "b Error", "c Error", "d Error"]);
        bench.Supervisor.Outages(bench.NowMs).ShouldHaveSingleItem().ShouldBe(new ModuleOutage("m", false, 0, "broken", 0, 4));
        bench.End(bench.Begin("a"), Nothing);
        bench.Supervisor.Outages(bench.NowMs).ShouldBeEmpty();
    }

    [Fact]
    public void A_failure_waits_for_about_a_minute_while_a_dependency_holds_back_other_stations()
    {
        bench.Fail("a");
        for (var report = 0; report < 32; report++)
        {
            if (report == 30) bench.Outcomes.ShouldBeEmpty();
            bench.Supervisor.Handle(new ReportFailingDependency("m"), bench.NowMs);
            bench.Advance(2_000);
        }

        bench.Outcomes.ShouldBe(["a Deferred"]);
    }

    [Fact]
    public void The_failures_on_other_nodes_count()
    {
        bench.Fail("a");
        bench.Supervisor.Handle(new ReportEvidence(new FailureEvidence { Node = "here", Module = "m", Stations = 2 }), bench.NowMs);
        bench.IsSuspended.ShouldBeFalse("the node's own evidence has returned");
        bench.Supervisor.Handle(new ReportEvidence(new FailureEvidence { Node = "other", Module = "m", Stations = 2 }), bench.NowMs);
        bench.IsSuspended.ShouldBeTrue();
        bench.Advance(41_000);
        bench.Events[^1].ShouldBeOfType<SuspensionEnded>().Cause.ShouldBe(SuspensionEnd.NoEvidence);
    }

    [Fact]
    public void Probes_alternate_and_their_intervals_grow_to_ten_seconds()
    {
        bench.Offer = kind => bench.NewCall($"{kind}");
        bench.ProbeOutcome = Error("down");
        bench.Fail("a", "b", "c");
        bench.Advance(36_000);
        bench.Started.Select(probe => $"{probe.AtMs / 1_000} {probe.Call.Input.Station}")
            .ShouldBe(["1 Oldest", "3 Newest", "7 Oldest", "15 Newest", "25 Oldest", "35 Newest"]);
        bench.Renewals.ShouldBe(6);

        bench.ProbeOutcome = Result("{}");
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        bench.Advance(50);
        bench.IsSuspended.ShouldBeFalse();
    }

    [Fact]
    public void The_oldest_call_does_not_run_again_after_it_has_succeeded_as_a_probe()
    {
        var oldest = bench.NewCall("a");
        (bench.Offer, bench.ProbeOutcome) = (_ => oldest, Result("{}"));
        bench.Fail("a", "b", "c");
        bench.Advance(1_100);
        bench.Supervisor["m"].Admit(oldest with { }).ShouldBeFalse();
        bench.Outcomes[^1].ShouldBe("a Result");
    }

    [Fact]
    public void The_result_of_a_probe_is_not_reused_for_another_private_state()
    {
        bench.Fail("a", "b", "c");
        var held = bench.NewCall("a");
        var input = new ModuleInput("a", held.Input.TimeMs, [], held.Input.Quality) { State = """{"n":1}"""u8.ToArray() };
        (bench.Offer, bench.ProbeOutcome) = (_ => held with { Input = input }, Result("{}"));
        bench.Advance(3_000);
        (bench.Supervisor["m"].Admit(held with { Input = input }), bench.Supervisor["m"].Admit(held)).ShouldBe((false, true));
    }

    [Fact]
    public void A_control_call_that_never_starts_suspends_the_module()
    {
        bench.End(bench.Begin("good"), Result("{}"));
        bench.Fail("a", "b", "c");
        bench.Advance(61_000);
        bench.IsSuspended.ShouldBeTrue();
    }

    [Fact]
    public void An_inconclusive_success_has_a_result_and_makes_no_failure_final()
    {
        bench.Fail("a", "b");
        bench.End(bench.Begin("apart"), Result("{}") with { IsInconclusive = true });
        bench.Fail("c");
        bench.Outcomes.ShouldBe(["apart Result", "a Deferred", "b Deferred", "c Deferred"]);
    }

    [Fact]
    public void An_inconclusive_success_is_repeated_as_a_probe_until_it_ends_a_suspension_that_holds_only_harmful_inputs()
    {
        bench.Offer = _ => bench.NewCall("a");
        bench.End(bench.Begin("apart"), Result("{}") with { IsInconclusive = true });
        bench.Fail("a", "b", "c");
        bench.ProbeOutcome = Error("the shared instance is broken, and a is harmful");
        bench.Advance(12_000);
        bench.Started.Select(probe => probe.Call.Input.Station).ShouldBe(["apart", "a", "a"]);

        bench.ProbeOutcome = Result("{}");
        bench.Advance(10_000);

        bench.Started[^1].Call.Input.Station.ShouldBe("apart");
        bench.IsSuspended.ShouldBeFalse();
    }

    [Fact]
    public void An_inconclusive_control_call_is_repeated()
    {
        bench.End(bench.Begin("good"), Result("{}"));
        bench.Fail("a", "b", "c");
        bench.Supervisor["m"].Admit(bench.NewCall("good")).ShouldBeFalse();
        bench.End(bench.Started[0].Call, Result("{}") with { IsInconclusive = true });
        bench.Outcomes.ShouldBe(["good Result"]);
        bench.Started.Select(started => started.Call.IsProbe).ShouldBe([true, true], "the calls of a station must not overlap");
        bench.End(bench.Started[1].Call, Error("down"));
        bench.IsSuspended.ShouldBeTrue();
    }

    [Fact]
    public void A_later_probe_of_an_inconclusive_call_needs_only_one_request_to_a_throttled_service()
    {
        var oldest = bench.NewCall("a");
        bench.Offer = kind => kind == ProbeKind.Oldest ? oldest : bench.NewCall("newest");
        bench.Fail("a", "b", "c");
        bench.Advance(1_100);
        bench.End(bench.Started[0].Call, Result("{}") with { IsInconclusive = true });
        bench.ProbeOutcome = Error("too many requests");
        bench.End(bench.Started[1].Call, Error("too many requests"));
        bench.Advance(7_000);
        bench.Started.Skip(2).Select(probe => (probe.Call.Input.Station, probe.Call.IsHarmless)).ShouldBe([("newest", false), ("a", true)]);
    }

    [Fact]
    public void An_inconclusive_probe_ends_no_suspension_and_is_repeated_at_once()
    {
        bench.Offer = kind => bench.NewCall($"{kind}");
        bench.ProbeOutcome = Result("{}") with { IsInconclusive = true };
        bench.Fail("a", "b", "c");
        bench.Advance(1_100);
        bench.IsSuspended.ShouldBeTrue();
        bench.Started.Select(probe => (probe.Call.Input.Station, probe.Call.IsHarmless)).ShouldBe([("Oldest", false), ("Oldest", true)]);
        bench.End(bench.Started[1].Call, Result("{}"));
        bench.IsSuspended.ShouldBeFalse();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repeated_call_of_the_same_record_tells_bad_stations_from_an_outage(bool succeedsAgain)
    {
        bench.End(bench.Begin("good"), Result("{}"));
        bench.Fail("a", "b", "c");
        var control = bench.Started.ShouldHaveSingleItem().Call;
        control.Input.Station.ShouldBe("good");
        bench.Supervisor["m"].Admit(bench.NewCall("good")).ShouldBeFalse("the calls of a station must not overlap");
        bench.End(control, succeedsAgain ? Result("{}") : Error("down"));
        bench.IsSuspended.ShouldBe(!succeedsAgain);
        bench.Outcomes.Skip(1).ShouldAllBe(outcome => outcome.EndsWith(succeedsAgain ? "Error" : "Deferred", StringComparison.Ordinal));
        (bench.Outcomes.Count, bench.Started.Count).ShouldBe((4, 2));
    }

    [Fact]
    public void A_success_for_an_older_record_does_not_prove_that_the_module_can_process_the_new_ones()
    {
        bench.End(bench.Begin("good", recordMs: 99), Result("{}"));
        bench.Fail("a", "b", "c");
        (bench.IsSuspended, bench.Started.Count).ShouldBe((true, 0));
    }

    [Fact]
    public void Successes_for_older_records_neither_end_newer_calls_nor_hide_their_outage()
    {
        foreach (var station in (string[])["a", "b", "c"])
        {
            bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
            bench.Fail(station);
            bench.Advance(1_000);
            bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
        }

        bench.IsSuspended.ShouldBeFalse();
        bench.Advance(3_100);
        bench.Outcomes.Skip(6).ShouldBe(["a Deferred", "b Deferred", "c Deferred"]);
    }

    [Fact]
    public void A_success_for_an_older_record_does_not_hide_failures_from_other_nodes()
    {
        bench.FailAgain("a", "b");
        bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
        bench.Advance(500);
        var (_, evidence) = bench.Messages.OfType<EvidenceCounted>().ShouldHaveSingleItem();
        evidence.Stations.ShouldBe(2);
    }

    [Fact]
    public void A_first_attempt_that_fails_beside_premature_repetitions_runs_once_more()
    {
        bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
        bench.End(bench.Begin("a", isRepeat: true), Error("down"));
        bench.Fail("b");
        bench.Advance(500);
        bench.End(bench.Begin("slow"), Result("{}"));
        bench.Outcomes.ShouldContain("b Deferred");
    }

    [Fact]
    public void A_call_that_was_repeated_before_the_end_of_an_outage_runs_once_more()
    {
        bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
        foreach (var expected in (string[])["a Deferred", "a Error"])
        {
            bench.End(bench.Begin("a", isRepeat: true), Error("down"));
            bench.Advance(500);
            bench.End(bench.Begin("slow"), Result("{}"));
            bench.Outcomes[^2].ShouldBe(expected);
        }
    }

    [Fact]
    public void A_bad_station_that_is_ahead_of_all_others_waits_for_a_minute_at_most()
    {
        bench.FailAgain("a");
        while (!bench.Outcomes.Contains("a Error") && bench.NowMs < 100_000)
        {
            bench.Advance(1_000);
            bench.End(bench.Begin("slow", recordMs: 50), Result("{}"));
        }

        bench.NowMs.ShouldBe(60_000);
    }

    [Fact]
    public void A_broken_fix_after_a_skip_is_suspended_and_blamed()
    {
        void FailAgain()
        {
            foreach (var station in (string[])["a", "b", "c"]) bench.End(bench.Begin(station, hasWorked: false), Error("broken"));
        }

        bench.Fail("a", "b", "c");
        bench.Supervisor["m"].Skip(bench.NowMs);
        FailAgain();
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        FailAgain();
        bench.IsSuspended.ShouldBeTrue();
        bench.Outcomes.Skip(3).ShouldBe(["a Error", "b Error", "c Error", "a Deferred", "b Deferred", "c Deferred"]);
    }

    [Fact]
    public void One_station_that_worked_suspends_a_module_but_a_known_bad_station_does_not()
    {
        for (var call = 0; call < 5; call++) bench.End(bench.Begin("bad", hasWorked: false), Error("bad"));
        bench.Advance(7_000);
        bench.IsSuspended.ShouldBeFalse();
        bench.Fail("a");
        bench.Advance(7_000);
        bench.IsSuspended.ShouldBeTrue();
    }

    [Fact]
    public void Only_paused_reading_counts_towards_maxPause()
    {
        var limited = new SupervisorBench("\"retries\": 0, \"maxPause\": \"5s\"");
        limited.Fail("a", "b", "c");
        limited.Advance(600_000);
        limited.IsPaused = true;
        limited.Advance(4_000);
        limited.IsSuspended.ShouldBeTrue();
        limited.Advance(2_100);
        limited.Events[^1].ShouldBeOfType<SuspensionEnded>().Cause.ShouldBe(SuspensionEnd.MaxPause);

        foreach (var recordMs in (long[])[300, 200, 400, 250]) limited.End(limited.Begin($"S{recordMs}", recordMs), Error("down"));
        limited.Supervisor.Outages(limited.NowMs).ShouldHaveSingleItem().FailedCalls.ShouldBe(4);
        limited.End(limited.Begin("a"), Result("{}"));
        limited.End(limited.Begin("a", 500), Error("down") with { IsUnloadable = true });
        limited.IsSuspended.ShouldBeTrue("the success has ended the period in which calls fail");
    }

    [Fact]
    public void With_maxPause_0_calls_fail_at_once()
    {
        var never = new SupervisorBench("\"retries\": 0, \"maxPause\": 0");
        never.Fail("a", "b", "c");
        never.End(never.Begin("d"), Error("no code") with { IsUnloadable = true });
        never.Outcomes.ShouldBe(["a Error", "b Error", "c Error", "d Error"]);
        never.Supervisor.Outages(never.NowMs).ShouldHaveSingleItem().IsSuspended.ShouldBeFalse();
    }

    [Fact]
    public void Unloadable_code_that_has_never_worked_waits_only_until_reading_pauses()
    {
        bench.HasWorked = false;
        bench.End(bench.Begin("a", hasWorked: false), Error("no code") with { IsUnloadable = true });
        bench.Advance(100_000);
        bench.IsSuspended.ShouldBeTrue();
        bench.IsPaused = true;
        bench.Advance(2_100);
        bench.Events[^1].ShouldBeOfType<SuspensionEnded>().Cause.ShouldBe(SuspensionEnd.NeverWorked);
    }

    [Fact]
    public void A_call_of_replaced_code_is_repeated_if_it_fails_and_blocks_nothing()
    {
        var (fails, hangs, succeeds) = (bench.Begin("fails"), bench.Begin("hangs"), bench.Begin("succeeds"));
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        bench.End(fails, Error("old"));
        bench.End(hangs, TimedOut, releases: false);
        bench.End(succeeds, Result("{}"));
        bench.Outcomes.ShouldBe(["fails Deferred", "hangs Deferred", "succeeds Result"]);
        bench.Messages.OfType<CallReturned>().ShouldAllBe(returned => returned.Releases);
    }

    [Fact]
    public void A_rollback_does_not_wait_for_the_calls_of_code_that_has_never_succeeded()
    {
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        var hangs = bench.Begin("hangs");
        bench.Messages.ShouldHaveSingleItem().ShouldBe(new CallDoubted(hangs.Id, HasEnded: false));
        bench.Supervisor["m"].CodeReplaced(bench.NowMs);
        bench.End(hangs, TimedOut, releases: false);
        bench.Outcomes.ShouldBe(["hangs Deferred"]);
        bench.Canceled.ShouldBe([hangs]);
    }

    [Fact]
    public void A_suspended_node_renews_its_evidence_also_if_it_has_withheld_no_failure()
    {
        var retrying = new SupervisorBench("\"retries\": 2");
        retrying.Fail("a");
        retrying.Advance(150);
        retrying.Supervisor.Handle(new ReportEvidence(new FailureEvidence { Node = "other", Module = "m", Stations = 2 }), retrying.NowMs);
        retrying.Advance(9_000);
        retrying.Messages.OfType<EvidenceCounted>().Count().ShouldBe(5);
    }

    [Fact]
    public void The_newest_input_refutes_a_bad_record_whose_timestamp_is_ahead()
    {
        void FailBadRecord(bool isRepeat)
        {
            foreach (var station in (string[])["a", "b", "c"]) bench.End(bench.Begin(station, recordMs: 600_000, isRepeat: isRepeat), Error("bad"));
        }

        (bench.Offer, bench.ProbeOutcome) = (kind => kind == ProbeKind.Newest ? bench.NewCall("d", 1_000) : null, Result("{}"));
        FailBadRecord(isRepeat: false);
        bench.Advance(3_000);
        FailBadRecord(isRepeat: true);
        bench.End(bench.Started[^1].Call, Result("{}"));
        bench.Outcomes.TakeLast(3).ShouldBe(["a Error", "b Error", "c Error"]);
    }

    [Fact]
    public void The_suspension_of_a_removed_module_ends_for_good()
    {
        bench.Fail("a", "b", "c");
        bench.HasShard = false;
        bench.Advance(120_000);
        (bench.IsSuspended, bench.Events.Count).ShouldBe((false, 2));
    }

    [Fact]
    public void Bad_stations_between_rare_records_do_not_make_the_module_failing()
    {
        bench.End(bench.Begin("good"), Result("{}"));
        foreach (var station in (string[])["a", "b", "c"]) bench.End(bench.Begin(station, hasWorked: false), Error("bad"));
        bench.Advance(120_000);
        for (var call = 0; call < 5; call++) bench.End(bench.Begin("a", hasWorked: false), Error("bad"));
        bench.Supervisor.Outages(bench.NowMs, hasAllStations: true).ShouldBeEmpty();
    }
}
