using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>Converts the blocks of a growing log to records. The evidence for its times and its chargers grows with each block.</summary>
internal sealed class FollowedLog(string path, FrameConverter converter, FileSettings settings, TimeProvider time)
{
    // Within this time, some charger of a fleet sends a second call.
    private const long HeldMaxMs = 30 * 60_000;
    private const int HeldFramesMax = 20_000, RecalledFilesMax = 10;

    private readonly SurveyedLog log = new(path, settings) { DefaultCharger = LogPaths.NameOf(path) };
    private long? lastMs;

    // The frames that have been observed, but are passed again until the place of the charger id is known.
    private int heldCount;
    private long heldSince;
    private bool hasUsedFileName, hasPlainTimes;
    private ChargerChoice? lastNamed;

    public bool IsHolding => heldCount > 0;

    /// <summary>True if the held frames have waited so long that the next read releases them.</summary>
    public bool IsHoldOver => IsHolding && time.GetElapsedTime(heldSince).TotalMilliseconds >= HeldMaxMs;

    private bool IsUndecided => settings.Charger is null && !hasUsedFileName && log.Chargers.IsPremature;

    /// <summary>Learns from lines that were sent before a restart. If they do not show the place of the charger id, it stays open.</summary>
    /// <param name="earlierFiles">The ends of the rotated files, newest first. They are read only if the block is not enough.</param>
    public void Recall(LineBlock block, IEnumerable<LineBlock> earlierFiles)
    {
        var frames = FramesOf(block);
        if (frames.Count == 0) return;
        Survey(frames);
        var sample = frames;
        foreach (var earlier in earlierFiles.Take(IsUndecided ? RecalledFilesMax : 0))
        {
            sample = [.. FramesOf(earlier), .. sample];
            log.Resample(sample);
            log.ChooseChargers(converter.DeclaredPattern, isTable: false);
            if (!IsUndecided || sample.Count >= HeldFramesMax) break;
        }

        if (IsUndecided) lastMs = log.InUtc(frames, lastMs).Last().TimeMs;
        else Convert(frames);

        static List<LoggedFrame> FramesOf(LineBlock lines) => [.. new TextLog(() => lines.Lines, mayGrow: false).Frames()];
    }

    /// <param name="unfinishedLine">The first line that must be passed again with the next lines, or null.</param>
    public List<RecordedLine> Read(LineBlock block, out long? unfinishedLine)
    {
        var text = new TextLog(() => block.Lines, mayGrow: !block.IsLast);
        var frames = text.Frames().ToList();
        unfinishedLine = block.IsLast ? null : text.UnfinishedLine;
        if (frames.Count == 0) return [];

        Survey(frames);
        if (!IsHolding) heldSince = time.GetTimestamp();
        heldCount = !block.IsLast && MustHold(frames) ? frames.Count : 0;
        if (IsHolding)
        {
            converter.Notes.Add(path, $"new frames are held until a charger id repeats. To avoid this, pass --charger-pattern or --charger.");
            unfinishedLine = block.Lines[0].Line;
            return [];
        }

        if (IsUndecided)
        {
            converter.Notes.Warn(path, "no-charger-id",
                $"no charger id has repeated, so the frames are sent for the charger {log.DefaultCharger}. That is a guess. "
                + "Pass --charger-pattern or --charger.", "guess");
        }

        return Convert(frames);
    }

    private void Survey(List<LoggedFrame> frames)
    {
        RemoveForeignTimes(frames);
        foreach (var frame in frames.Skip(heldCount)) log.Observe(frame);
        log.Clock.Settle(frames);
        log.ChooseChargers(converter.DeclaredPattern, isTable: false);
        log.ChooseZone(converter.UsualZone);
    }

    private List<RecordedLine> Convert(List<LoggedFrame> frames)
    {
        if (settings.Charger is null) KeepChargersStable();
        converter.ChooseForm(log, frames);
        converter.Describe(log);
        List<RecordedLine> records = [.. converter.Convert(log, log.InUtc(frames, lastMs)).Select(converted => converted.Record)];
        lastMs = records.Count > 0 ? records[^1].TimestampMs : lastMs;
        log.Clock.EndBatch();
        converter.AreOptionsProven = true;
        return records;
    }

    private bool MustHold(List<LoggedFrame> frames)
    {
        if (!IsUndecided || IsHoldOver) return false;
        var times = log.InUtc(frames, lastMs).Select(timed => timed.TimeMs).ToList();
        return frames.Count < HeldFramesMax && (times.Max() - times.Min() ?? 0) < HeldMaxMs;
    }

    private void KeepChargersStable()
    {
        // A log that has named several chargers never becomes one charger.
        if (log.Chargers is { Rule: null, IsPremature: false } && lastNamed is not null) log.Chargers = lastNamed;
        if (log.Chargers.Rule is null) hasUsedFileName = true;
        if (log.Chargers.Rule is not { Ids.Count: > 1 }) return;
        lastNamed = log.Chargers;
        if (!hasUsedFileName) return;
        converter.Notes.Warn(path, "split-charger",
            $"the log names its chargers after all, but earlier frames were sent for the charger {log.DefaultCharger}. "
            + $"Pass --charger-pattern, and run: analytics station {log.DefaultCharger} forget", log.DefaultCharger);
    }

    // In a log with plain times, one entry with an ambiguous date must not stop the others. It gets the time of the previous frame.
    private void RemoveForeignTimes(List<LoggedFrame> frames)
    {
        hasPlainTimes |= frames.Exists(frame => frame.Time is ['2', _, _, _, '-', ..]);
        for (var index = 0; hasPlainTimes && index < frames.Count; index++)
        {
            if (frames[index].Time is "" or ['2', _, _, _, '-', ..] || TimeColumn.Parse(frames[index].Time, null, out _)) continue;
            converter.Notes.Warn(path, "uncertain-zone", $"the time in line {frames[index].Line} has another form than the others, and is ignored.", "form");
            frames[index] = frames[index] with { Time = "" };
        }
    }
}
