using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// Converts the times of one log to UTC. The times inside the frames supply what the log leaves out: the order of day and month, the year
/// or the whole date, and the time zone.
/// </summary>
internal sealed partial class LogClock(string name, FileSettings settings)
{
    private const long YearMs = 366 * DayMs, OffsetMaxMs = 15 * HourMs, QuarterMs = 15 * MinuteMs, DelayMaxMs = 30_000;

    // How far a time without a year or a date may be before its reference, as a share of a year or a day.
    private const double Nearest = 0.5, Following = 1 / 12.0;

    private static readonly DateOrder[] Orders = Enum.GetValues<DateOrder>();

    // For each order, the number of dates that agree with their frame, and the number of valid dates.
    private readonly (long Agreeing, long Valid)[] votes = new (long, long)[Orders.Length];
    private (long Line, string Text)? ambiguous;
    private DateOrder order;
    private bool hasIncomplete;

    // A time near the first incomplete time.
    private (long Ms, bool IsOfBackend)? anchor;

    // Positive if the times of day without a date agree with the frames. They may also count from the start of a device.
    private long? timeOfDayBalance;

    // The offset of the first time in each hour.
    private readonly Dictionary<long, (long UtcMs, long OffsetMs)> offsets = [];

    private LoggedFrame? previous;
    private long? previousMs;

    // Positive if times rise, and if calls precede their results within one time.
    private long timeBalance, tieBalance;

    private enum DateOrder { DayFirst, MonthFirst, YearFirst }

    public long Count { get; private set; }

    public long TimedCount { get; private set; }

    public bool HasTimes => TimedCount * 2 > Count && timeOfDayBalance is null or > 0;

    public bool HasDifferentTimes { get; private set; }

    /// <summary>Examples of the times that have an offset.</summary>
    public IEnumerable<(long UtcMs, long OffsetMs)> Offsets => offsets.Values;

    /// <summary>True if the year is that of today's date, because neither the lines nor the frames have one.</summary>
    public bool AssumesYear { get; private set; }

    /// <summary>A table may be sorted by falling times, and yet keep the order of rows with one time.</summary>
    public bool IsNewestFirst => timeBalance <= 0 && (tieBalance == 0 ? timeBalance < 0 : tieBalance < 0);

    /// <summary>The evidence for the zone. Null if all times have an offset.</summary>
    public LogZone? Evidence { get; private set; }

    public void Observe(in LoggedFrame frame)
    {
        Count++;
        if (previous is { } last && last.Line != frame.Line && last.Time == frame.Time && last.IsCall != frame.IsCall
            && last.MessageId.SequenceEqual(frame.MessageId))
        {
            tieBalance += last.IsCall ? 1 : -1;
        }

        previous = frame;
        if (IsComplete(frame.Time, out var time)) Observe(frame, time);
        else if (frame.Time.Length > 0) Vote(frame);
    }

    /// <summary>Completes the evidence of the frames that were observed since the last call.</summary>
    /// <exception cref="BadArgumentsException">The order of day and month is unknown.</exception>
    public void Settle(IEnumerable<LoggedFrame> frames)
    {
        if (!hasIncomplete) return;
        hasIncomplete = false;
        var ranked = Orders.OrderByDescending(known => votes[(int)known]).ToList();
        order = settings.IsDayFirst is { } given ? given ? DateOrder.DayFirst : DateOrder.MonthFirst : ranked[0];
        if (settings.IsDayFirst is null && ambiguous is var (line, text) && votes[(int)ranked[0]] == votes[(int)ranked[1]])
        {
            throw new BadArgumentsException($"{name}:{line}: the date \"{text}\" is ambiguous, and neither the frames nor other lines show "
                + "whether the day or the month comes first. Pass --date-order day-first or --date-order month-first.");
        }

        foreach (var (frame, found, wasComplete) in Local(frames))
        {
            if (wasComplete || found is not { } time) continue;
            Observe(frame, time);
            var parts = Incomplete().Match(frame.Time).Groups;
            AssumesYear |= anchor is null && !parts["third"].Success;
            if (!parts["second"].Success) timeOfDayBalance = (timeOfDayBalance ?? 0) + Agreement(frame, time);
        }
    }

    /// <summary>Lets the next frames of a growing log continue from the last time.</summary>
    public void EndBatch() => anchor = anchor is not null && previousMs is { } ms ? (ms, false) : anchor;

    /// <summary>Returns each frame with its time in UTC. A frame without a time gets the time of the frame before it.</summary>
    /// <param name="beforeMs">The time of the frame before the first one, if it is known.</param>
    public IEnumerable<(LoggedFrame Frame, long? TimeMs)> InUtc(IEnumerable<LoggedFrame> frames, LocalClock zone, long? beforeMs)
    {
        foreach (var (frame, found, _) in Local(frames))
        {
            if (found is { } time) beforeMs = time.IsUtc ? time.Ms : LogZone.ToUtcMs(zone, time.Ms, frame.Json, beforeMs);
            yield return (frame, beforeMs);
        }
    }

    // The clock of the backend is better evidence than that of a charger.
    private static int Agreement(in LoggedFrame frame, ParsedTime time) => LogZone.TimeIn(frame.Json) is not var (ownMs, isOfBackend) ? 0
        : (Math.Abs(Math.IEEERemainder(time.Ms - ownMs, QuarterMs)) <= DelayMaxMs ? 1 : -1) * (isOfBackend ? 100 : 1);

    private void Observe(in LoggedFrame frame, ParsedTime time)
    {
        TimedCount++;
        timeBalance += Math.Sign(time.Ms - (previousMs ?? time.Ms));
        HasDifferentTimes |= time.Ms != (previousMs ?? time.Ms);
        previousMs = time.Ms;
        if (time.IsUtc && !offsets.ContainsKey(time.Ms / HourMs)) offsets.Add(time.Ms / HourMs, (time.Ms, OffsetOf(frame.Time)));
        if (!time.IsUtc) (Evidence ??= new LogZone()).Observe(time.Ms, frame.Json);
    }

    private static long OffsetOf(string time)
    {
        if (Offset().Match(time) is not { Success: true, Groups: var parts }) return 0;
        var minutes = (60 * int.Parse(parts["hours"].ValueSpan, CultureInfo.InvariantCulture))
            + int.Parse($"0{parts["minutes"]}", CultureInfo.InvariantCulture);
        return (parts["sign"].Value == "-" ? -minutes : minutes) * MinuteMs;
    }

    private void Vote(in LoggedFrame frame)
    {
        hasIncomplete = true;
        var own = LogZone.TimeIn(frame.Json);
        ParsedTime? other = null;
        foreach (var known in Orders)
        {
            if (Read(frame.Time, known, own?.UtcMs ?? PastYearMs, Nearest) is not { } time) continue;
            votes[(int)known].Valid++;
            if (other is not null && other != time) ambiguous ??= (frame.Line, frame.Time);
            other = time;
            if (own is not var (ownMs, isOfBackend) || ownMs < LogZone.PlausibleFromMs || Math.Abs(time.Ms - ownMs) > OffsetMaxMs) continue;
            votes[(int)known].Agreeing++;
            if (anchor is null || (isOfBackend && !anchor.Value.IsOfBackend)) anchor = (ownMs, isOfBackend);
        }
    }

    private IEnumerable<(LoggedFrame Frame, ParsedTime? Time, bool WasComplete)> Local(IEnumerable<LoggedFrame> frames)
    {
        long? lastMs = null;
        foreach (var frame in frames)
        {
            var wasComplete = IsComplete(frame.Time, out var parsed);
            ParsedTime? time = wasComplete ? parsed : null;
            if (!wasComplete && frame.Time.Length > 0) time = Complete(frame, lastMs);
            lastMs = time?.Ms ?? lastMs;
            yield return (frame, time, wasComplete);
        }
    }

    private bool IsComplete(string text, out ParsedTime time) =>
        TimeColumn.Parse(text, null, out time) && !(settings.IsDayFirst == false && TimeColumn.HasPoints(text));

    // A charger's time may be that of a queued message, so it can only show that more time has passed.
    private ParsedTime? Complete(in LoggedFrame frame, long? lastMs)
    {
        var next = Read(frame.Time, order, lastMs ?? anchor?.Ms ?? PastYearMs, lastMs is null ? Nearest : Following);
        return LogZone.TimeIn(frame.Json) is ( >= LogZone.PlausibleFromMs and var ownMs, var isOfBackend)
            && Read(frame.Time, order, ownMs, Nearest) is { } near && (isOfBackend || (near.Ms > next?.Ms && Agreement(frame, near) > 0))
            ? near : next;
    }

    // The middle of the year that ends tomorrow.
    private static long PastYearMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + DayMs - (YearMs / 2);

    private static ParsedTime? Read(string text, DateOrder order, long referenceMs, double earlier)
    {
        if (Incomplete().Match(text) is not { Success: true, Groups: var parts }) return null;
        string first = parts["first"].Value, second = parts["second"].Value, third = parts["third"].Value;
        if (second.Length == 0)
        {
            var fromMs = referenceMs - (long)(earlier * DayMs);
            return On("2000", "1", "1") is { } time ? time with { Ms = time.Ms - LocalClock.Floor(time.Ms - fromMs, DayMs) } : null;
        }

        var isMonthFirst = order == DateOrder.MonthFirst || text[0] == '-';
        if (order == DateOrder.YearFirst && !isMonthFirst)
            return first.Length == 2 && third.Length == 2 ? On($"20{first}", second, third) : null;
        var (month, day) = isMonthFirst ? (first, second) : (second, first);
        if (third.Length > 0) return On(third.Length == 2 ? $"20{third}" : third, month, day);
        var startMs = referenceMs - (long)(earlier * YearMs);
        var startYear = DateTime.UnixEpoch.AddMilliseconds(Math.Clamp(startMs, 0, 1_000 * YearMs)).Year;
        return On($"{startYear}", month, day) is { } same && same.Ms >= startMs ? same : On($"{startYear + 1}", month, day);

        ParsedTime? On(string yearText, string monthText, string dayText) =>
            TimeColumn.Parse($"{yearText}-{monthText}-{dayText} {parts["time"]}", null, out var time) ? time : null;
    }

    [GeneratedRegex(@"^(?:(?:--)?(?<first>[0-9]{1,2})[-.](?<second>[0-9]{1,2})(?:[-.](?<third>[0-9]{2,4}))?\.? )?(?<time>[0-9]{1,2}:.+)$")]
    private static partial Regex Incomplete();

    [GeneratedRegex(":.*(?<sign>[+-])(?<hours>0[0-9]|1[0-4]):?(?<minutes>[0-5][0-9])?$")]
    private static partial Regex Offset();
}
