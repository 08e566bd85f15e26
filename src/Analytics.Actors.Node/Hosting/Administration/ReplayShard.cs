using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>The shard that commits a replay, for as long as this node runs it in one epoch. Create it on the shard's thread.</summary>
internal sealed class ReplayShard(ReadOnlyShard shard, ShardRouter router, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    public Epoch Epoch { get; } = shard.Epoch;

    public ShardSettings Settings { get; } = shard.Settings;

    /// <summary>The time of each module's clock, which is in the past during a backlog.</summary>
    public IReadOnlyDictionary<string, long> ClocksMs { get; } = shard.Settings.Pipeline.Modules.Values.Where(module => module.Enabled)
        .ToDictionary(module => module.Name, module => shard.ClockMsOf(module, time.GetUtcNow().ToUnixTimeMilliseconds()));

    /// <summary>Sends a change of dead letters, and waits until it has committed.</summary>
    /// <exception cref="ReplayInterruptedException">The shard has moved, so the outcome is unknown.</exception>
    public Task CommitAsync(NodeMessage change, CancellationToken cancellation)
    {
        router.Post(change);
        return CommittedAsync(cancellation);
    }

    /// <summary>Waits until the outbox has capacity and the handlers have finished the replayed batches, which delay the live ones.</summary>
    /// <exception cref="ReplayInterruptedException">The shard has moved.</exception>
    public async Task DrainAsync(CancellationToken cancellation)
    {
        await UntilAsync(active => active.OutputBytes < Settings.OutboxBytesMax / 2 && !active.Batches.IsHandlingReplays, cancellation)
            .ConfigureAwait(false);
        await CommittedAsync(cancellation).ConfigureAwait(false);
    }

    private Task CommittedAsync(CancellationToken cancellation)
    {
        long? number = null;
        return UntilAsync(
            active => active.CommittedNumber >= (number ??= active.CheckpointNumber + (active.HasUnsavedDeadLetters ? 1 : 0)), cancellation);
    }

    private async Task UntilAsync(Func<ReadOnlyShard, bool> condition, CancellationToken cancellation)
    {
        while (true)
        {
            var isMet = await router.AskActiveShard(ReplayUploads.Owner, active => active?.Epoch == Epoch ? condition(active) : (bool?)null)
                .ConfigureAwait(false);
            if (isMet ?? throw new ReplayInterruptedException($"Shard {ReplayUploads.Owner} has moved, or the pipeline has changed.")) return;
            await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false);
        }
    }
}

internal sealed class ReplayInterruptedException(string message) : Exception(message);
