using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Simulation;

/// <summary>Passes records to the core in pooled buffers that are reused afterwards, as the real consumer does.</summary>
internal static class PooledRecords
{
    /// <summary>Copies the record into a pooled chunk, which is returned when the record's run is released.</summary>
    public static LogRecord Of(LogRecord record)
    {
        var chunk = RecordChunk.Rent(record.Value.Length + (record.Key?.Length ?? 0), 1);
        return record with
        {
            Value = chunk.Add(record.Value.Span), Key = record.Key is { } key ? chunk.Add(key.Span) : record.Key, Chunk = chunk,
        };
    }
}
