using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The opened records of a report.</summary>
/// <param name="Name">The files or the topic, for messages.</param>
/// <param name="Zone">The time zone of the report's days and hours.</param>
/// <param name="SinceMs">Earlier records only give the states at this time. Null if all records count.</param>
/// <param name="Warnings">The warnings from opening the input. The run adds its own.</param>
internal sealed record ReportInput(string Name, PastRecords Records, LocalClock Zone, long? SinceMs, DataWarnings Warnings)
{
    /// <summary>The end of the requested time. Later records only complete what has begun before it.</summary>
    public long? UntilMs { get; init; }

    /// <summary>False if the times of the statuses are unknown. The guns then have no timeline.</summary>
    public bool ShowsStates { get; init; } = true;

    /// <summary>For a file, the lookup that receives the records of its topic.</summary>
    public TopicLookup? Lookup { get; init; }

    public ChargerTable Chargers { get; init; } = new([]);

    /// <summary>For a topic, the time up to which records are expected.</summary>
    public long? ExpectedUntilMs { get; init; }
}
