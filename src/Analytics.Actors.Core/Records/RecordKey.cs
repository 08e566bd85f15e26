using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// Reads the station id from a record key. The key may be plain text, or JSON as connectors write it, with or without a schema envelope. The key is
/// used only if the value names no station.
/// </summary>
internal static class RecordKey
{
    private static readonly ConditionalWeakTable<TopicConfiguration, TopicConfiguration> Readers = new();

    // A plain null in a conditional would be converted to an empty id.
    private static ReadOnlyMemory<byte>? None => null;

    /// <returns>The station id, or null if the key contains none.</returns>
    public static ReadOnlyMemory<byte>? Station(TopicConfiguration topic, ReadOnlyMemory<byte> key) =>
        ReadRawId(topic, key) is { } id ? StationIds.InCase(id, topic.IdCase) : None;

    private static ReadOnlyMemory<byte>? ReadRawId(TopicConfiguration topic, ReadOnlyMemory<byte> key)
    {
        if (BinaryText.IsBinary(key.Span)) return None;
        var first = JsonScanner.At(key.Span, JsonScanner.SkipSpace(key.Span, 0));
        if (first is not ((byte)'{' or (byte)'[' or (byte)'"'))
            return StationIds.ReadText(key.Span, out var text, topic.AllowsZeroId) is null ? text.ToArray() : None;
        var value = new ConnectEnvelopes().Open(key);
        if (value.Span.StartsWith("{"u8))
        {
            var split = new SplitRecord();
            RecordSplitter.Split(Readers.GetValue(topic, RecordSplitter.OfItems), value, split);
            return split.Events.Count == 1 ? split.Events[0].Station : None;
        }

        var end = JsonScanner.SkipValue(value.Span, 0, 0);
        return end == value.Length && StationIds.ReadStation(value.Span, JsonScanner.Kind(value.Span[0]), topic.AllowsZeroId, out var id) is null
            ? id.ToArray()
            : None;
    }

    /// <summary>
    /// Finds the station of an item that has no station id. If the topic is not keyed by station, the key may be anything. It is then used as the station
    /// id unless it equals the value of a field in the item.
    /// </summary>
    /// <returns>Null on success; otherwise the reason why the record has no station.</returns>
    public static Rejection? FindStation(EnvelopePlan plan, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> item, out ReadOnlyMemory<byte> station)
    {
        station = default;
        if (BinaryText.IsBinary(key.Span)) return plan.NoId with { Detail = plan.NoId.Detail + BinaryText.Advise(key.Span) };
        if (key.IsEmpty || ReadRawId(plan.Topic, key) is not { } named)
            return key.Span.Trim((byte)'"').SequenceEqual("0"u8) ? plan.NoId with { Detail = $"{plan.NoId.Detail} {StationIds.ZeroAdvice}" } : plan.NoId;
        if (!plan.Topic.Keyed && ContainsValue(item, named.Span))
            return plan.NoId with
            {
                Detail = $"{plan.NoId.Detail} The key {JsonText.Display(key.Span)} equals the value of a field. "
                    + "If that field is the station id, set \"station\" to its name.",
            };
        station = StationIds.InCase(named, plan.Topic.IdCase);
        return null;
    }

    // True if the text appears as a whole value, with or without quotes.
    private static bool ContainsValue(ReadOnlySpan<byte> item, ReadOnlySpan<byte> text)
    {
        for (var from = 0; item[from..].IndexOf(text) is var at and >= 0; from += at + 1)
        {
            var (start, end) = (from + at, from + at + text.Length);
            if (start > 0 && "\":[, "u8.Contains(item[start - 1]) && "\",]} "u8.Contains(JsonScanner.At(item, end))) return true;
        }

        return false;
    }
}
