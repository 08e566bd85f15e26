using System.Text;
using System.Text.Unicode;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Transforms;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Applies the transforms of a source's readers to one record at a time, within one <see cref="MemoryBudget"/>. Not thread-safe.
/// </summary>
internal sealed class RecordTransforms(IReadOnlyList<TopicConfiguration> readers, int recordBytesMax, MemoryBudget memory)
{

    // The tables that group the items of a result by station.
    private const int ItemBytes = 200;

    // Decompression and the repair of invalid JSON use buffers that grow by doubling.
    private const int BufferFactor = 4;
    private const int SmallValueBytes = (int)(MemoryBudget.StepBytes / BufferFactor);

    private readonly Transform?[] transforms =
        [.. readers.Select(reader => reader.Transform is { } text ? new Transform(text, memory) : null)];
    private readonly int unwrappedBytesMax = Math.Min(recordBytesMax, Transform.ExpandedBytesMax);

    private readonly bool readsAttributes = readers.Any(reader => reader.Transform?.Contains("attributes", StringComparison.Ordinal) == true);

    // The document of the last value that was parsed. Most readers of a source unwrap the same value.
    private (ReadOnlyMemory<byte> Value, bool IsText, JObject Document, long Bytes)? parsed;

    // The memory of the results of earlier readers.
    private long resultBytes;

    /// <summary>The outcome of a transform. <paramref name="Json"/> is empty if the transform has selected nothing.</summary>
    /// <param name="IsFrame">True if the result is a frame of the device protocol, and not a list of items.</param>
    public readonly record struct Result(ReadOnlyMemory<byte> Json, bool IsFrame = false, Rejection? Reason = null);

    public void EndRecord()
    {
        parsed = null;
        resultBytes = 0;
        memory.Release();
    }

    /// <summary>Unwraps a value. A small compressed value takes no shared memory unless it turns out to be large.</summary>
    public Unwrapping.Content Unwrap(TopicConfiguration reader, ReadOnlyMemory<byte> value, ConnectEnvelopes connect)
    {
        var bytesMax = Math.Min(unwrappedBytesMax, SmallValueBytes);
        var content = Unwrapping.Unwrap(reader.Unwrap, value, bytesMax, connect);
        while (content.Reason is not null && bytesMax < unwrappedBytesMax)
        {
            bytesMax = Math.Min(unwrappedBytesMax, 8 * bytesMax);
            ForgetDocument();
            if (!memory.TryRequire((long)BufferFactor * bytesMax)) return new Unwrapping.Content(default, Reason: NeedsTooMuchMemory);
            content = Unwrapping.Unwrap(reader.Unwrap, value, bytesMax, connect);
        }

        return content.Reason is { Code: "too-large" } && bytesMax < recordBytesMax ? content with { Reason = TooLong } : content;
    }

    /// <summary>
    /// True if a condition or a filter of the reader's transform rejects a record without a value. Null is no such verdict, because every path into the
    /// missing value gives null.
    /// </summary>
    public bool SkipsWithoutValue(int index, in LogRecord record)
    {
        if (transforms[index] is not { } transform) return false;
        ForgetDocument();
        var bytes = RecordDocument.SizeWithoutValue(record);
        if (!memory.TryRequire(bytes)) return false;
        try
        {
            var result = transform.Evaluate(RecordDocument.ForTransform(record, JValue.CreateNull()), record.Key?.Length ?? 0, resultBytes + bytes);
            return result is JValue { Value: false } or JArray { Count: 0 };
        }
        catch (TransformException)
        {
            return false;
        }
    }

    /// <exception cref="TransformException">The evaluation has failed or has exceeded a limit.</exception>
    public Result Apply(int index, in LogRecord record, in Unwrapping.Content content)
    {
        var value = content.Value;
        var reader = readers[index];
        if (value.Length > Transform.ValueBytesMax) return new Result(default, Reason: TooLong);
        var isParsed = parsed is { } last && last.Value.Equals(value) && last.IsText == reader.ReadsText;
        if (!isParsed && (reader.ReadsText ? ReadText(record, value) : Parse(reader, record, content)) is { } reason)
            return new Result(default, Reason: reason);

        var (_, _, document, documentBytes) = parsed!.Value;
        var result = transforms[index]!.Evaluate(document, record.Value.Length + value.Length, resultBytes + documentBytes);
        var isFrame = reader.Views.Count > 0 && result is JArray { First: JValue first } && IsSomething(first);
        if (!(result is JArray list ? list.Any(IsSomething) : IsSomething(result))) return default;

        var json = JsonTokens.Serialize(result, memory, isFrame ? null : IsSomething);
        // The tokens of the result are no longer needed.
        memory.Reset(resultBytes + documentBytes);
        Keep(2L * json.Length);
        memory.Require((long)ItemBytes * ItemCountBound(json.Span));
        return new Result(json, isFrame);
    }

    /// <summary>
    /// Counts the memory of the items of the last result until the record ends. <see cref="Apply"/> has made room for them.
    /// </summary>
    public void KeepItems(int count) => Keep((long)ItemBytes * count);

    private static Rejection TooLong =>
        new("too-large", $"The value exceeds the limit of {Transform.ValueBytesMax} bytes for a transform.");

    private static Rejection NeedsTooMuchMemory => new("too-large",
        $"The record has too many values for a transform: it needs more than {MemoryBudget.BytesMax >> 20} MB of memory. "
        + "Send the data in several smaller records.");

    // "condition && item" returns the condition itself if it is false, so every value that JMESPath treats as false selects nothing.
    private static bool IsSomething(JToken token) => token is not (JValue { Value: null or false or "" } or JContainer { Count: 0 });

    // Lenient parsing also finds items inside strings, so only the split knows their number. Each further item needs a comma, a brace or an
    // escape.
    private static int ItemCountBound(ReadOnlySpan<byte> json) =>
        Math.Min(RecordLimits.ItemsMax, 1 + json.Count((byte)',') + json.Count((byte)'{') + json.Count((byte)'\\'));

    private void Keep(long bytes)
    {
        memory.Spend(bytes);
        resultBytes += bytes;
    }

    private void ForgetDocument()
    {
        parsed = null;
        memory.Reset(resultBytes);
    }

    private Rejection? ReadText(in LogRecord record, ReadOnlyMemory<byte> value)
    {
        ForgetDocument();
        var text = (value.Span.StartsWith("\uFEFF"u8) ? value.Span[3..] : value.Span).TrimEnd("\r\n"u8);
        if (!Utf8.IsValid(text)) return new Rejection("invalid-utf8", "The value is not UTF-8 text. Configure the producer to send UTF-8.");
        var bytes = RecordDocument.SizeWithoutValue(record) + TokenSizes.ScalarBytes + TokenSizes.OfText(text.Length);
        if (!memory.TryRequire(bytes)) return NeedsTooMuchMemory;
        parsed = (value, true, RecordDocument.ForTransform(record, Encoding.UTF8.GetString(text)), bytes);
        return null;
    }

    private Rejection? Parse(TopicConfiguration reader, in LogRecord record, in Unwrapping.Content content)
    {
        ForgetDocument();
        var value = content.Value;
        var attributes = readsAttributes && !content.Envelope.IsEmpty ? Unwrapping.AttributesOf(content.Envelope.Span) : [];
        var json = value.Span.StartsWith("\uFEFF"u8) ? value[3..] : value;
        var otherBytes = RecordDocument.SizeWithoutValue(record) + TokenSizes.Of(attributes);
        for (var isRepaired = false; ; isRepaired = true)
        {
            var bytes = otherBytes + TokenSizes.Of(json.Span);
            if (!memory.TryRequire(bytes)) return NeedsTooMuchMemory;
            if (JsonTokens.Parse(json.Span) is { } token)
            {
                parsed = (value, false, RecordDocument.ForTransform(record, token, attributes), bytes);
                return null;
            }

            if (!memory.TryRequire((long)BufferFactor * BufferFactor * json.Length)) return NeedsTooMuchMemory;
            if (isRepaired || LenientReader.Read(json, ValueSchema.Any) is not { } repaired) break;
            json = repaired;
        }

        if (Unwrapping.Find(value) is not null && !memory.TryRequire((long)BufferFactor * unwrappedBytesMax)) return NeedsTooMuchMemory;
        if (Unwrapping.Explain(reader, record.Value, unwrappedBytesMax) is { } explained) return explained;
        var invalid = JsonFaults.FindSyntaxError(value.Span) ?? new Rejection("not-json", "The value is not valid JSON.");
        return value.Span.StartsWith("{"u8)
            ? invalid
            : invalid with { Detail = $"{invalid.Detail} If the value is a line of text, add \"unwrap\": \"text\" to the declaration." };
    }
}
