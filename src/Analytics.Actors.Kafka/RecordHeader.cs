using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Kafka;

/// <summary>A Kafka record header. A name may occur more than once, and the value may be null.</summary>
internal readonly record struct RecordHeader(string Name, byte[]? Value)
{
    /// <summary>Returns the record with the flags that the headers <c>aa-warm</c> and <c>aa-recomputed</c> set. The last header of a name counts.</summary>
    public static LogRecord Mark(LogRecord record, IReadOnlyList<RecordHeader>? headers)
    {
        for (var index = 0; index < headers?.Count; index++)
        {
            var (name, value) = headers[index];
            if (name == Header.Warm) record = record with { IsWarm = Header.IsTrue(value) };
            else if (name == Header.Recomputed) record = record with { IsRecomputed = Header.IsTrue(value) };
        }

        return record;
    }

    /// <summary>Returns the headers as a transform reads them, or null if there are none.</summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>>? AsPairs(IReadOnlyList<RecordHeader> headers) =>
        headers.Count == 0 ? null : [.. headers.Select(header => KeyValuePair.Create(header.Name, header.Value))];
}
