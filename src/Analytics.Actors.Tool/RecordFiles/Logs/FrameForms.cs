using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Ocpp;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The record value that carries a frame of a log.</summary>
internal enum FrameForm
{
    Frame,

    /// <summary>The log entry as text, for <c>"unwrap": "text"</c>.</summary>
    Entry,

    /// <summary>The log entry as a JSON string.</summary>
    QuotedEntry,

    /// <summary>A <see cref="MarkedFrame"/>, which bypasses the transform.</summary>
    Marked,
}

/// <summary>Chooses the form of the records by trying the views' transform. A transform that reads the log is kept, because it may filter or rename.</summary>
internal sealed partial class FrameForms
{
    private const int ProbesMax = 1_000, ProbeCharsMax = 8 * 1024;

    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    // One call for each charger and action.
    private readonly Dictionary<(string Charger, string Action), LoggedFrame> probes = [];

    public static RecordedLine ToRecord(LoggedFrame frame, string topic, FrameForm form)
    {
        var value = form switch
        {
            FrameForm.Frame => Encoding.UTF8.GetBytes(frame.Json),
            FrameForm.Entry => Encoding.UTF8.GetBytes(frame.Entry),
            FrameForm.QuotedEntry => JsonSerializer.SerializeToUtf8Bytes(frame.Entry, Readable),
            _ => MarkedFrame.Wrap(Encoding.UTF8.GetBytes(frame.Json)),
        };
        return new RecordedLine(frame.Line, topic, value) { Key = frame.Charger.Length > 0 ? Encoding.UTF8.GetBytes(frame.Charger) : null };
    }

    public void Observe(LoggedFrame frame)
    {
        if (probes.Count < ProbesMax && frame.Entry.Length <= ProbeCharsMax && CallAction().Match(frame.Json) is { Success: true } call)
            probes.TryAdd((frame.Charger, call.Groups[1].Value), frame);
    }

    public FrameForm Choose(PipelineConfiguration pipeline, string topic)
    {
        var protocols = pipeline.Sources.GetValueOrDefault(topic)?.Readers.Where(reader => reader.OcppViews.Count > 0).ToList() ?? [];
        if (protocols.TrueForAll(protocol => protocol.Transform is null)) return FrameForm.Frame;
        var items = new SourceItems(pipeline);
        var reader = new OcppReader();
        return ((FrameForm[])[FrameForm.Frame, FrameForm.Entry, FrameForm.QuotedEntry])
            .FirstOrDefault(form => protocols.TrueForAll(protocol => probes.Values.Any(probe => Reads(protocol, probe, form))), FrameForm.Marked);

        // A transform for another format may return a frame of nulls.
        bool Reads(TopicConfiguration protocol, LoggedFrame probe, FrameForm form) => items.Of(topic, ToRecord(probe, topic, form))
            .Exists(item => item.Reader.Name == protocol.Name && reader.Read(item.Json.Span) is null && reader.Message.Action > OcppAction.Result);
    }

    [GeneratedRegex("""^\[\s*2\s*,[^,]*,\s*"(\w+)""")]
    private static partial Regex CallAction();
}
