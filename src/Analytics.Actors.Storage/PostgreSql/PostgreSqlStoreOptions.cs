using Analytics.Actors.Storage.ChangeLog;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>The timeouts and the connection limit of a PostgreSQL store. The defaults suit a multi-node cluster.</summary>
internal sealed record PostgreSqlStoreOptions
{
    /// <summary>
    /// How long one statement may go without an answer, COMMIT included: a database that froze, or a network that swallows
    /// everything, holds nobody up for longer. Whole seconds; longer than <see cref="LockTimeout"/>.
    /// </summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a statement waits for a row that another node's transaction holds, and how long a transaction of ours may
    /// stand still before the server ends it: a node that froze in the middle of a commit holds up the one that takes its
    /// shard over for so long at most.
    /// </summary>
    public TimeSpan LockTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The connections of one node, apart from the one for its heartbeat and lease. One of them is reserved for checkpoints.</summary>
    public int Connections { get; init; } = 8;

    /// <summary>Parallel checkpoints may use half of the connections. The other half stays available for loads, takeovers and queries.</summary>
    public int ParallelCommits => Connections / 2;

    /// <summary>The limits at which the change log of a shard is compacted.</summary>
    public ChangeLogLimits ChangeLog { get; init; } = new();
}
