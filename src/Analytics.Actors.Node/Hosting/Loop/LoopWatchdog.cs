using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// Checks every second that each shard loop makes progress. A hung loop keeps its shards while the rest of the node looks healthy to the cluster. The
/// watchdog counts checks instead of elapsed time, so a process that resumes after a freeze does not consider its loop hung.
/// </summary>
/// <param name="loops">Each function returns a loop's increasing progress counter, or null if the loop has ended.</param>
internal sealed class LoopWatchdog(IReadOnlyList<Func<long?>> loops, TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long the loop may stall before it is considered hung.</summary>
    public static readonly TimeSpan HangTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource<int> hung = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task running = Task.CompletedTask;

    /// <summary>Completes only if a loop hangs. The result is the index of that loop.</summary>
    public Task<int> Hung => hung.Task;

    public void Start() => running = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task RunAsync()
    {
        var (seen, stalledChecks) = (new long?[loops.Count], new int[loops.Count]);
        while (!stopping.IsCancellationRequested)
        {
            for (var loop = 0; loop < loops.Count; loop++)
            {
                var turns = loops[loop]();
                stalledChecks[loop] = turns is not null && turns == seen[loop] ? stalledChecks[loop] + 1 : 0;
                seen[loop] = turns;
                if (stalledChecks[loop] * Interval < HangTimeout) continue;
                hung.TrySetResult(loop);
                return;
            }

            if (Array.TrueForAll(seen, turns => turns is null)) return;
            await Task.WhenAny(Task.Delay(TimerAlignment.Until(Interval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }
}
