using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>
/// Decides which records of a mirrored partition a switch must read, and collects them. The host looks up <see cref="SinceMs"/> in the time index, and
/// then passes the records from <see cref="From"/> on until the search has enough.
/// </summary>
/// <remarks>
/// The time index returns the first record that is not older, so no copy of a wanted record precedes that offset, however unordered the timestamps are.
/// A copy can follow at any distance. Only the end of the log therefore proves that the mirror lacks a record.
/// </remarks>
/// <param name="limit">The maximum number of records to read.</param>
internal sealed class MirrorSearch(StoredSource source, LogRange log, long limit)
{
    /// <summary>Repeats are looked for within this time around the positions. MirrorMaker repeats up to one minute by default.</summary>
    public const long MarginMs = 120_000;

    // A few timestamps from the future must not end the search.
    private const int MarginRecords = 1_000;

    private readonly Anchor? lastKnown = source.Anchors.LastOrDefault(IsKnown);
    private readonly Anchor? oldest = source.Anchors.Where(IsKnown).MinBy(SearchedFromMs);
    private long? countAtLastKnown;

    public StoredSource Source => source;
    public LogRange Log => log;
    public MirrorRecords Records { get; } = new();

    /// <summary>The first offset to read.</summary>
    public long From { get; private set; } = log.Low;

    public long ReadCount { get; private set; }

    /// <summary>The number of offsets after the last record that the search has read. A repeat among them stays unnoticed.</summary>
    public long UnreadCount { get; private set; }

    /// <summary>True if the limit has ended the search before the last position.</summary>
    public bool IsCutShort => ReadCount >= limit && countAtLastKnown is null;

    /// <summary>The time at which the search begins, or null if it begins with the log.</summary>
    public long? SinceMs => oldest is not null && SearchedFromMs(oldest) is > 0 and var sinceMs ? sinceMs : null;

    /// <summary><see cref="SinceMs"/> in the unit of the partition's timestamps, or null if no processed record shows that unit.</summary>
    public long? Timestamp => oldest?.Last is { } last && SinceMs is { } sinceMs ? RecordTimestamp.InUnitOf(last.TimestampMs, sinceMs) : null;

    /// <param name="indexed">The first offset whose time is at least <see cref="SinceMs"/>, or the end of the log.</param>
    public void BeginAt(long indexed)
    {
        // Positions without a record or a time are counted back. Markers of the mirror can double that distance.
        var counted = source.Anchors.FirstOrDefault(IsKnown)?.Next - source.Anchors[0].Next ?? 0;
        From = Math.Clamp(indexed - (2 * counted), log.Low, log.High);
    }

    /// <summary>Returns true if the search needs the next record too.</summary>
    public bool Add(MirrorRecord record)
    {
        if (lastKnown is null) return false;
        Records.Add(record);
        ReadCount++;
        var reachesLastKnown = lastKnown.Last is { } wanted ? record.Digest == wanted : record.TimeMs >= lastKnown.SinceMs;
        if (reachesLastKnown) countAtLastKnown ??= Records.All.Count;

        var countedForward = source.Anchors[^1].Next - lastKnown.Next;
        var hasMargin = Records.All.Count - countAtLastKnown >= countedForward + MarginRecords && record.TimeMs > lastKnown.TimeMs + MarginMs;
        var hasEnough = hasMargin && !Records.IsRepeating;
        var needsMore = !hasEnough && ReadCount < limit;
        if (!needsMore) UnreadCount = log.High - record.Offset - 1;
        return needsMore;
    }

    private static bool IsKnown(Anchor anchor) => anchor.Last is not null || anchor.SinceMs is not null;

    private static long SearchedFromMs(Anchor anchor) => anchor.SinceMs ?? anchor.TimeMs - MarginMs ?? 0;
}
