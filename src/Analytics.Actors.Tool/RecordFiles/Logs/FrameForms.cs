using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Ocpp;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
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

/// <summary>
/// Chooses the form of the records by trying the views' transform. A transform that reads the log is kept, because it may filter or rename.
/// </summary>
internal sealed partial class FrameForms(PipelineConfiguration pipeline, string topic)
{
    private const int ProbesMax = 1_000, ProbeCharsMax = 8 * 1024;

    // One call for each charger and action.
    private readonly Dictionary<(string Charger, string Action), BufferedFrame> probes = [];

    private readonly List<TopicConfiguration> protocols =
        pipeline.Sources.GetValueOrDefault(topic)?.Readers.Where(reader => reader.Views.Count > 0).ToList() ?? [];

    /// <summary>If false, the form is always <see cref="FrameForm.Frame"/>, and frames need not be observed.</summary>
    public bool HasTransform => protocols.Exists(protocol => protocol.Transform is not null);

    public RecordedLine ToRecord(BufferedFrame frame, FrameForm form, long? timestampMs = null)
    {
        var value = form switch
        {
            FrameForm.Frame => frame.Json,
            FrameForm.Entry => [.. frame.Prefix, .. frame.Json],
            FrameForm.QuotedEntry =>
                JsonSerializer.SerializeToUtf8Bytes(Encoding.UTF8.GetString([.. frame.Prefix, .. frame.Json]), ReadableJson.Compact),
            _ => MarkedFrame.Wrap(frame.Json),
        };
        return new RecordedLine(
            frame.Line, topic, value) { Key = frame.Charger.Length > 0 ? frame.Charger : null, TimestampMs = timestampMs };
    }

    public void Observe(LoggedFrame frame)
    {
        if (probes.Count >= ProbesMax || frame.Prefix.Length + frame.Json.Length > ProbeCharsMax) return;
        foreach (var call in CallAction().EnumerateMatches(frame.Json))
        {
            var key = (frame.Charger, frame.Json[(frame.Json.LastIndexOf('"', call.Length - 1) + 1)..call.Length]);
            if (!probes.ContainsKey(key)) probes.Add(key, BufferedFrame.Of(frame));
        }
    }

    public FrameForm Choose()
    {
        if (!HasTransform) return FrameForm.Frame;
        var items = new SourceItems(pipeline);
        var reader = new OcppReader();
        return ((FrameForm[])[FrameForm.Frame, FrameForm.Entry, FrameForm.QuotedEntry])
            .FirstOrDefault(
                form => protocols.TrueForAll(protocol => probes.Values.Any(probe => Reads(protocol, probe, form))), FrameForm.Marked);

        // A transform for another format may return a frame of nulls.
        bool Reads(TopicConfiguration protocol, BufferedFrame probe, FrameForm form) => items.Of(topic, ToRecord(probe, form))
            .Exists(item =>
                item.Reader.Name == protocol.Name && reader.Read(item.Json.Span) is null && reader.Message.Action > OcppAction.Result);
    }

    [GeneratedRegex("""^\[\s*2\s*,[^,]*,\s*"\w+""")]
    private static partial Regex CallAction();
}
