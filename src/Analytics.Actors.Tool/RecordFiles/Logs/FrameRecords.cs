using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The frames of a log as records of one topic. A record's key is the charger id, and its timestamp is the time of its line. The records
/// are sorted by that time. The records of a log without times have no timestamp, and keep their order.
/// </summary>
internal sealed class FrameRecords : IFileRecords
{
    private readonly RecordSorter sorter = new();
    private readonly IFrameSource source;
    private readonly string name;
    private readonly FileSettings settings;
    private readonly TimeColumn times;
    private readonly List<string> notes = [];
    private LogZone? evidence;

    private FrameRecords(IFrameSource source, string name, string topic, FileSettings settings)
    {
        this.source = source;
        this.name = name;
        this.settings = settings;
        Topic = topic;
        times = new TimeColumn(settings.IsDayFirst);
    }

    public string Topic { get; }

    public long Count => sorter.Count;

    public bool HasTimes { get; private set; }

    /// <summary>The time zone of the log times without an offset. Null if there are none.</summary>
    public ChosenZone? Zone { get; private set; }

    /// <summary>The lines that were printed about what has been skipped and assumed.</summary>
    public IReadOnlyList<string> Notes => notes;

    /// <summary>The number of lines or rows without a frame.</summary>
    public long Skipped => source.Skipped;

    /// <summary>Reads the whole log, and reports what it has skipped and assumed. The file is not needed afterwards.</summary>
    /// <param name="name">The file name for messages.</param>
    public static FrameRecords Read(PipelineConfiguration pipeline, IFrameSource source, string name, string topic, FileSettings settings)
    {
        var records = new FrameRecords(source, name, topic, settings);
        try
        {
            records.Load(pipeline);
            return records;
        }
        catch
        {
            records.Dispose();
            throw;
        }
    }

    public IEnumerable<RecordedLine> Records() => sorter.Read();

    public void Dispose() => sorter.Dispose();

    private void Load(PipelineConfiguration pipeline)
    {
        var forms = new FrameForms(pipeline, Topic);
        var hasTransform = forms.HasTransform;
        using var buffer = new FrameBuffer(keepsPrefixes: hasTransform);
        var count = 0L;
        var timedCount = 0L;
        var needsDateOrder = false;
        foreach (var frame in WithProgress(source.Frames(), "read"))
        {
            count++;
            if (hasTransform) forms.Observe(frame);
            var isParsed = TimeColumn.Parse(frame.Time, null, out var time);
            buffer.Add(frame, isParsed ? time : null);
            if (isParsed) ObserveZone(time, frame.Json);
            if (isParsed || times.Observe(frame.Time, frame.Line))
            {
                timedCount++;
                needsDateOrder = needsDateOrder || !isParsed;
            }
            else if (TimeColumn.LooksLikeTime(frame.Time))
            {
                throw Invalid(frame.Line, $"\"{frame.Time}\" is not a valid time. {TimeColumn.Advice(frame.Time)}");
            }
        }

        if (times.Problem is var (line, problem)) throw Invalid(line, problem);
        Report($"read {count:N0} OCPP {(count == 1 ? "frame" : "frames")} {source.Describe()}");

        HasTimes = timedCount * 2 > count;
        if (!HasTimes) Report($"the frames have no log time with a full date, so the chargers' clocks cannot be checked.");
        else if (timedCount < count) Report($"frames without a log time get the time of the frame before them: {count - timedCount:N0}.");
        if (HasTimes && needsDateOrder) ObserveRemainingTimes(buffer);
        Zone = HasTimes ? FindZone(pipeline) : null;
        if (Zone is not null) Report($"log times without an offset are read in {Zone.Zone.Text}, {Zone.Reason}");

        var form = forms.Choose();
        if (form == FrameForm.Marked) Report($"the transform of the OCPP views of {Topic} reads another format, so the frames bypass it.");
        Sort(buffer, forms, form);
    }

    private void ObserveZone(ParsedTime time, string json)
    {
        if (!time.IsUtc) (evidence ??= new LogZone()).Observe(time.Ms, json);
    }

    // A date such as 04/11/2025 can be read only after the whole log has shown the order of day and month.
    private void ObserveRemainingTimes(FrameBuffer buffer)
    {
        foreach (var frame in WithProgress(buffer.Read(), "compared"))
            if (frame.Time is null && LogTimeOf(frame) is { } time) ObserveZone(time, Encoding.UTF8.GetString(frame.Json));
    }

    private ChosenZone? FindZone(PipelineConfiguration pipeline)
    {
        var ofViews = pipeline.Sources.GetValueOrDefault(Topic)?.Readers.FirstOrDefault(reader => reader.Views.Count > 0)?.TimeZone;
        return evidence?.Choose(settings.TimeZone, ofViews ?? pipeline.TimeZone);
    }

    private void Sort(FrameBuffer buffer, FrameForms forms, FrameForm form)
    {
        var timeMs = HasTimes ? buffer.Read().Select(frame => TimeOf(frame, null)).First(ms => ms is not null) : null;
        foreach (var frame in WithProgress(buffer.Read(), "sorted"))
        {
            if (HasTimes) timeMs = TimeOf(frame, timeMs) ?? timeMs;
            sorter.Add(forms.ToRecord(frame, form, timeMs), timeMs ?? 0);
        }
    }

    private ParsedTime? LogTimeOf(BufferedFrame frame) => frame.Time ?? (times.TryRead(frame.TimeText, out var time) ? time : null);

    private long? TimeOf(BufferedFrame frame, long? previousMs) => LogTimeOf(frame) is not { } time ? null
        : time.IsUtc ? time.Ms
        : LogZone.ToUtcMs(Zone?.Zone ?? LocalClock.Utc, time.Ms, frame.Json, previousMs);

    private IEnumerable<T> WithProgress<T>(IEnumerable<T> frames, string action)
    {
        var progress = ProgressLine.ForStderr(settings.Error);
        var count = 0L;
        var describe = () => FormattableString.Invariant($"{name}: {count:N0} frames {action}");
        try
        {
            foreach (var frame in frames)
            {
                settings.Cancellation.ThrowIfCancellationRequested();
                if (++count % 1024 == 0) progress.Report(describe);
                yield return frame;
            }
        }
        finally
        {
            progress.Clear();
        }
    }

    private void Report(FormattableString text)
    {
        notes.Add($"{name}: {FormattableString.Invariant(text)}");
        settings.Error.WriteLine(notes[^1]);
    }

    private BadArgumentsException Invalid(long line, string problem) => new($"{name}:{line}: {problem}");
}
