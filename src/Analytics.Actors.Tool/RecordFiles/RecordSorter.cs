using System.Text.Json;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// A stable external merge sort of recorded lines. It sorts runs in memory, writes them to one temporary file, and merges them on each
/// read. Lines that are added with the same key keep their order, so the class also serves as a buffer on disk.
/// </summary>
internal sealed class RecordSorter : IDisposable
{
    private const int ReadBytes = 8 * 1024;

    private readonly int runBytes;
    private readonly MemoryStream run = new();
    private readonly BinaryWriter writer;
    private readonly List<(long Key, int Start, int Length)> entries = [];
    private readonly List<(long Start, long End, int Count)> runs = [];
    private readonly List<string?> topics = [];
    private readonly Dictionary<string, int> topicIndexes = new(StringComparer.Ordinal);
    private FileStream? file;

    public RecordSorter(int runBytes = 2 * 1024 * 1024)
    {
        this.runBytes = runBytes;
        writer = new BinaryWriter(run);
        topics.Add(null);
    }

    public long Count { get; private set; }

    public void Add(RecordedLine line, long key = 0)
    {
        var start = (int)run.Length;
        writer.Write(key);
        Write(line);
        entries.Add((key, start, (int)run.Length - start));
        Count++;
        if (run.Length >= runBytes) Spill();
    }

    /// <summary>
    /// Returns the lines in the order of their keys. Enumerations are independent of each other. Do not add lines afterwards.
    /// </summary>
    public IEnumerable<RecordedLine> Read()
    {
        if (file is not null && entries.Count > 0) Spill();
        entries.Sort();
        return file is null ? ReadMemory() : Merge(file);
    }

    public void Dispose()
    {
        writer.Dispose();
        run.Dispose();
        file?.Dispose();
    }

    private void Spill()
    {
        file ??= TemporaryFile.Create();
        entries.Sort();
        var start = file.Position;
        try
        {
            foreach (var entry in entries) file.Write(run.GetBuffer(), entry.Start, entry.Length);
            file.Flush();
        }
        catch (IOException cause)
        {
            throw TemporaryFile.NotWritable(cause);
        }

        runs.Add((start, file.Position, entries.Count));
        entries.Clear();
        run.SetLength(0);
    }

    private IEnumerable<RecordedLine> ReadMemory()
    {
        using var reader = new BinaryReader(new MemoryStream(run.GetBuffer(), 0, (int)run.Length));
        foreach (var entry in entries)
        {
            reader.BaseStream.Position = entry.Start + sizeof(long);
            yield return ReadLine(reader);
        }
    }

    private IEnumerable<RecordedLine> Merge(FileStream source)
    {
        var heads = new PriorityQueue<(BinaryReader Reader, int Left), (long Key, int Run)>();
        for (var index = 0; index < runs.Count; index++)
        {
            var reader = new BinaryReader(new ChunkStream(Chunks(source, runs[index].Start, runs[index].End)));
            heads.Enqueue((reader, runs[index].Count), (reader.ReadInt64(), index));
        }

        while (heads.TryDequeue(out var head, out var order))
        {
            yield return ReadLine(head.Reader);
            if (head.Left > 1) heads.Enqueue((head.Reader, head.Left - 1), (head.Reader.ReadInt64(), order.Run));
            else head.Reader.Dispose();
        }
    }

    private static IEnumerable<byte[]> Chunks(FileStream source, long start, long end)
    {
        var handle = source.SafeFileHandle;
        var buffer = new byte[ReadBytes];
        while (start < end && RandomAccess.Read(handle, buffer, start) is > 0 and var read)
        {
            start += read;
            yield return read == buffer.Length ? buffer : buffer[..read];
        }
    }

    private void Write(RecordedLine line)
    {
        if (line.Topic is not null && topicIndexes.TryAdd(line.Topic, topics.Count)) topics.Add(line.Topic);
        writer.Write(line.Line);
        writer.Write(line.Topic is null ? 0 : topicIndexes[line.Topic]);
        Write(line.Value);
        Write(line.Key);
        Write(line.TimestampMs);
        Write(line.Partition);
        Write(line.Offset);
        var isPlain = line is { AgoMs: null, Origin: null, IsRecord: true, Headers.Count: 0 };
        writer.Write(isPlain);
        if (isPlain) return;
        Write(line.AgoMs);
        Write(line.AdvanceMs);
        Write(line.PauseMs);
        Write(line.Origin);
        Write(line.Outcome?.GetRawText());
        writer.Write(line.Headers.Count);
        foreach (var (name, value) in line.Headers)
        {
            writer.Write(name);
            Write(value);
        }
    }

    private RecordedLine ReadLine(BinaryReader reader)
    {
        var line = new RecordedLine(reader.ReadInt64(), topics[reader.ReadInt32()], Bytes(reader))
        {
            Key = Bytes(reader), TimestampMs = Number(reader), Partition = (int?)Number(reader), Offset = Number(reader),
        };
        return reader.ReadBoolean() ? line : line with
        {
            AgoMs = Number(reader), AdvanceMs = Number(reader), PauseMs = Number(reader), Origin = Text(reader),
            Outcome = Text(reader) is { } outcome ? JsonElement.Parse(outcome, new JsonDocumentOptions { MaxDepth = int.MaxValue }) : null,
            Headers = Headers(reader),
        };
    }

    private void Write(byte[]? bytes)
    {
        writer.Write(bytes?.Length ?? -1);
        if (bytes is not null) writer.Write(bytes);
    }

    private void Write(long? number)
    {
        writer.Write(number is not null);
        if (number is not null) writer.Write(number.Value);
    }

    private void Write(string? text)
    {
        writer.Write(text is not null);
        if (text is not null) writer.Write(text);
    }

    private static RecordHeader[] Headers(BinaryReader reader)
    {
        var headers = new RecordHeader[reader.ReadInt32()];
        for (var index = 0; index < headers.Length; index++) headers[index] = new RecordHeader(reader.ReadString(), Bytes(reader));
        return headers;
    }

    private static byte[]? Bytes(BinaryReader reader) => reader.ReadInt32() is >= 0 and var length ? reader.ReadBytes(length) : null;

    private static long? Number(BinaryReader reader) => reader.ReadBoolean() ? reader.ReadInt64() : null;

    private static string? Text(BinaryReader reader) => reader.ReadBoolean() ? reader.ReadString() : null;
}
