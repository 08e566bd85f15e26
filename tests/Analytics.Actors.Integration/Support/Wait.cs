using System.Diagnostics;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>Polls for a condition that raises no event. On timeout, it fails with a description of the condition.</summary>
internal static class Wait
{
    private static readonly TimeSpan LeastPause = TimeSpan.FromMilliseconds(10), LongestPause = TimeSpan.FromMilliseconds(100);

    public static Task UntilAsync(Func<bool> condition, TimeSpan limit, Func<string> what) =>
        UntilAsync(() => Task.FromResult(condition()), limit, what);

    public static async Task UntilAsync(Func<Task<bool>> condition, TimeSpan limit, Func<string> what)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (waited.Elapsed > limit) throw new ConditionNotMetException($"not within {limit.TotalSeconds:0.#} s: {what()}");
            // The polling interval grows with the waiting time, so that polling does not slow down the system under test.
            await Task.Delay(TimeSpan.FromTicks(Math.Clamp(waited.Elapsed.Ticks / 20, LeastPause.Ticks, LongestPause.Ticks)));
        }
    }
}
