namespace Analytics.Actors.Tests;

/// <summary>Waits for something that is expected to happen.</summary>
internal static class Waiting
{
    /// <summary>The timeout of every operation that should succeed. Only a test that hangs reaches it, however busy the machine is.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private const int LeastPauseMs = 10, LongestPauseMs = 250;

    /// <summary>Polls a condition that has no event to wait for.</summary>
    /// <param name="describe">Returns the expectation and the current state, for the failure message.</param>
    public static async Task UntilAsync(Func<Task<bool>> condition, Func<Task<string>> describe, TimeSpan? limit = null)
    {
        var timeout = limit ?? Timeout;
        using var deadline = new CancellationTokenSource(timeout);
        for (var pauseMs = LeastPauseMs; !await condition(); pauseMs = Math.Min(pauseMs + (pauseMs / 5), LongestPauseMs))
        {
            if (deadline.IsCancellationRequested) throw new ConditionNotMetException($"Not within {timeout.TotalSeconds} s: {await describe()}");
            // A poll can cost an HTTP request or a Kafka client. The pause grows with the waiting time, so that polling does not slow down the nodes.
            await Task.Delay(pauseMs);
        }
    }

    /// <summary>
    /// Marks a wait for a start, a failover or a broker. It fails with a <see cref="TimeoutException"/>, so test.sh repeats the test.
    /// Never use it for a wait that a lost record or result would prolong.
    /// </summary>
    public static async Task AsSetupAsync(this Task wait)
    {
        try
        {
            await wait;
        }
        catch (ConditionNotMetException unmet)
        {
            throw new TimeoutException(unmet.Message, unmet);
        }
    }

    /// <summary>Waits for a task. Unlike <see cref="Task.WaitAsync(TimeSpan)"/>, a task that never completes does not count as a mere timeout.</summary>
    public static async Task EventuallyAsync(this Task task, Func<string>? describe = null, TimeSpan? limit = null)
    {
        var timeout = limit ?? Timeout;
        if (await Task.WhenAny(task.WaitAsync(timeout)) is { Exception.InnerException: TimeoutException } && !task.IsFaulted)
            throw new ConditionNotMetException($"Not within {timeout.TotalSeconds} s: {describe?.Invoke() ?? "the task completes"}");
        await task;
    }

    /// <inheritdoc cref="EventuallyAsync(Task, Func{string}, TimeSpan?)"/>
    public static async Task<T> EventuallyAsync<T>(this Task<T> task, Func<string>? describe = null, TimeSpan? limit = null)
    {
        await EventuallyAsync((Task)task, describe, limit);
        return await task;
    }
}
