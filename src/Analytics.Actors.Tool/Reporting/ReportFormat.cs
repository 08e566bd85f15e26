using System.Globalization;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Formats the numbers and times of a report, so that all outputs agree.</summary>
internal static class ReportFormat
{
    /// <summary>Follows an uptime that covers less than half of the observed time.</summary>
    public const string MostlyUnknown = " (mostly unknown)";

    /// <summary>The minutes of each of <see cref="Totals.States"/>. They are rounded so that they add up to the observed time.</summary>
    public static IEnumerable<decimal> MinutesByState(Totals totals)
    {
        var beforeMs = 0L;
        foreach (var state in Totals.States)
        {
            var afterMs = beforeMs + totals.MsOf(state);
            yield return Minutes(afterMs) - Minutes(beforeMs);
            beforeMs = afterMs;
        }
    }

    public static decimal Minutes(long ms) => Math.Round((decimal)ms / Milliseconds.MinuteMs, 2);

    /// <summary>A short outage counts as 0.01 minutes, because 0 would mean that it did not happen.</summary>
    public static decimal OutageMinutes(long ms) => Math.Max(Minutes(ms), 0.01m);

    /// <summary>Rounds down, so that a gun with an outage never shows a limit such as 97% or 100% that it has missed.</summary>
    public static double? Uptime(Totals totals, int digits = 6) => RoundDown(totals.Uptime, digits);

    /// <inheritdoc cref="Uptime"/>
    public static double? AdjustedUptime(Totals totals, int digits = 6) => RoundDown(totals.AdjustedUptime, digits);

    /// <summary>True if the adjusted uptime is shown beside the uptime.</summary>
    public static bool IsAdjusted(Totals totals) => totals.AdjustedUptime is not null && AdjustedUptime(totals, 4) != Uptime(totals, 4);

    public static string UptimeText(Totals totals) =>
        IsAdjusted(totals) ? $"{PlainUptimeText(totals)} (adjusted {AdjustedUptimeText(totals)})" : PlainUptimeText(totals);

    public static string AdjustedUptimeText(Totals totals) => AdjustedUptime(totals, 4)?.ToString("0.00%", CultureInfo.InvariantCulture) ?? "-";

    public static string PlainUptimeText(Totals totals) => Uptime(totals, 4) is { } uptime
        ? uptime.ToString("0.00%", CultureInfo.InvariantCulture) + (totals.IsMostlyUnknown ? MostlyUnknown : "")
        : "-";

    public static string Target(FleetReport report) => report.Target.ToString("0.###%", CultureInfo.InvariantCulture);

    /// <summary>The difference between the two uptimes as they are shown, in percentage points. Null if one is unknown.</summary>
    public static double? UptimeChange(ReportHalves halves, bool isAdjusted) =>
        100 * (isAdjusted ? AdjustedUptime(halves.Second, 4) - AdjustedUptime(halves.First, 4) : Uptime(halves.Second, 4) - Uptime(halves.First, 4));

    /// <summary>Shows how the adjusted uptime of the fleet follows from its times, so that a reader can check it.</summary>
    public static string Calculation(FleetReport report)
    {
        var time = report.Fleet.Adjusted;
        return FormattableString.Invariant($"Adjusted uptime = 1 - ({Minutes(time.DownMs + time.ExcludedMs):#,0.##} down - {Minutes(time.ExcludedMs):#,0.##} ")
            + FormattableString.Invariant($"excluded) / {Minutes(time.CountedMs):#,0.##} counted minutes = {AdjustedUptimeText(report.Fleet)}. ")
            + "If periods overlap, each row shows the shared time.";
    }

    public static string Points(double? change) => change is null ? "-" : FormattableString.Invariant($"{change:+0.00;-0.00;0.00} points");

    /// <summary>Returns the name of a figure that excluded periods and the rule do not affect. It says so if the report has adjusted figures.</summary>
    public static string Unadjusted(this FleetReport report, string name) => report.HasAdjustments ? $"{name} (unadjusted)" : name;

    /// <summary>Returns the name of a figure that follows the adjusted uptime.</summary>
    public static string Adjusted(this FleetReport report, string name) => report.HasAdjustments ? $"{name} (adjusted)" : name;

    public static string Percent(double? share) => share?.ToString("0.0%", CultureInfo.InvariantCulture) ?? "-";

    public static string Count(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    public static string Count(long count, string noun) => $"{Count(count)} {noun}{(count == 1 ? "" : "s")}";

    public static string Kwh(double kwh) => kwh.ToString("N1", CultureInfo.InvariantCulture);

    public static string Money(double amount) => amount.ToString("N2", CultureInfo.InvariantCulture);

    public static string Hours(long ms) => ((double)ms / Milliseconds.HourMs).ToString("N1", CultureInfo.InvariantCulture);

    public static string Duration(long ms) => ms == 0 ? "-" : Tables.Span(ms / 1_000.0);

    /// <summary>ISO 8601 in UTC, with milliseconds only if there are any.</summary>
    public static string Utc(long timeMs) => Local(timeMs, LocalClock.Utc, "yyyy-MM-dd'T'HH:mm:ss.FFF'Z'");

    /// <summary>A time in the hour that repeats at the end of daylight saving time has its UTC offset.</summary>
    public static string Local(long timeMs, LocalClock zone)
    {
        var text = Local(timeMs, zone, "yyyy-MM-dd HH:mm");
        var (firstMs, secondMs) = zone.ToUtcCandidates(zone.ToLocalMs(timeMs));
        return firstMs == secondMs ? text : $"{text} {LocalClock.Of(TimeSpan.FromMilliseconds(zone.OffsetAt(timeMs))).Text}";
    }

    public static string Local(long timeMs, LocalClock zone, string format) => zone.ToLocalTime(timeMs).ToString(format, CultureInfo.InvariantCulture);

    public static string Period(FleetReport report) =>
        $"{Local(report.FromMs, report.Zone)} to {Local(report.ToMs, report.Zone)} ({report.Zone.Text})";

    private static double? RoundDown(double? share, int digits) =>
        share is { } known ? (double)Math.Round(DecimalNumber.Of(known), digits, MidpointRounding.ToZero) : null;
}
