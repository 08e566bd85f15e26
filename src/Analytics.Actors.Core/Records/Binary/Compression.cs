using System.Buffers.Binary;
using System.IO.Compression;
using System.Numerics;
using Analytics.Actors.Core.Pipeline;
using K4os.Compression.LZ4.Streams;
using Snappier;

namespace Analytics.Actors.Core.Records.Binary;

/// <summary>
/// Detects and decompresses record values that the producing application compressed itself. Kafka's batch compression is handled by the
/// Kafka client.
/// </summary>
internal static class Compression
{
    public static readonly Wrapping[] All = [Wrapping.Gzip, Wrapping.Snappy, Wrapping.Zlib, Wrapping.Zstd, Wrapping.Lz4];

    private static readonly byte[] Frames = [0xFF, 6, 0, 0, .. "sNaPpY"u8];

    // The Xerial format, which Java writes, has this signature, two version numbers, and then length-prefixed blocks.
    private static readonly byte[] Blocks = [0x82, .. "SNAPPY"u8, 0];
    private const int BlocksHeader = 16;

    // The densest Snappy element copies 64 bytes with a tag of 3 bytes.
    private const int SnappyRatioMax = 22;
    private const int SnappyChunkMax = 64 * 1024;
    private const int ZstdWindowLogMin = 23;

    // Text cannot start like a block of this length or more, which begins with two non-ASCII bytes and then a small byte.
    private const int AmbiguousLengthMax = 1 << 14;

    /// <summary>True if the value starts with the signature of this compression format.</summary>
    public static bool Matches(Wrapping method, ReadOnlySpan<byte> value) => method switch
    {
        Wrapping.Gzip => value.StartsWith((byte[])[0x1F, 0x8B, 8]),
        // The two-byte header holds the method, the window size and a checksum of both.
        Wrapping.Zlib => value.Length > 2 && value[0] is 0x48 or 0x58 or 0x68 or 0x78 && ((value[0] << 8) | value[1]) % 31 == 0,
        Wrapping.Zstd => value.StartsWith((byte[])[0x28, 0xB5, 0x2F, 0xFD]),
        Wrapping.Lz4 => value.StartsWith((byte[])[0x04, 0x22, 0x4D, 0x18]),
        Wrapping.Snappy => value.StartsWith(Frames) || value.StartsWith(Blocks) || IsBlock(value),
        _ => false,
    };

    /// <summary>Returns the decompressed value, or null if it exceeds the size limit.</summary>
    /// <exception cref="InvalidDataException">The value has the format's signature, but is corrupt.</exception>
    public static byte[]? Decompress(Wrapping method, ReadOnlyMemory<byte> value, int bytesMax)
    {
        try
        {
            if (method == Wrapping.Snappy && value.Span.StartsWith(Blocks))
                return DecompressBlocks(value.Span[Math.Min(value.Length, BlocksHeader)..], bytesMax);
            if (method == Wrapping.Snappy && !value.Span.StartsWith(Frames)) return DecompressBlock(value.Span, bytesMax);
            if (method == Wrapping.Snappy) CheckFrames(value.Span);
            using var compressed = new MemoryStream(value.ToArray(), writable: false);
            using var plain = Open(method, compressed, bytesMax);
            var decompressed = new MemoryStream();
            var buffer = new byte[16 * 1024];
            for (var read = plain.Read(buffer); read > 0; read = plain.Read(buffer))
            {
                decompressed.Write(buffer, 0, read);
                if (decompressed.Length > bytesMax) return null;
            }

            return decompressed.ToArray();
        }
        catch (Exception broken) when (RecordFault.IsDeterministic(broken))
        {
            // The libraries do not document which exceptions damaged input causes.
            throw new InvalidDataException(broken.Message, broken);
        }
    }

    // Detects a raw Snappy block, as most libraries write it. The block has the uncompressed length, and then a literal that begins like
    // JSON.
    private static bool IsBlock(ReadOnlySpan<byte> value)
    {
        var tag = value.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1;
        // A one-byte literal is not accepted, because UTF-16 text has the same pattern.
        if (tag is 0 or > 5 || tag >= value.Length || value[tag] == 0 || (value[tag] & 3) != 0) return false;
        var lengthBytes = Math.Max(0, (value[tag] >> 2) - 59);
        if (tag + 1 + lengthBytes >= value.Length || !Unwrapping.BeginsJson(value[(tag + 1 + lengthBytes)..])) return false;
        try
        {
            return Snappy.GetUncompressedLength(value) is var length
                && (length >= AmbiguousLengthMax || Snappy.Decompress(value, new byte[length]) == length);
        }
        catch (Exception broken) when (RecordFault.IsDeterministic(broken))
        {
            return false;
        }
    }

    private static Stream Open(Wrapping method, Stream compressed, int bytesMax) => method switch
    {
        Wrapping.Gzip => new GZipStream(compressed, CompressionMode.Decompress),
        Wrapping.Zlib => new ZLibStream(compressed, CompressionMode.Decompress),
        Wrapping.Zstd => OpenZstd(compressed, bytesMax),
        Wrapping.Lz4 => LZ4Stream.Decode(compressed),
        _ => new SnappyStream(compressed, CompressionMode.Decompress),
    };

    // The decoder allocates the window that a frame declares, up to 128 MB by default. The compression levels up to 19 need at most 8 MB.
    private static ZstandardStream OpenZstd(Stream compressed, int bytesMax) => new(
        compressed, new ZstandardDecompressionOptions { MaxWindowLog2 = Math.Max(ZstdWindowLogMin, BitOperations.Log2((uint)bytesMax) + 1) });

    private static byte[]? DecompressBlock(ReadOnlySpan<byte> block, int bytesMax)
    {
        var declared = Snappy.GetUncompressedLength(block);
        if (declared > bytesMax) return null;
        if (declared < 0 || declared > (long)block.Length * SnappyRatioMax)
            throw new InvalidDataException(
                $"A block of {block.Length} bytes declares an impossible uncompressed size of {declared} bytes.");
        return Snappy.DecompressToArray(block);
    }

    // The stream decoder allocates the length that a compressed chunk declares. The framing format allows 64 KB.
    private static void CheckFrames(ReadOnlySpan<byte> frames)
    {
        const int HeaderBytes = 4, ChecksumBytes = 4, Compressed = 0;
        while (frames.Length > 0)
        {
            var length = frames.Length < HeaderBytes ? int.MaxValue : (int)(BinaryPrimitives.ReadUInt32LittleEndian(frames) >> 8);
            if (length > frames.Length - HeaderBytes) throw new InvalidDataException("The last chunk is truncated.");
            if (frames[0] == Compressed
                && (uint)Snappy.GetUncompressedLength(frames.Slice(HeaderBytes, length)[ChecksumBytes..]) > SnappyChunkMax)
                throw new InvalidDataException($"A chunk declares more than {SnappyChunkMax} bytes.");
            frames = frames[(HeaderBytes + length)..];
        }
    }

    private static byte[]? DecompressBlocks(ReadOnlySpan<byte> blocks, int bytesMax)
    {
        using var decompressed = new MemoryStream();
        while (blocks.Length > 0)
        {
            var length = blocks.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32BigEndian(blocks);
            if (length <= 0 || length > blocks.Length - sizeof(int))
                throw new InvalidDataException("A block does not have its declared length.");
            if (DecompressBlock(blocks.Slice(sizeof(int), length), bytesMax - (int)decompressed.Length) is not { } block) return null;
            decompressed.Write(block);
            blocks = blocks[(sizeof(int) + length)..];
        }

        return decompressed.ToArray();
    }
}
