namespace Analytics.Actors.Storage.Sqlite;

/// <summary>The tuning options of a SQLite store. The defaults suit a node on a dedicated machine.</summary>
internal sealed record SqliteStoreOptions
{
    /// <summary>How long a statement waits for another process that is writing to the same file.</summary>
    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a membership write waits for another write of this process. The failed heartbeat then reports a stalled disk.</summary>
    public TimeSpan StallTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The number of connections that can read, for takeovers and station activations, while one connection writes.</summary>
    public int ReadConnections { get; init; } = 4;

    /// <summary>The page cache size of a connection that writes, in KiB.</summary>
    public int CacheKilobytes { get; init; } = 65_536;

    /// <summary>The page cache size of a connection that only reads, in KiB. Every commit empties that cache.</summary>
    public int ReadCacheKilobytes { get; init; } = 2_048;

    /// <summary>The full path of the history journal's SQLite file, which backup and restore include. Null leaves the journal out.</summary>
    public string? JournalPath { get; init; }
}
