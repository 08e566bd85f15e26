using System.Runtime.CompilerServices;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>How a moment counts for the uptime. A port has the first kind that one of its connectors has.</summary>
internal enum TimeKind { Up, PresumedUp, Unknown, Excluded, Down, NotObserved }

/// <summary>The time of one or more ports, divided by how it counts. The default value has no time.</summary>
internal readonly struct UptimeDurations
{
    private readonly long upMs, presumedUpMs, unratedMs;

    private UptimeDurations(long upMs, long presumedUpMs, long unratedMs, long excludedMs, long downMs)
    {
        this.upMs = upMs;
        this.presumedUpMs = presumedUpMs;
        this.unratedMs = unratedMs;
        ExcludedMs = excludedMs;
        DownMs = downMs;
    }

    /// <summary>The outage time outside the excluded periods.</summary>
    public long DownMs { get; }

    /// <summary>The outage time within the excluded periods.</summary>
    public long ExcludedMs { get; }

    /// <summary>The time in which the rule knows no state.</summary>
    public long UnknownMs => presumedUpMs + unratedMs;

    /// <summary>The time in service and within the opening hours, since the charger's first message.</summary>
    public long ObservedMs => upMs + UnknownMs + ExcludedMs + DownMs;

    /// <summary>From 0 to 1, or null if no time counts. An excluded outage stays in the denominator, as in the NEVI formula.</summary>
    public double? Uptime => CountedMs > 0 ? (double)(CountedMs - DownMs) / CountedMs : null;

    internal long CountedMs => ObservedMs - unratedMs;

    internal bool IsMostlyUnknown => UnknownMs > ObservedMs - UnknownMs;

    /// <summary>Returns the sum of both times.</summary>
    public UptimeDurations Plus(UptimeDurations other) => new(
        upMs + other.upMs, presumedUpMs + other.presumedUpMs, unratedMs + other.unratedMs, ExcludedMs + other.ExcludedMs,
        DownMs + other.DownMs);

    internal static UptimeDurations Of(TimeKind kind, long ms) => default(UptimeDurations).Plus(kind, ms);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal UptimeDurations Plus(TimeKind kind, long ms) => new(
        upMs + (kind == TimeKind.Up ? ms : 0), presumedUpMs + (kind == TimeKind.PresumedUp ? ms : 0), unratedMs + (kind == TimeKind.Unknown ? ms : 0),
        ExcludedMs + (kind == TimeKind.Excluded ? ms : 0), DownMs + (kind == TimeKind.Down ? ms : 0));
}
