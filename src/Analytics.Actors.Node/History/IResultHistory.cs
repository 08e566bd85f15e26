namespace Analytics.Actors.Node.History;

/// <summary>One past result of a station.</summary>
/// <param name="TimeMs">The time of the record that caused the result, in Unix milliseconds, or the time of the upload if that is unknown.</param>
/// <param name="BatchId">The id of the batch, or null for a single result.</param>
/// <param name="Result">The result object as UTF-8 JSON, without <c>station_id</c>.</param>
internal sealed record HistoryEntry(string Module, long TimeMs, string? BatchId, int Revision, ReadOnlyMemory<byte> Result)
{
    /// <summary>The version of the module that computed the result, or null if the upload names none.</summary>
    public string? Version { get; init; }

    public bool IsRecomputed { get; init; }

    /// <summary>The start of the result's event-time window in ISO 8601, or null if it has none.</summary>
    public string? WindowStart { get; init; }

    /// <summary>For a forecast, the start of its first period in Unix milliseconds.</summary>
    public long? ForecastStartMs { get; init; }
}

/// <summary>Selects past results of one station.</summary>
/// <param name="Module">Null selects all modules that keep a history.</param>
/// <param name="SinceMs">The inclusive lower limit of <see cref="HistoryEntry.TimeMs"/>.</param>
/// <param name="UntilMs">The exclusive upper limit of <see cref="HistoryEntry.TimeMs"/>.</param>
/// <param name="Limit">The maximum number of results. If more results match, the newest are returned.</param>
internal sealed record HistoryQuery(string Station, string? Module, long? SinceMs, long? UntilMs, int Limit);

/// <summary>The results of a <see cref="HistoryQuery"/>, oldest first. Each result appears once, in its highest revision.</summary>
/// <param name="HasOlder">True if the limit on the number or the size of results has cut off older results.</param>
internal sealed record HistoryPage(IReadOnlyList<HistoryEntry> Entries, bool HasOlder);

/// <summary>The exception that is thrown when the journal cannot be used.</summary>
internal sealed class HistoryUnavailableException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>Access to the past results of all stations of the cluster.</summary>
internal interface IResultHistory
{
    /// <exception cref="HistoryUnavailableException">The history cannot be read now.</exception>
    Task<HistoryPage> ReadAsync(HistoryQuery query, CancellationToken cancellation);

    /// <summary>Deletes the history of a station, including the results that were uploaded before this call and have not been stored yet.</summary>
    /// <exception cref="HistoryUnavailableException">The history cannot be changed now.</exception>
    Task ForgetAsync(string station, CancellationToken cancellation);
}
