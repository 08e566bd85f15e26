using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>Spaces the checks of due intervals during a backlog. Each check wakes a station, and may have to load it.</summary>
internal sealed class IntervalPauses
{
    // A check is delayed by this fraction of the time for which the module's intervals have been paused.
    private const int Share = 4;

    private readonly Dictionary<string, long> sinceMs = new(StringComparer.Ordinal);

    /// <summary>Returns the time until the next check of an interval that cannot fire now.</summary>
    public long NextMs(string module, long intervalMs, long nowMs)
    {
        sinceMs.TryAdd(module, nowMs);
        var longestMs = Math.Min(intervalMs, Milliseconds.MinuteMs);
        return Math.Max(WindowTimers.RecheckMs, Math.Min((nowMs - sinceMs[module]) / Share, longestMs));
    }

    public void End(string module) => sinceMs.Remove(module);
}
