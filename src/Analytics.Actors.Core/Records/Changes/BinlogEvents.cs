using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>Reads the messages of Canal and Maxwell. Both have the row in <c>data</c>, and the previous values of its changed columns in <c>old</c>.</summary>
internal static class BinlogEvents
{
    private const int Type = 0, Table = 1, Data = 2, Old = 3, Database = 4, KeyNames = 5, ColumnTypes = 6, IsDdl = 7;

    private static readonly FieldLocator Parts = new(["type", "table", "data", "old", "database", "pkNames", "mysqlType", "isDdl"]);
    private static readonly string[] NumberTypes = ["tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "numeric", "float", "double", "year"];

    /// <summary>Returns the changed rows, or null if the value is not a message of Canal.</summary>
    public static RowEvent[]? ReadCanal(ReadOnlyMemory<byte> value)
    {
        var bytes = value.Span;
        Span<JsonSlice> found = stackalloc JsonSlice[Parts.SlotCount];
        if (!TryLocate(bytes, found) || !(found[IsDdl].IsPresent || found[KeyNames].IsPresent)) return null;
        var table = TableOf(bytes, found);
        if (OperationOf(found[Type].Of(bytes)) is not { } operation) return [];
        if (operation == RowOperation.Truncate) return [new RowEvent(operation, default, default) { Table = table }];

        var numbers = NumberColumns(found[ColumnTypes].Of(bytes));
        var keyNames = ElementsOf(found[KeyNames], value).ConvertAll(name => RowJson.TextOf(name.Span));
        var olds = ElementsOf(found[Old], value);
        List<RowEvent> events = [];
        foreach (var (index, data) in ElementsOf(found[Data], value).Index())
        {
            var old = index < olds.Count ? WithNumbers(olds[index], numbers) : default;
            var change = EventOf(operation, WithNumbers(data, numbers), old) with { Table = table };
            var key = KeyOf(operation == RowOperation.Delete ? change.Before : change.After, table, keyNames);
            var previousKey = change.Before.IsEmpty ? key : KeyOf(change.Before, table, keyNames);
            if (previousKey.AsSpan().SequenceEqual(key))
            {
                events.Add(change with { Key = key });
                continue;
            }

            events.Add(change with { Operation = RowOperation.Delete, After = default, Key = previousKey });
            events.Add(change with { Operation = RowOperation.Insert, Before = default, Key = key });
        }

        return [.. events];
    }

    /// <summary>Returns the changed row, or null if the value is not a message of Maxwell.</summary>
    public static RowEvent[]? ReadMaxwell(ReadOnlyMemory<byte> value)
    {
        var bytes = value.Span;
        Span<JsonSlice> found = stackalloc JsonSlice[Parts.SlotCount];
        if (!TryLocate(bytes, found) || found[Data].Kind != JsonTokenType.StartObject) return null;
        if (OperationOf(found[Type].Of(bytes)) is not { } operation) return [];
        return [EventOf(operation, found[Data].Of(value), found[Old].Of(value)) with { Table = TableOf(bytes, found) }];
    }

    private static string TableOf(ReadOnlySpan<byte> value, Span<JsonSlice> found) =>
        $"{RowJson.TextOf(found[Database].Of(value))}.{RowJson.TextOf(found[Table].Of(value))}";

    private static bool TryLocate(ReadOnlySpan<byte> value, Span<JsonSlice> found) =>
        Parts.TryLocate(value, found) && found[Type].Kind == JsonTokenType.String && found[Table].IsPresent && found[Database].IsPresent;

    private static RowOperation? OperationOf(ReadOnlySpan<byte> type) => RowJson.TextOf(type).ToUpperInvariant() switch
    {
        "INSERT" or "INIT" or "BOOTSTRAP-INSERT" => RowOperation.Insert,
        "UPDATE" => RowOperation.Update,
        "DELETE" => RowOperation.Delete,
        "TRUNCATE" => RowOperation.Truncate,
        _ => null,
    };

    private static RowEvent EventOf(RowOperation operation, ReadOnlyMemory<byte> row, ReadOnlyMemory<byte> old)
    {
        if (operation == RowOperation.Delete) return new RowEvent(operation, row, default);
        if (!old.Span.StartsWith("{"u8) || !row.Span.StartsWith("{"u8)) return new RowEvent(operation, default, row);
        var before = RowJson.Map(row.Span, (name, value) => RowJson.Find(old.Span, name) is { IsEmpty: false } previous ? previous : value);
        return new RowEvent(operation, before, row);
    }

    // One topic often carries all tables of a database. A table without a primary key has no key.
    private static byte[] KeyOf(ReadOnlyMemory<byte> row, string table, List<string> names)
    {
        if (names.Count == 0) return [];
        var key = new JsonBuilder().StartObject().Name("\"__table\""u8).Value(JsonBuilder.Quote(table));
        foreach (var name in names.Select(JsonBuilder.Quote))
            key.Name(name).Value(RowJson.Find(row.Span, name) is { IsEmpty: false } value ? value : JsonText.Null);
        return key.EndObject().ToArray();
    }

    private static List<ReadOnlyMemory<byte>> ElementsOf(JsonSlice list, ReadOnlyMemory<byte> value) =>
        list.Kind == JsonTokenType.StartArray ? JsonList.Elements(list.Of(value.Span)).ConvertAll(element => element.Of(list.Of(value))) : [];

    private static HashSet<string> NumberColumns(ReadOnlySpan<byte> types)
    {
        HashSet<string> names = new(StringComparer.Ordinal);
        for (var column = new ItemFields(types); column.MoveNext();)
        {
            var type = RowJson.TextOf(column.Value).Split('(', ' ')[0];
            if (NumberTypes.Contains(type, StringComparer.OrdinalIgnoreCase)) names.Add(Encoding.UTF8.GetString(column.Name));
        }

        return names;
    }

    // Canal writes every value as a string.
    private static ReadOnlyMemory<byte> WithNumbers(ReadOnlyMemory<byte> row, HashSet<string> numbers)
    {
        if (numbers.Count == 0 || !row.Span.StartsWith("{"u8)) return row;
        return RowJson.Map(row.Span, (name, value) => numbers.Contains(Encoding.UTF8.GetString(name)) && IsQuotedNumber(value) ? value[1..^1] : value);
    }

    private static bool IsQuotedNumber(ReadOnlySpan<byte> value) =>
        value is [(byte)'"', (byte)'-' or (>= (byte)'0' and <= (byte)'9'), ..] && JsonScanner.SkipValue(value[..^1], 1, 0) == value.Length - 1;
}
