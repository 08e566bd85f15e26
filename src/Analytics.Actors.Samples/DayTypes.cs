using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>
/// Classifies days as working or non-working. The calendar in the input (<c>date[]</c>, <c>isHoliday[]</c>, <c>isWeekend[]</c>) takes precedence, so
/// a Saturday can be a working day. For dates outside the calendar, Saturdays and Sundays are non-working days.
/// </summary>
internal sealed class DayTypes
{
    private readonly Dictionary<DateOnly, bool> free = [];

    public DayTypes(ModuleInput input)
    {
        var holidays = TolerantInput.Items(TolerantInput.Element(input, "isHoliday")).Select(TolerantInput.Flag).ToList();
        var weekends = TolerantInput.Items(TolerantInput.Element(input, "isWeekend")).Select(TolerantInput.Flag).ToList();
        var index = -1;
        foreach (var time in PayloadTime.ReadAll(TolerantInput.Items(TolerantInput.Element(input, "date"))))
        {
            index++;
            if (time is null) continue;
            var date = Date(time.Value);
            var holiday = index < holidays.Count ? holidays[index] : null;
            var weekend = index < weekends.Count ? weekends[index] : null;
            if (holiday is null && weekend is null) continue;
            free[date] = (holiday ?? false) || (weekend ?? IsWeekend(date));
        }
    }

    public bool IsFree(DateTime time)
    {
        var date = DateOnly.FromDateTime(time);
        return free.TryGetValue(date, out var known) ? known : IsWeekend(date);
    }

    private static bool IsWeekend(DateOnly date) => date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday;

    // Midnight in any time zone is at most half a day from midnight in UTC.
    private static DateOnly Date(DateTime time) => DateOnly.FromDateTime(time.Kind == DateTimeKind.Utc ? time.AddHours(12) : time);
}
