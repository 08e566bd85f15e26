using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Detects a wrong charger clock by comparing message times with record timestamps. An old time alone is no evidence, because chargers queue messages
/// while they are offline. A clock is wrong if it is ahead of the record, if it was never set, or if it has jumped far back.
/// </summary>
internal static class ChargerClock
{
    private const long ToleranceMs = 5 * MinuteMs, QueueMaxMs = 30 * DayMs, ZoneStepMs = 15 * MinuteMs, PauseMs = 2 * MinuteMs;

    // Chargers without a battery-backed clock start at a date such as 1970, 2000 or 2013.
    private static readonly long SetFromMs = new DateTimeOffset(2015, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>Returns what must be added to the times of a message.</summary>
    /// <param name="timeMs">The newest time in the message.</param>
    /// <param name="presentMs">The charger's present, which is before the record timestamp while a log is replayed.</param>
    /// <param name="isChanged">Set if the state has changed, which happens rarely.</param>
    public static long OffsetOf(ChargerState state, long timeMs, long recordMs, long presentMs, ref bool isChanged)
    {
        var offsetMs = Math.Abs(recordMs - timeMs) <= ToleranceMs ? 0
            : state.ClockOffsetMs != 0 && timeMs + state.ClockOffsetMs is var shiftedMs
                && shiftedMs <= recordMs + ToleranceMs && shiftedMs >= presentMs - QueueMaxMs ? state.ClockOffsetMs
            : IsWrong(state, timeMs, recordMs) ? Rounded((IsUnset(timeMs, recordMs) ? presentMs : recordMs) - timeMs) : 0;
        isChanged |= Note(state, timeMs + offsetMs, recordMs) || offsetMs != state.ClockOffsetMs;
        state.ClockOffsetMs = offsetMs;
        return offsetMs;
    }

    /// <summary>Notes the correct time of a message. Returns true if the state has changed.</summary>
    public static bool Note(ChargerState state, long timeMs, long recordMs)
    {
        var hourMs = Math.Max(state.NewestHourMs, LocalClock.Floor(timeMs, HourMs));
        var backlogMs = IsOld(timeMs, recordMs) ? LocalClock.Floor(recordMs, MinuteMs) : state.BacklogMinuteMs;
        if ((hourMs, backlogMs) == (state.NewestHourMs, state.BacklogMinuteMs)) return false;
        (state.NewestHourMs, state.BacklogMinuteMs) = (hourMs, backlogMs);
        return true;
    }

    public static bool IsOld(long timeMs, long recordMs) => recordMs - timeMs > HourMs;

    public static bool IsUnset(long timeMs, long recordMs) => recordMs - timeMs > 365 * DayMs && timeMs < SetFromMs;

    /// <summary>True while a charger has sent only messages without a time, in so short a span that they may be the start of a replayed log.</summary>
    public static bool MayBeReplay(ChargerState state, long recordMs) =>
        state.NewestHourMs == 0 && (state.FirstUntimedMs == 0 || recordMs - state.FirstUntimedMs < PauseMs);

    /// <summary>Forgets the offset of a clock that was never set, because a reboot restarts such a clock. Returns true if the state has changed.</summary>
    public static bool Reboot(ChargerState state)
    {
        if (state.ClockOffsetMs < 365 * DayMs) return false;
        state.ClockOffsetMs = 0;
        return true;
    }

    /// <summary>True while old messages arrive. A record timestamp then says nothing about the charger's present, because history may be replayed.</summary>
    public static bool IsSendingBacklog(ChargerState state, long recordMs) =>
        recordMs - state.NewestHourMs is > 2 * HourMs and var ageMs && recordMs - state.BacklogMinuteMs < (ageMs > DayMs ? HourMs : PauseMs);

    private static bool IsWrong(ChargerState state, long timeMs, long recordMs) =>
        timeMs > recordMs || IsUnset(timeMs, recordMs)
        // A clock that was right at the previous message cannot have a queue that is this old.
        || (state.NewestHourMs - timeMs > QueueMaxMs && recordMs - state.NewestHourMs < DayMs && recordMs - state.BacklogMinuteMs > DayMs);

    // Local time that is labelled as UTC is off by a multiple of 15 minutes. The remainder is the delay of the message.
    private static long Rounded(long offsetMs)
    {
        var nearestMs = LocalClock.Floor(offsetMs + ZoneStepMs / 2, ZoneStepMs);
        return Math.Abs(offsetMs) < DayMs && Math.Abs(offsetMs - nearestMs) <= MinuteMs ? nearestMs : LocalClock.Floor(offsetMs, 1_000);
    }
}
