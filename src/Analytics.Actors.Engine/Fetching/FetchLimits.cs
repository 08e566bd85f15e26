namespace Analytics.Actors.Engine.Fetching;

/// <summary>The sizes and times that govern shared fetches. Only the simulator and tests change them.</summary>
internal sealed record FetchLimits
{
    // A reader waits for a shared fetch at most this many times as long as it would need alone. Separate fetches then add about a tenth to the bytes.
    private const int WaitFactor = 9;

    public static FetchLimits Default { get; } = new();

    /// <summary>A fetch pauses when it buffers more than this for readers that are not ready.</summary>
    public long BufferBytes { get; init; } = 1024 * 1024;

    /// <summary>How long a full buffer may delay the other readers, unless all of them are working off a backlog.</summary>
    public long WaitMs { get; init; } = 1_000;

    /// <summary>In a backlog, a reader that takes this many bytes per <see cref="WaitMs"/> from all partitions together is not left behind.</summary>
    public long ProgressBytes { get; init; } = 2 * 1024 * 1024;

    /// <summary>Readers within this many offsets of each other start from one fetch.</summary>
    public long NearOffsets { get; init; } = 20_000;

    /// <summary>A partition with more unread offsets has a backlog.</summary>
    public long BacklogOffsets { get; init; } = 10_000;

    /// <summary>The share of a shard's free capacity by which a turn may exceed the limit of its topic. Without it, a turn would be one record.</summary>
    public double TurnShare { get; init; } = 0.05;

    /// <summary>True if this many unread offsets are a backlog.</summary>
    public bool IsBacklog(long unreadOffsets) => unreadOffsets > BacklogOffsets;

    /// <summary>True if the reader at <paramref name="high"/> has so far to go to the end that it should wait for the one at <paramref name="low"/>.</summary>
    public bool ShareBacklog(long low, long high, long end) => IsBacklog(end - high) && high - low <= WaitFactor * (end - high);

    /// <summary>True if readers at these positions should use one fetch.</summary>
    public bool AreGrouped(long low, long high, long end) => high - low <= NearOffsets || ShareBacklog(low, high, end);
}
