using System.Numerics;
using System.Runtime.Intrinsics;
using System.Text.Json;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>Counts and locates the elements of a JSON list that is known to be well-formed.</summary>
internal static class JsonList
{
    public static int Count(ReadOnlySpan<byte> list)
    {
        // The count is the number of commas outside strings plus one, provided that there are no nested lists, objects or escapes.
        var commas = 0;
        var inText = 0u;
        Span<byte> rest = stackalloc byte[Vector128<byte>.Count];
        for (var inside = list[1..^1]; !inside.IsEmpty; inside = inside[Math.Min(inside.Length, Vector128<byte>.Count)..])
        {
            scoped var block = inside;
            if (block.Length < Vector128<byte>.Count)
            {
                rest.Clear();
                inside.CopyTo(rest);
                block = rest;
            }

            var bytes = Vector128.Create(block);
            // Setting one bit maps [ to { and \ to |. A string that contains | therefore takes the slow path too.
            var folded = bytes | Vector128.Create((byte)0x20);
            if (Vector128.EqualsAny(folded, Vector128.Create((byte)'{')) || Vector128.EqualsAny(folded, Vector128.Create((byte)'|')))
                return Elements(list).Count;
            // A prefix XOR of the quote bits sets the bits inside strings, including the opening quote.
            var texts = Vector128.Equals(bytes, Vector128.Create((byte)'"')).ExtractMostSignificantBits();
            texts ^= texts << 1;
            texts ^= texts << 2;
            texts ^= texts << 4;
            texts ^= texts << 8;
            texts ^= inText;
            commas += BitOperations.PopCount(Vector128.Equals(bytes, Vector128.Create((byte)',')).ExtractMostSignificantBits() & ~texts);
            inText = (texts & 0x8000) == 0 ? 0u : 0xFFFFu;
        }

        return commas > 0 || !list[1..^1].Trim(" \t\r\n"u8).IsEmpty ? commas + 1 : 0;
    }

    /// <summary>
    /// Returns the positions of the elements in <paramref name="list"/>. Throws <see cref="JsonException"/> if the JSON is not a list.
    /// </summary>
    public static List<JsonSlice> Elements(ReadOnlySpan<byte> list)
    {
        var elements = new List<JsonSlice>();
        var at = JsonScanner.SkipSpace(list, 0);
        if (JsonScanner.At(list, at) != '[') throw new JsonException();
        at = JsonScanner.SkipSpace(list, at + 1);
        if (JsonScanner.At(list, at) == ']') return elements;
        while (true)
        {
            var end = JsonScanner.SkipValue(list, at, RecordSplitter.DepthMax - 1);
            if (end < 0) throw new JsonException();
            elements.Add(new JsonSlice(at, end - at, JsonScanner.Kind(list[at])));
            at = JsonScanner.SkipSpace(list, end);
            if (JsonScanner.At(list, at) != ',') return JsonScanner.At(list, at) == ']' ? elements : throw new JsonException();
            at = JsonScanner.SkipSpace(list, at + 1);
        }
    }
}
