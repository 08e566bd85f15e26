using System.Collections.Concurrent;
using System.Globalization;
using NodaTime;
using NodaTime.TimeZones;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Times;

/// <summary>
/// An immutable time zone: a fixed UTC offset, or an IANA zone with daylight saving time. The IANA database ships with the program, so
/// nodes of one version agree and containers need no database of their own.
/// </summary>
internal sealed class LocalClock : IEquatable<LocalClock>
{
    public const string Form =
        "a UTC offset of at most 14 hours, such as \"+08:00\", \"-03:30\" or \"Z\", or an IANA time zone, such as \"Europe/Berlin\"";

    private static readonly Instant KnownFrom = Instant.FromUtc(1970, 1, 1, 0, 0), KnownTo = Instant.FromUtc(2200, 1, 1, 0, 0);

    // Station data is newer than this. Earlier transitions do not describe a zone's current rules.
    private static readonly long RecentFromMs = Instant.FromUtc(2000, 1, 1, 0, 0).ToUnixTimeMilliseconds();

    // Zones are cached because a zone has many transitions, and every station that names it looks it up.
    private static readonly ConcurrentDictionary<string, LocalClock> Cache = new(StringComparer.Ordinal);

    // Each offset applies from the time at the same index. The first offset applies to all earlier times.
    private readonly long[] fromMs;
    private readonly long[] offsetsMs;

    private LocalClock(string name, long[] fromMs, long[] offsetsMs)
    {
        Name = name;
        this.fromMs = fromMs;
        this.offsetsMs = offsetsMs;
        for (var at = 1; at < fromMs.Length; at++)
        {
            if (fromMs[at] >= RecentFromMs) ShiftMs = GreatestDivisor(ShiftMs, Math.Abs(offsetsMs[at] - offsetsMs[at - 1]));
        }
    }

    public static LocalClock Utc { get; } = Of(TimeSpan.Zero);

    /// <summary>An offset such as <c>08:00:00</c>, or the zone's IANA name. The name is persisted as part of the routing rules.</summary>
    public string Name { get; }

    /// <summary>The zone as the key <c>timeZone</c> has it: an offset such as <c>+08:00</c>, or the IANA name.</summary>
    public string Text => char.IsAsciiLetter(Name[0]) ? Name : Name[0] == '-' ? Name[..6] : $"+{Name[..5]}";

    /// <summary>True if the UTC offset never changes.</summary>
    public bool IsFixed => offsetsMs.Length == 1;

    /// <summary>The greatest common divisor of the zone's offset changes in milliseconds, or 0 if there are none.</summary>
    public long ShiftMs { get; }

    /// <summary>The UTC offset at the start of the year 2000. Later offsets differ from it by multiples of <see cref="ShiftMs"/>.</summary>
    public long BaseOffsetMs => OffsetAt(RecentFromMs);

    public static LocalClock Of(TimeSpan offset) =>
        new(offset.ToString("c", CultureInfo.InvariantCulture), [long.MinValue], [(long)offset.TotalMilliseconds]);

    /// <summary>Parses a time zone as described by <see cref="Form"/>, or a Windows time zone name. Names are case-insensitive.</summary>
    public static bool TryParse(string text, out LocalClock clock)
    {
        clock = Utc;
        if (text == "Z") return true;
        if (text.Length == 6 && text[0] is '+' or '-'
            && TimeSpan.TryParseExact(text.AsSpan(1), @"hh\:mm", CultureInfo.InvariantCulture, out var offset))
        {
            clock = Of(text[0] == '-' ? -offset : offset);
            return offset <= TimeSpan.FromHours(14);
        }

        if (Cache.TryGetValue(text, out var found))
        {
            clock = found;
            return true;
        }

        var known = TzdbDateTimeZoneSource.Default.WindowsMapping.PrimaryMapping.FirstOrDefault(zone => IsSameName(zone.Key, text)).Value
            ?? DateTimeZoneProviders.Tzdb.Ids.FirstOrDefault(id => IsSameName(id, text));
        if (known is null || DateTimeZoneProviders.Tzdb.GetZoneOrNull(known) is not { } zone) return false;
        var intervals = zone.GetZoneIntervals(KnownFrom, KnownTo).ToList();
        clock = new LocalClock(
            zone.Id,
            [long.MinValue, .. intervals.Skip(1).Select(interval => interval.Start.ToUnixTimeMilliseconds())],
            [.. intervals.Select(interval => (long)interval.WallOffset.Milliseconds)]);
        // The cache is bounded, because a zone name has very many spellings in mixed case.
        if (Cache.Count < 2_000) Cache[text] = clock;
        return true;
    }

    /// <summary>The names of all zones.</summary>
    public static IEnumerable<string> Zones => DateTimeZoneProviders.Tzdb.Ids;

    /// <summary>Returns the UTC offset at a time, in milliseconds.</summary>
    public long OffsetAt(long utcMs)
    {
        if (offsetsMs.Length == 1) return offsetsMs[0];
        var at = Array.BinarySearch(fromMs, utcMs);
        return offsetsMs[at >= 0 ? at : ~at - 1];
    }

    /// <summary>Returns the next time at which the offset changes, or <see cref="long.MaxValue"/>.</summary>
    public long NextTransitionAfter(long utcMs)
    {
        var at = Array.BinarySearch(fromMs, utcMs);
        var next = Math.Max(1, at >= 0 ? at + 1 : ~at);
        return next < fromMs.Length ? fromMs[next] : long.MaxValue;
    }

    /// <summary>Converts Unix milliseconds to local time, in milliseconds since 1970-01-01 00:00 local time.</summary>
    public long ToLocalMs(long utcMs) => utcMs + OffsetAt(utcMs);

    /// <summary>Converts Unix milliseconds to the local date and time.</summary>
    public DateTime ToLocalTime(long utcMs) => new(DateTime.UnixEpoch.Ticks + (ToLocalMs(utcMs) * TimeSpan.TicksPerMillisecond));

    /// <summary>Converts local time to Unix milliseconds. An ambiguous local time maps to its first occurrence.</summary>
    public long ToUtcMs(long localMs) => offsetsMs.Length == 1 ? localMs - offsetsMs[0] : ToUtcCandidates(localMs).FirstMs;

    /// <summary>
    /// Returns both occurrences of a local time, in Unix milliseconds. They differ only when the clock is set back. A local time that is
    /// skipped when the clock is set forward uses the offset from before the change.
    /// </summary>
    public (long FirstMs, long SecondMs) ToUtcCandidates(long localMs)
    {
        var (before, after) = (OffsetAt(localMs - DayMs), OffsetAt(localMs + DayMs));
        var (first, second) = (localMs - before, localMs - after);
        if (OffsetAt(first) != before) first = OffsetAt(second) == after ? second : first;
        return OffsetAt(second) == after ? (first, second) : (first, first);
    }

    /// <summary>
    /// Returns the start of the period that contains a time, in Unix milliseconds. Periods follow the calendar, so a day starts at midnight
    /// even if it has 23 or 25 hours. If the clock is set back by more than the period's length, the period starts again at that point.
    /// </summary>
    public long StartOfPeriod(long utcMs, long lengthMs)
    {
        var offset = OffsetAt(utcMs);
        var localStart = Floor(utcMs + offset, lengthMs);
        return offsetsMs.Length == 1 ? localStart - offset : localStart - OffsetAt(localStart - offset);
    }

    /// <summary>Returns the end of the period that starts at this time, which is also the start of the next period.</summary>
    public long EndOfPeriod(long startMs, long lengthMs)
    {
        var next = StartOfPeriod(startMs + lengthMs, lengthMs);
        return next > startMs ? next : ToUtcMs(ToLocalMs(startMs) + lengthMs);
    }

    public static bool operator ==(LocalClock? one, LocalClock? other) => Equals(one, other);

    public static bool operator !=(LocalClock? one, LocalClock? other) => !Equals(one, other);

    public bool Equals(LocalClock? other) => other is not null && other.Name == Name;

    public override bool Equals(object? other) => Equals(other as LocalClock);

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => Name;

    internal static long Floor(long value, long unit)
    {
        var rest = value % unit;
        return rest < 0 ? value - rest - unit : value - rest;
    }

    private static bool IsSameName(string known, string text) => string.Equals(known, text, StringComparison.OrdinalIgnoreCase);

    private static long GreatestDivisor(long one, long other) => other == 0 ? one : GreatestDivisor(other, one % other);
}
