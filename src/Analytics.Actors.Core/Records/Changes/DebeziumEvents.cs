using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>Reads the change events of Debezium, in their envelope or as the rows of its transformation <c>ExtractNewRecordState</c>.</summary>
internal static class DebeziumEvents
{
    private static readonly FieldLocator Parts =
        new(["op", "before", "after", "source.table", "source.connector", "__deleted", "__op", "source.db", "source.schema"]);

    /// <summary>Returns the changed rows, or null if the value is not an event. An event without a row, such as a message, gives an empty list.</summary>
    /// <param name="isFlattened">True if the value is the row itself.</param>
    public static RowEvent[]? Read(ReadOnlyMemory<byte> value, out bool isFlattened)
    {
        isFlattened = false;
        Span<JsonSlice> found = stackalloc JsonSlice[Parts.SlotCount];
        if (!Parts.TryLocate(value.Span, found)) return null;
        var (operation, before, after) = (found[Parts.Slots[0]], found[Parts.Slots[1]], found[Parts.Slots[2]]);
        var (table, connector) = (found[Parts.Slots[3]], found[Parts.Slots[4]]);
        if (operation.Kind != JsonTokenType.String || !(before.IsPresent || after.IsPresent || connector.IsPresent))
        {
            isFlattened = true;
            return ReadFlattened(value, found[Parts.Slots[5]].Of(value.Span), found[Parts.Slots[6]].Of(value.Span));
        }

        RowOperation? kind = operation.Of(value.Span)[1..^1] switch
        {
            [(byte)'t'] => RowOperation.Truncate,
            [(byte)'d'] => RowOperation.Delete,
            [(byte)'u'] => RowOperation.Update,
            _ => after.HasValue ? RowOperation.Insert : null,
        };
        if (kind is null) return [];
        var row = new RowEvent(kind.Value, before.HasValue ? before.Of(value) : default, after.HasValue ? after.Of(value) : default);
        if (!table.HasValue) return [row];
        // One topic can carry the tables of several databases or schemas.
        var (database, schema) = (found[Parts.Slots[7]], found[Parts.Slots[8]]);
        return [row with { Table = $"{TextOf(database)}.{TextOf(schema)}.{TextOf(table)}" }];

        string TextOf(JsonSlice name) => name.HasValue ? RowJson.TextOf(name.Of(value.Span)) : "";
    }

    // A flattened row does not tell an insert from an update.
    private static RowEvent[]? ReadFlattened(ReadOnlyMemory<byte> row, ReadOnlySpan<byte> deleted, ReadOnlySpan<byte> operation)
    {
        if (deleted.IsEmpty && operation.IsEmpty) return null;
        var isDelete = deleted.Trim((byte)'"').SequenceEqual("true"u8) || operation.SequenceEqual("\"d\""u8);
        return [isDelete ? new RowEvent(RowOperation.Delete, row, default) : new RowEvent(RowOperation.Update, default, row)];
    }
}
