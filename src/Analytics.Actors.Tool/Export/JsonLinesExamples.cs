using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tool.Export;

/// <summary>Writes each example as one line of JSON. Its field <c>input</c> is exactly the JSON that the module receives.</summary>
/// <param name="arrays">Set if the module receives NumPy arrays. The field <c>arrays</c> then lists them, so that a reader can restore their types.</param>
internal sealed class JsonLinesExamples(Action<ReadOnlySpan<byte>> output, ArrayFields? arrays) : IExampleWriter
{
    private const int ChunkBytes = 32 * 1024;

    private readonly PooledBuffer lines = new(), input = new();

    public static JsonLinesExamples To(TextWriter text, ArrayFields? arrays) => new(bytes => text.Write(Encoding.UTF8.GetString(bytes)), arrays);

    public void Write(Example example)
    {
        lines.Add("{\"station\":"u8).AddString(example.Input.Station).Add(",\"time\":"u8);
        AddTime(example.Input.TimeMs);
        lines.Add(",\"batch_id\":"u8);
        if (example.BatchId is { } batch) lines.AddString(batch);
        else lines.Add("null"u8);
        if (example.Label is { } label) AddLabel(example, label);
        if (arrays is not null) lines.Add(",\"arrays\":"u8).Add(ArrayInput.Describe(example.Input, arrays));

        input.Clear();
        example.Input.WriteTo(input);
        // An input contains slices of records, which may be indented. A line break inside a JSON string is always escaped, so these are whitespace.
        var json = lines.Add(",\"input\":"u8).GetSpan(input.Written.Length)[..input.Written.Length];
        input.Written.Replace(json, (byte)'\n', (byte)' ');
        json.Replace((byte)'\r', (byte)' ');
        lines.Advance(json.Length);
        if (lines.Add("}\n"u8).Written.Length >= ChunkBytes) Complete();
    }

    public void Complete()
    {
        output(lines.Written);
        lines.Clear();
    }

    public void Dispose()
    {
        lines.Dispose();
        input.Dispose();
    }

    private void AddLabel(Example example, double[] label)
    {
        lines.Add(",\"origin\":"u8);
        AddTime(example.OriginMs);
        lines.Add(",\"window_full\":"u8).Add(example.IsWindowFull ? "true"u8 : "false"u8).Add(",\"label\":["u8);
        for (var index = 0; index < label.Length; index++)
        {
            if (double.IsFinite(label[index])) lines.Separate(index).AddNumber(label[index]);
            else lines.Separate(index).Add("null"u8);
        }

        lines.Add("]"u8);
    }

    private void AddTime(long? timeMs)
    {
        if (timeMs is not { } ms) lines.Add("null"u8);
        else lines.AddString(DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
    }
}
