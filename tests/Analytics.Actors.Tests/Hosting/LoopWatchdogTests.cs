using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Hosting;

/// <summary>Checks that the shard loop counts as hung after a number of consecutive checks that find no progress.</summary>
public class LoopWatchdogTests
{
    private readonly ManualTime time = new();

    [Fact]
    public async Task A_loop_is_hung_after_ten_seconds_without_progress_but_not_if_it_progresses_occasionally()
    {
        var (turns, looks) = (0L, 0);
        await using var watch = new LoopWatchdog(
            [() =>
            {
                Interlocked.Increment(ref looks);
                return Volatile.Read(ref turns);
            }], time);
        watch.Start();
        var seconds = 0;
        for (var look = 0; look < 40; look++)
        {
            await PassAsync(moves: true);
            watch.Hung.IsCompleted.ShouldBeFalse($"after {seconds} s");
        }

        for (var look = 0; look < 10 && !watch.Hung.IsCompleted; look++) await PassAsync(moves: false);
        await watch.Hung.WaitAsync(Waiting.Timeout);

        async Task PassAsync(bool moves)
        {
            var before = Volatile.Read(ref looks);
            using var timeout = new CancellationTokenSource(Waiting.Timeout);
            while (Volatile.Read(ref looks) == before && !watch.Hung.IsCompleted && !timeout.IsCancellationRequested)
            {
                // If the watchdog's thread is delayed, more than one second passes between its checks.
                if (moves && seconds++ % 9 == 0) Interlocked.Increment(ref turns);
                time.Advance(TimeSpan.FromSeconds(1));
                await Task.Yield();
            }
        }
    }

    [Fact]
    public async Task A_loop_that_has_ended_is_not_hung()
    {
        var ended = new TaskCompletionSource();
        await using var watch = new LoopWatchdog(
            [() =>
            {
                ended.TrySetResult();
                return null;
            }], time);
        watch.Start();
        await ended.Task;
        time.Advance(TimeSpan.FromSeconds(60));
        watch.Hung.IsCompleted.ShouldBeFalse();
    }
}
