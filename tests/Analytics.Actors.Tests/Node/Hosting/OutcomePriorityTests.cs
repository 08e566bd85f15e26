using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Node.Hosting;

public class OutcomePriorityTests
{
    private const int Few = 1_000, Many = 1_001;
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(1);

    private readonly OutcomePriority turns = new();

    [Fact]
    public void Records_wait_while_many_calls_are_pending_and_outcomes_keep_arriving()
    {
        turns.WaitFor(Long, 0).ShouldBeNull("nothing was read yet");
        AddPendingGradually(Few);
        turns.WaitFor(Long, 1).ShouldBeNull();
        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, Many, 0);
        turns.WaitFor(Long, 1).ShouldNotBeNull();
        turns.WaitFor(TimeSpan.Zero, 1).ShouldBe(TimeSpan.Zero, "what is due does not wait");
        turns.TurnEnded(isOutcomesOnly: true, isEmpty: false, Many, 100);
        turns.WaitFor(Long, 200).ShouldNotBeNull();
        turns.WaitFor(Long, 250).ShouldBeNull("records have a turn four times a second at least");
        turns.WaitFor(Long, -3_600_000).ShouldBeNull("also where the clock was set back");
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(8, true)]
    public void A_large_record_is_a_burst_although_each_executor_sees_only_its_share(int executors, bool isBurst)
    {
        var shared = new OutcomePriority(executors);
        shared.TurnEnded(isOutcomesOnly: false, isEmpty: false, 1_000 / 8, 0);
        shared.IsInBurst.ShouldBe(isBurst);
        shared.TurnEnded(isOutcomesOnly: true, isEmpty: false, 40, 1);
        shared.IsInBurst.ShouldBe(isBurst);
        shared.TurnEnded(isOutcomesOnly: true, isEmpty: false, 8, 2);
        shared.IsInBurst.ShouldBeFalse();
    }

    [Fact]
    public void Without_outcomes_records_continue_in_larger_batches()
    {
        AddPendingGradually(Many);
        var usual = turns.DataBytes;
        turns.TurnEnded(isOutcomesOnly: true, isEmpty: true, Many, 25);
        turns.WaitFor(Long, 26).ShouldBeNull();
        turns.DataBytes.ShouldBeGreaterThan(usual);
        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, Many, 30);
        turns.DataBytes.ShouldBe(usual);
    }

    [Theory]
    [InlineData(false, 10, 5)]
    [InlineData(true, 800, 5)]
    [InlineData(false, 700, 25)]
    [InlineData(false, 700, -3_600_000)]
    public void A_burst_of_calls_has_priority_until_it_completes_and_only_while_outcomes_arrive_quickly(bool isEmpty, int pending, long nowMs)
    {
        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, Few, 0);
        turns.TurnEnded(isOutcomesOnly: true, isEmpty: false, 800, 2);
        turns.IsInBurst.ShouldBeTrue();
        turns.WaitFor(TimeSpan.Zero, 2).ShouldNotBeNull().ShouldBeGreaterThan(TimeSpan.Zero);
        turns.TurnEnded(isOutcomesOnly: true, isEmpty, pending, nowMs);
        turns.IsInBurst.ShouldBeFalse();
        turns.WaitFor(Long, nowMs).ShouldBeNull();
    }

    [Fact]
    public void A_burst_resumes_once_when_its_first_outcomes_arrive_late()
    {
        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, Few, 0);
        turns.TurnEnded(isOutcomesOnly: true, isEmpty: true, Few, 2);
        turns.IsInBurst.ShouldBeFalse();

        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, 950, 60);
        turns.TurnEnded(isOutcomesOnly: true, isEmpty: false, 500, 61);
        turns.IsInBurst.ShouldBeTrue();

        turns.TurnEnded(isOutcomesOnly: true, isEmpty: true, 500, 63);
        turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, 400, 70);
        turns.IsInBurst.ShouldBeFalse();
    }

    private void AddPendingGradually(int calls)
    {
        for (var pending = 1; pending <= calls; pending++) turns.TurnEnded(isOutcomesOnly: false, isEmpty: false, pending, 0);
        turns.IsInBurst.ShouldBeFalse();
    }
}
