using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Embedding;

/// <summary>What all records of a module's output topic have in common.</summary>
public abstract class OutputRecord
{
    private protected OutputRecord()
    {
    }

    /// <summary>Gets the id of the batch, or null for a single result. The revisions of a batch have the same id.</summary>
    public string? BatchId { get; init; }

    /// <summary>
    /// Gets the revision, from 1. A later revision of a batch adds late results or the next part of a large upload. A later revision of an event-time
    /// window replaces the earlier result.
    /// </summary>
    public int Revision { get; init; } = 1;

    /// <summary>Gets whether every station of the batch has had its outcome, in this revision or an earlier one. It is true for a single result.</summary>
    public bool IsComplete { get; init; } = true;

    /// <summary>Gets whether the record has past results from <c>recompute</c> or from a replay of failed calls.</summary>
    public bool IsRecomputed { get; init; }

    /// <summary>Gets the header <c>aa-origin</c>, which is the same in every repeat of the record. It is null if another producer wrote the record.</summary>
    public string? Origin { get; init; }

    /// <summary>Gets the partition of the record.</summary>
    public int Partition { get; init; }

    /// <summary>Gets the offset of the record.</summary>
    public long Offset { get; init; }
}

/// <summary>The results of one revision of a batch, or a single result.</summary>
/// <typeparam name="T">The type of one station's result.</typeparam>
public sealed class Upload<T> : OutputRecord
{
    /// <summary>Gets the results. A revision that reports only failures has none.</summary>
    public required IReadOnlyList<UploadEntry<T>> Stations { get; init; }

    /// <summary>Gets the stations whose call ended in an error or a timeout.</summary>
    public IReadOnlyList<string> Failed { get; init; } = [];

    /// <summary>Gets the stations that have neither a result nor an error so far. A part of a large upload may have only <see cref="MissingCount"/>.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>Gets the number of stations that have neither a result nor an error so far.</summary>
    public int MissingCount { get; init; }

    /// <summary>Gets whether an operator has had the source record processed again. An earlier upload may then have the same id and revision.</summary>
    public bool IsReprocessed { get; init; }

    /// <summary>Gets the event-time window of a single result, or null.</summary>
    public EventSpan? Window { get; init; }

    /// <summary>Gets the Kafka timestamp of the source record that caused the calls, or null if it is unknown.</summary>
    public DateTimeOffset? RecordTime { get; init; }
}

/// <summary>One station's result in an upload.</summary>
/// <typeparam name="T">The type of the result.</typeparam>
public sealed class UploadEntry<T>
{
    /// <summary>Gets the station id.</summary>
    public required string StationId { get; init; }

    /// <summary>Gets the result.</summary>
    public required T Result { get; init; }

    /// <summary>Gets the version of the module that computed the result, or null if it is unknown.</summary>
    public string? Version { get; init; }

    /// <summary>Gets the start of the first forecast period, or null if the result is no forecast.</summary>
    public DateTimeOffset? ForecastStart { get; init; }
}

/// <summary>What a batch handler has returned for one revision of a batch.</summary>
/// <typeparam name="T">The type of the payload.</typeparam>
public sealed class Payload<T> : OutputRecord
{
    /// <summary>Gets the payload.</summary>
    public required T Value { get; init; }
}
