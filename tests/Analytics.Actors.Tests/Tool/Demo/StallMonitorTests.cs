using Analytics.Actors.Tool.Demo;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests how a demo distinguishes an idle cluster from a stalled one.</summary>
public sealed class StallMonitorTests
{
    private readonly FakeTimeProvider time = new();
    private readonly StallMonitor monitor;

    public StallMonitorTests() => monitor = new StallMonitor(time);

    [Fact]
    public void Slow_polls_of_an_idle_cluster_are_no_stall()
    {
        for (var poll = 0; poll <= 40; poll++) Poll(10, 7, "");
        monitor.IdlePolls.ShouldBe(40);

        Poll(10, 7, "1 running calls");
        monitor.IdlePolls.ShouldBe(0);
    }

    [Fact]
    public void Pending_work_may_take_any_time_while_it_progresses()
    {
        for (var poll = 0; poll < 40; poll++) Poll(50, poll / 2, "lag of 9 records");
        Poll(1, 20, "");
        monitor.IdlePolls.ShouldBe(0);
    }

    [Fact]
    public void A_stall_names_the_pending_work_even_if_some_polls_find_none()
    {
        Poll(0, 7, "");
        Poll(40, 7, "2 open batches");
        Poll(40, 7, "");
        Poll(20, 7, "2 open batches");
        Should.Throw<TimeoutException>(() => Poll(1, 7, "1 open batches")).Message.ShouldBe("no progress for 60 s: 1 open batches");
    }

    private void Poll(int afterSeconds, long progress, string pending)
    {
        time.Advance(TimeSpan.FromSeconds(afterSeconds));
        monitor.Observe(progress, pending);
    }
}
