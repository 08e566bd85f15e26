using System.IO.Compression;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>Writes and reads the checkpoints in a change log. Positions and dead letters are not part of the log.</summary>
/// <remarks>This format is persisted and must never change. The rows of a shard, in the order of their numbers, form one unfinished Brotli stream. It
/// holds one entry per row, in <see cref="BinaryWriter"/> encoding with 7-bit encoded integers. An entry consists of the shard's state and four
/// counted lists: entities, deduplication offsets, acknowledgements and outputs. Bytes have their length plus one in front, or 0 for null.</remarks>
internal static class ChangeLogFormat
{
    // An empty last meta-block, which completes a flushed stream (RFC 7932, section 9.2).
    private const byte EndOfStream = 0x03;

    // An unpaired surrogate is rejected. If it were replaced by U+FFFD, two keys could become one.
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Writes the uncompressed entry of a checkpoint.</summary>
    public static void Write(ShardCheckpoint checkpoint, Stream stream)
    {
        using var writer = new BinaryWriter(stream, Utf8, leaveOpen: true);
        WriteBytes(writer, checkpoint.ShardState);
        WriteList(writer, checkpoint.Entities, static (to, entity) =>
        {
            to.Write7BitEncodedInt((int)entity.Kind);
            to.Write(entity.Key);
            WriteBytes(to, entity.State);
        });
        WriteList(writer, checkpoint.DedupOffsets, static (to, offset) =>
        {
            WritePartition(to, offset.Log);
            to.Write(offset.Source);
            to.Write7BitEncodedInt64(offset.Highest.Offset);
            to.Write7BitEncodedInt(offset.Highest.Index);
            to.Write7BitEncodedInt(offset.Highest.Ordinal);
            to.Write7BitEncodedInt64(offset.AppliedCount);
            to.Write(offset.AppliedHash);
        });
        WriteList(writer, checkpoint.OutboxRemoved, static (to, removed) =>
        {
            WritePartition(to, removed.Destination);
            to.Write7BitEncodedInt64(removed.UpToSequence);
        });
        WriteList(writer, checkpoint.OutboxAdded, static (to, entry) =>
        {
            WritePartition(to, entry.Destination);
            to.Write7BitEncodedInt64(entry.Sequence);
            WriteBytes(to, entry.Key);
            WriteBytes(to, entry.Value);
            WriteList(to, entry.Headers, static (headers, header) =>
            {
                headers.Write(header.Key);
                headers.Write(header.Value);
            });
            to.Write7BitEncodedInt64(entry.TimestampMs);
        });
    }

    /// <summary>Decompresses the rows of a shard's log, and returns the net effect of their checkpoints.</summary>
    /// <exception cref="InvalidDataException">A row is missing or damaged.</exception>
    public static ShardChanges Read(ShardId shard, IReadOnlyList<ChangeLogRow> rows)
    {
        var changes = new ShardChanges();
        if (rows.Count == 0) return changes;
        if (rows[^1].Number - rows[0].Number != rows.Count - 1) throw Damaged(shard, rows, "a checkpoint is missing", null);
        try
        {
            for (int first = 0, end = 1; first < rows.Count; first = end++)
            {
                while (end < rows.Count && !StartsStream(rows[end])) end++;
                changes.AddLog(ReadStream(shard, [.. rows.Take(first..end)]));
            }

            return changes;
        }
        catch (Exception failure) when (failure is InvalidOperationException or InvalidDataException or IOException or FormatException or ArgumentException)
        {
            throw Damaged(shard, rows, failure.Message.TrimEnd('.'), failure);
        }
    }

    /// <summary>Throws unless the rows end with the shard's last checkpoint, or are absent because the shard has no log.</summary>
    public static void RequireComplete(ShardId shard, IReadOnlyList<ChangeLogRow> rows, bool hasLog, long lastNumber)
    {
        if (rows.Count == 0 && hasLog)
        {
            throw new InvalidDataException(
                $"Checkpoint {lastNumber} of shard {shard} is missing from the table change_log. Restore the store from a backup that includes this table.");
        }

        if (rows.Count > 0 && !hasLog) throw Damaged(shard, rows, "the shard has no log", null);
        if (rows.Count > 0 && rows[^1].Number != lastNumber) throw Damaged(shard, rows, $"the shard's last checkpoint is {lastNumber}", null);
    }

    // Releases up to 0.7 appended a second stream if a database failover had lost a compaction. The lowest bit of a stream's first row is set by the
    // window size. In any other row, that bit is ISLAST, which is never set (RFC 7932, sections 9.1 and 9.2).
    private static bool StartsStream(ChangeLogRow row) => row.Bytes is [var first, ..] && (first & 1) == 1;

    private static IEnumerable<ShardCheckpoint> ReadStream(ShardId shard, List<ChangeLogRow> rows)
    {
        using var compressed = new MemoryStream(rows.Sum(row => row.Bytes.Length) + 1);
        foreach (var row in rows) compressed.Write(row.Bytes);
        compressed.WriteByte(EndOfStream);
        compressed.Position = 0;
        using var brotli = new BrotliStream(compressed, CompressionMode.Decompress);
        using var entries = new MemoryStream();
        using var reader = new BinaryReader(entries, Utf8);
        brotli.CopyTo(entries);
        entries.Position = 0;
        foreach (var row in rows) yield return ReadEntry(reader, shard, row.Number);
    }

    private static InvalidDataException Damaged(ShardId shard, IReadOnlyList<ChangeLogRow> rows, string reason, Exception? cause) => new(
        $"Cannot read checkpoints {rows[0].Number} to {rows[^1].Number} of shard {shard} in the table change_log: {reason}. Restore the store from a backup.",
        cause);

    private static ShardCheckpoint ReadEntry(BinaryReader reader, ShardId shard, long number) => new()
    {
        Shard = shard,
        Epoch = default,
        Number = number,
        Positions = [],
        ShardState = ReadBytes(reader)!,
        Entities = ReadList(reader, static from => new EntityState((EntityKind)from.Read7BitEncodedInt(), from.ReadString(), ReadBytes(from))),
        DedupOffsets = ReadList(reader, static from => new DedupState(
            ReadPartition(from), from.ReadString(), new EventOffset(from.Read7BitEncodedInt64(), from.Read7BitEncodedInt(), from.Read7BitEncodedInt()),
            from.Read7BitEncodedInt64(), from.ReadUInt64())),
        OutboxRemoved = ReadList(reader, static from => new OutboxAcknowledgement(ReadPartition(from), from.Read7BitEncodedInt64())),
        OutboxAdded = ReadList(reader, static from => new OutboxEntry(
            ReadPartition(from), from.Read7BitEncodedInt64(), ReadBytes(from), ReadBytes(from)!,
            ReadList(from, static headers => KeyValuePair.Create(headers.ReadString(), headers.ReadString())), from.Read7BitEncodedInt64())),
    };

    private static void WriteList<T>(BinaryWriter to, IReadOnlyList<T> items, Action<BinaryWriter, T> write)
    {
        to.Write7BitEncodedInt(items.Count);
        foreach (var item in items) write(to, item);
    }

    private static List<T> ReadList<T>(BinaryReader from, Func<BinaryReader, T> read)
    {
        List<T> items = [];
        for (var left = from.Read7BitEncodedInt(); left > 0; left--) items.Add(read(from));
        return items;
    }

    private static void WriteBytes(BinaryWriter to, byte[]? bytes)
    {
        to.Write7BitEncodedInt(bytes is null ? 0 : bytes.Length + 1);
        to.Write(bytes ?? []);
    }

    private static byte[]? ReadBytes(BinaryReader from)
    {
        var length = from.Read7BitEncodedInt() - 1;
        if (length == -1) return null;
        return length <= from.BaseStream.Length - from.BaseStream.Position ? from.ReadBytes(length) : throw new EndOfStreamException();
    }

    private static void WritePartition(BinaryWriter to, TopicPartition partition)
    {
        to.Write(partition.Topic);
        to.Write7BitEncodedInt(partition.Partition);
    }

    private static TopicPartition ReadPartition(BinaryReader from) => new(from.ReadString(), from.Read7BitEncodedInt());
}

/// <summary>One row of a change log: the number of a checkpoint, and its part of the compressed stream.</summary>
internal readonly record struct ChangeLogRow(long Number, byte[] Bytes);
