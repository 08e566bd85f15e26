namespace Analytics.Actors.Node.History.Journal;

/// <summary>The operations on a station's events that Akka.Persistence does not offer. Each throws <see cref="HistoryUnavailableException"/>.</summary>
internal interface IJournalIndex
{
    /// <summary>Returns the time of the module's newest result and the time at which the station was last forgotten. Each is -1 if there is none.</summary>
    Task<(long NewestMs, long ForgottenMs)> ReadLimitsAsync(string persistenceId, string module, CancellationToken cancellation);

    /// <summary>Returns the module's events that have this span, or this time if the span is null.</summary>
    Task<List<StationResult>> FindAsync(string persistenceId, string module, long timeMs, string? span, CancellationToken cancellation);

    /// <summary>Deletes the events below a sequence number. The journal's own deletion would keep the content of the last event.</summary>
    Task DeleteBeforeAsync(string persistenceId, long sequenceNumber, CancellationToken cancellation);
}
