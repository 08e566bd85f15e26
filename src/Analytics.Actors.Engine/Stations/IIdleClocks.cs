using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Progress;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// How far a shard has read its sources. A station checks this before it closes a window or a period for inactivity, because consumer lag
/// and broker outages look like inactivity.
/// </summary>
internal interface IIdleClocks
{
    /// <summary>
    /// Returns the time up to which the idle timers of a topic may fire, in ms. It is <paramref name="nowMs"/> if the shard is up to date,
    /// and earlier if a station's records may still be unread or unsent.
    /// </summary>
    long IdleClockMs(string topic, long nowMs);

    /// <summary>Returns the time up to which the shard has applied the records of all topics of a module, so that its timers may fire.</summary>
    long TimerClockMs(ModuleConfiguration module, long nowMs);

    /// <summary>Returns false while the topics of a module have a backlog, so that its input would show the past.</summary>
    bool IsUpToDate(ModuleConfiguration module, long nowMs);

    /// <summary>Returns true if the source of a device window has an observer. Only then do its timers wait for that source.</summary>
    bool IsObserved(TopicConfiguration deviceWindow);

    /// <summary>Returns the observer of the source that a device window reads.</summary>
    ISourceObserver ObserverOf(TopicConfiguration protocol);

    /// <summary>
    /// Returns the record timestamp up to which the shard has applied all records of that source, or <see cref="long.MinValue"/>.
    /// </summary>
    long SourceClockMs(TopicConfiguration protocol, long nowMs);
}
