using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>Settings of the node's state machine. Times are in milliseconds.</summary>
internal sealed record NodeSettings
{
    public const long DefaultReloadLimitMs = 1_000;

    public required ShardSettings Shards { get; init; }

    /// <summary>The maximum interval between checkpoints of a shard that has changes which it may not defer.</summary>
    public long CheckpointIdleMs { get; init; } = 1_000;

    /// <summary>How long a shard defers its changes while records keep arriving, if it <see cref="Engine.Shards.Shard.MayDefer"/>.</summary>
    public long CheckpointDeferMs { get; init; }

    /// <summary>The pause between commits while results are waiting, unless the last commit wrote a lot of state. At most 100.</summary>
    public long CheckpointWaitingMs { get; init; } = 10;

    /// <summary>The lower bound to which that pause shrinks after a fast commit.</summary>
    public long UrgentIntervalMinMs { get; init; } = long.MaxValue;

    /// <summary>How long a revoked shard may finish its calls and send its outputs before its final checkpoint.</summary>
    public long ReleaseLimitMs { get; init; } = 5_000;

    /// <summary>
    /// How long a shard may finish its calls and send its outputs before it restarts with a new configuration version. A reload waits less than a
    /// revocation, because an interrupted call restarts immediately.
    /// </summary>
    public long ReloadLimitMs { get; init; } = DefaultReloadLimitMs;

    /// <summary>Bounds of the random delay before a takeover or a failed commit is retried.</summary>
    public int RetryPauseMinMs { get; init; } = 200;
    public int RetryPauseMaxMs { get; init; } = 2_000;

    public FetchLimits Fetching { get; init; } = FetchLimits.Default;

    /// <summary>The meter of this executor's work. Null if the host does not limit turns.</summary>
    public IWorkMeter? Meter { get; init; }

    /// <summary>The cost after which a shard's turn ends. The meter of a node measures milliseconds.</summary>
    public long TurnCostMax { get; init; } = 100;

    /// <summary>The seed for the random delays.</summary>
    public int Seed { get; init; }

    /// <summary>
    /// The number of cores in the process. With several, the host must pass each <see cref="IsolationEffect"/> to their coordinator.
    /// </summary>
    public int Executors { get; init; } = 1;
}
