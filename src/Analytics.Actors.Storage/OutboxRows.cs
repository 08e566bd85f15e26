using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// Reads and writes the outbox table. A row costs far more than its bytes, so consecutive entries that one checkpoint adds for one
/// destination share a row. The last entry fills the columns, and the others are packed into <c>earlier</c>. Only the last
/// <c>earlier_count</c> of the packed entries are unacknowledged.
/// </summary>
/// <remarks>The format of <c>earlier</c> is persisted and must never change. It uses <see cref="BinaryWriter"/> encoding with 7-bit encoded
/// integers. Each entry consists of the timestamp, the key length plus one (0 for no key), the key, the value length, the value, the header
/// count, and the name and value of each header.</remarks>
internal static class OutboxRows
{
    // An acknowledgement searches this many sequences ahead for a partly acknowledged row. Never lower it below what any release has
    // written.
    private const int EarlierMax = 500;

    // Limits the value bytes packed into one row. The garbage collector treats much larger arrays as long-lived.
    private const int EarlierBytesMax = 40_000;

    private static readonly string Shorten = $"""
        UPDATE outbox SET earlier_count = last_sequence - $4 - 1
        WHERE shard = $1 AND topic = $2 AND partition = $3
            AND last_sequence > $4 AND last_sequence <= $4 + {EarlierMax} AND last_sequence - earlier_count <= $4
        """;

    public static void Write(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        // Delete first, so that an entry added by this checkpoint is never mistaken for an acknowledged one.
        var delete = session.Each("DELETE FROM outbox WHERE shard = $1 AND topic = $2 AND partition = $3 AND last_sequence <= $4");
        var shorten = session.Each(Shorten);
        foreach (var checkpoint in checkpoints)
        {
            foreach (var (destination, upTo) in checkpoint.OutboxRemoved)
            {
                delete.Add(checkpoint.Shard.Value, destination.Topic, destination.Partition, upTo);
                shorten.Add(checkpoint.Shard.Value, destination.Topic, destination.Partition, upTo);
            }
        }

        var insert = session.Each("""
            INSERT INTO outbox (shard, topic, partition, last_sequence, key, value, headers, timestamp_ms, earlier_count, earlier)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
            """);
        using PooledBuffer earlier = new(), headers = new();
        List<OutboxEntry> entries = [];
        foreach (var checkpoint in checkpoints)
        {
            entries.Clear();
            entries.AddRange(checkpoint.OutboxAdded);
            entries.Sort(static (left, right) => (left.Destination, left.Sequence).CompareTo((right.Destination, right.Sequence)));
            for (var rest = CollectionsMarshal.AsSpan(entries); !rest.IsEmpty;)
            {
                var count = CountEarlier(rest);
                var last = rest[count];
                earlier.Clear();
                headers.Clear();
                foreach (var entry in rest[..count]) Pack(entry, earlier);
                OutboxHeaders.Write(last.Headers, headers);
                insert.Add(
                    checkpoint.Shard.Value, last.Destination.Topic, last.Destination.Partition, last.Sequence, last.Key, last.Value,
                    SqlValue.TextIn(headers), last.TimestampMs, count, SqlValue.BytesIn(earlier));
                rest = rest[(count + 1)..];
            }
        }
    }

    /// <summary>
    /// Queues a query for a shard's entries, ordered by destination and sequence. Each inner list holds the entries of one row.
    /// </summary>
    public static List<List<OutboxEntry>> Query(StoreSession session, ShardId shard) => session.Query(
        """
        SELECT topic, partition, last_sequence, key, value, headers, timestamp_ms, earlier_count, earlier FROM outbox
        WHERE shard = $1 ORDER BY topic, partition, last_sequence
        """,
        EntriesOf, shard.Value);

    private static int CountEarlier(ReadOnlySpan<OutboxEntry> entries)
    {
        var count = 0;
        var bytes = 0L;
        while (count < Math.Min(EarlierMax, entries.Length - 1) && entries[count + 1].Sequence == entries[count].Sequence + 1
            && entries[count + 1].Destination == entries[count].Destination && (bytes += entries[count].Value.Length) <= EarlierBytesMax)
            count++;
        return count;
    }

    private static void Pack(OutboxEntry entry, PooledBuffer to)
    {
        Pack(entry.TimestampMs, to);
        Pack(entry.Key is null ? 0 : entry.Key.Length + 1, to);
        Pack(entry.Value.Length, to.Add(entry.Key));
        Pack(entry.Headers.Count, to.Add(entry.Value));
        for (var index = 0; index < entry.Headers.Count; index++)
        {
            Pack(entry.Headers[index].Key, to);
            Pack(entry.Headers[index].Value, to);
        }
    }

    private static void Pack(string text, PooledBuffer to)
    {
        Pack(Encoding.UTF8.GetByteCount(text), to);
        Encoding.UTF8.GetBytes(text, to);
    }

    private static void Pack(long number, PooledBuffer to)
    {
        var length = 0;
        Varints.Write((ulong)number, to.GetSpan(Varints.LengthOf((ulong)number)), ref length);
        to.Advance(length);
    }

    private static List<OutboxEntry> EntriesOf(ISqlRow row)
    {
        var last = new OutboxEntry(
            new TopicPartition(row.Text(0), (int)row.Integer(1)), row.Integer(2), row.IsNull(3) ? null : row.Blob(3), row.Blob(4),
            OutboxHeaders.Read(row.Text(5)), row.Integer(6));
        var count = (int)row.Integer(7);
        if (count == 0) return [last];
        using var reader = new BinaryReader(new MemoryStream(row.Blob(8)));
        List<OutboxEntry> earlier = [];
        while (reader.BaseStream.Position < reader.BaseStream.Length) earlier.Add(Unpack(reader, last.Destination));
        return [.. earlier[^count..].Select((entry, index) => entry with { Sequence = last.Sequence - count + index }), last];
    }

    private static OutboxEntry Unpack(BinaryReader from, TopicPartition destination)
    {
        var timestampMs = from.Read7BitEncodedInt64();
        var key = from.Read7BitEncodedInt() is > 0 and var length ? from.ReadBytes(length - 1) : null;
        var value = from.ReadBytes(from.Read7BitEncodedInt());
        var headers = new KeyValuePair<string, string>[from.Read7BitEncodedInt()];
        foreach (ref var header in headers.AsSpan()) header = new(from.ReadString(), from.ReadString());
        return new OutboxEntry(destination, 0, key, value, headers, timestampMs);
    }
}
