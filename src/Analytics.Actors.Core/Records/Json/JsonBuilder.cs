using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Builds JSON from values that are already serialized. The builder inserts commas, and the caller must balance the brackets.
/// </summary>
[SuppressMessage("Design", "CA1001",
    Justification = "ToArray returns the buffer. The buffer of an abandoned builder is garbage collected.")]
internal sealed class JsonBuilder
{
    private readonly PooledBuffer buffer = new();
    private bool needsComma;

    public JsonBuilder(int capacity = 256) => buffer.GetSpan(capacity);

    /// <summary>Encodes a field name as a quoted JSON string.</summary>
    public static byte[] Quote(string text) =>
        [(byte)'"', .. JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes, (byte)'"'];

    public JsonBuilder StartList() => Open((byte)'[');
    public JsonBuilder StartObject() => Open((byte)'{');
    public JsonBuilder EndList() => Close((byte)']');
    public JsonBuilder EndObject() => Close((byte)'}');

    /// <param name="quotedName">A name that <see cref="Quote"/> returned.</param>
    public JsonBuilder Name(ReadOnlySpan<byte> quotedName)
    {
        Separate();
        buffer.Write(quotedName);
        buffer.Write(":"u8);
        needsComma = false;
        return this;
    }

    public JsonBuilder Value(ReadOnlySpan<byte> json)
    {
        Separate();
        buffer.Write(json);
        needsComma = true;
        return this;
    }

    public JsonBuilder Number(double value)
    {
        Separate();
        var span = buffer.GetSpan(32);
        buffer.Advance(Records.Json.JsonText.FormatNumber(value, span));
        needsComma = true;
        return this;
    }

    public JsonBuilder Number(int value)
    {
        Separate();
        var span = buffer.GetSpan(16);
        value.TryFormat(span, out var written, default, System.Globalization.CultureInfo.InvariantCulture);
        buffer.Advance(written);
        needsComma = true;
        return this;
    }

    /// <summary>Returns the JSON, and returns the builder's buffer to the pool. Call this method once, after the last value.</summary>
    public byte[] ToArray()
    {
        using (buffer) return buffer.ToArray();
    }

    private JsonBuilder Open(byte bracket)
    {
        Separate();
        buffer.Write([bracket]);
        needsComma = false;
        return this;
    }

    private JsonBuilder Close(byte bracket)
    {
        buffer.Write([bracket]);
        needsComma = true;
        return this;
    }

    private void Separate()
    {
        if (needsComma) buffer.Write(","u8);
        needsComma = false;
    }
}
