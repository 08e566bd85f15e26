using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Stations;

/// <summary>The timer that closes the periods of an idle station's sampled grids, and that wakes a device for its held items.</summary>
internal struct StationPeriods()
{
    // How often the station checks whether the shard has caught up with its sources.
    private const long ReadAgainMs = 1_000;

    /// <summary>No window is due before this time. The timer may fire early, so that a sample in order does not move it.</summary>
    public long DueMs { get; private set; } = DueTimes.Never;

    /// <summary>Includes the due time of a window that has changed.</summary>
    public void Note(Station station, TopicWindow window) => DueMs = Math.Min(DueMs, window switch
    {
        SampleWindow sampled => sampled.CloseDueMs,
        DeviceWindow device => device.DueMs,
        _ => DueTimes.Never,
    });

    /// <summary>Recomputes the due time after the windows were loaded, cleared or limited.</summary>
    public void Reset(Station station)
    {
        DueMs = DueTimes.Never;
        foreach (var window in station.Windows.All) Note(station, window);
    }

    /// <summary>Closes the periods that are due, and returns their windows. Returns null if none has closed.</summary>
    public List<SampleWindow>? TimePassed(Station station, long nowMs)
    {
        if (DueMs > nowMs) return null;
        var outputs = station.Context.Outputs;
        station.Context.Derived.TimePassed(station, nowMs);
        List<SampleWindow>? closed = null;
        foreach (var window in station.Windows.All)
        {
            if (window is not SampleWindow sampled || sampled.CloseDueMs > nowMs) continue;
            var idleClockMs = station.IdleClockMs(window.Topic.Name, nowMs);
            if (sampled.CloseDueMs > idleClockMs) continue;
            outputs.Raise(new TimerFired(outputs.Shard, "period", station.Id));
            sampled.CloseIdle(idleClockMs);
            (closed ??= []).Add(sampled);
        }

        Reset(station);
        if (DueMs <= nowMs) DueMs = nowMs + ReadAgainMs;
        return closed;
    }
}
