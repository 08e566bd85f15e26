namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// A query that is posted to a loop's mailbox, because only the loop's thread may read the loop's state. The query either runs or is canceled when
/// the loop ends.
/// </summary>
internal abstract class LoopQuery<TState>
{
    public abstract void Execute(TState state);

    public abstract void Cancel();

    /// <summary>Posts a query, and returns a task for its result.</summary>
    public static Task<T> Post<T>(Mailbox<object> mailbox, Func<TState, T> query)
    {
        var queued = new LoopQuery<TState, T>(query);
        if (!mailbox.Post(queued)) queued.Cancel();
        return queued.Completion;
    }

    /// <summary>Closes the mailbox of a loop that has ended and cancels the remaining queries, so that no caller waits forever.</summary>
    public static void CancelAll(IReadOnlyList<(object Item, long Bytes)> taken, Mailbox<object> mailbox)
    {
        mailbox.Close();
        foreach (var (item, _) in taken) (item as LoopQuery<TState>)?.Cancel();
        foreach (var (item, _) in mailbox.Take(TimeSpan.Zero)) (item as LoopQuery<TState>)?.Cancel();
    }
}

internal sealed class LoopQuery<TState, TResult>(Func<TState, TResult> query) : LoopQuery<TState>
{
    private readonly TaskCompletionSource<TResult> result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<TResult> Completion => result.Task;

    public override void Execute(TState state)
    {
        try
        {
            result.TrySetResult(query(state));
        }
        catch (Exception failure)
        {
            // A failed query must not end the loop.
            result.TrySetException(failure);
        }
    }

    public override void Cancel() => result.TrySetCanceled();
}
