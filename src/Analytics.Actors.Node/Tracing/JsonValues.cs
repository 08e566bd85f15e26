using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Tracing;

/// <summary>One value from a file: its unmodified bytes and the line on which it starts.</summary>
internal readonly record struct FileValue(byte[] Bytes, long Line);

/// <summary>
/// Splits a stream into values without changing their bytes. It reads either JSON values, which may span several lines, or arbitrary lines.
/// It reads incrementally, so values from a pipe are available immediately.
/// </summary>
/// <param name="name">The file name for error messages.</param>
/// <param name="advice">The description of the expected format for error messages.</param>
internal sealed class JsonValues(Stream input, string name, string advice, TextLimit limit)
{
    private const int ChunkBytes = 64 * 1024;

    /// <summary>The consumer of a record enforces its own, lower limit. This one exists because parsing a document takes quadratic time in its depth.</summary>
    public const int DepthMax = 1_024;

    private static readonly JsonReaderOptions Options = new() { MaxDepth = int.MaxValue };

    private byte[] buffer = new byte[ChunkBytes];
    private int begin;
    private int end;
    private long line = 1;

    // The number of characters on the current line before the next value.
    private int column;
    private bool isEnded;
    private bool isBegun;

    /// <summary>The first non-whitespace byte, or null if there is none.</summary>
    public byte? First => SkipBlanks() ? buffer[begin] : null;

    /// <exception cref="TraceInputException">A value is not valid JSON. The message names its line.</exception>
    public IEnumerable<FileValue> Values()
    {
        while (SkipBlanks())
        {
            var (length, lines) = Measure();
            yield return Take(length, lines);
        }
    }

    /// <summary>Returns each non-blank line without its line ending.</summary>
    /// <param name="isText">True if a carriage return without a line feed also ends a line. Otherwise it is part of the line's
    /// bytes.</param>
    public IEnumerable<FileValue> Lines(bool isText = false)
    {
        var otherEnd = (byte)(isText ? '\r' : '\n');
        var followsReturn = false;
        while (begin < end || Fill())
        {
            if (followsReturn && buffer[begin] == '\n')
            {
                followsReturn = false;
                begin++;
                continue;
            }

            var scanned = 0;
            int at;
            while ((at = buffer.AsSpan(begin + scanned, end - begin - scanned).IndexOfAny((byte)'\n', otherEnd)) < 0)
            {
                scanned = end - begin;
                if (!Fill()) break;
            }

            var length = at < 0 ? end - begin : scanned + at;
            followsReturn = at >= 0 && buffer[begin + length] == '\r';
            var text = buffer.AsSpan(begin, length).TrimEnd((byte)'\r').ToArray();
            if (text.AsSpan().ContainsAnyExcept(" \t\r"u8)) yield return new FileValue(text, line);
            begin += Math.Min(length + 1, end - begin);
            line++;
        }
    }

    private FileValue Take(int length, int lines)
    {
        var value = new FileValue(buffer.AsSpan(begin, length).ToArray(), line);
        if (!Utf8.IsValid(value.Bytes))
            throw new TraceInputException(
                $"{name}:{line}: the text is not UTF-8. Pass its --encoding, such as gbk, or pass --as lines to send the bytes of each line unchanged");
        column = Encoding.UTF8.GetCharCount(value.Bytes.AsSpan(value.Bytes.AsSpan().LastIndexOf((byte)'\n') + 1))
            + (lines == 0 ? column : 0);
        begin += length;
        line += lines;
        return value;
    }

    private bool SkipBlanks()
    {
        while (true)
        {
            for (; begin < end; begin++)
            {
                if (buffer[begin] == '\n')
                {
                    line++;
                    column = 0;
                }
                else if (buffer[begin] is (byte)' ' or (byte)'\t' or (byte)'\r')
                {
                    column++;
                }
                else
                {
                    return true;
                }
            }

            if (!Fill()) return false;
        }
    }

    // Returns the length of the next value and the number of line breaks in it.
    private (int Length, int Lines) Measure()
    {
        var scanned = 0;
        var state = new JsonReaderState(Options);
        try
        {
            while (!IsWhole(ref scanned, ref state))
            {
                if (isEnded) throw new JsonException("unexpected end of input");
                FillToken(scanned);
            }
        }
        catch (JsonException wrong)
        {
            var text = Encoding.UTF8.GetString(buffer.AsSpan(begin, end - begin));
            var (at, character) = ConfigurationText.Place(wrong, text);
            var place = at == 1 ? $"column {column + character}" : $"line {line + at - 1}, column {character}";
            throw new TraceInputException(
                $"{name}:{line}: invalid JSON ({place}: {ConfigurationText.Reason(wrong, text).ReplaceLineEndings(" ")}). {advice}");
        }

        return (scanned, buffer.AsSpan(begin, scanned).Count((byte)'\n'));
    }

    private bool IsWhole(ref int scanned, ref JsonReaderState state)
    {
        var reader = new Utf8JsonReader(buffer.AsSpan(begin + scanned, end - begin - scanned), isEnded, state);
        var isWhole = false;
        while (!isWhole && reader.Read())
        {
            if (reader.CurrentDepth >= DepthMax)
                throw new TraceInputException($"{name}:{line}: the value is nested too deeply. A record has at most {RecordSplitter.DepthMax} levels");
            isWhole = reader.CurrentDepth == 0 && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray);
        }
        scanned += (int)reader.BytesConsumed;
        state = reader.CurrentState;
        return isWhole;
    }

    // The JSON reader scans an unfinished token again from its start. Waiting until a long token has doubled or its line has ended keeps
    // the work linear.
    private void FillToken(int scanned)
    {
        var wanted = end - begin - scanned < ChunkBytes ? 0 : Math.Min(2 * (end - begin) - scanned, limit.BytesMax);
        var searched = end - begin;
        while (Fill() && end < wanted && !buffer.AsSpan(searched, end - searched).Contains((byte)'\n')) searched = end;
    }

    // Moves the unconsumed bytes to the start of the buffer before it reads more.
    private bool Fill()
    {
        if (isEnded) return false;
        buffer.AsSpan(begin, end - begin).CopyTo(buffer);
        (begin, end) = (0, end - begin);
        if (end > limit.BytesMax) throw new TraceInputException($"{name}:{line}: {limit.Problem}");
        if (end == buffer.Length) Array.Resize(ref buffer, Math.Min(2 * buffer.Length, limit.BytesMax + 1));
        var read = input.Read(buffer, end, buffer.Length - end);
        end += read;
        isEnded = read == 0;
        if (!isBegun && !isEnded) SkipBom();
        return !isEnded;
    }

    // Windows editors start a file with a byte order mark.
    private void SkipBom()
    {
        isBegun = true;
        var text = buffer.AsSpan(begin, end - begin);
        if (text.StartsWith("\uFEFF"u8)) begin += 3;
        else if (IsWide(text)) throw new TraceInputException($"{name}: the text is UTF-16. Pass --encoding utf-16");
    }

    /// <summary>Returns whether the bytes start like UTF-16, with or without a byte order mark.</summary>
    public static bool IsWide(ReadOnlySpan<byte> text) =>
        text is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..] or [0, not 0, ..] or [not 0, 0, ..];
}
