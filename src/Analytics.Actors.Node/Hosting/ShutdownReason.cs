namespace Analytics.Actors.Node.Hosting;

/// <summary>The reason why a node's process must exit.</summary>
/// <param name="IsFailure">True if the process can no longer act as this node. False if an operator asked the node to leave.</param>
internal sealed record ShutdownReason(bool IsFailure, string Reason);

/// <summary>Divides the shutdown timeout among the shutdown steps. Each step names the fraction of the total by which it must finish.</summary>
internal sealed class StopDeadline(TimeSpan whole, TimeProvider time)
{
    private readonly long begun = time.GetTimestamp();

    /// <summary>Returns the time until this share of the total has elapsed. The result has a small minimum, so that quick steps still complete.</summary>
    public TimeSpan Until(double share)
    {
        var left = whole * share - time.GetElapsedTime(begun);
        var least = whole * 0.02;
        return left > least ? left : least;
    }

    /// <summary>Waits for the tasks and returns true if all ended in time. Null tasks are ignored, and a failed task counts as ended.</summary>
    public async Task<bool> WithinAsync(double share, params Task?[] tasks)
    {
        var all = Task.WhenAll(tasks.OfType<Task>());
        if (all.IsCompleted) return true;
        using var over = new CancellationTokenSource();
        var first = await Task.WhenAny(all, Task.Delay(Until(share), time, over.Token)).ConfigureAwait(false);
        await over.CancelAsync().ConfigureAwait(false);
        return first == all;
    }
}
