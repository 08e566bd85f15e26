using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>Converts the blocks of a growing log to records. The evidence for its times and its chargers grows with each block.</summary>
internal sealed class FollowedLog(string path, FrameConverter converter, FileSettings settings)
{
    private readonly SurveyedLog log = new(path, settings) { DefaultCharger = LogPaths.ChargerNames([path])[0] };
    private long? lastMs;

    /// <param name="unfinishedLine">The first line that must be passed again with the next lines, or null.</param>
    public List<RecordedLine> Read(LineBlock block, out long? unfinishedLine)
    {
        var text = new TextLog(() => block.Lines, mayGrow: !block.IsLast);
        var frames = text.Frames().ToList();
        unfinishedLine = block.IsLast ? null : text.UnfinishedLine;
        if (frames.Count == 0) return [];

        foreach (var frame in frames) log.Observe(frame);
        log.Clock.Settle(frames);
        log.ChooseChargers(converter.DeclaredPattern, isTable: false);
        log.ChooseZone(converter.UsualZone);
        converter.ChooseForm(log, frames);
        converter.Describe(log);
        List<RecordedLine> records = [.. converter.Convert(log, log.InUtc(frames, lastMs)).Select(converted => converted.Record)];
        lastMs = records.Count > 0 ? records[^1].TimestampMs : lastMs;
        log.Clock.EndBatch();
        return records;
    }
}
