using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>
/// Looks for new versions of the configuration, every two seconds and when a shard has met one, and hands them to the shards.
/// </summary>
internal sealed class ConfigurationWatcher(
    ShardSettings first, ConfigurationVersions versions, ICheckpointStore store, ShardRouter shards, SettingsUpdater updater, NodeObserver observer)
    : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TakingOver = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource stopping = new();
    private readonly SemaphoreSlim wake = new(0);
    private Task running = Task.CompletedTask;
    private ShardSettings current = first;
    private long runs = first.ConfigurationVersion;
    private volatile string? problem;

    /// <summary>The configuration version that all shards of this node run.</summary>
    public long RunningVersion => Interlocked.Read(ref runs);

    /// <summary>Why this node does not run the newest version; null where it does, or will in a moment.</summary>
    public string? Problem => problem;

    public void Start() => running = Task.Run(RunAsync);

    /// <summary>Polls immediately, because a version was applied through this node or a shard is waiting for one.</summary>
    public void Refresh() => wake.Release();

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
        wake.Dispose();
    }

    private async Task RunAsync()
    {
        while (true)
        {
            try
            {
                var isDone = RunningVersion == current.ConfigurationVersion;
                await wake.WaitAsync(isDone ? TimerAlignment.Until(Interval) : TakingOver, stopping.Token).ConfigureAwait(false);
                await PollAsync().ConfigureAwait(false);
                var inUse = await shards.AskAll(core => core.ConfigurationVersion).WaitAsync(stopping.Token).ConfigureAwait(false);
                Interlocked.Exchange(ref runs, inUse.Min());
            }
            catch (OperationCanceledException)
            {
                // Stopped, or the loops have ended.
                if (stopping.IsCancellationRequested) return;
            }
            catch (Exception unavailable) when (unavailable is StoreUnavailableException or BrokerUnavailableException)
            {
                // Both tell of themselves elsewhere, and this is asked again.
                problem = $"Cannot read or prepare a newer configuration version; retrying. Cause: {unavailable.Message}";
            }
            catch (Exception unfit)
            {
                // A topic that cannot be made, a module that cannot be built: told once, and tried again, because it may be mended.
                var why = $"Cannot activate a newer configuration version; retrying. Cause: {unfit.Message}";
                if (why != problem) observer.Warn(why);
                problem = why;
            }
        }
    }

    private async Task PollAsync()
    {
        // First: a newer version that cannot be taken over may stay for long, and outputs to a topic that is there again need not wait for it.
        if (await updater.RefreshTopicsAsync(stopping.Token).ConfigureAwait(false) is { } refreshed)
            shards.Post(new ConfigurationChanged(current = refreshed));
        var stored = await store.ReadConfigurationAsync(null, stopping.Token).ConfigureAwait(false);
        string? refused = null;
        if (stored is not null && stored.Number > current.ConfigurationVersion) refused = await TakeOverAsync(stored).ConfigureAwait(false);
        // It is looked at again and again, and told once.
        if (refused is not null && refused != problem) observer.Warn(refused);
        problem = refused;
    }

    // Why it is not taken over; null where it is.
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
        current = settings;
        observer.ConfigurationTakenOver(stored);
        return null;
    }
}
