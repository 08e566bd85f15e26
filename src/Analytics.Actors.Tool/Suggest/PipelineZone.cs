using System.Text.RegularExpressions;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>The time zone that a sample suggests for the pipeline, in which modules get their times.</summary>
/// <param name="Origin">Where the zone comes from, as the end of a sentence.</param>
/// <param name="Doubt">A sentence that begins with a space, or no text.</param>
internal sealed partial record PipelineZone(LocalClock Zone, string Origin, string Doubt = "")
{
    /// <summary>Returns null if no time has a local offset. Producers everywhere use UTC, so UTC does not show where the stations are.</summary>
    public static PipelineZone? OfOffsets(Sample sample)
    {
        var offsets = sample.Documents.SelectMany(document => Offset().Matches(WithPlusSigns(document.GetRawText())))
            .Select(time => $"{time.Groups[1].Value}:{time.Groups[2].Value}").Where(offset => offset[1..] != "00:00").CountBy(offset => offset).ToList();
        return offsets.Count > 0 && LocalClock.TryParse(offsets.MaxBy(offset => offset.Value).Key, out var zone)
            ? new PipelineZone(zone, "the most frequent local offset of the times in the records")
            : null;
    }

    // The JSON serializer of .NET escapes the plus sign.
    private static string WithPlusSigns(string json) => json.Replace(@"\u002B", "+", StringComparison.OrdinalIgnoreCase);

    [GeneratedRegex(@"[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9]{2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]{1,9})?([+-][0-9]{2}):?([0-9]{2})")]
    private static partial Regex Offset();
}
