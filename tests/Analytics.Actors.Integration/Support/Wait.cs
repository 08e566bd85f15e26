using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>Polls for a condition that raises no event. On timeout, it fails with a description of the condition.</summary>
internal static class Wait
{
    public static Task UntilAsync(Func<bool> condition, TimeSpan limit, Func<string> what) =>
        UntilAsync(() => Task.FromResult(condition()), limit, what);

    public static Task UntilAsync(Func<Task<bool>> condition, TimeSpan limit, Func<string> what) =>
        Waiting.UntilAsync(condition, () => Task.FromResult(what()), limit);
}
