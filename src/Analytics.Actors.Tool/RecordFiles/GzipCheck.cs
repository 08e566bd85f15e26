using System.IO.Compression;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Detects truncated gzip data, for which <see cref="GZipStream"/> reports a normal end.</summary>
internal static class GzipCheck
{
    private const int ChunkBytes = 64 * 1024;

    private static readonly byte[] Sentinel = "\0end of the gzip data\0"u8.ToArray();

    /// <summary>Reads the stream to its end. An appended gzip member is decoded only if the data before it is complete.</summary>
    /// <exception cref="InvalidDataException">The data is damaged or truncated.</exception>
    public static void Validate(Stream packed)
    {
        using var gzip = new GZipStream(new ChunkStream(WithSentinel(packed)), CompressionMode.Decompress);
        var buffer = new byte[Sentinel.Length + ChunkBytes];
        while (gzip.Read(buffer, Sentinel.Length, ChunkBytes) is > 0 and var read) Array.Copy(buffer, read, buffer, 0, Sentinel.Length);
        if (!buffer.AsSpan().StartsWith(Sentinel)) throw new InvalidDataException("The gzip data is truncated.");
    }

    private static IEnumerable<byte[]> WithSentinel(Stream packed)
    {
        var buffer = new byte[ChunkBytes];
        while (packed.Read(buffer) is > 0 and var read) yield return read == buffer.Length ? buffer : buffer[..read];
        using var member = new MemoryStream();
        using (var gzip = new GZipStream(member, CompressionLevel.Fastest)) gzip.Write(Sentinel);
        yield return member.ToArray();
    }
}
