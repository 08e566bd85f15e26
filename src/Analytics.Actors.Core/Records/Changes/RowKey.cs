using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>
/// The primary key of a row, as a compact JSON object. A key that is a single value has an empty column name. Columns whose names begin with two
/// underscores come from the connector, and are no part of the row.
/// </summary>
internal readonly struct RowKey(ReadOnlyMemory<byte> json)
{
    private static ReadOnlySpan<byte> NoName => "\"\""u8;

    /// <summary>Empty if the record has no key.</summary>
    public ReadOnlyMemory<byte> Json => json;

    public bool IsEmpty => json.IsEmpty;

    public bool HasNames => ColumnCount > 0 && !json.Span[1..].StartsWith(NoName);

    public int ColumnCount
    {
        get
        {
            var count = 0;
            for (var column = new ItemFields(json.Span); column.MoveNext();)
                if (IsOfRow(column.Name)) count++;
            return count;
        }
    }

    /// <summary>The id of the actor that remembers the stations of the row. No station has such an id.</summary>
    public ReadOnlyMemory<byte> ActorId => json.Length <= StationIds.BytesMax ? json
        : Encoding.UTF8.GetBytes($"{{{Convert.ToHexString(SHA256.HashData(json.Span))}}}");

    /// <param name="key">The record key without the envelope of Kafka Connect.</param>
    public static RowKey Of(ReadOnlySpan<byte> key)
    {
        if (key.IsEmpty || JsonText.IsNull(key)) return default;
        var start = JsonScanner.SkipSpace(key, 0);
        var end = Utf8.IsValid(key) ? JsonScanner.SkipValue(key, start, RecordSplitter.DepthMax) : JsonScanner.Failed;
        var isJson = end > 0 && JsonScanner.SkipSpace(key, end) == key.Length;
        if (isJson && key[start] == '{') return new RowKey(RowJson.Map(key, static (_, value) => value));
        var text = isJson ? RowJson.TextOf(key[start..end]) : Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : Convert.ToHexString(key);
        return new RowKey(new JsonBuilder().StartObject().Name(NoName).Value(JsonBuilder.Quote(text)).EndObject().ToArray());
    }

    public static bool IsOfRow(ReadOnlySpan<byte> quotedName) => !quotedName.StartsWith("\"__"u8);

    /// <summary>True if a row has a value beside its key. PostgreSQL reports the other columns of a deleted row as null, zero or empty.</summary>
    public bool IsExceededBy(ReadOnlySpan<byte> row)
    {
        for (var column = new ItemFields(row); column.MoveNext();)
        {
            var isBlank = column.Value.Trim("\"0.:-TZ"u8) is var rest && (rest.IsEmpty || rest.SequenceEqual("1970-01-01"u8));
            var isDefault = isBlank || !column.HasValue || column.Value.SequenceEqual("false"u8);
            if (!isDefault && IsOfRow(column.Name) && RowJson.Find(json.Span, column.Name).IsEmpty) return true;
        }

        return false;
    }
}
