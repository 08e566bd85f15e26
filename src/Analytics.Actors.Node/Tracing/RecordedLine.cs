using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Node.Tracing;

/// <summary>The exception that is thrown when a line of recorded records is invalid. The message identifies the line and says what is expected.</summary>
public sealed class TraceInputException(string message) : BadArgumentsException(message);

/// <summary>The format in which an input of recorded records is read.</summary>
internal enum RecordedForm
{
    /// <summary>The format is detected from the first value.</summary>
    ByForm,

    /// <summary>Each JSON value is the value of a record.</summary>
    Values,

    /// <summary>Each JSON value is a recorded record with its metadata.</summary>
    Records,

    /// <summary>Each line is the value of a record, whether or not it is JSON.</summary>
    Lines,
}

/// <summary>
/// One parsed line of recorded records: either a record or a directive between records. Properties that the line does not specify are null.
/// </summary>
/// <param name="Line">The line number in the input.</param>
/// <param name="Value">The record's value, or null if it has none.</param>
internal sealed record RecordedLine(long Line, string? Topic, byte[]? Value)
{
    public int? Partition { get; init; }
    public long? Offset { get; init; }
    public byte[]? Key { get; init; }

    /// <summary>The raw Kafka timestamp, which may not be a valid time.</summary>
    public long? TimestampMs { get; init; }

    /// <summary>The virtual time at which the record is applied, in Unix milliseconds. If null, the timestamp sets that time.</summary>
    public long? ClockMs { get; init; }

    /// <summary>Set if the value was in the format of a schema registry.</summary>
    public EncodedValue? Encoded { get; init; }

    /// <summary>The virtual time at which an offline run applies the line, or <see cref="RecordTimestamp.None"/> if the line has no time.</summary>
    public long VirtualTimeMs => ClockMs ?? (TimestampMs is { } timestamp ? RecordTimestamp.Read(timestamp) : RecordTimestamp.None);

    /// <summary>A relative timestamp: the number of milliseconds before the time at which the record is sent.</summary>
    public long? AgoMs { get; init; }

    /// <summary>The <c>aa-origin</c> header, which identifies the producer of a result.</summary>
    public string? Origin { get; init; }

    /// <summary>All other headers.</summary>
    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>A directive that advances the virtual time of a trace by this many milliseconds.</summary>
    public long? AdvanceMs { get; init; }

    /// <summary>A directive that pauses sending for this many milliseconds.</summary>
    public long? PauseMs { get; init; }

    /// <summary>A directive that supplies the outcome of a module call in a trace.</summary>
    public JsonElement? Outcome { get; init; }

    public bool IsRecord => AdvanceMs is null && PauseMs is null && Outcome is null;

    /// <summary>Returns the records of the lookups. The records after a directive are left out, because they have yet to arrive.</summary>
    public static IEnumerable<RecordedLine> LookupRecords(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        var sources = pipeline.LookupSources.ToHashSet(StringComparer.Ordinal);
        return sources.Count == 0 ? [] : lines.TakeWhile(line => line.IsRecord).Where(line => sources.Contains(line.Topic!));
    }

    /// <inheritdoc cref="OfflineRunner.ReadAhead"/>
    public void ReadAheadIn(OfflineRunner runner) => runner.ReadAhead(ToLogRecord(), Headers, Encoded);

    /// <summary>Applies this record or time step. A record must have its topic, partition, offset and timestamp.</summary>
    public void ApplyTo(OfflineRunner runner)
    {
        if (IsRecord) runner.Record(ToLogRecord(), Headers, Encoded);
        else runner.Advance(AdvanceMs ?? PauseMs ?? 0);
    }

    private LogRecord ToLogRecord()
    {
        var key = Key is null ? default(ReadOnlyMemory<byte>?) : Key;
        return new LogRecord(new TopicPartition(Topic!, Partition!.Value), Offset!.Value, TimestampMs!.Value, Value, key, Origin, HasValue: Value is not null);
    }
}
