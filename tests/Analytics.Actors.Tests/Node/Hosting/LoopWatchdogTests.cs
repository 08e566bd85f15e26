using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>Checks that a shard loop counts as hung only if it has been blocked or has used CPU time without progress.</summary>
public class LoopWatchdogTests
{
    private const int Checks = 300;

    private readonly FakeTimeProvider time = new();
    private readonly List<string> warnings = [];

    [Fact]
    public async Task A_blocked_loop_is_hung_after_ten_checks() => (await WatchAsync(_ => new LoopSample(7))).ShouldBe(10);

    [Fact]
    public async Task A_loop_that_progresses_occasionally_is_not_hung() => (await WatchAsync(check => new LoopSample(check / 10))).ShouldBeNull();

    [Fact]
    public async Task A_loop_that_has_ended_is_not_hung() => (await WatchAsync(check => check < 9 ? new LoopSample(7) : null)).ShouldBeNull();

    [Theory]
    [InlineData(1_000, 10, 0)]
    [InlineData(800, 13, 0)]
    [InlineData(50, 200, 1)]
    public async Task An_endless_loop_is_hung_after_ten_seconds_of_CPU_time(int cpuMsPerCheck, int expectedChecks, int expectedWarnings)
    {
        (await WatchAsync(check => new LoopSample(7, TimeSpan.FromMilliseconds(check * cpuMsPerCheck), IsRunnable: true))).ShouldBe(expectedChecks);
        warnings.Count.ShouldBe(expectedWarnings);
    }

    [Fact]
    public async Task A_loop_that_waits_for_a_CPU_is_not_hung_and_a_warning_names_the_cause()
    {
        (await WatchAsync(check => new LoopSample(check / 100, TimeSpan.FromMilliseconds(check * 40), IsRunnable: true))).ShouldBeNull();
        warnings.Count.ShouldBe(3);
        warnings[0].ShouldStartWith("The process lacks CPU time. In the last 10 s, the shard loop ran for only 0.4 s");
    }

    [Fact]
    public async Task The_meter_reports_whether_its_thread_is_runnable_and_its_CPU_time()
    {
        if (!OperatingSystem.IsLinux()) return;
        var meter = new LoopMeter();
        using var spinning = new CancellationTokenSource();
        using var blocking = new ManualResetEventSlim();
        var thread = new Thread(() =>
        {
            meter.Attach();
            meter.Step();
            while (!spinning.IsCancellationRequested) Thread.SpinWait(100);
            blocking.Wait();
        }) { IsBackground = true, Name = "a) b" };
        thread.Start();
        try
        {
            await UntilAsync("the thread runs", sample => sample is { Steps: 1, IsRunnable: true } && sample.CpuTime > TimeSpan.Zero);
            await spinning.CancelAsync();
            await UntilAsync("the thread is blocked", sample => !sample.IsRunnable && sample.CpuTime > TimeSpan.Zero);
        }
        finally
        {
            await spinning.CancelAsync();
            blocking.Set();
            thread.Join();
        }

        meter.Observe().Steps.ShouldBe(1);

        Task UntilAsync(string what, Func<LoopSample, bool> condition) =>
            Waiting.UntilAsync(() => Task.FromResult(condition(meter.Observe())), () => Task.FromResult(what));
    }

    // Returns the number of the check that has found the loop hung, or null. The first check has the number 0. A second loop always progresses.
    private async Task<int?> WatchAsync(Func<int, LoopSample?> sampleAt)
    {
        var check = -1;
        await using var watchdog = new LoopWatchdog(
            [() => sampleAt(Math.Min(Interlocked.Increment(ref check), Checks)), () => new LoopSample(check)], warnings.Add, time);
        watchdog.Start();
        using var timeout = new CancellationTokenSource(Waiting.Timeout);
        while (Volatile.Read(ref check) < Checks && !watchdog.Hung.IsCompleted)
        {
            timeout.Token.ThrowIfCancellationRequested();
            time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        return watchdog.Hung.IsCompleted ? check : null;
    }
}
