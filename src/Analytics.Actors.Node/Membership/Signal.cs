namespace Analytics.Actors.Node.Membership;

/// <summary>Wakes loops when something has changed. A loop reads <see cref="Next"/> before it looks at the state, so that it misses no change.</summary>
internal sealed class Signal
{
    private TaskCompletionSource next = Create();

    /// <summary>A task that completes at the next call of <see cref="Raise"/>.</summary>
    public Task Next => Volatile.Read(ref next).Task;

    public void Raise() => Interlocked.Exchange(ref next, Create()).SetResult();

    private static TaskCompletionSource Create() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
