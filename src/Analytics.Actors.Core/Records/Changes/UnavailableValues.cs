using System.Text;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>
/// Restores the columns that an update has omitted. PostgreSQL does not log a large value that has not changed, and Debezium sends a placeholder
/// instead.
/// </summary>
internal static class UnavailableValues
{
    public const string Code = "unavailable-value";

    private static ReadOnlySpan<byte> Text => "__debezium_unavailable_value"u8;

    // The placeholder of a binary column, and that of a list of integers.
    private static ReadOnlySpan<byte> Base64 => "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="u8;
    private static ReadOnlySpan<byte> Integers => "[95,95,100,101,98,101,122,105,117,109,95,117,"u8;

    public static bool AreIn(ReadOnlySpan<byte> json) => json.IndexOf(Text) >= 0 || json.IndexOf(Base64) >= 0 || json.IndexOf(Integers) >= 0;

    /// <summary>True for the placeholder of any column type. A list or a map has the placeholder as its only content.</summary>
    public static bool IsPlaceholder(ReadOnlySpan<byte> value)
    {
        var content = value.TrimStart("[{\"\\ "u8);
        return content.StartsWith(Text) || content.StartsWith(Base64) || value.StartsWith(Integers);
    }

    /// <summary>Returns the names of the columns that have a placeholder at any depth.</summary>
    public static List<string> ColumnsOf(ReadOnlySpan<byte> row)
    {
        List<string> names = [];
        for (var column = new ItemFields(row); column.MoveNext();)
            if (HasPlaceholder(column.Value)) names.Add(Encoding.UTF8.GetString(column.Name[1..^1]));
        return names;
    }

    /// <summary>Replaces each placeholder with the value that the previous version has at the same path, if it has one.</summary>
    public static byte[] Restore(ReadOnlySpan<byte> row, ReadOnlyMemory<byte> previous) => RowJson.Map(row, (name, value) =>
    {
        var known = RowJson.Find(previous.Span, name);
        if (known.IsEmpty || !AreIn(value)) return value;
        if (IsPlaceholder(value)) return known;
        return value[0] == '{' && known[0] == '{' ? Restore(value, known.ToArray()) : value;
    });

    public static Rejection Reject(string column) => new(Code,
        $"The update omits the unchanged column {column}, and the node cannot restore its value. "
        + "Set REPLICA IDENTITY FULL on the table, or add Debezium's post processor ReselectColumnsPostProcessor. Then update the row again.");

    private static bool HasPlaceholder(ReadOnlySpan<byte> value) => IsPlaceholder(value) || (value[0] == '{' && AreIn(value) && ColumnsOf(value).Count > 0);
}
