using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>
/// Opens the envelopes of Kafka Connect's JsonConverter, and decodes their payloads. The schema is most of each record and rarely changes, so a known
/// schema is compared and not parsed. The result does not depend on what is known. Not thread-safe.
/// </summary>
internal sealed class ConnectEnvelopes
{
    // A topic may carry several tables, each with a schema for its keys and one for its values.
    private const int KnownMax = 32, PrefixBytesMax = 256 * 1024;

    private static readonly FieldLocator Parts = new(["schema", "payload"]);

    private List<(byte[] Prefix, ConnectSchema? Schema)>? known;

    /// <summary>Returns the decoded payload, or the value itself if it is no envelope.</summary>
    public ReadOnlyMemory<byte> Open(ReadOnlyMemory<byte> value) => TryOpen(value, out var payload) ? payload : value;

    public bool TryOpen(ReadOnlyMemory<byte> value, out ReadOnlyMemory<byte> payload)
    {
        var bytes = value.Span;
        for (var index = 0; index < known?.Count; index++)
        {
            var (prefix, schema) = known[index];
            if (!bytes.StartsWith(prefix)) continue;
            var end = JsonScanner.SkipValue(bytes, prefix.Length, RecordSplitter.DepthMax - 1);
            if (end < 0 || JsonScanner.At(bytes, JsonScanner.SkipSpace(bytes, end)) != '}') break;
            payload = Decode(schema, value[prefix.Length..end]);
            return true;
        }

        payload = default;
        Span<JsonSlice> found = stackalloc JsonSlice[2];
        if (bytes.IndexOf("payload"u8) < 0 || !Parts.TryLocate(bytes, found)) return false;
        if (found[0].Kind is not (JsonTokenType.StartObject or JsonTokenType.Null) || !found[1].IsPresent) return false;
        var parsed = ConnectSchema.Parse(found[0].Of(value));
        if (found[0].Start < found[1].Start && found[1].Start <= PrefixBytesMax) Remember(bytes[..found[1].Start], parsed);
        payload = Decode(parsed, found[1].Of(value));
        return true;
    }

    private static ReadOnlyMemory<byte> Decode(ConnectSchema? schema, ReadOnlyMemory<byte> payload) => schema is null ? payload : schema.Decode(payload.Span);

    private void Remember(ReadOnlySpan<byte> prefix, ConnectSchema? schema)
    {
        known ??= [];
        if (known.Count == KnownMax) known.RemoveAt(0);
        known.Add((prefix.ToArray(), schema));
    }
}
