using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core;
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

    /// <summary>The log entry as text, including what follows the frame.</summary>
    WholeEntry,

    /// <summary>A <see cref="MarkedFrame"/>, which bypasses the transform.</summary>
    Marked,
}

/// <summary>
/// Chooses the form of the records by trying the views' transform. A transform that reads the log is kept, because it may filter or rename.
/// </summary>
internal sealed class FrameForms(PipelineConfiguration pipeline, string topic)
{
    private const int ProbesMax = 1_000, ProbeCharsMax = 8 * 1024;

    // One call for each charger and action.
    private readonly Dictionary<(string Charger, string Action), LoggedFrame> probes = [];
    private (int ProbeCount, FrameForm Form)? chosen;

    private readonly List<TopicConfiguration> protocols =
        pipeline.Sources.GetValueOrDefault(topic)?.Readers.Where(reader => reader.Views.Count > 0).ToList() ?? [];

    /// <summary>If false, the form is always <see cref="FrameForm.Frame"/>, and frames need not be observed.</summary>
    public bool HasTransform => protocols.Exists(protocol => protocol.Transform is not null);

    public RecordedLine ToRecord(in LoggedFrame frame, FrameForm form, long? timestampMs = null)
    {
        // A transform was written for single lines, so it gets no heading.
        var prefix = frame.Entry.Prefix.AsSpan(frame.Entry.Prefix.LastIndexOf('\n') + 1);
        var value = form switch
        {
            FrameForm.Frame => Encoding.UTF8.GetBytes(frame.Json),
            FrameForm.Entry => Encoding.UTF8.GetBytes(string.Concat(prefix, frame.Json)),
            FrameForm.QuotedEntry => JsonSerializer.SerializeToUtf8Bytes(string.Concat(prefix, frame.Json), ReadableJson.Compact),
            FrameForm.WholeEntry => Encoding.UTF8.GetBytes(string.Concat(prefix, frame.Json, frame.Entry.Suffix)),
            _ => MarkedFrame.Wrap(Encoding.UTF8.GetBytes(frame.Json)),
        };
        var key = frame.Charger.Length > 0 ? Encoding.UTF8.GetBytes(frame.Charger) : null;
        return new RecordedLine(frame.Line, topic, value) { Key = key, TimestampMs = timestampMs };
    }

    public void Observe(in LoggedFrame frame)
    {
        if (probes.Count < ProbesMax && frame.IsCall && frame.Json.Length <= ProbeCharsMax)
            probes.TryAdd((frame.Charger, frame.Action.ToString()), frame);
    }

    public FrameForm Choose()
    {
        if (chosen?.ProbeCount != probes.Count) chosen = (probes.Count, Probe());
        return chosen!.Value.Form;
    }

    private FrameForm Probe()
    {
        var items = new SourceItems(pipeline);
        var reader = new OcppReader();
        return ((FrameForm[])[FrameForm.Frame, FrameForm.Entry, FrameForm.QuotedEntry, FrameForm.WholeEntry])
            .FirstOrDefault(
                form => protocols.TrueForAll(protocol => probes.Values.Any(probe => Reads(protocol, probe, form))), FrameForm.Marked);

        // A transform for another format may return a frame of nulls.
        bool Reads(TopicConfiguration protocol, LoggedFrame probe, FrameForm form) => items.Of(topic, ToRecord(probe, form))
            .Exists(item =>
                item.Reader.Name == protocol.Name && reader.Read(item.Json.Span) is null && reader.Message.Action > OcppAction.Result);
    }
}
