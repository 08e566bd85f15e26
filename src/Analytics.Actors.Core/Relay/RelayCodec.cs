using System.Buffers;
using System.Buffers.Binary;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Relay;

/// <summary>Converts a <see cref="RelayMessage"/> to bytes and back.</summary>
/// <remarks>
/// A message is its kind, followed by its fields in their declared order, with the primitive values of <see cref="RunCodec"/>. A set of shards is a
/// bitmap. A streamed run ends with the encoded run, which names its shards itself. The format is never stored.
/// </remarks>
internal static class RelayCodec
{
    /// <summary>Increment this number with every change of the format or of the meaning of a message. Nodes with different numbers do not relay.</summary>
    public const int Version = 1;

    // One bit for each of the 4,096 shards that a cluster can have.
    private const int BitmapBytesMax = 512;

    private enum Kind
    {
        Subscribe = 1,
        Unsubscribe = 2,
        Demand = 3,
        Accepted = 4,
        Ended = 5,
        Run = 6,
        Status = 7,
    }

    /// <summary>Writes a message. The run of a <see cref="StreamedRun"/> is only read, and the caller still has to release it.</summary>
    public static void Write(RelayMessage message, IBufferWriter<byte> output)
    {
        var writer = new RunByteWriter();
        switch (message)
        {
            case Subscribe subscribe:
                Begin(writer, Kind.Subscribe, subscribe.Id);
                WriteSource(writer, subscribe.Partition, subscribe.Fingerprint);
                writer.Signed(subscribe.From);
                WriteShards(writer, subscribe.Shards);
                break;
            case Unsubscribe unsubscribe:
                Begin(writer, Kind.Unsubscribe, unsubscribe.Id);
                break;
            case Demand demand:
                Begin(writer, Kind.Demand, demand.ReceivedBytes);
                WriteShards(writer, demand.Shards);
                WriteIds(writer, demand.Active);
                WriteIds(writer, demand.Paused);
                writer.Count(demand.IsComplete ? 1 : 0);
                break;
            case SubscriptionAccepted accepted:
                Begin(writer, Kind.Accepted, accepted.Id);
                break;
            case SubscriptionEnded ended:
                Begin(writer, Kind.Ended, ended.Id);
                break;
            case StreamedRun run:
                Begin(writer, Kind.Run, run.Id);
                WriteSource(writer, run.Partition, run.Fingerprint);
                writer.Signed(run.SentBytes);
                break;
            case RelayStatus status:
                Begin(writer, Kind.Status, status.SentBytes);
                WriteStreams(writer, status.Streams);
                break;
            default:
                throw new ArgumentException($"The relay message {message.GetType().Name} has no wire format.", nameof(message));
        }

        writer.Flush(output);
        if (message is StreamedRun streamed) RunCodec.Write(streamed.Run, streamed.Shards, output);
    }

    /// <summary>Reads a message. The run of a <see cref="StreamedRun"/> uses the input without a copy, and the caller must release that run.</summary>
    /// <param name="chunk">
    /// The buffer that holds <paramref name="bytes"/>. This method always takes over one of its records, also if it throws. It releases the record
    /// unless a run holds it.
    /// </param>
    /// <exception cref="InvalidDataException">The input is malformed.</exception>
    public static RelayMessage Read(ReadOnlyMemory<byte> bytes, RecordChunk? chunk)
    {
        RelayMessage? message = null;
        try
        {
            return message = Parse(bytes, chunk);
        }
        finally
        {
            if (message is not StreamedRun) chunk?.Release();
        }
    }

    private static RelayMessage Parse(ReadOnlyMemory<byte> bytes, RecordChunk? chunk)
    {
        var reader = new RunByteReader(bytes.Span);
        var kind = (Kind)reader.Count(int.MaxValue);
        var first = reader.Signed();
        if (kind == Kind.Run)
        {
            var (partition, fingerprint, sentBytes) = (ReadPartition(ref reader), ReadFingerprint(ref reader), reader.Signed());
            var run = RunCodec.Read(bytes[reader.Position..], chunk);
            return new StreamedRun(first, partition, fingerprint, sentBytes, run.Shards!, run);
        }

        RelayMessage message = kind switch
        {
            Kind.Subscribe => new Subscribe(first, ReadPartition(ref reader), ReadFingerprint(ref reader), reader.Signed(), ReadShards(ref reader)),
            Kind.Unsubscribe => new Unsubscribe(first),
            Kind.Demand => new Demand(first, ReadShards(ref reader), ReadIds(ref reader), ReadIds(ref reader), reader.Count(1) == 1),
            Kind.Accepted => new SubscriptionAccepted(first),
            Kind.Ended => new SubscriptionEnded(first),
            Kind.Status => new RelayStatus(first, ReadStreams(ref reader)),
            _ => throw reader.Malformed($"the message kind {(int)kind} is unknown"),
        };
        return reader.IsAtEnd ? message : throw reader.Malformed("unused bytes follow the message");
    }

    private static void Begin(RunByteWriter writer, Kind kind, long first)
    {
        writer.Count((int)kind);
        writer.Signed(first);
    }

    private static void WriteSource(RunByteWriter writer, TopicPartition partition, ulong fingerprint)
    {
        writer.Text(partition.Topic);
        writer.Count(partition.Partition);
        BinaryPrimitives.WriteUInt64LittleEndian(writer.Block(sizeof(ulong)), fingerprint);
    }

    private static TopicPartition ReadPartition(ref RunByteReader reader) => new(reader.RequiredText(), (int)reader.Count(int.MaxValue));

    private static ulong ReadFingerprint(ref RunByteReader reader)
    {
        var block = reader.Block();
        return block.Length == sizeof(ulong) ? BinaryPrimitives.ReadUInt64LittleEndian(block) : throw reader.Malformed("a fingerprint does not have 8 bytes");
    }

    private static void WriteShards(RunByteWriter writer, ShardSet shards)
    {
        var bitmap = writer.Block(shards.Ids.IsEmpty ? 0 : (shards.Ids[^1] / 8) + 1);
        foreach (var shard in shards.Ids) bitmap[shard / 8] |= (byte)(1 << (shard % 8));
    }

    private static ShardSet ReadShards(ref RunByteReader reader)
    {
        var bitmap = reader.Block();
        if (bitmap.Length > BitmapBytesMax) throw reader.Malformed($"a set of shards has {bitmap.Length} bytes, and the limit is {BitmapBytesMax}");
        List<int> shards = [];
        for (var shard = 0; shard < bitmap.Length * 8; shard++)
        {
            if ((bitmap[shard / 8] & (1 << (shard % 8))) != 0) shards.Add(shard);
        }

        return new ShardSet(shards);
    }

    private static void WriteIds(RunByteWriter writer, IReadOnlyList<long> ids)
    {
        writer.Count(ids.Count);
        foreach (var id in ids) writer.Signed(id);
    }

    // Lists grow with the elements that were read, never with the number that the input claims.
    private static List<long> ReadIds(ref RunByteReader reader)
    {
        List<long> ids = [];
        for (var left = reader.Length(); left > 0; left--) ids.Add(reader.Signed());
        return ids;
    }

    private static void WriteStreams(RunByteWriter writer, IReadOnlyList<StreamStatus> streams)
    {
        writer.Count(streams.Count);
        foreach (var stream in streams)
        {
            writer.Signed(stream.Id);
            writer.Signed(stream.SentTo);
            writer.Signed(stream.FetchedTo);
        }
    }

    private static List<StreamStatus> ReadStreams(ref RunByteReader reader)
    {
        List<StreamStatus> streams = [];
        for (var left = reader.Length(); left > 0; left--) streams.Add(new StreamStatus(reader.Signed(), reader.Signed(), reader.Signed()));
        return streams;
    }
}
