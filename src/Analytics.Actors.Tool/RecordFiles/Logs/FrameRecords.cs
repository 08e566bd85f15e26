using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The frames of one or more logs as records of one topic. A record's key is the charger id, and its timestamp is the time of its entry.
/// The records are sorted by that time. The records of a log without times have no timestamp, and keep their order.
/// </summary>
internal sealed class FrameRecords(PipelineConfiguration pipeline, string topic, FileSettings settings) : IFileRecords
{
    private const int ExamplesMax = 2_000;

    private readonly FrameConverter converter = new(pipeline, topic, settings);
    private readonly FrameBuffer buffer = new();
    private readonly RecordSorter sorter = new();
    private readonly List<(SurveyedLog Log, Range Place, string? Columns)> logs = [];
    private readonly List<LoggedFrame> examples = [];
    private readonly List<(string Folder, FrameFile File)> dumped = [];

    public string Topic => topic;

    public long Count { get; private set; }

    public bool HasTimes => logs.TrueForAll(part => part.Log.Clock.HasTimes);

    /// <summary>The time zone of the log times without an offset. Null if there are none.</summary>
    public ChosenZone? Zone => logs.Select(part => part.Log.Zone).FirstOrDefault(zone => zone is not null);

    /// <inheritdoc cref="LogClock.Offsets"/>
    public IEnumerable<(long UtcMs, long OffsetMs)> Offsets => logs.SelectMany(part => part.Log.Clock.Offsets);

    public LogNotes Notes => converter.Notes;

    /// <summary>The number of lines or rows without a frame.</summary>
    public long Skipped { get; private set; }

    /// <inheritdoc cref="FrameConverter.HasZeroId"/>
    public bool HasZeroId => converter.HasZeroId;

    /// <summary>Entries of the first text log, each with the charger id that it contains.</summary>
    public IReadOnlyList<LoggedFrame> Examples => examples;

    /// <summary>True if one of the logs is text, and not a table.</summary>
    public bool HasText => logs.Exists(part => part.Columns is null);

    /// <summary>Reads and sorts the logs at the paths.</summary>
    /// <param name="first">The first file, if it is already open.</param>
    public static FrameRecords Read(
        PipelineConfiguration pipeline, IEnumerable<string> paths, string topic, FileSettings settings, InputFile? first = null)
    {
        var records = new FrameRecords(pipeline, topic, settings);
        try
        {
            foreach (var path in paths)
            {
                using var opened = first is null ? InputFile.Open(path, settings.Encoding) : null;
                var file = first ?? opened!;
                first = null;
                records.Add(file.Name, FileRecords.FramesOf(file, file.Format(settings.Separator), settings)
                    ?? throw new BadArgumentsException($"{file.Name} has no OCPP frames. Only logs of frames can be combined."));
            }

            records.Complete();
            return records;
        }
        catch
        {
            records.Dispose();
            throw;
        }
    }

    /// <summary>Reads a whole log. The file is not needed afterwards.</summary>
    /// <param name="name">The path, or another name for messages.</param>
    public void Add(string name, IFrameSource source)
    {
        // One frame shows neither the zone nor the charger, so the files of a folder are read as one log.
        if (source is FrameFile file) dumped.Add((Path.GetDirectoryName(name) is { Length: > 0 } folder ? folder : ".", file));
        else Survey(name, source);
    }

    /// <summary>Sorts the frames of all logs, and reports what was skipped and assumed.</summary>
    public void Complete()
    {
        SurveyDumps();
        ShareEvidence();
        foreach (var (log, place, _) in logs) converter.ChooseForm(log, buffer.Read(place, log.Clock.IsNewestFirst));
        var name = logs is [var only] ? only.Log.Name : FormattableString.Invariant($"{logs.Count:N0} files");
        var count = logs.Sum(part => part.Log.Clock.Count);
        var columns = logs.DistinctBy(part => part.Columns).ToList() is [{ Columns: { } same }] ? $" {same}" : "";
        var unit = HasText ? "Lines" : "Rows";
        Notes.Add(name,
            $"read {count:N0} OCPP {(count == 1 ? "frame" : "frames")}{columns}. {unit} without a frame were skipped: {Skipped:N0}.");
        foreach (var (log, _, _) in logs) converter.Describe(log);
        if (logs.Where(part => part.Log.Clock.HasTimes)
            .Sum(part => part.Log.Clock.Count - part.Log.Clock.TimedCount) is > 0 and var untimed)
            Notes.Add(name, $"frames without a log time get the time of the frame before them: {untimed:N0}.");

        // Among frames with one time, those of the older file come first.
        foreach (var (index, part) in logs.Select(part => (part.Log, part.Place, StartMs: StartOf(part.Log, part.Place)))
            .OrderBy(part => part.StartMs).Index())
        {
            Sort(part.Log, part.Place, part.StartMs, index);
        }

        buffer.Dispose();
        Count = logs.Count == 1 ? sorter.Count : Records().LongCount();
        if (Count < sorter.Count) Notes.Add(name, $"frames that several files contain count once: {sorter.Count - Count:N0}.");
    }

    public IEnumerable<RecordedLine> Records() =>
        (logs.Count == 1 ? sorter.Read() : FileOverlap.Remove(sorter.Read())).Select(record => record with { Offset = null });

    public void Dispose()
    {
        buffer.Dispose();
        sorter.Dispose();
    }

    private SurveyedLog Survey(string name, IFrameSource source)
    {
        var log = new SurveyedLog(name, settings);
        var place = buffer.Add(WithProgress(source.Frames(), name, "read").Select(frame =>
        {
            log.Observe(frame);
            return frame;
        }));
        log.Clock.Settle(WithProgress(buffer.Read(place), name, "compared"));
        log.ChooseChargers(converter.DeclaredPattern, source.Columns is not null);
        if (examples.Count == 0 && source.Columns is null && log.Chargers.Rule is { } rule && (rule.IsCertain || rule.Ids.Count > 1))
            examples.AddRange(log.Sample.Select(frame => frame with { Charger = rule.Read(frame) ?? "" }).TakeLast(ExamplesMax));
        log.ForgetSample();
        log.ChooseZone(converter.UsualZone);
        logs.Add((log, place, source.Columns));
        Skipped += source.Skipped;
        if (source.Wrapped is ( > 0 and var count, var line))
        {
            Notes.Warn(name, "wrapped-lines", FormattableString.Invariant($"frames that a wrapped line has cut are lost: {count:N0}, ")
                + FormattableString.Invariant($"first in line {line}. The figures are wrong. Pass the log file itself, not a copy from a terminal."));
        }

        return log;
    }

    private void SurveyDumps()
    {
        var folders = dumped.GroupBy(dump => dump.Folder, dump => dump.File).Select(files => Survey(files.Key, FrameFile.Join(files))).ToList();
        dumped.Clear();
        if (folders is not [{ Chargers.Rule: null } only] || settings.Charger is not null) return;
        Notes.Warn(only.Name, "uncertain-chargers",
            "the files name no charger. The figures are right only if the backend serves one charger. If it does, pass --charger NAME.");
    }

    // A short file after a rotation may show neither the zone nor that a word is a charger id.
    private void ShareEvidence()
    {
        var ids = logs.SelectMany(part => part.Log.Chargers.Rule is { Ids.Count: > 1 } rule ? rule.Ids : [])
            .ToHashSet(StringComparer.Ordinal);
        var zone = logs.Select(part => part.Log.Zone).FirstOrDefault(known => known is { IsFromBackend: true });
        foreach (var (log, charger) in logs.Select(part => part.Log).Zip(LogPaths.ChargerNames(logs.Select(part => part.Log.Name))))
        {
            log.DefaultCharger = charger;
            if (log.Zone is { IsFromBackend: true }) zone = log.Zone;
            else if (log.Zone is not null) log.Zone = zone ?? log.Zone;
            if (log.Chargers.Rule is not ({ IsCertain: true } or { Ids.Count: > 1 })
                && log.Chargers.Constants.FirstOrDefault(rule => ids.Contains(rule.Ids[0]) || rule.Ids[0] == charger) is { } known)
            {
                log.Chargers = log.Chargers with { Rule = known };
            }
        }

        // A word without digits beside the direction may be the name of the program.
        var guessed = logs.Select(part => part.Log).Where(log => settings.ChargerPattern is null
            && log.Chargers.Rule is { Origin: not null, Ids: [var id] } rule && !ids.Contains(id)
            && !(rule.IsCertain && id.Any(char.IsDigit)));
        if (settings.Charger is null && guessed.GroupBy(log => log.Chargers.Rule!.Ids[0])
            .FirstOrDefault(same => same.DistinctBy(log => log.DefaultCharger).Count() > 1) is { } shared)
        {
            Notes.Warn(shared.First().Name, "uncertain-chargers",
                $"\"{shared.Key}\" is read as one charger in files with different names. If the files belong to several chargers, pass each with --charger.");
        }
    }

    private long StartOf(SurveyedLog log, Range place) => log.InUtc(buffer.Read(place, log.Clock.IsNewestFirst), null)
        .Select(timed => log.Clock.HasTimes ? timed.TimeMs : PlausibleTimeIn(timed.Frame)).FirstOrDefault(ms => ms is not null) ?? 0;

    private static long? PlausibleTimeIn(in LoggedFrame frame) =>
        LogZone.TimeIn(frame.Json) is ( >= LogZone.PlausibleFromMs and var ms, _) ? ms : null;

    // The offset holds the number of the file until the overlap has been removed.
    private void Sort(SurveyedLog log, Range place, long startMs, int number)
    {
        var frames = WithProgress(buffer.Read(place, log.Clock.IsNewestFirst), log.Name, "sorted");
        var keyMs = startMs;
        foreach (var (record, frame) in converter.Convert(log, log.InUtc(frames, startMs)))
        {
            keyMs = record.TimestampMs ?? (logs.Count == 1 ? keyMs : Math.Max(keyMs, PlausibleTimeIn(frame) ?? keyMs));
            sorter.Add(record with { Offset = number }, keyMs);
        }
    }

    private IEnumerable<T> WithProgress<T>(IEnumerable<T> frames, string name, string action)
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
}
