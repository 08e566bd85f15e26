using System.Text;

namespace Analytics.Actors.Kafka;

/// <summary>A Kafka record header. A name may occur more than once, and the value may be null.</summary>
internal readonly record struct RecordHeader(string Name, byte[]? Value)
{
    /// <summary>Returns the headers as a transform reads them, or null if there are none.</summary>
    public static IReadOnlyList<KeyValuePair<string, string?>>? AsText(IReadOnlyList<RecordHeader> headers) => headers.Count == 0 ? null
        : [.. headers.Select(header => KeyValuePair.Create(header.Name, header.Value is null ? null : Encoding.UTF8.GetString(header.Value)))];
}
