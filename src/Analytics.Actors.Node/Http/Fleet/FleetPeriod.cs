using System.Globalization;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The period that a request names: the last 30 days, the last 12 months or a calendar month.</summary>
internal readonly record struct PeriodChoice
{
    public const string Form = "30d, 12m or a calendar month such as 2026-11";

    private const int RecentDays = 30, RetainedDays = 400;

    private bool IsYear { get; init; }
    private DateOnly? Month { get; init; }

    public static PeriodChoice? Parse(string text)
    {
        if (text is "" or "30d" or "12m") return new PeriodChoice { IsYear = text == "12m" };
        return DateOnly.TryParseExact(text, "yyyy-MM", CultureInfo.InvariantCulture, DateTimeStyles.None, out var month)
            ? new PeriodChoice { Month = month } : null;
    }

    /// <summary>Returns the months that have begun and that the views still hold completely, newest first.</summary>
    public static IEnumerable<PeriodChoice> MonthsAt(LocalClock clock, long nowMs)
    {
        var today = DateOnly.FromDateTime(clock.ToLocalTime(nowMs));
        for (var month = today.AddDays(1 - today.Day); today.DayNumber - month.DayNumber < RetainedDays; month = month.AddMonths(-1))
            yield return new PeriodChoice { Month = month };
    }

    public bool IsAvailable(LocalClock clock, long nowMs) => Month is null || MonthsAt(clock, nowMs).Contains(this);

    /// <summary>Returns whole local days, because attempts are counted per local day. The last day ends at the present.</summary>
    public FleetPeriod At(LocalClock clock, long nowMs)
    {
        var tomorrow = DateOnly.FromDateTime(clock.ToLocalTime(nowMs)).AddDays(1);
        var first = Month ?? (IsYear ? tomorrow.AddYears(-1) : tomorrow.AddDays(-RecentDays));
        var end = Month?.AddMonths(1) is { } next && next < tomorrow ? next : tomorrow;
        var firstDay = first.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;
        var days = Math.Max(0, end.DayNumber - first.DayNumber);
        return new FleetPeriod(clock.ToUtcMs(firstDay * DayMs), Math.Min(nowMs, clock.ToUtcMs((firstDay + days) * DayMs)), firstDay, days);
    }

    public override string ToString() => Month?.ToString("yyyy-MM", CultureInfo.InvariantCulture) ?? (IsYear ? "12m" : "30d");
}

/// <param name="FirstDay">The first local day, in days since 1970-01-01.</param>
internal readonly record struct FleetPeriod(long FromMs, long UntilMs, int FirstDay, int Days);
