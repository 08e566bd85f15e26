using System.IO.Compression;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;

namespace Analytics.Actors.Tests.Storage.ChangeLog;

/// <summary>Pins the persisted format of the change log, and feeds damaged logs to its reader.</summary>
public sealed class ChangeLogFormatTests
{
    private const string Entry = "0207" + "02" + "0201610209" + "03016200" + "01" + "015401" + "0173" + "050607" + "08" + "0900000000000000"
        + "01" + "015401" + "02" + "01" + "015401" + "03" + "00" + "0276" + "01016E0168" + "04";

    private static readonly ShardId Zero = new(0);
    private static readonly TopicPartition Partition = new("T", 1);

    private static readonly ShardCheckpoint Sample = new()
    {
        Shard = Zero, Epoch = new Epoch(1), Number = 1, ShardState = [7], Positions = [],
        Entities = [new(EntityKind.Window, "a", [9]), new(EntityKind.Batch, "b", null)],
        DedupOffsets = [new(Partition, "s", new EventOffset(5, 6, 7), 8, 9)],
        OutboxRemoved = [new(Partition, 2)],
        OutboxAdded = [new(Partition, 3, null, [(byte)'v'], [new("n", "h")], 4)],
    };

    [Fact]
    public void The_bytes_of_an_entry_never_change()
    {
        Convert.ToHexString(Write(Sample)).ShouldBe(Entry);
        Convert.ToHexString(Write(ChangeLogFormat.Read(Zero, [Compress(Convert.FromHexString(Entry))]).ToCheckpoint())).ShouldBe(Entry);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(300_000)]
    [InlineData(3_000_000)]
    public void Incompressible_state_is_read_back(int length)
    {
        var state = new byte[length];
        new Random(length).NextBytes(state);
        using var encoder = new ChangeLogEncoder();
        using var buffer = new MemoryStream();
        ChangeLogRow[] rows = [new(1, encoder.Encode(Sample, buffer)), new(2, encoder.Encode(Sample with { ShardState = state }, buffer))];
        ChangeLogFormat.Read(Zero, rows).ToCheckpoint().ShardState.AsSpan().SequenceEqual(state).ShouldBeTrue();
    }

    [Fact]
    public void A_damaged_log_is_read_or_refused_with_its_shard_and_checkpoints()
    {
        var (random, refused) = (new Random(1), 0);
        for (var round = 0; round < 2_000; round++)
        {
            var entry = Convert.FromHexString(Entry);
            for (var left = random.Next(1, 4); left > 0; left--) entry[random.Next(entry.Length)] = (byte)random.Next(256);
            var row = Compress(entry);
            if (round % 3 == 0) row.Bytes[random.Next(row.Bytes.Length)] ^= (byte)random.Next(256);
            if (Record.Exception(() => ChangeLogFormat.Read(Zero, [row])) is not { } failure) continue;
            failure.ShouldBeOfType<InvalidDataException>().Message.ShouldContain("checkpoints 1 to 1 of shard 0");
            refused++;
        }

        refused.ShouldBeGreaterThan(500);
    }

    private static byte[] Write(ShardCheckpoint checkpoint)
    {
        using var stream = new MemoryStream();
        ChangeLogFormat.Write(checkpoint, stream);
        return stream.ToArray();
    }

    private static ChangeLogRow Compress(byte[] entry)
    {
        using var stream = new MemoryStream();
        using var brotli = new BrotliStream(stream, CompressionLevel.Optimal);
        brotli.Write(entry);
        brotli.Flush();
        return new ChangeLogRow(1, stream.ToArray());
    }
}
