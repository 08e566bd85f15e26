using System.Text;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>Reads and rewrites the columns of rows and keys, which are well-formed JSON objects. Names include their quotes.</summary>
internal static class RowJson
{
    /// <summary>Returns the new value of a column, or an empty span to drop the column.</summary>
    public delegate ReadOnlySpan<byte> ColumnMap(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value);

    /// <summary>Returns the value of a column, or an empty span if the row lacks it.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> row, ReadOnlySpan<byte> name)
    {
        for (var column = new ItemFields(row); column.MoveNext();)
            if (ItemFields.IsSameName(column.Name, name)) return column.Value;
        return default;
    }

    public static byte[] Map(ReadOnlySpan<byte> row, ColumnMap map)
    {
        var json = new JsonBuilder(row.Length).StartObject();
        for (var column = new ItemFields(row); column.MoveNext();)
            if (map(column.Name, column.Value) is { IsEmpty: false } value) json.Name(column.Name).Value(value);
        return json.EndObject().ToArray();
    }

    /// <summary>Returns the text of a string, or the JSON of another value. Null gives an empty text.</summary>
    public static string TextOf(ReadOnlySpan<byte> value) => JsonText.IsNull(value) ? "" : Encoding.UTF8.GetString(Unquoted(value));

    /// <summary>True if two values are equal, whether they are written as strings or as numbers.</summary>
    public static bool AreEqual(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => Unquoted(one).SequenceEqual(Unquoted(other));

    private static ReadOnlySpan<byte> Unquoted(ReadOnlySpan<byte> value) =>
        value is [(byte)'"', ..] && !JsonText.HasLoneSurrogate(value) ? JsonText.Unescape(value) : value;
}
