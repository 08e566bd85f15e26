using System.Globalization;
using System.Text;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// A JSON writer that takes half the time of Utf8JsonWriter. It validates nothing, strings must not need escaping, and numbers have at most six
/// decimals.
/// </summary>
/// <param name="decimals">The minimum number of decimals of floating-point numbers, which gives them a uniform size.</param>
internal sealed class FastJsonWriter(int decimals = 0)
{
    private byte[] buffer = new byte[64 * 1024];
    private int length;

    public void WriteStartObject(ReadOnlySpan<byte> name = default) => WriteRawValue("{"u8, name);
    public void WriteStartArray(ReadOnlySpan<byte> name = default) => WriteRawValue("["u8, name);
    public void WriteEndObject() => buffer[length++] = (byte)'}';
    public void WriteEndArray() => buffer[length++] = (byte)']';

    public void WriteRawValue(ReadOnlySpan<byte> value, ReadOnlySpan<byte> name = default)
    {
        Begin(name, value.Length);
        value.CopyTo(buffer.AsSpan(length));
        length += value.Length;
    }

    public void WriteStringValue(string value) => WriteString(default, value);

    public void WriteString(ReadOnlySpan<byte> name, string value)
    {
        Begin(name, 3 * value.Length);
        buffer[length++] = (byte)'"';
        length += Encoding.UTF8.GetBytes(value, buffer.AsSpan(length));
        buffer[length++] = (byte)'"';
    }

    /// <summary>Writes a time in the stations' format: 2025-11-04 08:00:00.</summary>
    public void WriteTime(ReadOnlySpan<byte> name, DateTime time)
    {
        Begin(name, 0);
        // The closing quotation mark overwrites the trailing Z.
        time.TryFormat(buffer.AsSpan(length + 1), out _, "u", CultureInfo.InvariantCulture);
        buffer[length] = buffer[length + 20] = (byte)'"';
        length += 21;
    }

    public void WriteNumberValue(double value) => WriteNumber(default, value);

    public void WriteNumber(ReadOnlySpan<byte> name, long value)
    {
        Begin(name, 0);
        value.TryFormat(buffer.AsSpan(length), out var written, default, CultureInfo.InvariantCulture);
        length += written;
    }

    public void WriteNumber(ReadOnlySpan<byte> name, double value)
    {
        Begin(name, 0);
        if (value < 0) buffer[length++] = (byte)'-';
        var (whole, rest) = Math.DivRem((ulong)Math.Round(Math.Abs(value) * 1_000_000), 1_000_000);
        whole.TryFormat(buffer.AsSpan(length), out var written, default, CultureInfo.InvariantCulture);
        length += written;
        if (rest == 0 && decimals == 0) return;
        buffer[length++] = (byte)'.';
        var least = length + decimals;
        for (var place = 100_000u; rest > 0 || length < least; rest %= place, place /= 10) buffer[length++] = (byte)('0' + (uint)rest / place);
    }

    /// <summary>Returns the bytes written since the last call.</summary>
    public byte[] Take()
    {
        var value = buffer[..length];
        length = 0;
        return value;
    }

    // Writes the comma and the name before a value. Reserves space for the value or a number, and for the closing brackets.
    private void Begin(ReadOnlySpan<byte> name, int size)
    {
        if (buffer.Length < length + name.Length + size + 64) Array.Resize(ref buffer, 2 * (buffer.Length + size));
        if (length > 0 && buffer[length - 1] is not ((byte)'{' or (byte)'[')) buffer[length++] = (byte)',';
        if (name.IsEmpty) return;
        buffer[length++] = (byte)'"';
        name.CopyTo(buffer.AsSpan(length));
        length += name.Length;
        buffer[length++] = (byte)'"';
        buffer[length++] = (byte)':';
    }
}
