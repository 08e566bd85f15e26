namespace Analytics.Actors.Charging.Reliability;

/// <summary>Derives the offline limits before, during and after a change of the heartbeat interval.</summary>
/// <param name="OldMs">The replaced interval, or 0.</param>
/// <param name="AtMs">When the interval was replaced.</param>
/// <param name="RestartedAtMs">The first boot since then, or 0. No timer survives a boot.</param>
internal readonly record struct IntervalChange(long NewMs, long OldMs = 0, long AtMs = 0, long RestartedAtMs = 0)
{
    /// <summary>Returns the limit for a silence that began at a time.</summary>
    public long LimitAt(long fromMs)
    {
        var longerLimitMs = OfflineLimit.Of(Math.Max(OldMs, NewMs));
        if (fromMs < AtMs) return longerLimitMs;
        // The timer of the old interval can expire once more.
        var mayRunOldTimer = RestartedAtMs == 0 || fromMs < RestartedAtMs;
        return Math.Min(longerLimitMs, OfflineLimit.Of(NewMs) + (mayRunOldTimer ? OldMs : 0));
    }
}
