using System.Buffers;
using System.Text.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>Writes the result objects of C# modules. Each thread reuses one writer, because creating it costs more than a small result.</summary>
internal static class ResultWriter
{
    private const int KeptBytesMax = 64 * 1024;

    [ThreadStatic]
    private static (ArrayBufferWriter<byte> Buffer, Utf8JsonWriter Json)? idle;

    public static byte[] Write(Action<Utf8JsonWriter> writeProperties)
    {
        // The writer is taken away while it is in use, because the callback may write another result or throw.
        var (buffer, json) = idle ?? Create();
        idle = null;
        json.WriteStartObject();
        writeProperties(json);
        json.WriteEndObject();
        json.Flush();
        var result = buffer.WrittenSpan.ToArray();
        json.Reset();
        buffer.ResetWrittenCount();
        if (buffer.Capacity <= KeptBytesMax) idle = (buffer, json);
        return result;
    }

    private static (ArrayBufferWriter<byte>, Utf8JsonWriter) Create()
    {
        var buffer = new ArrayBufferWriter<byte>(4096);
        return (buffer, new Utf8JsonWriter(buffer));
    }
}
