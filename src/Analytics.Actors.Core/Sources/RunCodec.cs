using System.Buffers;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Core.Sources;

/// <summary>Converts the part of a run that some shards need to bytes and back, so that one node can fetch and split a partition for the others.</summary>
/// <remarks>
/// <para>The format is never stored. Numbers are LEB128 varints, and signed numbers use zigzag encoding. A message has these sections:</para>
/// <list type="number">
/// <item>The header: <see cref="Format"/>, the properties of the run, the shards as a bitmap, and the number of rows.</item>
/// <item>The data: the bytes of items, station ids and rejected pieces. Bytes that several slices share appear once.</item>
/// <item>The slices: the length and position in the data of each slice, in the order in which the rows use them.</item>
/// <item>The rows with their events, then the manifests, then the outputs. A name is written once and then referred to by its number.</item>
/// </list>
/// <para>Protobuf does not fit here, because its generated code creates several objects per record and cannot share bytes between fields.</para>
/// </remarks>
internal static class RunCodec
{
    /// <summary>Increment this number with every change of the format. A node rejects other formats and fetches for itself.</summary>
    public const int Format = 1;

    /// <summary>Writes what the shards need of a run that was split by station. Only reads the run, so other threads may read it at the same time.</summary>
    /// <exception cref="ArgumentException">The run belongs to a keyed topic, or does not hold the events of all these shards.</exception>
    public static void Write(RoutedRun run, ShardSet shards, IBufferWriter<byte> output) => RunEncoder.Write(run, shards, output);

    /// <summary>Reads a run whose bytes are slices of the input. The caller must bind it to an opening before a shard receives it.</summary>
    /// <param name="chunk">
    /// The buffer that holds <paramref name="bytes"/>. The run takes over one of its records and releases that record with itself. After an exception, the
    /// record still belongs to the caller.
    /// </param>
    /// <exception cref="InvalidDataException">The input is malformed or has another format.</exception>
    public static RoutedRun Read(ReadOnlyMemory<byte> bytes, RecordChunk? chunk) => RunDecoder.Read(bytes, chunk);
}

/// <summary>The properties that a streamed run copies from the original run. Each has the meaning that it has in <see cref="RoutedRun"/>.</summary>
internal readonly record struct StreamedRunHeader(long From, long To, long Version, RecordDigest? Last, long Behind, long Bytes, int RecordCount);

/// <summary>The flags of an encoded row. A row omits the values that equal those of the previous row.</summary>
[Flags]
internal enum EncodedRow
{
    None = 0,
    Global = 1,
    Warm = 2,
    NewOrigin = 4,
    NewTrace = 8,
    NewBatches = 16,

    /// <summary>The row shares its events with the previous row, as the rows of a global record do.</summary>
    SameEvents = 32,
    SameBatches = 64,

    /// <summary>The topic, incarnation, partition, configuration version and previous offset follow.</summary>
    NewSource = 128,
    Replay = 256,
    Reprocessed = 512,
    FromDevice = 1024,
    All = 2047,
}

/// <summary>The flags of an encoded station event.</summary>
[Flags]
internal enum EncodedEvent
{
    None = 0,
    Removes = 1,
    OfKey = 2,
    Rejected = 4,
    Topics = 8,
    Indexes = 16,
    Batches = 32,

    /// <summary>The index and the ordinal follow. Otherwise both are 0.</summary>
    Position = 64,
    All = 127,
}

/// <summary>The flags of an encoded batch reference.</summary>
[Flags]
internal enum EncodedBatch
{
    None = 0,
    Home = 1,

    /// <summary>The batch is an event-time window. Many records share its id, so the id is written as a name.</summary>
    Window = 2,

    /// <summary>The id is that of the previous batch that is not a window.</summary>
    SameId = 4,
    All = 7,
}
