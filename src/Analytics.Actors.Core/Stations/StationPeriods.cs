using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Items;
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
        SampleWindow sampled => sampled.CloseDueMs(station.Context.Progress.ReadableSinceMs),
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
        var (progress, outputs) = (station.Context.Progress, station.Context.Outputs);
        station.Context.Derived.TimePassed(station, nowMs);
        List<SampleWindow>? closed = null;
        foreach (var window in station.Windows.All)
        {
            // Consumer lag is not inactivity: everything that the station could have sent by then must have been read.
            if (window is not SampleWindow sampled || sampled.CloseDueMs(progress.ReadableSinceMs) is var dueMs && dueMs > nowMs) continue;
            if (!progress.HasRead(window.Topic.Name, dueMs - SpanWindow.IdleMs)) continue;
            outputs.Raise(new TimerFired(outputs.Shard, "period", station.Id));
            sampled.CloseIdle(progress.ReadableSinceMs, nowMs);
            (closed ??= []).Add(sampled);
        }

        Reset(station);
        if (DueMs <= nowMs) DueMs = nowMs + ReadAgainMs;
        return closed;
    }
}
