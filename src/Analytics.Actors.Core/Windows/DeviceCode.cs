using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows;

/// <summary>Compares and stores device codes as text, whether an item writes them as strings (<c>"H1"</c>) or as numbers (<c>17</c>).</summary>
internal static class DeviceCode
{
    // No JSON value begins with this byte, so no producer and no module can send a removal.
    private const byte RemovalMark = 0;

    private static readonly ConditionalWeakTable<TopicConfiguration, FieldLocator> Fields = new();

    /// <summary>Returns the item that removes a device from a window with the shape <c>devices</c>.</summary>
    /// <param name="code">The code as JSON.</param>
    public static byte[] RemovalOf(ReadOnlySpan<byte> code) => [RemovalMark, .. code];

    public static bool IsRemoval(ReadOnlySpan<byte> item) => item is [RemovalMark, ..];

    public static ReadOnlySpan<byte> RemovedBy(ReadOnlySpan<byte> removal) => removal[1..];

    /// <summary>Returns the JSON of an item's device code. It is empty if the item has no valid code.</summary>
    public static ReadOnlySpan<byte> Of(TopicConfiguration topic, ReadOnlySpan<byte> item)
    {
        var found = Fields.GetValue(topic, static topic => new FieldLocator([topic.DeviceField!])).First(item);
        return found.HasValue && StationIds.Read(found.Of(item), found.Kind, out _) is null ? found.Of(item) : [];
    }

    /// <summary>Compares codes as strings. Plain ASCII codes are compared without decoding.</summary>
    public static int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        if (left.SequenceEqual(right)) return 0;
        if (TryPlain(left, out var plainLeft) && TryPlain(right, out var plainRight)) return plainLeft.SequenceCompareTo(plainRight);
        Span<char> leftText = stackalloc char[StationIds.BytesMax];
        Span<char> rightText = stackalloc char[StationIds.BytesMax];
        leftText = leftText[..Read(left, leftText)];
        rightText = rightText[..Read(right, rightText)];
        return leftText.SequenceCompareTo(rightText);
    }

    /// <summary>Writes the code as a string.</summary>
    public static void Save(ReadOnlySpan<byte> code, int field, StateWriter state)
    {
        Span<char> text = stackalloc char[StationIds.BytesMax];
        if (TryPlain(code, out var plain)) state.Bytes(field, plain);
        else state.Text(field, text[..Read(code, text)].ToString());
    }

    private static bool TryPlain(ReadOnlySpan<byte> code, out ReadOnlySpan<byte> text)
    {
        text = code[0] == (byte)'"' ? code[1..^1] : code;
        return !text.Contains((byte)'\\') && Ascii.IsValid(text);
    }

    private static int Read(ReadOnlySpan<byte> code, Span<char> text)
    {
        StationIds.Read(code, ItemValidator.Kind(code), out var id);
        return Encoding.UTF8.GetChars(id, text);
    }
}
