namespace Analytics.Actors.Samples.Outages;

/// <summary>The states of the view <c>availability</c>. <see cref="Up"/> replaces the two other working states on older days.</summary>
internal enum GunState { Unknown, Available, Occupied, Up, Faulted, Unavailable, Offline }

/// <summary>A state that lasts until the next interval starts.</summary>
/// <param name="IsOnline">True if the state is unknown only because the charger has reported no status.</param>
internal readonly record struct StateInterval(long StartMs, GunState State, IReadOnlyList<string> ErrorCodes, bool IsOnline = false)
{
    /// <summary>A charger that is back need not report its status again.</summary>
    public bool EndsOutage => IsUp || IsOnline;

    public bool IsUp => State is GunState.Available or GunState.Occupied or GunState.Up;

    public bool IsDown => State is GunState.Faulted or GunState.Unavailable or GunState.Offline;

    public string StateName => State.ToString().ToLowerInvariant();
}

/// <summary>The states of one gun over time.</summary>
/// <param name="Intervals">At least one interval. The starts increase.</param>
internal sealed record GunTimeline(string Name, string Charger, IReadOnlyList<StateInterval> Intervals)
{
    public StateInterval Current => Intervals[^1];

    /// <summary>Returns the end of an interval. The last interval has no end.</summary>
    public long EndOf(int index) => index + 1 < Intervals.Count ? Intervals[index + 1].StartMs : long.MaxValue;

    /// <summary>Returns the interval that contains a time. Before the first interval, the state is unknown.</summary>
    public StateInterval At(long timeMs)
    {
        var (low, high) = (0, Intervals.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Intervals[middle].StartMs <= timeMs) low = middle + 1;
            else high = middle;
        }

        return low == 0 ? new StateInterval(timeMs, GunState.Unknown, []) : Intervals[low - 1];
    }
}
