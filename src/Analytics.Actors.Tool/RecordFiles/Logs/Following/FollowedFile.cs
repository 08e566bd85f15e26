using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>
/// Reads a growing file across rotations. It finds a renamed, copied or compressed file by its content, so a rotation while it runs and
/// a rotation before a restart are the same case.
/// </summary>
/// <remarks>
/// Invariant: the position stays at the end of a file until a line of the next file has been sent, because the offset 0 identifies no
/// file. The next file is chosen only when it is needed, so any number of rotations can happen before that.
/// </remarks>
internal sealed class FollowedFile : IDisposable
{
    private const int BlockBytes = 512 * 1024;

    private readonly string path;
    private readonly bool isText;
    private readonly TextWriter error;
    private readonly LogFolder folder;

    // The file of the position, and the following file until the position has moved into it.
    private InputFile? own, next;

    // The bytes that have been returned, but may be part of an unfinished entry.
    private int unfinishedBytes;

    // The files as they were when they last had nothing new.
    private List<LogFile>? idle;

    // The first bytes of the position's file if it was sent to its end. They identify a copy that ends in front of the position.
    private byte[] sentHead = [];
    private bool hasSentCopy;

    /// <param name="saved">The position of an earlier run, or null to begin with the first line.</param>
    /// <param name="isText">True if a carriage return also ends a line.</param>
    /// <param name="beginWith">The rotated file that has the first line, or null to skip the rotated files.</param>
    public FollowedFile(string path, FollowPosition? saved, bool isText, TextWriter error, string? beginWith = null)
    {
        this.path = path;
        this.isText = isText;
        this.error = error;
        folder = new LogFolder(path, error);
        Position = saved ?? FirstPosition(beginWith);
    }

    /// <summary>The file of the last block.</summary>
    public InputFile? Current => next ?? own;

    public FollowPosition Position { get; private set; }

    /// <summary>Returns the lines after the position, or null if none of them is new.</summary>
    public LineBlock? Read()
    {
        if (own is not null && ReadOwn(isComplete: false) is { } appended) return appended;
        var files = folder.List();
        while (idle?.SequenceEqual(files) != true)
        {
            var block = ReadFrom(files);
            // A rotation during the search can hide a file.
            var before = files;
            files = folder.List();
            if (!Rotations(before).SequenceEqual(Rotations(files))) continue;
            // The position stays in front of the next file until one of its lines is sent, so a search would return the block again.
            var isAllOfNextFile = block is { IsAtEnd: true } && next is not null;
            if (block is null || isAllOfNextFile) idle = before;
            return block;
        }

        return null;

        static IEnumerable<string> Rotations(List<LogFile> files) => files.Where(file => !file.IsNewest).Select(file => file.Path);
    }

    /// <summary>Returns the lines in front of the position, from which a restart learns how the log is written.</summary>
    public LineBlock? ReadBefore()
    {
        Locate(folder.List());
        return own is null ? null : BlockBefore(own, Position.Offset);
    }

    /// <summary>Returns the last lines of each file that precedes the file of the position, newest first.</summary>
    public IEnumerable<LineBlock> ReadEarlierFiles()
    {
        foreach (var listed in folder.List().TakeWhile(listed => listed.Path != own?.Name).Reverse())
        {
            using var file = folder.Open(listed, isUnread: false);
            if (file is not null) yield return BlockBefore(file, file.Decompressed().Length);
        }
    }

    /// <summary>Lets the next read return the lines after the position, even if none of them is new.</summary>
    public void Rewind()
    {
        unfinishedBytes = 0;
        idle = null;
    }

    /// <summary>Moves the position to a line of the last block, or behind the block if the line is null.</summary>
    public void Advance(LineBlock block, long? line)
    {
        var reached = block.PositionOf(line);
        unfinishedBytes = (int)(block.EndOffset - reached.Offset);
        if (reached.Offset == 0) return;
        if (next is not null)
        {
            var isPositionLost = own is null && Position.Offset > 0 && !hasSentCopy;
            if (isPositionLost)
            {
                error.WriteLine($"Warning: {path} was rotated, and no readable file in its folder has the last line that was sent. "
                    + "If that line was not the last one, lines are missing. Send the rotated files with \"analytics send\".");
            }

            if (next.Name != Path.GetFullPath(path)) error.WriteLine($"Continuing with the file {next.Name}.");
            Replace(ref own, next);
            next = null;
        }

        Position = reached;
        var head = HeadOf(own!);
        sentHead = block.IsAtEnd && HasPosition(own!) ? head : [];
        idle = null;
    }

    public void Dispose()
    {
        own?.Dispose();
        next?.Dispose();
    }

    private FollowPosition FirstPosition(string? beginWith)
    {
        var first = Path.GetFullPath(beginWith ?? (File.Exists(path) ? path : folder.Newest()));
        if (beginWith is not null && !folder.List().Exists(file => file.Path == first))
            throw new BadArgumentsException($"--begin-with {beginWith}: Specify a rotated file of {path} that is not empty.");
        var modified = File.GetLastWriteTimeUtc(first);
        var files = folder.List().TakeWhile(file => file.Path != first);
        var beginsWithNewest = first == folder.Newest();
        var earlier = files.Where(file => beginsWithNewest || file.Modified <= modified).ToList();
        if (earlier.Count == 0) return FollowPosition.Start(modified);
        error.WriteLine($"Warning: The rotated files up to {earlier[^1].Path} are not sent. To include them at a first start, use --begin-with.");
        // A position after the skipped files would also skip a rotated first file that has the same time.
        var sharesTimeWithSkipped = !beginsWithNewest && earlier[^1].Modified == modified;
        return FollowPosition.Start(sharesTimeWithSkipped ? modified : earlier[^1].Modified.AddTicks(1));
    }

    private LineBlock? ReadFrom(List<LogFile> files)
    {
        var later = Locate(files);
        // The writer has moved on once a later file has content.
        if (own is not null && ReadOwn(isComplete: later.Count > 0) is { } rest) return rest;
        foreach (var (index, listed) in later.Index())
        {
            Replace(ref next, folder.Open(listed, isUnread: own is null || listed.Modified > ModifiedOf(own)));
            if (next is null || HasPosition(next)) continue;
            if (ReadBlock(next, FollowPosition.Start(default), 0, isComplete: index < later.Count - 1) is { } block) return block;
        }

        return null;
    }

    // Opens the file of the position, and returns the files that follow it.
    private List<LogFile> Locate(List<LogFile> files)
    {
        if (own is not null && !HasPosition(own)) Replace(ref own, null);
        var since = own is null ? Position.Modified : ModifiedOf(own);
        var newer = files.FindAll(file => file.IsNewest || file.Modified >= since);
        if (Position.Offset == 0) return newer;

        // A copy is older than the last write before the truncation.
        var older = own is null ? files.Except(newer).Reverse() : [];
        foreach (var listed in newer.OrderByDescending(file => file.IsNewest).Concat(older))
        {
            var file = folder.Open(listed, isUnread: false);
            if (file is not null && HasPosition(file))
            {
                Replace(ref own, file);
                return files[(files.IndexOf(listed) + 1)..];
            }

            file?.Dispose();
        }

        var copy = own is null && sentHead.Length > 0 ? files.FindLastIndex(IsSentCopy) : -1;
        hasSentCopy = copy >= 0;
        return hasSentCopy ? files[(copy + 1)..] : newer;
    }

    // A copy lacks the lines that were written between the copy and the truncation.
    private bool IsSentCopy(LogFile listed)
    {
        using var file = listed.IsNewest ? null : folder.Open(listed, isUnread: false);
        if (file is null || file.Decompressed().Length >= Position.Offset) return false;
        return HeadOf(file) is [_, ..] head && sentHead.AsSpan().StartsWith(head);
    }

    private LineBlock BlockBefore(InputFile file, long offset)
    {
        var stream = file.Decompressed();
        var bytes = new byte[Math.Min(offset, BlockBytes)];
        stream.Position = offset - bytes.Length;
        var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        var cut = bytes.Length < offset ? bytes.AsSpan(0, length).IndexOfAny((byte)'\n', (byte)'\r') + 1 : 0;
        return new LineBlock(FollowPosition.Start(default), bytes[cut..length], isLast: true, isText);
    }

    private LineBlock? ReadOwn(bool isComplete)
    {
        var block = ReadBlock(own!, Position, Position.Offset + (isComplete ? 0 : unfinishedBytes), isComplete);
        if (block is not null) Replace(ref next, null);
        return block;
    }

    /// <param name="returnedOffset">The block must end after this offset.</param>
    /// <param name="isComplete">True if the file will not grow.</param>
    private LineBlock? ReadBlock(InputFile file, FollowPosition start, long returnedOffset, bool isComplete)
    {
        // A time that is taken after the read may be that of the content after a truncation.
        start = start with { Modified = ModifiedOf(file) };
        for (var count = BlockBytes; ReadAfter(file, start, unfinishedBytes + count) is var (bytes, isAtEnd); count *= 2)
        {
            var block = new LineBlock(start, bytes, isAtEnd && isComplete, isText) { IsAtEnd = isAtEnd };
            if (isAtEnd) return block.EndOffset > returnedOffset ? block : null;
            if (block.EndOffset > start.Offset + unfinishedBytes) return block;
            if (count <= TextLimit.Row.BytesMax) continue;
            // The unfinished entry in front of the long line is passed on first.
            if (block.EndOffset > start.Offset) return block.AsLast();
            error.WriteLine($"Warning: {file.Name}:{start.Line}: The line is longer than {TextLimit.Row.BytesMax >> 20} MB, and is skipped.");
            return new LineBlock(start with { IsInSkippedLine = true }, bytes, isLast: false, isText);
        }

        return null;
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

    private static byte[] HeadOf(InputFile file)
    {
        var bytes = new byte[FollowPosition.HashedBytes];
        return bytes[..RandomAccess.Read(((FileStream)file.Decompressed()).SafeFileHandle, bytes, 0)];
    }

    private static DateTime ModifiedOf(InputFile file) => File.GetLastWriteTimeUtc(file.Content.SafeFileHandle);

    private static void Replace(ref InputFile? field, InputFile? file)
    {
        field?.Dispose();
        field = file;
    }

    private bool HasPosition(InputFile file) => Position.Offset > 0 && ReadAfter(file, Position, 0) is not null;
}
