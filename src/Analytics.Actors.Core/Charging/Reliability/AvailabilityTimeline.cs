using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>The states of one gun over time.</summary>
public sealed class AvailabilityTimeline
{
    /// <summary>Creates a timeline, for example from the JSON form of the view.</summary>
    public AvailabilityTimeline(string gunNo, string charger, IReadOnlyList<TimelineInterval> intervals)
    {
        GunNo = gunNo;
        Charger = charger;
        Intervals = intervals;
    }

    /// <summary>The name of the gun.</summary>
    public string GunNo { get; }

    /// <summary>The id of the gun's charger.</summary>
    public string Charger { get; }

    /// <summary>At least one interval. The starts increase.</summary>
    public IReadOnlyList<TimelineInterval> Intervals { get; }
}

/// <summary>A state of a gun that lasts until the next interval starts.</summary>
public readonly struct TimelineInterval
{
    /// <summary>Creates an interval. A state with an unknown name is <c>unknown</c>.</summary>
    public TimelineInterval(long startMs, string? state, IReadOnlyList<string> errorCodes, bool isOnline)
        : this(startMs, ReliabilityJson.StateOf(state), errorCodes, isOnline)
    {
    }

    internal TimelineInterval(long startMs, Availability state, IReadOnlyList<string> errorCodes, bool isOnline)
    {
        StartMs = startMs;
        Kind = state;
        ErrorCodes = errorCodes;
        IsOnline = isOnline;
    }

    /// <summary>The start, in Unix milliseconds.</summary>
    public long StartMs { get; }

    /// <summary>The name of the state in the JSON form, such as <c>available</c>.</summary>
    public string State => ReliabilityJson.NameOf(Kind);

    /// <summary>The errors that the charger reported for a down state.</summary>
    public IReadOnlyList<string> ErrorCodes { get; }

    /// <summary>True if the state is unknown only because the charger has reported no status.</summary>
    public bool IsOnline { get; }

    internal Availability Kind { get; }
}
