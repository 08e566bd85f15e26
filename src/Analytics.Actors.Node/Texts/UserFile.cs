using System.Text;

namespace Analytics.Actors.Node.Texts;

/// <summary>
/// Reads text files that users have edited. All such files are read through this class. It removes the byte-order marks that editors, spreadsheets
/// and file concatenation leave, and converts lone carriage returns to line feeds. All other characters keep their line and column.
/// </summary>
internal static class UserFile
{
    private const char ByteOrderMark = '\uFEFF';

    /// <summary>Reads the text of a file. Throws the same exceptions as <see cref="File.ReadAllBytes(string)"/>.</summary>
    /// <param name="encoding">The encoding that the user specified, or null to detect the encoding.</param>
    /// <exception cref="NotReadableException">The file is not text, or its encoding is ambiguous.</exception>
    public static string Read(string file, string? encoding = null) => Text(File.ReadAllBytes(file), encoding);

    /// <summary>Reads the remaining text of a stream.</summary>
    /// <exception cref="NotReadableException">The content is not text, or its encoding is ambiguous.</exception>
    public static string Read(Stream stream, string? encoding = null)
    {
        using var bytes = new MemoryStream();
        stream.CopyTo(bytes);
        return Text(bytes.GetBuffer().AsSpan(0, (int)bytes.Length), encoding);
    }

    /// <summary>Decodes the bytes of a file.</summary>
    /// <exception cref="NotReadableException">The bytes are not text, or their encoding is ambiguous.</exception>
    public static string Text(ReadOnlySpan<byte> bytes, string? encoding = null)
    {
        var text = TextEncodings.Decode(bytes, encoding);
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
