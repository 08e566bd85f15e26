using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Looks every second whether the shards' loop moves. One that hangs holds its shards, while the rest of the node answers the cluster as if
/// all were well. Looks are counted, not time: a process that was frozen finds its loop moving when it goes on.
/// </summary>
/// <param name="turns">What the loop has done so far, a number that goes up; null: it has ended.</param>
internal sealed class LoopWatch(Func<long?> turns, TimeProvider time) : IAsyncDisposable
{
    /// <summary>How long a loop may stand still that is not counted as hung.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource hung = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task running = Task.CompletedTask;

    /// <summary>Ends when the loop hangs, and never otherwise.</summary>
    public Task Hung => hung.Task;

    public void Start() => running = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task RunAsync()
    {
        var (seen, looks) = (-1L, 0);
        while (!stopping.IsCancellationRequested && turns() is { } now)
        {
            looks = now == seen ? looks + 1 : 0;
            seen = now;
            if (looks * Interval >= Patience)
            {
                hung.TrySetResult();
                return;
            }

            await Task.WhenAny(Task.Delay(Beat.Until(Interval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }
}
