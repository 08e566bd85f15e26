using System.Text;
using Analytics.Actors.Core.Transforms;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// The record value <c>{"aa-frame":FRAME}</c>, which the device protocol reads without its <c>unwrap</c> and <c>transform</c>. With this
/// value, a log file can feed views that are declared for the envelope of a backend. The record key is the device id.
/// </summary>
internal static class MarkedFrame
{
    private static ReadOnlySpan<byte> Prefix => "{\"aa-frame\":"u8;

    public static byte[] Wrap(ReadOnlySpan<byte> frame) => [.. Prefix, .. frame, (byte)'}'];

    /// <summary>Returns false if the value is not a marked frame.</summary>
    public static bool TryUnwrap(ReadOnlyMemory<byte> value, out ReadOnlyMemory<byte> frame)
    {
        var isMarked = value.Span.StartsWith(Prefix) && value.Span[^1] == '}';
        frame = isMarked ? value[Prefix.Length..^1] : default;
        return isMarked;
    }

    /// <summary>
    /// Returns the content of a JSON string, or else the value itself. Gateways often store a WebSocket message as a string.
    /// </summary>
    public static ReadOnlyMemory<byte> Unquote(ReadOnlyMemory<byte> json) =>
        json.Span.TrimStart(" \t\r\n"u8) is [(byte)'"', ..] && JsonTokens.Parse(json.Span) is JValue { Value: string { Length: > 0 } text }
            ? Encoding.UTF8.GetBytes(text)
            : json;
}
