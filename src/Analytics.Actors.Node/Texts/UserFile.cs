using System.Buffers;
using System.Text;

namespace Analytics.Actors.Node.Texts;

/// <summary>
/// Reads the text files of users. A byte order mark selects the encoding. Without one, the file has the encoding that the user has named, or UTF-8.
/// The text has no byte order marks from concatenated files, and no lone carriage returns.
/// </summary>
internal static class UserFile
{
    /// <summary>Examples of encoding names, for error messages.</summary>
    public const string Encodings = "utf-8, utf-16, gbk, gb18030, windows-1252 or big5";

    private const char ByteOrderMark = '\uFEFF';

    // The first chunk is the sample in which a table's header is found. Later chunks stay below the size of the large object heap.
    private const int FirstChunkLength = 512 * 1024, ChunkLength = 32 * 1024;

    // An exception of the decoder would not show the line, so invalid bytes become a noncharacter.
    private static readonly DecoderFallback Marking = new DecoderReplacementFallback("\uFFFF");

    private static readonly SearchValues<char>
        Invalid = SearchValues.Create('\0', '\uFFFF'),
        InvalidAfterMark = SearchValues.Create('\0', '\uFFFD'),
        InvalidInCodePage = SearchValues.Create(['\0', '\uFFFF', .. Enumerable.Sequence('\u0080', '\u009F', (char)1)]);

    /// <summary>Reads the text of a file. Throws the same exceptions as <see cref="File.OpenRead(string)"/>.</summary>
    /// <exception cref="NotReadableException">The file is not text in its encoding.</exception>
    public static string Read(string file, string? encoding = null)
    {
        using var stream = File.OpenRead(file);
        return Read(stream, encoding);
    }

    /// <summary>Reads the remaining text of a stream.</summary>
    /// <exception cref="NotReadableException">The content is not text in its encoding.</exception>
    public static string Read(Stream stream, string? encoding = null)
    {
        using var reader = Open(stream, encoding);
        return Clean(reader.ReadToEnd(), reader.CurrentEncoding, linesBefore: 0);
    }

    /// <summary>Reads a text of any length in chunks of whole lines.</summary>
    /// <exception cref="NotReadableException">The content is not text in its encoding, or a line exceeds the limit.</exception>
    public static IEnumerable<string> ReadChunks(Stream stream, string? encoding, TextLimit limit)
    {
        using var reader = Open(stream, encoding);
        var buffer = new char[FirstChunkLength];
        var unfinished = new StringBuilder();
        var lines = 0;
        for (var wanted = FirstChunkLength; reader.ReadBlock(buffer, 0, wanted) is > 0 and var read; wanted = ChunkLength)
        {
            var block = buffer.AsSpan(0, read);
            var firstLineLength = block.IndexOfAny('\r', '\n') is >= 0 and var lineEnd ? lineEnd : read;
            if (unfinished.Length + firstLineLength > limit.BytesMax) throw new NotReadableException(lines + 1, 1, limit.Problem);

            // A line feed may follow a carriage return at the very end.
            var searched = block[^1] == '\r' ? block[..^1] : block;
            var length = read < wanted ? read : searched.LastIndexOfAny('\r', '\n') + 1;
            if (length == 0)
            {
                unfinished.Append(block);
                continue;
            }

            var chunk = Clean(unfinished.Append(block[..length]).ToString(), reader.CurrentEncoding, lines);
            unfinished.Clear().Append(block[length..]);
            lines += chunk.AsSpan().Count('\n');
            yield return chunk;
        }

        if (unfinished.Length > 0) yield return Clean(unfinished.ToString(), reader.CurrentEncoding, lines);
    }

    /// <exception cref="ArgumentException">The name is unknown.</exception>
    /// <exception cref="NotSupportedException">The runtime refuses the encoding.</exception>
    public static Encoding EncodingOf(string name) =>
        CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ExceptionFallback, Marking)
        ?? Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, Marking);

    private static StreamReader Open(Stream stream, string? encoding) =>
        new(stream, EncodingOf(encoding ?? "utf-8"), detectEncodingFromByteOrderMarks: true, ChunkLength, leaveOpen: true);

    private static string Clean(string decoded, Encoding encoding, int linesBefore)
    {
        var text = WithPlainLines(decoded);
        var endsInHalfCharacter = encoding is UnicodeEncoding or UTF32Encoding && text.EndsWith('\uFFFD');
        var index = endsInHalfCharacter ? text.Length - 1 : text.AsSpan().IndexOfAny(InvalidCharactersOf(encoding));
        if (index < 0) return text;
        var before = text.AsSpan(0, index);
        var problem = $"the text is not {encoding.WebName.ToUpperInvariant()}. The file has another encoding, is truncated, or is not a text file";
        throw new NotReadableException(linesBefore + before.Count('\n') + 1, index - before.LastIndexOf('\n'), problem) { IsOfEncoding = true };
    }

    // NUL comes from binary data, or from UTF-16 without a byte order mark. If a byte order mark overrides the named encoding with UTF-8, the decoder has
    // the standard replacement character. A single-byte code page turns the bytes that it does not assign into control characters.
    private static SearchValues<char> InvalidCharactersOf(Encoding encoding) =>
        encoding is UTF8Encoding && !encoding.DecoderFallback.Equals(Marking) ? InvalidAfterMark : encoding.IsSingleByte ? InvalidInCodePage : Invalid;

    private static string WithPlainLines(string text)
    {
        if (!text.AsSpan().ContainsAny('\r', ByteOrderMark)) return text;
        var plain = new StringBuilder(text.Length);
        for (var index = 0; index < text.Length; index++)
        {
            var isLineBegin = plain.Length == 0 || plain[^1] == '\n';
            if (text[index] == ByteOrderMark && isLineBegin) continue;

            // A lone carriage return is the line end of classic Mac OS.
            plain.Append(text[index] == '\r' && (index + 1 == text.Length || text[index + 1] != '\n') ? '\n' : text[index]);
        }

        return plain.ToString();
    }
}
