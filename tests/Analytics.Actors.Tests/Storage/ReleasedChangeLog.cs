using System.Globalization;
using System.IO.Compression;
using System.Text.Json;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Applies the table <c>change_log</c> of a released store to the rows of the other tables. The format is decoded here, so that a test does not depend on
/// the reader that it checks.
/// </summary>
internal static class ReleasedChangeLog
{
    private const int ShardStateColumn = 5, OutboxSequenceColumn = 3;

    /// <param name="log">The rows of <c>change_log</c>: shard, checkpoint, changes.</param>
    /// <param name="tables">The rows by table, with one row per outbox entry.</param>
    public static void Apply(List<object[]> log, Dictionary<string, List<object[]>> tables)
    {
        foreach (var rows in log.OrderBy(row => (long)row[1]).GroupBy(row => row[0]))
        {
            // The rows of a shard form one Brotli stream. The byte 3 ends it.
            using var compressed = new MemoryStream([.. rows.SelectMany(row => (byte[])row[2]), 3]);
            using var reader = new BinaryReader(new BrotliStream(compressed, CompressionMode.Decompress));
            foreach (var _ in rows) ApplyCheckpoint(reader, rows.Key, tables);
            reader.BaseStream.ReadByte().ShouldBe(-1, $"the log of shard {rows.Key} has one entry per row");
        }
    }

    private static void ApplyCheckpoint(BinaryReader reader, object shard, Dictionary<string, List<object[]>> tables)
    {
        tables["shard"].Single(row => HasKey(row, [shard]))[ShardStateColumn] = ReadBytes(reader);
        for (var entities = reader.Read7BitEncodedInt(); entities > 0; entities--)
        {
            object[] key = [shard, reader.Read7BitEncodedInt(), reader.ReadString()];
            object[] patch = [shard, (int)key[1] + ReleasedPatches.KindOffset, key[2]];
            tables["entity"].RemoveAll(row => HasKey(row, key) || HasKey(row, patch));
            if (ReadBytes(reader) is byte[] state) tables["entity"].Add([.. key, state]);
        }

        for (var offsets = reader.Read7BitEncodedInt(); offsets > 0; offsets--)
        {
            object[] key = [shard, reader.ReadString(), reader.Read7BitEncodedInt(), reader.ReadString()];
            object[] highest = [reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt()];
            tables["mark"].RemoveAll(row => HasKey(row, key));
            tables["mark"].Add([.. key, .. highest, reader.Read7BitEncodedInt64(), reader.ReadInt64()]);
        }

        for (var acknowledgements = reader.Read7BitEncodedInt(); acknowledgements > 0; acknowledgements--)
        {
            object[] destination = [shard, reader.ReadString(), reader.Read7BitEncodedInt()];
            var upTo = reader.Read7BitEncodedInt64();
            tables["outbox"].RemoveAll(row => HasKey(row, destination) && Convert.ToInt64(row[OutboxSequenceColumn], CultureInfo.InvariantCulture) <= upTo);
        }

        for (var outputs = reader.Read7BitEncodedInt(); outputs > 0; outputs--)
        {
            object[] key = [shard, reader.ReadString(), reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt64()];
            object[] record = [ReadBytes(reader), ReadBytes(reader)];
            var headers = Enumerable.Range(0, 2 * reader.Read7BitEncodedInt()).Select(_ => reader.ReadString()).ToList();
            tables["outbox"].Add([.. key, .. record, JsonSerializer.Serialize(headers), reader.Read7BitEncodedInt64()]);
        }
    }

    private static bool HasKey(object[] row, object[] key) => ReleasedStore.Line(row[..key.Length]) == ReleasedStore.Line(key);

    private static object ReadBytes(BinaryReader reader) => reader.Read7BitEncodedInt() is > 0 and var length ? reader.ReadBytes(length - 1) : DBNull.Value;
}
