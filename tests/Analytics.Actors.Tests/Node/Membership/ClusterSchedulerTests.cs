using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks that actions scheduled by Akka run in order, as often as requested, and never after cancellation.</summary>
public sealed class ClusterSchedulerTests : IDisposable
{
    private readonly ClusterScheduler timer = new(Config.Empty, NoLogger.Instance);
    private readonly EventLog<string> ran = new();

    private IActionScheduler Scheduler => ((IScheduler)timer).Advanced;

    [Fact]
    public async Task An_action_that_is_due_first_does_not_wait_for_actions_scheduled_earlier()
    {
        Scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => ran.Add("late"));
        Scheduler.ScheduleOnce(TimeSpan.FromMilliseconds(1), () => ran.Add("early"));
        (await ran.WaitUntil(all => all.Count == 1)).ShouldBe(["early"]);
    }

    [Fact]
    public async Task A_repeated_action_runs_until_it_is_cancelled_even_if_another_action_fails()
    {
        using var cancelable = new Cancelable(Scheduler);
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(5), () => throw new InvalidOperationException("it fails each time"));
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(5), () => ran.Add("again"), cancelable);
        await ran.WaitUntil(all => all.Count >= 5);
        cancelable.Cancel();
        Scheduler.ScheduleOnce(TimeSpan.FromMilliseconds(50), () => ran.Add("last"));
        (await ran.WaitUntil(all => all.Contains("last")))[^1].ShouldBe("last");
    }

    [Fact]
    public async Task Repeated_actions_resume_their_normal_interval_when_the_node_is_no_longer_alone()
    {
        timer.IsAlone = true;
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(1), () => ran.Add("tick"));
        await ran.WaitUntil(all => all.Count >= 1);
        timer.IsAlone = false;
        await ran.WaitUntil(all => all.Count >= 20);
    }

    [Fact]
    public void Cancelled_actions_are_released_long_before_they_are_due()
    {
        Scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => ran.Add("kept"));
        var cancelled = Enumerable.Range(0, 10_000).Select(_ =>
        {
            var cancelable = Scheduler.ScheduleOnceCancelable(TimeSpan.FromHours(1), () => ran.Add("cancelled"));
            cancelable.Cancel();
            return new WeakReference(cancelable);
        }).ToList();
        GC.Collect();
        cancelled.Count(reference => reference.IsAlive).ShouldBeLessThan(2_000);
        timer.Dispose();
        ran.All.ShouldBe(["kept"]);
    }

    [Fact]
    public void Disposal_runs_the_pending_actions_and_rejects_new_ones()
    {
        Scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => ran.Add("waited"));
        timer.Dispose();
        ran.All.ShouldBe(["waited"]);
        Should.Throw<SchedulerException>(() => Scheduler.ScheduleOnce(TimeSpan.Zero, () => ran.Add("too late")));
    }

    [Theory]
    [InlineData(1_000, 200, 1_000, 1_200)]
    [InlineData(1_090, 200, 1_091, 1_200)]
    [InlineData(1_110, 200, 1_111, 1_400)]
    [InlineData(1_000, 200, 9_150, 9_200)]
    public void A_repeated_action_runs_at_multiples_of_its_interval(long due, long interval, long now, long expected) =>
        ClusterScheduler.NextMs(due, interval, now).ShouldBe(expected);

    [Fact]
    public void The_polls_of_the_node_align_to_the_same_multiples_unless_they_use_another_clock()
    {
        var interval = TimeSpan.FromSeconds(2);
        var (before, until, after) = (Environment.TickCount64, (long)TimerAlignment.Until(interval, TimeProvider.System).TotalMilliseconds, Environment.TickCount64);
        until.ShouldBeInRange(1, 2_000);
        ((after + until) / 2_000 * 2_000).ShouldBeGreaterThanOrEqualTo(before + until);
        TimerAlignment.Until(interval, new FakeTimeProvider()).ShouldBe(interval);
    }

    public void Dispose() => timer.Dispose();
}
