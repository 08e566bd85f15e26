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
    /// <summary>For a file, the end of the requested time.</summary>
    public long? UntilMs { get; init; }

    /// <summary>For a file, the lookup that receives the records of its topic.</summary>
    public TopicLookup? Lookup { get; init; }

    /// <summary>For a topic, the time up to which records are expected.</summary>
    public long? ExpectedUntilMs { get; init; }
}
