using System.Globalization;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// Checks every second that each shard loop makes progress. A hung loop keeps its shards while the rest of the node looks healthy to the cluster.
/// </summary>
/// <remarks>
/// A loop hangs if it has been blocked or has used CPU time for <see cref="HangTimeout"/> without progress. The time in which it waits for a CPU does
/// not count. Blocked time is counted in checks, so a process that resumes after a freeze does not consider its loop hung.
/// </remarks>
/// <param name="loops">Each function samples a loop, or returns null if the loop has ended.</param>
internal sealed class LoopWatchdog(IReadOnlyList<Func<LoopSample?>> loops, Action<string> warn, TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long the loop may stall before it is considered hung.</summary>
    public static readonly TimeSpan HangTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource<(int Loop, long Steps)> hung = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task running = Task.CompletedTask;

    /// <summary>Completes only if a loop hangs. The result is the index of that loop and its progress counter.</summary>
    public Task<(int Loop, long Steps)> Hung => hung.Task;

    public void Start() => running = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task RunAsync()
    {
        var stalls = new Stall?[loops.Count];
        while (!stopping.IsCancellationRequested)
        {
            for (var loop = 0; loop < loops.Count; loop++)
            {
                stalls[loop] = loops[loop]() is { } sample ? stalls[loop]?.Extend(sample) ?? new Stall(sample) : null;
                if (stalls[loop] is not { } stall) continue;
                if (stall.OwnTime >= HangTimeout)
                {
                    hung.TrySetResult((loop, stall.Last.Steps));
                    return;
                }

                if (stall.Checks * Interval == HangTimeout && stall.OwnTime < HangTimeout / 2) warn(DescribeStarvation(stall));
            }

            if (Array.TrueForAll(stalls, stall => stall is null)) return;
            await Task.WhenAny(Task.Delay(TimerAlignment.Until(Interval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }

    private static string DescribeStarvation(Stall stall) =>
        string.Create(CultureInfo.InvariantCulture, $"The process lacks CPU time. In the last {HangTimeout.TotalSeconds:0} s, the shard loop ran for only ")
        + string.Create(CultureInfo.InvariantCulture, $"{stall.OwnTime.TotalSeconds:0.0} s and made no progress. The node keeps running. ")
        + "Reduce the load of this machine, or raise the CPU limit of the node.";

    /// <summary>The consecutive checks that have found no progress.</summary>
    /// <param name="OwnTime">The part of the stall in which the loop was blocked or used CPU time.</param>
    private sealed record Stall(LoopSample Last, int Checks = 0, TimeSpan OwnTime = default)
    {
        /// <summary>Returns null if the loop has made progress.</summary>
        public Stall? Extend(LoopSample sample)
        {
            if (sample.Steps != Last.Steps) return null;
            var cpuTime = sample.CpuTime - Last.CpuTime;
            return new Stall(sample, Checks + 1, OwnTime + (sample.IsRunnable && cpuTime < Interval ? cpuTime : Interval));
        }
    }
}
