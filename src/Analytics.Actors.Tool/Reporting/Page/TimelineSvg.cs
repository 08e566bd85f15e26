using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Charging.Reliability;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>
/// Draws the state timelines of a report as inline SVG. The size of a timeline depends on its width, and not on the number of its
/// intervals.
/// </summary>
internal sealed class TimelineSvg(FleetReport report)
{
    private const int Width = 1000, LabelsMax = 7, OccupancyLevels = 3;

    // A short outage must stay visible.
    private const int OutageWidthMin = 3;

    private static readonly long[] StepsMs =
        [MinuteMs, 5 * MinuteMs, 15 * MinuteMs, HourMs, 3 * HourMs, 6 * HourMs, 12 * HourMs, DayMs, 2 * DayMs, 7 * DayMs, 14 * DayMs, 28 * DayMs];

    private long LengthMs => Math.Max(1, report.ToMs - report.FromMs);

    /// <summary>Returns the labels of the time axis.</summary>
    public string Axis()
    {
        var stepMs = StepsMs.FirstOrDefault(step => step * LabelsMax >= LengthMs, (LengthMs / LabelsMax / DayMs + 1) * DayMs);
        var unitMs = Math.Min(stepMs, DayMs);
        var labels = new StringBuilder();
        for (var localMs = (report.Zone.ToLocalMs(report.FromMs) + unitMs - 1) / unitMs * unitMs; ; localMs += stepMs)
        {
            var timeMs = report.Zone.ToUtcMs(localMs);
            // A label at the right edge would be clipped.
            if (X(timeMs) > Width * 0.92) return $"<div class=\"axis\">{labels}</div>";
            var text = ReportFormat.Local(timeMs, report.Zone, localMs % DayMs == 0 ? "MMM d" : "HH:mm");
            labels.Append(CultureInfo.InvariantCulture, $"<span style=\"left:{100.0 * X(timeMs) / Width:0.#}%\">{text}</span>");
        }
    }

    public string Of(IEnumerable<GunHistory> timelines)
    {
        var svg = new StringBuilder(
            $"<svg class=\"timeline\" viewBox=\"0 -1 {Width} 2\" preserveAspectRatio=\"none\" role=\"img\" aria-label=\"States\">");
        foreach (var timeline in timelines) Draw(svg, timeline);
        return svg.Append("</svg>").ToString();
    }

    private void Draw(StringBuilder svg, GunHistory timeline)
    {
        Draw(svg, "available", [(timeline.ObservedFromMs, timeline.ObservedUntilMs)]);
        foreach (var level in timeline.Occupancy.Buckets.GroupBy(bucket => (int)Math.Round(bucket.Share * OccupancyLevels))
            .Where(level => level.Key > 0))
            Draw(svg, FormattableString.Invariant($"occupied o{level.Key}"), level.Select(bucket => (bucket.StartMs, bucket.EndMs)));
        Draw(svg, "unknown", timeline.Unknown);
        foreach (var cause in timeline.Outages.SelectMany(outage => outage.Parts).GroupBy(part => part.State)
            .OrderByDescending(cause => cause.Key))
            Draw(svg, ReliabilityJson.NameOf(cause.Key), cause.Select(part => (part.StartMs, part.EndMs)), OutageWidthMin);
    }

    private int X(long timeMs) => (int)Math.Round(Math.Clamp((double)(timeMs - report.FromMs) / LengthMs, 0, 1) * Width);

    // The intervals are sorted. Those that touch at this resolution become one stroke.
    private void Draw(StringBuilder svg, string style, IEnumerable<(long StartMs, long EndMs)> intervals, int widthMin = 0)
    {
        List<(int Left, int Right)> strokes = [];
        foreach (var (startMs, endMs) in intervals)
        {
            var left = Math.Min(X(startMs), Width - widthMin);
            var right = Math.Max(X(endMs), left + widthMin);
            if (strokes is [.., var last] && left <= last.Right) strokes[^1] = (last.Left, Math.Max(last.Right, right));
            else if (right > left) strokes.Add((left, right));
        }

        if (strokes.Count == 0) return;
        svg.Append(CultureInfo.InvariantCulture, $"<path class=\"{style}\" d=\"");
        foreach (var (left, right) in strokes) svg.Append(CultureInfo.InvariantCulture, $"M{left} 0H{right}");
        svg.Append("\"/>");
    }
}
