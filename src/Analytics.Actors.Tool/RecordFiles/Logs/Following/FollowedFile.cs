using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>
/// Reads a growing file across rotations. It finds a renamed, copied or compressed file by its content, so a rotation while it runs and
/// a rotation before a restart are the same case.
/// </summary>
/// <param name="saved">The position of an earlier run, or null to begin with the first line.</param>
/// <param name="isText">True if a carriage return also ends a line.</param>
internal sealed class FollowedFile(string path, FollowPosition? saved, bool isText, TextWriter error) : IDisposable
{
    private const int BlockBytes = 512 * 1024;

    // The files that follow the current one, which is therefore complete.
    private readonly Queue<InputFile> waiting = new();
    private InputFile? current;

    // Lines before this offset have been returned, but may be part of an unfinished entry after the position.
    private long returnedOffset;

    // Taken before the last read. A later time may be that of the content after a truncation.
    private DateTime modified;

    /// <summary>The file of the last block.</summary>
    public InputFile? Current => current;

    public FollowPosition Position { get; private set; } = saved ?? FollowPosition.Start(DateTime.UtcNow);

    /// <summary>Returns the lines after the position, or null if none of them is new.</summary>
    public LineBlock? Read()
    {
        while (true)
        {
            modified = current is null ? default : ModifiedOf(current);
            if (current is null
                || ReadAfter(current, Position, (int)Math.Max(0, returnedOffset - Position.Offset) + BlockBytes) is not { } bytes)
            {
                if (!Locate()) return null;
                continue;
            }

            if (LinesIn(bytes) is { } block) return block;
            if (waiting.TryDequeue(out var next)) Begin(next, FollowPosition.Start(ModifiedOf(next)));
            else if (!FindSuccessors()) return null;
        }
    }

    /// <summary>Returns the lines in front of the position, from which a restart learns how the log is written.</summary>
    public LineBlock? ReadBefore()
    {
        if (Position.Offset == 0 || (current is null && !Locate())) return null;
        var stream = current!.Decompressed();
        var bytes = new byte[Math.Min(Position.Offset, BlockBytes)];
        stream.Position = Position.Offset - bytes.Length;
        var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        var cut = bytes.Length < Position.Offset ? bytes.AsSpan(0, length).IndexOfAny((byte)'\n', (byte)'\r') + 1 : 0;
        return new LineBlock(FollowPosition.Start(default), bytes[cut..length], isLast: true, isText);
    }

    /// <summary>Moves the position to a line of the last block, or behind the block if the line is null.</summary>
    public void Advance(LineBlock block, long? line) => Position = block.PositionOf(line) with { Modified = modified };

    public void Dispose()
    {
        current?.Dispose();
        while (waiting.TryDequeue(out var file)) file.Dispose();
    }

    private LineBlock? LinesIn((byte[] Bytes, bool IsAtEnd) read)
    {
        var block = new LineBlock(Position, read.Bytes, read.IsAtEnd && waiting.Count > 0, isText);
        if (block.EndOffset <= (block.IsLast ? Position.Offset : returnedOffset) && read.IsAtEnd) return null;
        if (block.EndOffset > returnedOffset || block.IsLast)
        {
            returnedOffset = block.EndOffset;
            return block;
        }

        if (read.Bytes.Length > returnedOffset - Position.Offset + TextLimit.Row.BytesMax)
            throw new BadArgumentsException($"{current!.Name}:{Position.Line}: {TextLimit.Row.Problem}");
        return ReadAfter(current!, Position, 2 * read.Bytes.Length) is { } longer ? LinesIn(longer) : null;
    }

    // Returns null if the file does not have the bytes that precede the position.
    private static (byte[] Bytes, bool IsAtEnd)? ReadAfter(InputFile file, FollowPosition position, int count)
    {
        var before = (int)Math.Min(position.Offset, FollowPosition.HashedBytes);
        var handle = ((FileStream)file.Decompressed()).SafeFileHandle;
        var available = RandomAccess.GetLength(handle) - position.Offset;
        if (available < 0) return null;
        var bytes = new byte[before + Math.Min(count, available)];
        var length = RandomAccess.Read(handle, bytes, position.Offset - before);
        return length == bytes.Length && FollowPosition.HashOf(bytes.AsSpan(0, before)) == position.Hash
            ? (bytes, available <= count) : null;
    }

    private static DateTime ModifiedOf(InputFile file) => File.GetLastWriteTimeUtc(file.Content.SafeFileHandle);

    private bool HasPosition(InputFile file) => Position.Offset > 0 && ReadAfter(file, Position, 0) is not null;

    // The position 0 fits every file. The length of a growing file is read first, so that the other handle has at least those bytes.
    private bool BeginsLikeCurrent(InputFile file)
    {
        var start = FollowPosition.Start(default);
        return ReadAfter(file, start, FollowPosition.HashedBytes) is var (other, _)
            && ReadAfter(current!, start, FollowPosition.HashedBytes) is var (own, _) && own.AsSpan().StartsWith(other);
    }

    private void Begin(InputFile file, FollowPosition position)
    {
        if (file.Name != path) error.WriteLine($"Reading the rotated file {file.Name} from line {position.Line}.");
        current?.Dispose();
        current = file;
        Position = position;
        returnedOffset = position.Offset;
    }

    // Finds the file of the position after a start or a truncation. Returns false if the log does not exist at the moment.
    private bool Locate()
    {
        if (Open(path) is not { } newest) return false;
        if (HasPosition(newest) || (current is null && saved is null))
        {
            Begin(newest, Position);
            return true;
        }

        var rotated = Rotations(Position.Modified);
        var index = rotated.FindLastIndex(HasPosition);
        if (index < 0 && Position.Offset > 0)
        {
            error.WriteLine($"Warning: {path} was rotated, and its folder has no file with the last line that was sent. "
                + "Its further lines are missing. Send the rotated files with \"analytics send\".");
        }

        foreach (var sent in rotated.Take(index)) sent.Dispose();
        foreach (var file in rotated.Skip(Math.Max(0, index))) waiting.Enqueue(file);
        var isEmpty = newest.Content.Length == 0;
        // The writer may still append to the renamed file.
        if (isEmpty && waiting.Count > 0) newest.Dispose();
        else waiting.Enqueue(newest);
        var first = waiting.Dequeue();
        Begin(first, index < 0 ? FollowPosition.Start(ModifiedOf(first)) : Position);
        return true;
    }

    // At the end of the current file, looks for the files that have replaced it. The writer has moved on once the new file has content.
    private bool FindSuccessors()
    {
        if (Open(path) is not { } newest) return false;
        if (newest.Content.Length == 0 || HasPosition(newest) || (Position.Offset == 0 && BeginsLikeCurrent(newest)))
        {
            newest.Dispose();
            return false;
        }

        foreach (var file in Rotations(ModifiedOf(current!)))
        {
            if (Position.Offset == 0 ? BeginsLikeCurrent(file) : HasPosition(file)) file.Dispose();
            else waiting.Enqueue(file);
        }

        waiting.Enqueue(newest);
        return true;
    }

    // Returns the rotated files that were written at or after a time, oldest first.
    private List<InputFile> Rotations(DateTime since)
    {
        var full = Path.GetFullPath(path);
        return
        [
            .. new DirectoryInfo(Path.GetDirectoryName(full)!).EnumerateFiles()
                .Where(file => file.FullName != full && file.LastWriteTimeUtc >= since && LogPaths.IsRotation(file.FullName, full))
                .OrderBy(file => file.LastWriteTimeUtc).ThenByDescending(file => file.Name, StringComparer.Ordinal)
                .Select(file => Open(file.FullName)).OfType<InputFile>(),
        ];
    }

    // A rotation may remove a file, or compress it, at any moment.
    private InputFile? Open(string name)
    {
        InputFile? file = null;
        try
        {
            file = InputFile.Open(name, null);
            file.Decompressed().Flush();
            return file;
        }
        catch (BadArgumentsException cause) when (name != path || !File.Exists(name))
        {
            file?.Dispose();
            if (File.Exists(name) && !File.Exists(Path.ChangeExtension(name, null))) error.WriteLine($"Warning: {cause.Message}");
            return null;
        }
    }
}
