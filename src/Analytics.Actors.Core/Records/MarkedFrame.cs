namespace Analytics.Actors.Core.Records;

/// <summary>
/// The record value <c>{"aa-frame":FRAME}</c>, which OCPP views read without their <c>unwrap</c> and <c>transform</c>. With this value, a log file can
/// feed views that are declared for the envelope of a backend. The record key is the charger id.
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
}
