using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>The whole lines of a growing file that follow a position.</summary>
internal sealed class LineBlock
{
    private readonly FollowPosition position;
    private readonly byte[] bytes;
    private readonly int start;
    private readonly List<int> lineStarts = [];
    private readonly (int Index, long Line) end;
    private readonly bool isText, endsInSkippedLine;

    /// <param name="bytes">The bytes after the position, and in front of them those that its hash covers.</param>
    /// <param name="isLast">True if the file ends here and will not grow, so that its last line needs no line end.</param>
    /// <param name="isText">True if a carriage return also ends a line.</param>
    public LineBlock(FollowPosition position, byte[] bytes, bool isLast, bool isText)
    {
        this.position = position;
        this.bytes = bytes;
        this.isText = isText;
        IsLast = isLast;
        endsInSkippedLine = position.IsInSkippedLine;
        start = (int)Math.Min(position.Offset, FollowPosition.HashedBytes);
        var index = position.Offset == 0 && bytes.AsSpan().StartsWith("\uFEFF"u8) ? 3 : start;
        var line = position.Line;
        while (index < bytes.Length)
        {
            // A truncated file begins with zeros if its writer keeps its offset.
            index += bytes.AsSpan(index).IndexOfAnyExcept((byte)0) is >= 0 and var zeros ? zeros : bytes.Length - index;
            var length = bytes.AsSpan(index).IndexOfAny((byte)'\n', (byte)(isText ? '\r' : '\n'));
            var isSkipped = endsInSkippedLine;
            endsInSkippedLine &= length < 0;
            if (length < 0 && !isLast && !isSkipped) break;
            var text = bytes.AsSpan(index, length < 0 ? bytes.Length - index : length).TrimEnd((byte)'\r');
            if (!isSkipped && text.ContainsAnyExcept(" \t"u8))
            {
                Lines.Add(new FileValue(text.ToArray(), line));
                lineStarts.Add(index);
            }

            index = length < 0 ? bytes.Length : index + length + (bytes.AsSpan(index + length).StartsWith("\r\n"u8) ? 2 : 1);
            if (!endsInSkippedLine) line++;
        }

        end = (index, line);
    }

    /// <summary>The lines that are not blank.</summary>
    public List<FileValue> Lines { get; } = [];

    public bool IsLast { get; }

    /// <summary>True if the file had no further bytes.</summary>
    public bool IsAtEnd { get; init; }

    /// <summary>The offset in the file after the last whole line.</summary>
    public long EndOffset => position.Offset + end.Index - start;

    /// <summary>Returns the whole lines as a block that no further line continues.</summary>
    public LineBlock AsLast() => new(position, bytes[..end.Index], isLast: true, isText);

    /// <summary>Returns the position of a line, or the position after the block if the line is null.</summary>
    public FollowPosition PositionOf(long? line)
    {
        var (index, number) = line is { } given ? (lineStarts[Lines.FindLastIndex(known => known.Line == given)], given) : end;
        return position with
        {
            Offset = position.Offset + index - start, Line = number, Hash = FollowPosition.HashOf(bytes.AsSpan(0, index)),
            IsInSkippedLine = endsInSkippedLine,
        };
    }
}
