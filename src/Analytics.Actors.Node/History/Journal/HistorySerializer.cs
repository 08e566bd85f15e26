using System.IO.Compression;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The Akka serializer for the events of the result history. An application that reads the journal registers it under
/// <c>akka.actor.serializers</c>. Events are Protobuf, and each manifest names the version of its format.
/// </summary>
/// <param name="system">The actor system that creates the serializer.</param>
public sealed class HistorySerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    internal const int Id = 1_702;

    private const string Result = "result.v1";
    private const string CompressedResult = "result.v2";
    private const string Forgotten = "forgotten.v1";

    // Compression gains little for a shorter result.
    private const int CompressedBytesMin = 256;

    // For a forecast, quality 3 takes twice the time and saves 6% of the bytes.
    private const int BrotliQuality = 2, BrotliWindowBits = 16;

    /// <inheritdoc/>
    public override int Identifier => Id;

    /// <inheritdoc/>
    public override string Manifest(object o) => ManifestOf(o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => Write(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => Read(bytes, manifest);

    internal static string ManifestOf(object value) => value switch
    {
        StationResult { Json.Length: >= CompressedBytesMin } => CompressedResult,
        StationResult => Result,
        StationForgotten => Forgotten,
        _ => throw Unsupported(value),
    };

    internal static byte[] Write(object value) => value switch
    {
        StationResult { Json.Length: >= CompressedBytesMin } result => Compress(DataOf(result).ToByteArray()),
        StationResult result => DataOf(result).ToByteArray(),
        StationForgotten forgotten => new ForgetData { Station = forgotten.Station, AtMs = forgotten.AtMs }.ToByteArray(),
        _ => throw Unsupported(value),
    };

    internal static object Read(byte[] bytes, string manifest)
    {
        try
        {
            return manifest switch
            {
                Result => ResultOf(ResultData.Parser.ParseFrom(bytes)),
                CompressedResult => ResultOf(ResultData.Parser.ParseFrom(Decompress(bytes))),
                Forgotten when ForgetData.Parser.ParseFrom(bytes) is var data =>
                    new StationForgotten { Station = data.Station, AtMs = data.AtMs },
                _ => throw new SerializationException(
                    $"Unknown history manifest '{manifest}'. Upgrade to the release that wrote the event."),
            };
        }
        catch (Exception failure) when (failure is InvalidProtocolBufferException or InvalidDataException or InvalidOperationException)
        {
            throw new SerializationException($"A history event with the manifest '{manifest}' is damaged: {failure.Message}", failure);
        }
    }

    private static byte[] Compress(byte[] data)
    {
        var buffer = new byte[BrotliEncoder.GetMaxCompressedLength(data.Length)];
        if (!BrotliEncoder.TryCompress(data, buffer, out var length, BrotliQuality, BrotliWindowBits))
            throw new SerializationException("Cannot compress a history event.");
        return new CompressedData { Length = data.Length, Brotli = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, length)) }.ToByteArray();
    }

    // A damaged length must not decide how much memory is allocated.
    private static byte[] Decompress(byte[] bytes)
    {
        var compressed = CompressedData.Parser.ParseFrom(bytes);
        using var stream = new BrotliStream(new MemoryStream(compressed.Brotli.ToByteArray()), CompressionMode.Decompress);
        using var data = new MemoryStream();
        stream.CopyTo(data);
        return data.Length == compressed.Length && data.Length > 0
            ? data.ToArray()
            : throw new InvalidDataException($"Expected {compressed.Length} bytes, but the Brotli stream has {data.Length}.");
    }

    private static SerializationException Unsupported(object value) =>
        new($"{value.GetType()} is not an event or a message of the result history.");

    private static ResultData DataOf(StationResult result)
    {
        var data = new ResultData
        {
            Station = result.Station, Module = result.Module, Id = result.Id, Revision = result.Revision, TimeMs = result.TimeMs,
            UploadedMs = result.UploadedMs, Json = UnsafeByteOperations.UnsafeWrap(result.Json), Recomputed = result.IsRecomputed,
        };
        if (result.BatchId is { } batch) data.BatchId = batch;
        if (result.WindowStart is { } window) data.WindowStart = window;
        if (result.Version is { } version) data.Version = version;
        if (result.ForecastStartMs is { } start) data.ForecastStartMs = start;
        if (result.Origin is { } origin) data.Origin = origin;
        if (result.ResultId is { } id) data.ResultId = id;
        return data;
    }

    private static StationResult ResultOf(ResultData data) => new()
    {
        Station = data.Station, Module = data.Module, Id = data.Id, Revision = data.Revision, TimeMs = data.TimeMs,
        UploadedMs = data.UploadedMs,
        Json = data.Json.Memory, IsRecomputed = data.Recomputed,
        BatchId = data.HasBatchId ? data.BatchId : null,
        WindowStart = data.HasWindowStart ? data.WindowStart : null,
        Version = data.HasVersion ? data.Version : null,
        ForecastStartMs = data.HasForecastStartMs ? data.ForecastStartMs : null,
        Origin = data.HasOrigin ? data.Origin : null,
        ResultId = data.HasResultId ? data.ResultId : null,
    };
}
