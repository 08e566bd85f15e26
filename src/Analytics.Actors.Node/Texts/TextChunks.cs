using System.Text;

namespace Analytics.Actors.Node.Texts;

/// <summary>Decodes a user's file of any length as <see cref="UserFile"/> does, in chunks of whole lines.</summary>
internal static class TextChunks
{
    // The first chunk determines the encoding. Later chunks stay below the size of the large object heap.
    private const int FirstBytes = 512 * 1024, ChunkBytes = 32 * 1024;

    /// <exception cref="NotReadableException">The bytes are not text, their encoding is uncertain, or a line exceeds the limit.</exception>
    public static IEnumerable<string> Read(Stream input, string? encoding, TextLimit limit)
    {
        var buffer = new byte[FirstBytes];
        var end = input.ReadAtLeast(buffer, FirstBytes, throwOnEndOfStream: false);
        var isEnded = end < FirstBytes;
        // Every later chunk gets the byte order mark, so that it is decoded like the first.
        var (mark, lineFeed, carriageReturn) = TextEncodings.Framing(buffer.AsSpan(0, end), encoding);
        var lines = 0;
        var start = 0;
        while (true)
        {
            var length = isEnded ? end : LastLineEnd(buffer.AsSpan(0, end), lineFeed, carriageReturn);
            if (length > start)
            {
                var text = Decode(buffer.AsSpan(0, length), encoding, lines);
                if (!Ascii.IsValid(text)) encoding ??= "utf-8";
                lines += text.AsSpan().Count('\n');
                yield return text;
                Array.Copy(buffer, length, buffer, mark.Length, end - length);
                mark.CopyTo(buffer, 0);
                (start, end) = (mark.Length, mark.Length + end - length);
            }

            if (isEnded) yield break;
            var remaining = limit.BytesMax - (end - start);
            if (remaining < 0) throw new NotReadableException(lines + 1, 1, limit.Problem);
            var wanted = Math.Min(Math.Max(ChunkBytes, end), remaining + lineFeed.Length);
            if (buffer.Length < end + wanted) Array.Resize(ref buffer, end + wanted);
            var read = input.ReadAtLeast(buffer.AsSpan(end, wanted), wanted, throwOnEndOfStream: false);
            end += read;
            isEnded = read < wanted;
        }
    }

    private static string Decode(ReadOnlySpan<byte> bytes, string? encoding, int linesBefore)
    {
        try
        {
            return UserFile.Text(bytes, encoding);
        }
        catch (NotReadableException wrong)
        {
            throw wrong.After(linesBefore);
        }
    }

    private static int LastLineEnd(ReadOnlySpan<byte> bytes, byte[] lineFeed, byte[] carriageReturn)
    {
        var unit = lineFeed.Length;
        var last = bytes.Length / unit * unit - unit;
        for (var at = last; at >= 0; at -= unit)
        {
            // A line feed may follow a carriage return at the very end.
            if (bytes[at..].StartsWith(lineFeed) || (at < last && bytes[at..].StartsWith(carriageReturn))) return at + unit;
        }

        return 0;
    }
}
