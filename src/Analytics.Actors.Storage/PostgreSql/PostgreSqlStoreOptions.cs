using Analytics.Actors.Storage.ChangeLog;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>The timeouts and the connection limit of a PostgreSQL store. The defaults suit a multi-node cluster.</summary>
internal sealed record PostgreSqlStoreOptions
{
    /// <summary>
    /// The timeout for the response to one statement, including COMMIT. It bounds the wait for a frozen database or a network that drops all packets. It is
    /// in whole seconds and must be longer than <see cref="LockTimeout"/>.
    /// </summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long a statement waits for a row that another node's transaction has locked, and how long a transaction may be idle before the server ends it. A
    /// node that freezes during a commit delays the takeover of its shard by at most this time.
    /// </summary>
    public TimeSpan LockTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The connections of one node, apart from the one for its heartbeat and lease. One of them is reserved for checkpoints.</summary>
    public int Connections { get; init; } = 8;

    /// <summary>Parallel checkpoints may use half of the connections. The other half stays available for loads, takeovers and queries.</summary>
    public int ParallelCommits => Connections / 2;

    /// <summary>The limits at which the change log of a shard is compacted.</summary>
    public ChangeLogLimits ChangeLog { get; init; } = new();

    /// <summary>The programs for backups and restores, or null for the installed ones.</summary>
    public PostgreSqlPrograms? Programs { get; init; }
}
