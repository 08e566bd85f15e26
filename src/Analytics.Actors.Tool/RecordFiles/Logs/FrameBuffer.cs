using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Keeps the frames of logs until their time zone and their chargers are known. Most blocks go to a temporary file.</summary>
internal sealed class FrameBuffer : IDisposable
{
    private const int BlockBytes = 1024 * 1024;

    private readonly List<(long Start, int Length)> blocks = [];
    private readonly MemoryStream block = new();
    private readonly BinaryWriter writer;
    private Stream stored = new MemoryStream();

    public FrameBuffer() => writer = new BinaryWriter(block, new System.Text.UTF8Encoding());

    /// <summary>Adds the frames of one log, and returns their place.</summary>
    public Range Add(IEnumerable<LoggedFrame> frames)
    {
        var first = blocks.Count;
        foreach (var (line, time, entry, charger) in frames)
        {
            writer.Write(line);
            foreach (var text in (ReadOnlySpan<string>)[time, entry.Prefix, entry.Frame, entry.Suffix, charger]) writer.Write(text);
            if (block.Length >= BlockBytes) Store();
        }

        Store();
        return first..blocks.Count;
    }

    /// <param name="isReversed">True to return the last line first. The frames of one line keep their order.</param>
    public IEnumerable<LoggedFrame> Read(Range place, bool isReversed = false) => isReversed
        ? WithLinesReversed(Enumerable.Reverse(blocks[place]).SelectMany(found => Read(found).Reverse()))
        : blocks[place].SelectMany(Read);

    public void Dispose()
    {
        writer.Dispose();
        block.Dispose();
        stored.Dispose();
    }

    private static IEnumerable<LoggedFrame> WithLinesReversed(IEnumerable<LoggedFrame> frames)
    {
        var line = new Stack<LoggedFrame>();
        foreach (var frame in frames)
        {
            while (line.TryPeek(out var last) && last.Line != frame.Line) yield return line.Pop();
            line.Push(frame);
        }

        foreach (var frame in line) yield return frame;
    }

    private IEnumerable<LoggedFrame> Read((long Start, int Length) found)
    {
        var bytes = new byte[found.Length];
        stored.Position = found.Start;
        stored.ReadExactly(bytes);
        using var reader = new BinaryReader(new MemoryStream(bytes));
        while (reader.BaseStream.Position < bytes.Length)
        {
            yield return new LoggedFrame(reader.ReadInt64(), reader.ReadString(),
                new LogEntry(reader.ReadString(), reader.ReadString(), reader.ReadString()), reader.ReadString());
        }
    }

    private void Store()
    {
        try
        {
            if (stored is MemoryStream small && small.Length + block.Length > BlockBytes) small.WriteTo(stored = TemporaryFile.Create());
            blocks.Add((stored.Seek(0, SeekOrigin.End), (int)block.Length));
            block.WriteTo(stored);
            stored.Flush();
            block.SetLength(0);
        }
        catch (IOException cause)
        {
            throw TemporaryFile.NotWritable(cause);
        }
    }
}
