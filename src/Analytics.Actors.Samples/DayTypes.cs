using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>
/// Tells free days from working days. The calendar of the input (<c>date[]</c>, <c>isHoliday[]</c>, <c>isWeekend[]</c>)
/// has the say, so that a Saturday that must be worked counts as a working day; for a date that it lacks, Saturdays and
/// Sundays are free.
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

    // A day's midnight in whatever zone is at most half a day from that in UTC.
    private static DateOnly Date(DateTime time) => DateOnly.FromDateTime(time.Kind == DateTimeKind.Utc ? time.AddHours(12) : time);
}
