namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The journal event for one result of one station. Events with the same <see cref="Module"/>, <see cref="TimeMs"/> and <see cref="Id"/> are
/// revisions of one result, and the highest <see cref="Revision"/> is the current one.
/// </summary>
public sealed record StationResult
{
    /// <summary>The station id.</summary>
    public required string Station { get; init; }

    /// <summary>The name of the module.</summary>
    public required string Module { get; init; }

    /// <summary>The time of the record that caused the result, in Unix milliseconds. All revisions have the time of the first stored revision.</summary>
    public required long TimeMs { get; init; }

    /// <summary>The <c>timestamp</c> of the upload, in Unix milliseconds.</summary>
    public required long UploadedMs { get; init; }

    /// <summary>The result object as UTF-8 JSON, without <c>station_id</c>.</summary>
    public required ReadOnlyMemory<byte> Json { get; init; }

    /// <summary>Distinguishes the station's results that have the same module and time. The format is not specified.</summary>
    public string Id { get; init; } = "";

    /// <summary>The revision of the upload or of the event-time window.</summary>
    public int Revision { get; init; } = 1;

    /// <summary>The id of the batch, or null for a single result.</summary>
    public string? BatchId { get; init; }

    /// <summary>The start of the result's event-time window in ISO 8601, or null if it has none.</summary>
    public string? WindowStart { get; init; }

    /// <summary>The version of the module that computed the result, or null if the upload names none.</summary>
    public string? Version { get; init; }

    /// <summary>True if <c>analytics recompute</c> published the result.</summary>
    public bool IsRecomputed { get; init; }

    /// <summary>For a forecast, the start of its first period in Unix milliseconds.</summary>
    public long? ForecastStartMs { get; init; }

    /// <summary>The upload's <c>aa-origin</c> header, or null if it has none.</summary>
    public string? Origin { get; init; }

    /// <summary>The <c>aa-result-id</c> header of a recomputed single result.</summary>
    internal string? ResultId { get; init; }
}

/// <summary>The journal event for a station that an operator has forgotten. The station's earlier events are deleted.</summary>
public sealed record StationForgotten
{
    /// <summary>The station id.</summary>
    public required string Station { get; init; }

    /// <summary>Results that were uploaded at or before this time, in Unix milliseconds, are no longer part of the history.</summary>
    public required long AtMs { get; init; }
}
