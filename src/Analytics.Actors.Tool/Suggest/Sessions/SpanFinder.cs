using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>The times of a session.</summary>
/// <param name="Charged">The end of charging. It is <paramref name="End"/> unless the rows have both.</param>
internal sealed record SessionSpan(SessionTime Start, SessionTime End, SessionTime Charged)
{
    public IEnumerable<SessionColumn> Columns => Start.Columns.Concat(End.Columns).Concat(Charged.Columns);
}

/// <summary>
/// Finds the start and the end of sessions. Two times are a start and an end if their differences are plausible lengths of sessions.
/// </summary>
internal sealed class SpanFinder
{
    // Digits alone are a time only in the years 2005 to 2099.
    private const long DigitsFromMs = 1_104_537_600_000, DigitsUntilMs = 4_102_444_800_000;

    private readonly SessionRows rows;
    private readonly List<SessionTime> times = [];

    // The times of day that belong to no date.
    private readonly List<SessionColumn> clocks;

    public SpanFinder(SessionRows rows)
    {
        this.rows = rows;
        clocks = rows.Columns.FindAll(column => !IsDuration(column) && column.Mostly(TimeParts.IsTimeOfDay));
        var found = rows.Columns.Where(IsTime).Select(column => SessionTime.Of(rows, column)).ToList();
        foreach (var time in found.OrderBy(time => time.Role == Hint.None))
        {
            var clock = !time.IsDate || time.Has(Hint.OtherTime) ? null : clocks
                .Where(other => time.Role == Hint.None || other.Role == Hint.None || other.Role == time.Role)
                .OrderByDescending(other => other.Role == time.Role && other.Role != Hint.None).ThenBy(other => other.Role == Hint.Stop)
                .FirstOrDefault();
            times.Add(clock is not null && clocks.Remove(clock) ? SessionTime.OnDate(rows, time.Columns[0], clock) : time);
        }
    }

    private SessionChoices Choices => rows.Choices;

    private bool HasId => rows.Columns.Exists(column => FieldNameHints.IsSession(column.Path));

    /// <summary>Returns null if the rows have no start and end.</summary>
    /// <exception cref="BadArgumentsException">Several choices are plausible, or the times cannot be read.</exception>
    public SessionSpan? Find()
    {
        if (Choices is { Start: not null, End: not null, Duration: not null })
            throw new BadArgumentsException("--duration replaces --start or --end. Remove one of the three options.");
        if (Choices is { End: not null, Duration: not null }) return Backward();
        var starts = Choices.Start is { } named ? [Chosen("--start", named)] : Starts();
        var spans = starts.Select(From).OfType<SessionSpan>().ToList();
        if (spans.Count > 1 && spans[0].Start.Role == Hint.None && rows.IsTable)
            throw rows.Undecided("the start of a session", "--start", spans.Select(span => span.Start.Label));
        if ((spans.FirstOrDefault() ?? Backward()) is not { } span)
        {
            RequireReadableTimes();
            return null;
        }

        rows.Doubts.AddRange(new[] { span.Start.Doubt, span.End.Doubt, span.Charged.Doubt }.OfType<string>());
        if (spans.Count > 1)
            rows.Doubts.Add($"The start could also be {string.Join(" or ", spans.Skip(1).Select(other => other.Start.Label))}.");
        if (span.Start.IsDate && rows.Count > 2)
            rows.Doubts.Add($"{span.Start.Label} has no time of day, so the load is not in the right hours.");
        return span;
    }

    /// <summary>Returns true for a column whose name says that it is a length of time.</summary>
    public static bool IsDuration(SessionColumn column) => column.Has(Hint.Duration) || (column.Role == Hint.None && column.Has(Hint.Time)
        && (column.Has(Hint.Charging | Hint.Total | Hint.Idle)
            || (column.IsNumeric && SessionWords.DurationUnit(column.Name) is not (null or "ms"))));

    private static bool IsTime(SessionColumn column) => column.Mostly(cell => TimeParts.Read(cell, out _) is { Ms: >= 0 } time
        && (TimeParts.ReadNumber(cell) is null
            || (time.Ms is >= DigitsFromMs and < DigitsUntilMs && !column.Has(Hint.Energy | Hint.Meter | Hint.Id))));

    private List<SessionTime> Starts()
    {
        var possible = times.FindAll(time => time.Role != Hint.Stop && !time.Has(Hint.OtherTime)
            && time.Values.Count(value => value is not null) * 5 >= rows.Count * (rows.IsTable ? 4 : 1));
        if (possible.Exists(time => time.Role == Hint.Start)) possible.RemoveAll(time => time.Role != Hint.Start);
        else if (!rows.IsTable && !HasId && !Choices.AreSessions) return [];
        if (possible.Exists(time => !time.IsDate)) possible.RemoveAll(time => time.IsDate);
        // In SteVe, start_event_timestamp is the time at which the backend received the start.
        return [.. possible.OrderByDescending(time => time.Role == Hint.Start && time.Has(Hint.Charging))
            .ThenBy(time => ChargingHints.Has(time.Columns[0].Name, "event"))];
    }

    private SessionSpan? From(SessionTime start)
    {
        if (Choices.Duration is { } duration)
            return Checked(start, Shifted(start, rows.Named("--duration", duration), isForward: true), "--duration");
        if (Choices.End is { } name) return Checked(start, ChosenEnd(start, name), "--end");
        var others = times.FindAll(
            time => time != start && time.Role != Hint.Start && !time.Has(Hint.OtherTime) && (start.IsDate || !time.IsDate));
        if (others.FindAll(time => time.Role == Hint.Stop && IsAfter(start, time)) is [_, ..] named) return WithNamedEnds(start, named);
        if (start.IsDate || (!rows.IsTable && start.Role == Hint.None && !HasId)) return null;
        if (clocks.Find(clock => clock.Role == Hint.Stop && !clock.Has(Hint.OtherTime)) is { } clock) return Span(start, start.Next(clock));
        if (start.Role == Hint.Start && WithDuration(start) is { } lasting) return lasting;
        if (!rows.IsTable && start.Role == Hint.Start) return null;

        var unnamed = others.FindAll(time => LooksLikeSessions(start, time));
        if (unnamed.Count > 1 && rows.IsTable)
            throw rows.Undecided($"the end of the sessions that start at {start.Label}", "--end", unnamed.Select(time => time.Label));
        if (unnamed.Count > 0) return Span(start, unnamed.MaxBy(time => MedianMs(start, time))!);
        // A time that follows another time of the row is an end.
        if (!rows.IsTable || times.Exists(time => time != start && LooksLikeSessions(time, start))) return null;
        return WithDuration(start)
            ?? rows.Columns.Where(column => IsUnnamedClock(start, column)).Select(column => ClockOrDuration(start, column))
            .Where(end => LooksLikeSessions(start, end)).Select(end => Span(start, end)).FirstOrDefault();
    }

    private static SessionSpan Span(SessionTime start, SessionTime end) => new(start, end, end);

    // A table may have each time twice, in UTC and in local time. The names show which end belongs to the start.
    private SessionSpan WithNamedEnds(SessionTime start, List<SessionTime> ends)
    {
        var end = ends.OrderBy(time => time.Has(Hint.Charging)).ThenByDescending(time => StemOf(time) == StemOf(start))
            .ThenByDescending(time => MedianMs(start, time)).First();
        var charged = end.Has(Hint.Charging) ? null : ends.Find(time => time.Has(Hint.Charging));
        if (charged is null) return Span(start, end);
        // The rows before the examined rows of a table may lack the end of charging too.
        var mayLack = rows.IsTable || charged.Values.Zip(end.Values).Any(row => row is (null, not null));
        return new SessionSpan(start, end, mayLack ? charged.Or(end) : charged);

        static string StemOf(SessionTime time) => SessionWords.WithoutRole(time.Columns[0].Name);
    }

    private SessionSpan? WithDuration(SessionTime start)
    {
        var durations = Durations();
        if (durations.Count == 0) return null;
        var whole = durations.Find(column => !column.Has(Hint.Charging)) ?? durations[0];
        // In progress reports, the time minus the duration is the same in all rows of a session.
        if (start.Role == Hint.None && !Choices.AreSessions && !AreMostlyDistinct(start.Shift(whole, UnitOf(whole), isForward: false)))
            return null;
        if (!IsAfter(start, start.Shift(whole, UnitOf(whole), isForward: true))) return null;
        var end = Shifted(start, whole, isForward: true);
        if (start.Role == Hint.None)
            rows.Doubts.Add($"{start.Label} is read as the start of a session. If it is the end, pass --end with this column.");
        var charging = durations.Find(column => column != whole && column.Has(Hint.Charging));
        return new SessionSpan(start, end, charging is null ? end : Shifted(start, charging, isForward: true).Or(end));
    }

    // The rows have an end and a duration, but no start.
    private SessionSpan? Backward()
    {
        if (Choices.Start is not null || (Choices.End is null && times.Exists(time => time.Role == Hint.Start))) return null;
        if (!rows.IsTable && !Choices.AreSessions) return null;
        var end = Choices.End is { } name
            ? Chosen("--end", name) : times.Find(time => time.Role == Hint.Stop && !time.IsDate && !time.Has(Hint.OtherTime));
        var duration = Choices.Duration is { } given ? rows.Named("--duration", given) : Durations().FirstOrDefault();
        return end is null || duration is null ? null : Span(Shifted(end, duration, isForward: false), end);
    }

    private List<SessionColumn> Durations() =>
        rows.Columns.FindAll(column => IsDuration(column) && !column.Has(Hint.Idle | Hint.OtherTime | Hint.NotDelivered)
        && !IsTime(column) && column.Mostly(cell => TimeParts.Seconds(cell, "s") >= 0));

    private static SessionTime Shifted(SessionTime time, SessionColumn duration, bool isForward)
    {
        var unit = UnitOf(duration);
        var guess = duration.IsNumeric ? $"in the unit \"{unit}\". Add the unit"
            : duration.Values.Exists(cell => Colons(cell) == 1) ? unit == "h"
            ? "as hours and minutes. Add (mm:ss)" : "as minutes and seconds. Add (hh:mm)"
            : null;
        return time.Shift(duration, unit, isForward,
            guess is null || NamedUnit(duration) is not null
                ? null : $"Because of its values, {duration.Label} is read {guess} to its name if that is wrong.");
    }

    // A typical session takes between 15 minutes and 15 hours. Beside 1:05:30, a cell such as 45:12 has minutes and seconds.
    private static string UnitOf(SessionColumn duration) => NamedUnit(duration) ?? (duration.IsNumeric
        ? SessionRows.Median(duration.Numbers) switch { < 15 => "h", < 900 => "min", < 54_000 => "s", _ => "ms" }
        : SessionRows.Median(duration.Values.Where(cell => Colons(cell) == 1).Select(cell => TimeParts.Seconds(cell, "h") / 3_600)) switch
        {
            >= 15 => "min",
            > 0 when duration.Values.Count(cell => Colons(cell) == 2) * 10 > duration.Values.Count => "min",
            _ => "h",
        });

    // Only hours and minutes say what the first part of 45:12 is.
    private static string? NamedUnit(SessionColumn duration) =>
        SessionWords.DurationUnit(duration.Name) is var unit && (duration.IsNumeric || unit is "h" or "min") ? unit : null;

    private static int Colons(string cell) => cell.AsSpan().Count(':');

    private static bool IsUnnamedClock(SessionTime start, SessionColumn column) =>
        !start.Columns.Contains(column) && column.Role == Hint.None
        && !column.Has(Hint.Idle | Hint.OtherTime) && !column.IsNumeric && column.Mostly(cell => TimeParts.Seconds(cell, "h") is not null);

    // A cell such as 01:30 is a time of day or a duration. The wrong reading gives far longer sessions.
    private SessionTime ClockOrDuration(SessionTime start, SessionColumn column)
    {
        var asClock = start.Next(column);
        var asDuration = Shifted(start, column, isForward: true);
        if (!column.Mostly(TimeParts.IsTimeOfDay)) return asDuration;
        var clockMs = MedianMs(start, asClock);
        var durationMs = MedianMs(start, asDuration);
        if (clockMs * 2 < durationMs) return asClock;
        if (durationMs * 2 < clockMs) return asDuration;
        return rows.Columns.Exists(other => other.Has(Hint.Energy))
            ? throw new BadArgumentsException(
                $"{rows.Name}: {column.Label} can be the time of day at which a session ends, or its duration. "
                + "Pass this column with --end or with --duration.")
            : start;
    }

    private SessionTime ChosenEnd(SessionTime start, string name) =>
        rows.Find(name) is not { } column || IsTime(column)
            || times.Exists(time => time.Columns.Contains(column) && !start.Columns.Contains(column))
            ? Chosen("--end", name)
            : IsDuration(column) || !column.Mostly(TimeParts.IsTimeOfDay) ? Shifted(start, column, isForward: true)
            : start.Next(column);

    // A date and a time of day are joined by a plus sign or a comma. One of the two is enough if the other one is detected.
    private SessionTime Chosen(string option, string name)
    {
        if (rows.Find(name) is not { } column)
        {
            var pairs = Enumerable.Range(0, name.Length).Where(index => name[index] is '+' or ',')
                .Select(index => (Date: rows.Find(name[..index].Trim()), Clock: rows.Find(name[(index + 1)..].Trim())));
            if (pairs.FirstOrDefault(pair => pair is (not null, not null)) is ({ } date, { } clock))
            {
                return !IsTime(date) ? throw NoTime(date)
                    : !clock.Mostly(TimeParts.IsTimeOfDay)
                    ? throw new BadArgumentsException($"{option} {name}: {clock.Label} has no times such as 08:30.")
                    : SessionTime.OnDate(rows, date, clock);
            }

            column = rows.Named(option, name);
        }

        return times.Find(time => time.Columns.Contains(column)) ?? throw NoTime(column);
    }

    private SessionSpan? Checked(SessionTime start, SessionTime end, string option) => IsAfter(start, end) ? Span(start, end)
        : Choices.Start is null ? null
        : throw new BadArgumentsException(
            $"{option}: In most rows of {rows.Name}, {end.Label} is not a time after {start.Label}. Check both options.");

    // Without this error, a table of sessions would silently get a declaration without times.
    private void RequireReadableTimes()
    {
        if (!rows.IsTable && !Choices.AreSessions) return;
        var unreadable = rows.Columns.FindAll(column => !IsTime(column) && !column.IsNumeric && column.Mostly(TimeColumn.LooksLikeTime));
        if (times.Count == 0 && rows.Columns.Exists(column => column.Has(Hint.Energy)))
        {
            var named = rows.Columns.FindAll(
                column => column.Role != Hint.None && !column.Has(Hint.Energy | Hint.Meter | Hint.NotDelivered));
            if (unreadable.Count == 0 && named.Exists(column => column.Role == Hint.Stop))
                unreadable = named.FindAll(column => column.Role == Hint.Start);
        }
        else if (unreadable.Count < 2 && !unreadable.Exists(column => column.Role != Hint.None))
        {
            return;
        }

        if (unreadable.Count > 0) throw NoTime(unreadable[0]);
    }

    private BadArgumentsException NoTime(SessionColumn column)
    {
        var cell = column.Values.Find(value => TimeParts.Read(value, out _) is not { Ms: >= 0 }) ?? column.Values[0];
        return new($"{rows.Name}: column {column.Label}: \"{TableColumn.Shorten(cell)}\" cannot be used as a time. {TimeColumn.Advice(cell)}");
    }

    private bool IsAfter(SessionTime start, SessionTime end) => start.LengthsTo(end) is var lengths && lengths.Count * 5 >= rows.Count
        && lengths.Exists(ms => ms > 0) && lengths.Count(ms => ms >= 0) * 2 > lengths.Count;

    // Without names, the lengths must differ from a transmission delay and from the offset between two time zones.
    private bool LooksLikeSessions(SessionTime start, SessionTime end) =>
        start.LengthsTo(end) is var lengths && lengths.Count * 2 >= rows.Count
        && lengths.Count(ms => ms is >= 0 and <= 7 * DayMs) * 5 >= lengths.Count * 4
        && MedianMs(start, end) is >= 3 * MinuteMs and <= 2 * DayMs
        && (lengths.Count < 5 || lengths.Distinct().Count() > 2) && AreMostlyDistinct(start);

    private static bool AreMostlyDistinct(SessionTime time) =>
        time.Values.OfType<long>().ToList() is var known
            && known.DistinctBy(ms => ms / MinuteMs).Count() * 2 >= Math.Min(known.Count, 1_000);

    private static double MedianMs(SessionTime start, SessionTime end) =>
        SessionRows.Median(start.LengthsTo(end).Select(ms => (double?)ms));
}
