using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Keeps one offset for the clock of a charger, and applies it to every message. Only a message that cannot have been queued changes the
/// offset, because an old time alone may be that of an offline queue or of a replayed log.
/// </summary>
internal readonly struct ChargerClock(Charger charger)
{
    public const long ToleranceMs = 5 * MinuteMs, QueueMaxMs = 30 * DayMs;

    private const long ZoneStepMs = 15 * MinuteMs, PauseMs = 2 * MinuteMs, JitterMs = 15_000;

    // Chargers without a battery-backed clock start at a date such as 1970, 2000 or 2013.
    private static readonly long SetFromMs = new DateTimeOffset(2015, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>
    /// True while a charger has sent only messages without a time, in so short a span that they may be the start of a replayed log.
    /// </summary>
    public bool MayBeReplay => State.NewestHourMs == 0 && IsFirstBurst;

    /// <summary>
    /// True while old messages arrive. A record timestamp then says nothing about the charger's present, because history may be replayed.
    /// An old status alone is no such sign once the backend's time has confirmed the record timestamps.
    /// </summary>
    public bool IsSendingBacklog
    {
        get
        {
            if (State is { IsLive: true, MeteredMs: 0 }) return false;
            var ageMs = RecordMs - State.NewestHourMs;
            var pauseMaxMs = ageMs > DayMs ? HourMs : PauseMs;
            return ageMs > 2 * HourMs && RecordMs - State.BacklogMinuteMs < pauseMaxMs;
        }
    }

    private TrackedState State => charger.State;
    private OcppMessage Message => charger.Message;
    private long RecordMs => charger.RecordMs;
    private bool IsClockUnseen => State is { UntimedStatusMs: > 0, MeteredMs: 0, WasPrompt: false };
    private bool IsFirstBurst => State.FirstUntimedMs == 0 || RecordMs - State.FirstUntimedMs < PauseMs;

    /// <summary>Corrects the times of the current message, and returns the offset that was added.</summary>
    public long Correct()
    {
        // A reboot restarts a clock that was never set.
        if (Message.Action == OcppAction.BootNotification && State.ClockOffsetMs >= 365 * DayMs) State.ClockOffsetMs = 0;
        var mayBeReplay = MayBeReplay;
        var presentMs = charger.PresentMs;
        // Chargers report their status before they have set their clock. That time must not make the record timestamp the charger's
        // present.
        var isStatusOfUnsetClock = Message is { Action: OcppAction.StatusNotification, TimeMs: { } ownMs } && IsUnset(ownMs);
        if (mayBeReplay && isStatusOfUnsetClock)
        {
            Message.TimeMs = null;
            charger.Warn(ChargerWarningKind.WrongClock, Charger.NoGun, "The charger's clock is not set. The time of a status was ignored.");
        }

        var newestMs = Message.NewestMs;
        var wasMeteringRight = State.ClockOffsetMs == 0 && State.MeteredMs != 0;
        var offsetMs = newestMs == long.MinValue ? 0 : OffsetOf(newestMs, presentMs);
        if (Message is { Action: OcppAction.Result, CurrentTimeMs: { } serverMs })
        {
            var isLive = Math.Abs(RecordMs - serverMs) <= MinuteMs;
            if (isLive != State.IsLive) State.IsLive = isLive;
            if (isLive && IsClockUnseen) NoteOnline();
            // An old time of the central system shows that a log is replayed.
            if (IsOld(serverMs) && !IsUnset(serverMs)) newestMs = serverMs;
        }

        if (newestMs > long.MinValue) Note(newestMs + offsetMs);
        else if (mayBeReplay && State.FirstUntimedMs == 0) State.FirstUntimedMs = RecordMs;
        var hasOldTime = newestMs > long.MinValue && IsOld(newestMs + offsetMs);
        if (mayBeReplay && hasOldTime) new StatusOrder(charger).ForgetTimes();
        Message.ShiftTimes(offsetMs, presentMs);
        if (offsetMs != 0 && State.ClockOffsetMs != 0)
        {
            var direction = State.ClockOffsetMs < 0 ? "ahead" : "behind";
            charger.Warn(ChargerWarningKind.WrongClock, Charger.NoGun,
                $"The charger's clock is {Format(State.ClockOffsetMs)} {direction}. The times were corrected.");
        }

        // A status may be stamped by another clock than the readings, so it does not refute them.
        var isStatusAhead = !Message.IsMetering && State.ClockOffsetMs < 0;
        if (wasMeteringRight && isStatusAhead) State.ClockOffsetMs = 0;
        return offsetMs;
    }

    private long OffsetOf(long writtenMs, long presentMs)
    {
        var zoneMs = ZoneOffsetOf(writtenMs);
        var timeMs = writtenMs + zoneMs;
        var lagMs = RecordMs - timeMs;
        var delayMs = lagMs - State.ClockOffsetMs;
        // While a new offset is uncertain, every later time of the queue improves it.
        if (delayMs < (State.Unsynchronized.Count > 0 ? -JitterMs : -ToleranceMs))
            State.ClockOffsetMs = lagMs < -ToleranceMs || IsUnset(timeMs) ? Rounded(lagMs) : 0;
        else if (timeMs + State.ClockOffsetMs < presentMs - QueueMaxMs)
            State.ClockOffsetMs = HasRestarted(timeMs) ? Rounded(presentMs - timeMs) : 0;
        else if (delayMs > ToleranceMs && MayHaveOtherOffset(timeMs)) TryKnownOffsets(lagMs);
        if (lagMs - State.ClockOffsetMs > ToleranceMs)
        {
            if (WasSetBack(timeMs) || IsSlowFromStart(timeMs)) State.ClockOffsetMs = Rounded(lagMs);
        }

        TrackLag(lagMs - State.ClockOffsetMs);
        if (Message.IsMetering)
        {
            State.MeteredMs = timeMs;
            State.MeteredRecordMs = RecordMs;
        }

        return zoneMs + State.ClockOffsetMs;
    }

    // A time without an offset is in UTC or in the view's time zone. The first message that fits only one of them decides.
    private long ZoneOffsetOf(long writtenMs)
    {
        if (!Message.HasLocalTime) return 0;
        var (firstMs, secondMs) = charger.Context.Times.Clock.ToUtcCandidates(writtenMs);
        var zonedMs = secondMs <= RecordMs + ToleranceMs ? secondMs : firstMs;
        var (usedMs, otherMs) = State.IsLocal ? (zonedMs, writtenMs) : (writtenMs, zonedMs);
        var isOpen = !State.HasIsLocal || usedMs > RecordMs;
        if (Math.Abs(RecordMs - usedMs) <= ToleranceMs)
        {
            State.IsLocal = usedMs != writtenMs || State.IsLocal;
        }
        else if (isOpen && Math.Abs(RecordMs - otherMs) <= ToleranceMs)
        {
            State.IsLocal = !State.IsLocal;
            State.ClockOffsetMs = 0;
        }
        else if (State is { HasIsLocal: false, MeteredMs: 0 } && Message.IsMetering && zonedMs != writtenMs)
        {
            charger.Warn(ChargerWarningKind.WrongClock, Charger.NoGun,
                "A time has no offset, and the time of receipt does not show its zone. It was read as UTC.");
        }

        return State.IsLocal ? zonedMs - writtenMs : 0;
    }

    // A clock that was right at the previous message cannot have a queue that is this old.
    private bool HasRestarted(long timeMs)
    {
        if (IsUnset(timeMs)) return true;
        var wasRight = RecordMs - State.NewestHourMs < DayMs && RecordMs - State.BacklogMinuteMs > DayMs;
        return wasRight && State.NewestHourMs - timeMs > QueueMaxMs;
    }

    private bool MayHaveOtherOffset(long timeMs)
    {
        var isKnownToBeRight = State.ClockOffsetMs == 0 && State.WasPrompt;
        return !isKnownToBeRight && !MayBeQueued(timeMs);
    }

    // A queue continues the times of the earlier readings, either in a burst or after a silence.
    private bool MayBeQueued(long timeMs)
    {
        var stepMs = timeMs - State.MeteredMs;
        if (stepMs < 0) return false;
        var isBurst = RecordMs - State.MeteredRecordMs < MinuteMs;
        var isNextReading = Message.IsMetering && stepMs <= 2 * ZoneStepMs;
        return isBurst || isNextReading;
    }

    // A queued or repeated message cannot have both an earlier time and a higher register than a prompt message of its transaction.
    private bool WasSetBack(long timeMs)
    {
        var previousMs = State.MeteredMs + State.ClockOffsetMs;
        var stepMs = RecordMs - State.MeteredRecordMs;
        var isEarlierReading = Message.IsMetering && timeMs <= State.MeteredMs;
        var followsPromptReading = State.MeteredRecordMs - previousMs <= ToleranceMs && stepMs >= 0;
        if (!isEarlierReading || !followsPromptReading) return false;
        if (charger.Transactions.Find(Message.TransactionId, previousMs) is not { HasStopMs: false } running) return false;
        if (charger.NewestOf(running.Gun)?.Session is not { Warnings: 0, ImportMeter: { HasOffsetKwh: true, PeakRateKw: > 0 } meter })
            return false;
        var growthKwh = (Message.MeterKwh > 0 || Message.Readings.Count == 0
            ? Message.MeterKwh : Message.Readings[^1].EnergyKwh) - meter.RegisterKwh;
        return timeMs + State.ClockOffsetMs <= meter.TotalMs && growthKwh > Plausibility.RoundingKwh
            && growthKwh * HourMs <= Plausibility.PowerMargin * meter.PeakRateKw * (RecordMs - meter.TotalMs);
    }

    // A charger that was online between the time of its first start and that start's arrival has not queued it.
    // The exception is a start from a silence, because a charger can send its queue long after it has reconnected.
    private bool IsSlowFromStart(long timeMs)
    {
        if (Message.Action != OcppAction.StartTransaction || !IsClockUnseen) return false;
        var isFromSilence = timeMs > State.SilentFromMs && timeMs < State.SilentUntilMs;
        if (isFromSilence) return false;
        var onlineMs = RecordMs - State.OnlineMs >= PauseMs ? State.OnlineMs : State.EarlierOnlineMs;
        return State.IsLive && onlineMs - timeMs > ToleranceMs;
    }

    private void NoteOnline()
    {
        if (RecordMs - State.OnlineMs < PauseMs) return;
        if (State.EarlierOnlineMs > 0) DetectSilence();
        State.EarlierOnlineMs = State.OnlineMs;
        State.OnlineMs = RecordMs;
    }

    // The silences of the view availability cannot be used, because the corrected times must not depend on which views are declared.
    private void DetectSilence()
    {
        var previousGapMs = State.OnlineMs - State.EarlierOnlineMs;
        var gapMs = RecordMs - State.OnlineMs;
        // The first gap can be compared only with the next one.
        var wasFirstSilence = State.SilentUntilMs == 0 && previousGapMs > OfflineLimit.Of(gapMs);
        if (wasFirstSilence) (State.SilentFromMs, State.SilentUntilMs) = (State.EarlierOnlineMs, State.OnlineMs);
        else if (gapMs > OfflineLimit.Of(previousGapMs)) (State.SilentFromMs, State.SilentUntilMs) = (State.OnlineMs, RecordMs);
    }

    // The clock has been set, or it labels local time as UTC.
    private void TryKnownOffsets(long lagMs)
    {
        foreach (var offsetMs in (ReadOnlySpan<long>)[-charger.Context.Times.Clock.OffsetAt(RecordMs), 0])
            if (Math.Abs(lagMs - offsetMs) <= PauseMs) State.ClockOffsetMs = offsetMs;
    }

    // The delay in a queue shrinks from message to message. A delay that stays the same is a slow clock, or a slow path into Kafka.
    private void TrackLag(long delayMs)
    {
        State.WasPrompt |= delayMs <= ToleranceMs;
        // A clock-aligned interval may have the timestamp of its start.
        if (Message.Readings is [.., { AlignedKwh: >= 0 }]) return;
        if (delayMs <= ToleranceMs || Math.Abs(delayMs - State.LagMs) > JitterMs)
        {
            (State.LagMs, State.LagSinceMs) = delayMs <= ToleranceMs ? (0, 0) : (delayMs, RecordMs);
            // A charger reports a lasting status with the time at which it began.
            var hasOnlyStatuses = State.MeteredMs == 0 && !Message.IsMetering;
            State.IsLive &= delayMs <= ToleranceMs || hasOnlyStatuses;
            return;
        }

        if (RecordMs - State.LagSinceMs < PauseMs) return;
        // The offset changes between sessions, so that the distances between readings stay.
        var isClockSlow = State.IsLive || State.ClockOffsetMs != 0;
        var isCorrected = isClockSlow && State.Guns.All(charger.IsIdle);
        if (isCorrected)
            State.ClockOffsetMs = Math.Abs(State.ClockOffsetMs + delayMs) <= ToleranceMs ? 0 : Rounded(State.ClockOffsetMs + delayMs);
        charger.Warn(new ChargerWarning(ChargerWarningKind.ClockLag, Charger.NoGun, RecordMs,
            $"The charger's times are constantly {Format(delayMs)} behind the times of receipt. "
            + (isCorrected ? "The times of earlier messages were not corrected." : "The times were not corrected.")));
    }

    private void Note(long timeMs)
    {
        State.NewestMs = Math.Max(State.NewestMs, timeMs);
        State.NewestHourMs = Math.Max(State.NewestHourMs, LocalClock.Floor(timeMs, HourMs));
        if (IsOld(timeMs)) State.BacklogMinuteMs = LocalClock.Floor(RecordMs, MinuteMs);
    }

    private bool IsOld(long timeMs) => RecordMs - timeMs > HourMs;

    private bool IsUnset(long timeMs) => RecordMs - timeMs > 365 * DayMs && timeMs < SetFromMs;

    private static string Format(long ms) => (Math.Abs(ms) + MinuteMs / 2) / MinuteMs is var minutes && minutes < 2 * 24 * 60
        ? DurationText.Of(minutes * MinuteMs) : DurationText.Of(Math.Abs(ms) / DayMs * DayMs);

    // Local time that is labelled as UTC is off by a multiple of 15 minutes. The remainder is the delay of the message.
    private static long Rounded(long offsetMs)
    {
        var nearestMs = LocalClock.Floor(offsetMs + ZoneStepMs / 2, ZoneStepMs);
        return Math.Abs(offsetMs) < DayMs && Math.Abs(offsetMs - nearestMs) <= MinuteMs ? nearestMs : LocalClock.Floor(offsetMs, 1_000);
    }
}
