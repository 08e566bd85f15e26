using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>The time zone that a sample suggests for the pipeline, in which modules get their times.</summary>
/// <param name="Origin">Where the zone comes from, as the end of a sentence.</param>
/// <param name="Doubt">A sentence that begins with a space, or no text.</param>
internal sealed partial record PipelineZone(LocalClock Zone, string Origin, string Doubt = "")
{
    // One zone for each common rule of daylight saving time.
    private static readonly string[] SeasonalZones =
    [
        "Europe/Berlin", "Europe/London", "Europe/Helsinki", "America/New_York", "America/Chicago", "America/Denver", "America/Los_Angeles",
        "America/Halifax", "America/Anchorage", "America/Santiago", "Australia/Sydney", "Australia/Adelaide", "Pacific/Auckland",
        "Asia/Jerusalem",
    ];

    /// <summary>True if the zone is a fixed offset, although some times have another local offset.</summary>
    public bool HasOtherOffsets { get; private init; }

    public static PipelineZone? OfOffsets(RecordSample sample) =>
        OfOffsets(sample.Documents.Select(document => WithPlusSigns(document.GetRawText())));

    /// <summary>
    /// Returns null if no time has a local offset. Producers everywhere use UTC, so UTC does not show where the stations are.
    /// </summary>
    /// <param name="texts">Texts that contain times.</param>
    public static PipelineZone? OfOffsets(IEnumerable<string> texts) => OfOffsets(texts.SelectMany(OffsetsIn).ToList());

    /// <summary>Returns the times in a text that have an offset.</summary>
    public static IEnumerable<(long UtcMs, long OffsetMs)> OffsetsIn(string text)
    {
        for (var found = TimeWithOffset().Match(text); found.Success; found = found.NextMatch())
            if (TimeParts.Read(found.ValueSpan, out var offsetMs) is { } time && Math.Abs(offsetMs) <= 14 * Milliseconds.HourMs)
                yield return (time.Ms, offsetMs);
    }

    /// <summary>Returns the local zone that the times of logs show, or null.</summary>
    /// <param name="zones">The zones that were chosen for times without an offset.</param>
    public static PipelineZone? OfLogs(IEnumerable<ChosenZone?> zones, IEnumerable<FrameRecords> logs) =>
        zones.FirstOrDefault(zone => zone is { IsFromLog: true } && zone.Zone != LocalClock.Utc) is { } local
            ? new PipelineZone(local.Zone, "the zone of the log")
            : OfOffsets(logs.SelectMany(log => log.Offsets).ToList());

    public static PipelineZone? OfOffsets(List<(long UtcMs, long OffsetMs)> times)
    {
        var offsets = times.CountBy(time => time.OffsetMs).ToList();
        var seasonal = offsets.Count != 2
            ? null : SeasonalZones.Select(name => LocalClock.TryParse(name, out var zone) ? zone : LocalClock.Utc)
            .FirstOrDefault(zone => times.TrueForAll(time => zone.OffsetAt(time.UtcMs) == time.OffsetMs));
        if (seasonal is not null)
            return new PipelineZone(seasonal, "a zone with the summer and winter offsets of the times in the records");
        offsets.RemoveAll(offset => offset.Key == 0);
        return offsets.Count == 0 ? null : new PipelineZone(
            LocalClock.Of(TimeSpan.FromMilliseconds(offsets.MaxBy(offset => offset.Value).Key)),
            "the most frequent local offset of the times in the records") { HasOtherOffsets = offsets.Count > 1 };
    }

    // The JSON serializer of .NET escapes the plus sign.
    public static string WithPlusSigns(string json) => json.Replace(@"\u002B", "+", StringComparison.OrdinalIgnoreCase);

    [GeneratedRegex("(?:[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T ]|(?:[A-Z][a-z]{2} [0-9]{2}|[0-9]{1,2} [A-Z][a-z]{2}) [0-9]{4} )"
        + @"[0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:\.[0-9]{1,9})?)? ?(?:GMT)?[+-][0-9]{2}(?::?[0-9]{2})?(?![0-9:])")]
    private static partial Regex TimeWithOffset();
}
