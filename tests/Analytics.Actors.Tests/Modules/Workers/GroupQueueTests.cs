using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>The cost and the accuracy of the search for failing stations, with a simulated executor.</summary>
public sealed class GroupQueueTests
{
    private static readonly ModuleConfiguration Module = ModuleFolder.Pipeline(""" "vectorized": true, "callTimeout": "1s" """).Modules["m"];

    private readonly GroupQueue queue = new();
    private readonly Dictionary<long, CallReport> reports = [];
    private int timeouts;

    [Fact]
    public void Only_the_stations_that_hang_time_out_and_every_wanted_call_is_reported_once()
    {
        for (var seed = 0; seed < 80; seed++)
        {
            var random = new Random(seed);
            var count = random.Next(1, 1_500);
            var bad = Enumerable.Range(0, random.Next(5)).Select(_ => (long)random.Next(count)).ToHashSet();
            var (dropAt, step) = (random.Next(40), 0);
            Predicate<ModuleCall> unwanted = call => call.Id.Trigger % 3 == seed % 4;
            Add(count);
            Drain(group =>
            {
                if (step++ == dropAt)
                {
                    queue.Drop(unwanted);
                    foreach (var call in group) call.Drop(unwanted);
                }

                return group.Exists(call => bad.Contains(call.Call.Id.Trigger)) ? 5_000 : 1;
            });
            foreach (var trigger in Enumerable.Range(0, count).Where(trigger => step <= dropAt || trigger % 3 != seed % 4))
                reports[trigger].Outcome!.Value.Kind.ShouldBe(bad.Contains(trigger) ? CallOutcomeKind.Timeout : CallOutcomeKind.Nothing, $"seed {seed}");
            timeouts.ShouldBeLessThanOrEqualTo(5 * bad.Count);
            queue.Waiting.ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_module_that_is_too_slow_for_a_full_group_gets_smaller_groups()
    {
        for (var round = 0; round < 3; round++)
        {
            Add(1_000);
            Drain(group => 10 + (3 * group.Count));
            reports.Values.Count(report => report.Outcome!.Value.Kind == CallOutcomeKind.Nothing).ShouldBe(1_000);
            timeouts.ShouldBe(round == 0 ? 1 : 0);
        }
    }

    [Fact]
    public void A_module_that_starts_to_hang_during_a_search_costs_a_bounded_number_of_timeouts()
    {
        var calls = 0;
        Add(1_000);
        Drain(_ => ++calls == 2 ? 1 : 5_000);
        reports.Count.ShouldBe(1_000);
        timeouts.ShouldBeLessThan(50);
    }

    [Fact]
    public void The_durations_of_a_group_add_up_to_its_running_time()
    {
        Add(100);
        Drain(_ => 500);
        reports.Values.ShouldAllBe(report => report.Took == TimeSpan.FromMilliseconds(5) && report.Outcome!.Value.DurationUs == 5_000);
    }

    private void Add(int count)
    {
        reports.Clear();
        timeouts = 0;
        for (var trigger = 0; trigger < count; trigger++)
        {
            queue.Add(new ModuleCall(new CallId(default, default, trigger, 1), Module, WorkerGroupTests.Input($"S{trigger}")), (call, report) =>
            {
                if (report.Outcome is not null) reports.Add(call.Id.Trigger, report);
            });
        }
    }

    private void Drain(Func<List<ScheduledCall>, int> durationMs)
    {
        while (queue.ReadyGroups > 0)
        {
            if (queue.Take() is not { } group) continue;
            var ran = TimeSpan.FromMilliseconds(durationMs(group.Calls));
            if (ran.TotalMilliseconds < Module.CallTimeoutMs)
            {
                group.Complete([.. group.Calls.Select(_ => CallOutcome.Of(ModuleResult.Nothing))], ran);
                continue;
            }

            timeouts++;
            var call = new ScheduledCall(group.Calls[0].Call, group.OnFailure, group);
            call.ReportTimeout(ran);
            call.End(default, ran);
        }
    }
}
