using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Decides the time at which a status counts, and thereby its order among the other statuses of its gun.</summary>
/// <remarks>
/// A status counts at its own time, which <see cref="ChargerClock"/> has corrected. Three steps can move it:
/// <list type="number">
/// <item><see cref="PlaceAmongUntimed"/> orders the statuses without a time.</item>
/// <item><see cref="PlaceByArrival"/> keeps the order of arrival if the clock has stepped back. All views use this order.</item>
/// <item><see cref="PlaceInTimeline"/> keeps that order in the view <c>availability</c>, where no status may lie in the future.</item>
/// </list>
/// </remarks>
internal readonly struct StatusOrder(Charger charger)
{
    private const int RecentStatusesMax = 16;
    private const long QueueStepMs = 5_000;

    private TrackedState State => charger.State;

    /// <summary>A status without a time follows all earlier statuses. A prompt status follows it, even if the clock is slow.</summary>
    public long PlaceAmongUntimed(long? ownMs)
    {
        if (ownMs is { } timeMs) return IsPrompt(timeMs) ? Math.Max(timeMs, State.UntimedStatusMs) : timeMs;
        State.UntimedStatusMs = State.Faults.Select(known => known.TimeMs).Append(charger.PresentMs).Max();
        return State.UntimedStatusMs;
    }

    public long PlaceByArrival(int number, int? connector, long ownMs, long timeMs)
    {
        if (!TryRemember(number, connector, ownMs)) return timeMs;
        var gun = number == 0 ? Charger.NoGun : Charger.NameOf(number);
        var previous = State.Faults.Where(known => known.Gun == gun && known.RecordMs > 0).MaxBy(known => known.TimeMs);
        if (previous is null || timeMs >= previous.TimeMs) return timeMs;
        var stepMs = charger.RecordMs - previous.RecordMs;
        return stepMs >= 0 && HasClockSteppedBack(previous, ownMs, stepMs) ? previous.TimeMs + stepMs : timeMs;
    }

    /// <param name="orderedMs">The result of <see cref="PlaceByArrival"/>.</param>
    public long PlaceInTimeline(ChargerReliability views, string gun, long ownMs, long orderedMs)
    {
        // A record that is read again must not replace the statuses that followed it.
        var timeMs = views.IsOldRecord ? ownMs : PlaceInPast(views, gun, ownMs, orderedMs);
        return charger.IsAfterBoot ? PlaceAfterBoot(views, gun, timeMs) : timeMs;
    }

    /// <summary>
    /// Lets the statuses of a replayed log replace those that were given the record timestamp before the replay was recognized.
    /// </summary>
    public void ForgetTimes()
    {
        foreach (var entry in State.Faults.Concat(State.Connectors))
        {
            State.StatusFloorMs = Math.Max(State.StatusFloorMs, entry.TimeMs);
            entry.TimeMs = 0;
        }
    }

    private bool IsPrompt(long ownMs) => charger.RecordMs - ownMs <= ChargerClock.ToleranceMs;

    // Returns false for a repeat.
    private bool TryRemember(int number, int? connector, long ownMs)
    {
        var recent = State.RecentStatuses;
        var checksum = charger.Message.IdHash ^ (uint)(ownMs * 1_021 + number * 31 + connector.GetValueOrDefault());
        if (recent.Contains(checksum)) return false;
        if (recent.Count == RecentStatusesMax) recent.RemoveAt(0);
        recent.Add(checksum);
        return true;
    }

    // The status has an earlier time than the previous one. The other explanation is that it was delayed.
    private bool HasClockSteppedBack(FaultState previous, long ownMs, long stepMs)
    {
        var previousOwnMs = previous.TimeMs - previous.ShiftMs;
        var continuesEarlierStep = previous.ShiftMs > 0 && ownMs >= previousOwnMs;
        if (continuesEarlierStep) return true;
        if (stepMs == 0) return false;
        var isFirstAfterBoot = previous.RecordMs < State.BootMs;
        if (isFirstAfterBoot) return true;

        // An offline queue can follow the current status at once. It is later than that status, unlike a clock that has been corrected.
        var isQueued = stepMs <= QueueStepMs && charger.RecordMs - ownMs > Math.Abs(previous.RecordMs - previousOwnMs);
        var isCurrent = IsPrompt(ownMs) || ownMs >= previous.RecordMs;
        return isCurrent && !isQueued;
    }

    // A status that is ordered after its own arrival shows that the clock was ahead. The statuses that are still in the future move back.
    private long PlaceInPast(ChargerReliability views, string gun, long ownMs, long orderedMs)
    {
        var timeMs = Math.Max(ownMs, charger.RecordMs);
        if (orderedMs <= timeMs) return orderedMs;
        var events = views.State.Events;
        var later = events.Skip(ChargerEvents.IndexFrom(events, timeMs + 1)).Where(known => known.Gun == gun);
        foreach (var early in later.Where(known => known.Kind is ChargerEventKind.Status or ChargerEventKind.Error).ToList())
        {
            var shiftMs = timeMs - Math.Max(orderedMs, early.TimeMs);
            views.Change(early, early.TimeMs + shiftMs, () =>
            {
                views.Events.Remove(early);
                views.Events.Insert(new ChargerEvent(early) { TimeMs = early.TimeMs + shiftMs, ShiftMs = early.ShiftMs + shiftMs });
            });
        }

        return timeMs;
    }

    // A boot can set the clock back.
    private long PlaceAfterBoot(ChargerReliability views, string gun, long timeMs)
    {
        if (views.Events.Newest(ChargerEventKind.Status, gun) is not { } newest || newest.TimeMs <= timeMs) return timeMs;
        var wasEndedByBoot = newest.Status == GunStatus.Unknown;
        if (wasEndedByBoot) return newest.TimeMs;
        var isFirstAfterBoot = views.State.Unreported.Contains(gun);
        return isFirstAfterBoot ? Math.Max(newest.TimeMs, charger.PresentMs) : timeMs;
    }
}
