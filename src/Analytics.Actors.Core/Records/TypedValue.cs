using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// Unwraps values from objects that name their type, as written by the MongoDB connector (<c>{"$numberLong": "5"}</c>), Avro JSON (<c>{"long":
/// 5}</c>) and DynamoDB (<c>{"N": "5"}</c>). A value is unwrapped only where a scalar is expected, because elsewhere such an object may be ordinary
/// data.
/// </summary>
internal static class TypedValue
{
    private static readonly HashSet<string>.AlternateLookup<ReadOnlySpan<byte>> Types = new HashSet<string>(
        ["$oid", "$date", "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal",
            "string", "int", "long", "float", "double", "boolean", "S", "N", "BOOL"],
        Utf8Names.Comparer).GetAlternateLookup<ReadOnlySpan<byte>>();

    /// <summary>Returns the wrapped value, or the input unchanged if it is not a typed wrapper.</summary>
    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> json)
    {
        if (json.IsEmpty || json[0] != '{') return json;
        var name = JsonScanner.SkipSpace(json, 1);
        if (JsonScanner.At(json, name) != '"' || JsonScanner.SkipString(json, name) is var end && end < 0 || !Types.Contains(json[(name + 1)..(end - 1)]))
            return json;
        var colon = JsonScanner.SkipSpace(json, end);
        var start = JsonScanner.SkipSpace(json, colon + 1);
        var close = JsonScanner.SkipValue(json, start, 1);
        if (JsonScanner.At(json, colon) != ':' || close < 0 || JsonScanner.SkipSpace(json, close) != json.Length - 1) return json;
        var value = Of(json[start..close]);
        // These formats write exact numbers as strings.
        var isNumber = value[0] == '"' && json[name + 1] is (byte)'$' or (byte)'N' && JsonScanner.SkipValue(value[..^1], 1, 0) == value.Length - 1;
        return isNumber && !json[name..].StartsWith("\"$oid"u8) ? value[1..^1] : value;
    }
}
