namespace Analytics.Actors.Engine;

/// <summary>A component whose timers its shard fires. The shard has one list of these components, so it cannot omit one from a single duty.</summary>
internal interface IShardTimers
{
    /// <summary>When the next timer is due, in ms; null if there is none.</summary>
    long? NextDueMs { get; }

    /// <summary>Fires the timers that are due. The shard may call this at any time.</summary>
    void TimePassed(long nowMs);

    /// <summary>Limits every timer to its own duration from the current time, after the clock was set back.</summary>
    void ClockSetBack(long byMs, long nowMs);
}
