using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>Decides by its content whether a change names an item that was stored without a key.</summary>
internal static class RowMatch
{
    /// <summary>Returns null if the change and the item have too little in common to tell.</summary>
    public static bool? Names(TopicConfiguration topic, RowChange change, ReadOnlySpan<byte> item)
    {
        if (HasColumns(topic, item, change.Key.Span) is { } hasKey) return hasKey;
        if (topic.Shape == ShapeKind.Devices) return HasDevice(topic, item, change.Before.Count > 0 ? change.Before : change.Items);
        // An item without a key is the only row that such a window has seen.
        if (!RowRetention.KeepsHistory(topic)) return true;
        bool? verdict = null;
        foreach (var before in change.Before)
        {
            verdict = HasColumns(topic, item, before.Span);
            if (verdict == true) break;
        }

        return verdict;
    }

    /// <summary>Compares the values of a row with an item. Returns null if the item lacks a column, or if the row names only the station.</summary>
    public static bool? HasColumns(TopicConfiguration topic, ReadOnlySpan<byte> item, ReadOnlySpan<byte> row)
    {
        bool? verdict = null;
        for (var column = new ItemFields(row); column.MoveNext();)
        {
            if (!column.HasValue || !RowKey.IsOfRow(column.Name) || topic.StationPaths.Contains(RowJson.TextOf(column.Name))) continue;
            var value = RowJson.Find(item, column.Name);
            if (value.IsEmpty) return null;
            verdict = verdict != false && RowJson.AreEqual(value, column.Value);
        }

        return verdict;
    }

    private static bool? HasDevice(TopicConfiguration topic, ReadOnlySpan<byte> item, IEnumerable<ByteString> versions)
    {
        bool? verdict = null;
        var own = DeviceCode.Of(topic, item);
        foreach (var version in versions)
        {
            var code = DeviceCode.Of(topic, version.Span);
            if (!code.IsEmpty) verdict = verdict == true || (!own.IsEmpty && DeviceCode.Compare(code, own) == 0);
        }

        return verdict;
    }
}
