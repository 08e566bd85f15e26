using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>
/// Polls for new configuration versions and passes them to the shards. It polls every two seconds and whenever a shard encounters a new version.
/// </summary>
internal sealed class ConfigurationWatcher(
    ShardSettings first, ConfigurationVersions versions, CheckpointStore store, ShardRouter shards, SettingsUpdater updater, NodeObserver observer)
    : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TakingOver = TimeSpan.FromMilliseconds(50), Expecting = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource stopping = new();
    private readonly SemaphoreSlim wake = new(0);
    private Task running = Task.CompletedTask;
    private ShardSettings current = first;
    private long runningVersion = first.ConfigurationVersion;
    private volatile string? problem;
    private Expectation? expected;

    // The newest version while it is not active. Its text can take megabytes, so it is read only once.
    private ConfigurationVersion? pending;

    /// <summary>The configuration version that all shards of this node run.</summary>
    public long RunningVersion => Interlocked.Read(ref runningVersion);

    /// <summary>The reason why this node does not run the newest version, or null if it does or is about to.</summary>
    public string? Problem => problem;

    /// <param name="review">Runs after each poll with the active version. No other version is activated while it runs.</param>
    public void Start(Func<long, CancellationToken, Task> review) => running = Task.Run(() => RunAsync(review));

    /// <summary>Activates the newest version before <see cref="Start"/>, and returns its number.</summary>
    /// <exception cref="ConfigurationRefusedException">This node cannot run that version.</exception>
    public async Task<long> CatchUpAsync()
    {
        await PollAsync().ConfigureAwait(false);
        return problem is null ? current.ConfigurationVersion : throw new ConfigurationRefusedException(problem);
    }

    /// <summary>Polls immediately, because a version was applied through this node or a shard is waiting for one.</summary>
    public void Refresh() => wake.Release();

    /// <summary>
    /// Waits briefly until the node runs a version, and then polls often for the next one. All nodes therefore switch to a deployment at about the
    /// same time.
    /// </summary>
    public async Task ExpectAfterAsync(long version, CancellationToken cancellation)
    {
        Volatile.Write(ref expected, new Expectation(version + 1, Environment.TickCount64 + (long)PreparedModule.Lifetime.TotalMilliseconds));
        Refresh();
        for (var waited = TimeSpan.Zero; RunningVersion < version && waited < Interval; waited += TakingOver)
            await Task.Delay(TakingOver, cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task RunAsync(Func<long, CancellationToken, Task> review)
    {
        while (true)
        {
            try
            {
                var isDone = RunningVersion == current.ConfigurationVersion;
                var isExpecting = Volatile.Read(ref expected) is { } next && next.Version > RunningVersion && Environment.TickCount64 < next.UntilMs;
                await wake.WaitAsync(!isDone ? TakingOver : isExpecting ? Expecting : TimerAlignment.Until(Interval), stopping.Token).ConfigureAwait(false);
                await PollAsync().ConfigureAwait(false);
                var inUse = await shards.AskAll(core => core.ConfigurationVersion).WaitAsync(stopping.Token).ConfigureAwait(false);
                Interlocked.Exchange(ref runningVersion, inUse.Min());
                await review(current.ConfigurationVersion, stopping.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // The watcher was stopped, or the loops have ended.
                if (stopping.IsCancellationRequested) return;
            }
            catch (Exception unavailable) when (unavailable is StoreUnavailableException or BrokerUnavailableException)
            {
                // Both outages are reported elsewhere, and the next poll retries.
                problem = $"Cannot read or prepare a newer configuration version; retrying. Cause: {unavailable.Message}";
            }
            catch (Exception failure)
            {
                // For example, a topic cannot be created or a module cannot be built. Log once and retry, because the cause may be fixed.
                var why = failure is StoreRefusedException ? failure.Message
                    : $"Cannot activate a newer configuration version; retrying. Cause: {failure.Message}";
                if (why != problem) observer.Warn(why);
                problem = why;
            }
        }
    }

    private async Task PollAsync()
    {
        // Do this first. A newer version may remain blocked for a long time, and outputs to a restored topic need not wait for it.
        if (await updater.RefreshTopicsAsync(stopping.Token).ConfigureAwait(false) is { } refreshed)
            shards.Post(new ConfigurationChanged(current = refreshed));
        var newest = await store.ReadConfigurationNumberAsync(stopping.Token).ConfigureAwait(false);
        if (newest > (pending?.Number ?? current.ConfigurationVersion))
            pending = await store.ReadConfigurationAsync(newest, stopping.Token).ConfigureAwait(false);
        var refused = pending is null ? null : await TakeOverAsync(pending).ConfigureAwait(false);
        // Every poll checks the version again, so log each reason only once.
        if (refused is not null && refused != problem) observer.Warn(refused);
        problem = refused;
        await updater.MaintainCodeAsync(stopping.Token).ConfigureAwait(false);
    }

    // Returns the reason why the version cannot be activated, or null on success.
    private async Task<string?> TakeOverAsync(ConfigurationVersion stored)
    {
        PipelineConfiguration pipeline;
        try
        {
            pipeline = versions.Parse(stored);
            var moved = await versions.PinReadersAsync(pipeline, stopping.Token).ConfigureAwait(false);
            if (moved.Count > 0)
                return $"Cannot run configuration version {stored.Number}: "
                    + string.Join("; ", moved.Select(change => $"{change.What}, {change.Change}: {change.Effect}"));
        }
        catch (ConfigurationRefusedException refused)
        {
            return refused.Message;
        }

        var settings = await updater.ApplyAsync(stored.Number, pipeline, stopping.Token).ConfigureAwait(false);
        shards.Post(new ConfigurationChanged(settings));
        (current, pending) = (settings, null);
        observer.ConfigurationTakenOver(stored);
        return null;
    }

    private sealed record Expectation(long Version, long UntilMs);
}
