using System.Diagnostics;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Polls a node until it has reached a state.</summary>
internal static class BenchWait
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50), Limit = TimeSpan.FromMinutes(15);

    public static async Task UntilAsync(string what, Func<Task<bool>> isDone, CancellationToken cancellation)
    {
        for (var waited = Stopwatch.StartNew(); !await isDone().ConfigureAwait(false); await Task.Delay(Poll, cancellation).ConfigureAwait(false))
            if (waited.Elapsed > Limit) throw new BenchFailedException($"The node did not reach {what} within {Limit.TotalMinutes:0} minutes.");
    }
}
