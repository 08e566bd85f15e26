using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>How the keys and the headers of sample records are encoded, and what their connector leaves undecodable.</summary>
/// <param name="KeyLength">The length of the keys if they are binary integers; otherwise null.</param>
internal sealed record RecordEncoding(int? KeyLength, bool HasAmqpHeaders)
{
    public static RecordEncoding Of(IReadOnlyList<RecordedLine> records)
    {
        var keys = records.Select(record => record.Key).OfType<byte[]>().ToList();
        var areLittleEndian = keys.TrueForAll(key => key is [.., 0]) && !keys.TrueForAll(key => key is [0, 0, 0, ..]);
        var areIntegers = keys.Exists(key => BinaryText.IsBinary(key)) && keys.TrueForAll(key => key.Length == keys[0].Length)
            && KeyFormats.IntegerSerializerOf(keys[0].Length) is not null && !areLittleEndian;
        return new RecordEncoding(areIntegers ? keys[0].Length : null, records.Any(record => record.Headers.Any(header => BinaryText.IsAmqp(header.Value))));
    }

    /// <summary>True if a tombstone names a row by more than a station id, so that the topic must be read as a table.</summary>
    public static bool DeletesRows(IEnumerable<RecordedLine> records) => records.Any(record => record is { Value: null, Key: { } key }
        && RowKey.Of(new ConnectEnvelopes().Open(key).Span) is { HasNames: true } columns
        && (columns.ColumnCount > 1 || RecordKey.Station(RecordSample.DefaultTopic, key) is null));

    /// <summary>True if the key is a single value, and the record names another station. A tombstone with that key must not clear a station.</summary>
    public bool HasOwnKey(RecordedLine record, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object || KeyOf(record) is not { } key || key.StartsWith('{')) return false;
        var stations = value.EnumerateObject().Where(column => FieldNameHints.StationRank(column.Name) > FieldNameHints.Unlikely).ToList();
        return stations.Count > 0 && !stations.Exists(column => column.Value.ToString() == key.Trim('"'));
    }

    /// <summary>Returns the sentence that names the setting for keys that repeat and cannot be read, or null if there are none.</summary>
    public string? AdviseKeys(IEnumerable<RecordedLine> records)
    {
        var binary = records.Where(record => record.Key is not null && KeyOf(record) is null).Select(record => record.Key!).ToList();
        return binary.DistinctBy(Convert.ToHexString).Count() < binary.Count ? BinaryText.Advise(binary[0]) : null;
    }

    /// <summary>Returns the connector's settings for the values of change events that cannot be decoded without a schema.</summary>
    public static IEnumerable<string> AdviseTypes(IReadOnlyList<DocumentField> fields)
    {
        var columns = fields.Where(found => found.IsInValue).ToList();
        if (columns.Find(IsEncodedDecimal) is { } amount) yield return $"Uncertain: {amount.Name} may be a number. {LogicalTypes.DecimalAdvice}";
        if (columns.Find(IsEncodedTime) is { } time) yield return $"Uncertain: {time.Name} may be a date or a local time. {LogicalTypes.TimeAdvice}";
    }

    public string? KeyOf(RecordedLine record)
    {
        if (record.Key is not { } key) return null;
        var format = KeyLength switch { null => KeyFormat.Unstated, sizeof(short) => KeyFormat.Short, sizeof(int) => KeyFormat.Integer, _ => KeyFormat.Long };
        var text = new ConnectEnvelopes().Open(BinaryText.DecodeKey(format, key)!.Value).Span;
        return BinaryText.IsBinary(text) ? null : BinaryText.Of(text);
    }

    public string HeaderOf(byte[] value) => BinaryText.Of((HasAmqpHeaders ? BinaryText.DecodeAmqp(value) : null) ?? value);

    public void Declare(Declaration declaration)
    {
        if (KeyLength is { } length)
            declaration.Set("keyFormat", KeyFormats.IntegerSerializerOf(length)!, $"The keys are binary: big-endian integers of {length} bytes.");
        if (HasAmqpHeaders) declaration.Set("headerFormat", "amqp", "The header values have the encoding of AMQP, as those of Azure Event Hubs do.");
    }

    // Most decimals have padding, which ordinary text lacks.
    private static bool IsEncodedDecimal(DocumentField column) => column.Values.Values.All(
            value => value.ValueKind == JsonValueKind.String && value.TryGetBytesFromBase64(out var bytes) && bytes.Length <= 16)
        && column.Values.Values.Any(value => value.GetString()!.EndsWith('='));

    private static bool IsEncodedTime(DocumentField column) => column.First.ValueKind == JsonValueKind.Number
        && (FieldNameHints.IsTime(column.Name) || FieldNameHints.IsStart(column.Name) || FieldNameHints.IsEnd(column.Name))
        && column.First.TryGetInt64(out var count) && count is (> 10_000 and < 100_000) or > 100_000_000_000;
}
