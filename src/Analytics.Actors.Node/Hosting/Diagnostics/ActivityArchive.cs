using System.Text.Json;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Copies a node's <see cref="RecentActivity"/> to the store, so that the last hour stays complete after the node has stopped or crashed.</summary>
/// <param name="session">The id of this process.</param>
internal sealed class ActivityArchive(RecentActivity activity, CheckpointStore store, string session, TimeProvider time)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);
    private static readonly JsonSerializerOptions Form = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private readonly Lock gate = new();
    private HashSet<ActivityBucket> saved = [];
    private Task saving = Task.CompletedTask;
    private volatile List<(string Session, string Counters)> lastRead = [];

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Starts to store the changed steps, unless a write is in progress. Returns that write, which does not fail.</summary>
    public Task Save()
    {
        lock (gate) return saving.IsCompleted ? saving = Task.Run(SaveAsync) : saving;
    }

    /// <summary>Stores the last steps of a node that stops. It waits only briefly for the store.</summary>
    public Task FlushAsync() => Task.WhenAny(Save().ContinueWith(_ => Save(), TaskScheduler.Default).Unwrap(), Task.Delay(Limit, time));

    /// <summary>Returns the steps of all other processes than the given ones. While the store is unavailable, it uses the last read.</summary>
    public async Task<IEnumerable<ActivityBucket>> ReadAsync(IEnumerable<string> except)
    {
        try
        {
            lastRead = await store.ReadActivityAsync(NowMs - RecentActivity.KeptMs + 1, CancellationToken.None).AsTask()
                .WaitAsync(Limit, time).ConfigureAwait(false);
        }
        catch (Exception unavailable) when (unavailable is StoreUnavailableException or TimeoutException)
        {
            // The health report shows the outage.
        }

        HashSet<string> known = [session, .. except];
        return lastRead.Where(step => !known.Contains(step.Session)).Select(step => JsonSerializer.Deserialize<ActivityBucket>(step.Counters, Form));
    }

    private async Task SaveAsync()
    {
        var steps = activity.Take(NowMs);
        List<(long, string)> changed = [.. steps.Where(step => !saved.Contains(step)).Select(step => (step.StartMs, JsonSerializer.Serialize(step, Form)))];
        if (changed.Count == 0) return;
        try
        {
            await store.SaveActivityAsync(session, changed, NowMs - RecentActivity.KeptMs, CancellationToken.None).ConfigureAwait(false);
            saved = [.. steps];
        }
        catch (Exception unavailable) when (unavailable is StoreUnavailableException or ObjectDisposedException)
        {
            // The next heartbeat tries again.
        }
    }
}
