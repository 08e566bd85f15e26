using static System.FormattableString;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>An interval of the view availability. Times are minutes.</summary>
internal sealed record ReportedInterval(double Start, string State)
{
    public bool IsDown => State is "faulted" or "unavailable" or "offline";

    public bool IsUnknown => State == "unknown";
}

internal sealed record ReportedAttempt(string Gun, double Start, double End, bool Succeeded);

/// <summary>The final views of one charger, and the kinds of its warnings.</summary>
internal sealed record ReportedUptime(
    IReadOnlyDictionary<string, List<ReportedInterval>> Guns, IReadOnlyList<ReportedAttempt> Attempts, IReadOnlySet<string> Warnings);

/// <summary>Only the first two verdicts pass.</summary>
internal enum UptimeVerdict { Right, ExcusedByWarning, WrongAttempts, WrongWithOtherWarning, WrongWithoutWarning, SuccessWhileDown }

/// <param name="IsWithinInterval">True if the down minutes of each gun are within one heartbeat interval of the truth.</param>
/// <param name="IsWithinIntervalPerOutage">The same with one heartbeat interval for each true outage.</param>
internal sealed record UptimeJudgement(UptimeVerdict Verdict, string Reason, bool IsWithinInterval, bool IsWithinIntervalPerOutage);

/// <summary>
/// Decides whether the views are right. The rule compares each minute of each gun with the truth, so errors cannot cancel each other.
/// The state <c>unknown</c> is never the true state.
/// <list type="bullet">
/// <item>A silent outage may begin one heartbeat interval early, at the last message. A reported outage has no such tolerance.</item>
/// <item>A silence up to <see cref="SilenceLimit"/> may be missed, because it looks like one lost heartbeat. If that limit is two hours
/// or more, the silence is hidden instead of tolerated.</item>
/// <item>While the charger's clock is wrong, a change may move by <see cref="ClockErrorMinutes"/>.</item>
/// <item>If a gun goes down or recovers within the first or last distance between the readings of a session, the readings do not show
/// whether energy flowed during the down status.</item>
/// <item>A wrong minute that no message can show needs the warning that names the cause. No warning excuses any other minute.</item>
/// <item>Each session is one successful attempt. Each failed visit has a failed attempt, and no other attempt has failed.</item>
/// <item>No successful attempt lies wholly within an outage.</item>
/// </list>
/// </summary>
internal static class UptimeRule
{
    public const int ClockErrorMinutes = 4;

    // The command report warns about a gun that is unknown for a larger share of the time.
    private const double UnknownShare = 0.1;

    /// <summary>The longest silence that is no outage: two heartbeat intervals and a margin.</summary>
    public static double SilenceLimit(int intervalMinutes) => 2 * intervalMinutes + Math.Max(0.5, intervalMinutes / 5.0);

    public static Visibility OfShortSilence(int intervalMinutes) =>
        SilenceLimit(intervalMinutes) < 120 ? Visibility.Tolerated : Visibility.HiddenByInterval;

    public static UptimeJudgement Judge(UptimeTruth truth, ReportedUptime reported)
    {
        var isExcused = false;
        var isWithinInterval = true;
        var isWithinIntervalPerOutage = true;
        string? wrongMinute = null;
        foreach (var gun in truth.Guns)
        {
            var minutes = Sample(reported.Guns.GetValueOrDefault(Invariant($"{gun.Number}")) ?? [], gun.States.Length);
            var error = Math.Abs(minutes.Count(minute => minute.IsDown) - gun.DownMinutes);
            isWithinInterval &= error <= truth.IntervalMinutes;
            isWithinIntervalPerOutage &= error <= truth.IntervalMinutes * Math.Max(1, gun.Outages);

            var warnsOfUnknown = minutes.Count(minute => minute.IsUnknown) > UnknownShare * minutes.Length;
            foreach (var (minute, seen) in minutes.Index())
            {
                var visibility = gun.Visibilities[minute];
                if (visibility == Visibility.Tolerated) continue;
                if (!seen.IsUnknown && seen.IsDown == (gun.States[minute] == TrueState.Down)) continue;
                if (WarningOf(visibility) is { } warning && (reported.Warnings.Contains(warning) || (seen.IsUnknown && warnsOfUnknown)))
                    isExcused = true;
                else
                    wrongMinute ??= $"gun {gun.Number} is {seen.State} in minute {minute}, but was {gun.States[minute]} ({visibility})";
            }
        }

        if (reported.Attempts.FirstOrDefault(attempt => attempt.Succeeded && IsWithinOutage(attempt, reported)) is { } impossible)
            return Result(UptimeVerdict.SuccessWhileDown, $"{impossible} lies within an outage");
        if (wrongMinute is not null)
            return Result(
                reported.Warnings.Count == 0 ? UptimeVerdict.WrongWithoutWarning : UptimeVerdict.WrongWithOtherWarning, wrongMinute);
        if (AttemptErrors(truth, reported).FirstOrDefault() is { } wrongAttempt) return Result(UptimeVerdict.WrongAttempts, wrongAttempt);
        return Result(isExcused ? UptimeVerdict.ExcusedByWarning : UptimeVerdict.Right, "");

        UptimeJudgement Result(UptimeVerdict verdict, string reason) => new(verdict, reason, isWithinInterval, isWithinIntervalPerOutage);
    }

    private static string? WarningOf(Visibility visibility) => visibility switch
    {
        Visibility.HiddenByInterval => "heartbeat-interval",
        Visibility.HiddenByBootLoop => "boot-loop",
        Visibility.HiddenByDownStatus => "charging-while-down",
        Visibility.HiddenByMeterLag => "meter-after-fault",
        Visibility.HiddenByLostBoot => "boot-not-accepted",
        _ => null,
    };

    // Returns the interval that covers the middle of each minute.
    private static ReportedInterval[] Sample(List<ReportedInterval> intervals, int length)
    {
        var minutes = new ReportedInterval[length];
        var current = new ReportedInterval(0, "unknown");
        var next = 0;
        for (var minute = 0; minute < length; minute++)
        {
            for (; next < intervals.Count && intervals[next].Start <= minute + 0.5; next++) current = intervals[next];
            minutes[minute] = current;
        }

        return minutes;
    }

    private static bool IsWithinOutage(ReportedAttempt attempt, ReportedUptime reported)
    {
        var intervals = reported.Guns.GetValueOrDefault(attempt.Gun) ?? [];
        var first = intervals.FindLastIndex(interval => interval.Start <= attempt.Start);
        return first >= 0 && intervals[first].IsDown
            && intervals.Skip(first).TakeWhile(interval => interval.Start < attempt.End).All(interval => interval.IsDown);
    }

    private static IEnumerable<string> AttemptErrors(UptimeTruth truth, ReportedUptime reported)
    {
        foreach (var visit in truth.Visits.Where(visit => visit.IsShown))
        {
            var count = reported.Attempts.Count(attempt => Matches(visit, attempt));
            if (count == 0 || (visit.Succeeds && count > 1)) yield return $"{visit} has {count} attempts with that outcome";
        }

        foreach (var attempt in reported.Attempts.Where(attempt => !truth.Visits.Any(visit => Matches(visit, attempt))))
            yield return $"{attempt} did not happen";
    }

    // An attempt is longer than its visit if the statuses before or after it were lost.
    private static bool Matches(TrueVisit visit, ReportedAttempt attempt)
    {
        if (attempt.Succeeded != visit.Succeeds || attempt.Gun != Invariant($"{visit.Gun}")) return false;
        var middle = (visit.Start + visit.End) / 2;
        return visit.Succeeds
            ? attempt.Start <= middle && middle <= attempt.End
            : attempt.Start >= visit.Start - ClockErrorMinutes && attempt.Start <= visit.End + ClockErrorMinutes + 1;
    }
}
