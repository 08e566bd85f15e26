using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>Keeps the recent events of a charger sorted, free of repeats and bounded.</summary>
internal readonly struct ChargerEvents(ReliabilityState state)
{
    private const int EventsPerGun = 100, GunsWithOwnShare = 10, SilencesMax = 200, RepeatsKept = 4;

    private IList<ChargerEvent> Events => state.Events;

    /// <summary>True if the same message has added the event before.</summary>
    public bool Contains(ChargerEvent added)
    {
        for (var index = Events.Count - 1; index >= 0 && Events[index].TimeMs >= added.TimeMs - added.ShiftMs; index--)
        {
            var known = Events[index];
            if (known.TimeMs - known.ShiftMs != added.TimeMs - added.ShiftMs || known.Kind != added.Kind || known.Gun != added.Gun)
                continue;
            if (known.Kind == ChargerEventKind.Transaction
                || (known.Message, known.Status, known.Code) == (added.Message, added.Status, added.Code))
                return true;
        }

        return false;
    }

    public void Insert(ChargerEvent added)
    {
        var index = Events.Count;
        while (index > 0 && Events[index - 1].TimeMs > added.TimeMs) index--;
        Events.Insert(index, added);
        if (added.Kind != ChargerEventKind.Status) return;

        // Some chargers repeat their status every minute. The first and the newest few of such a run are enough to place a late status.
        for (var count = 1; PreviousStatus(index, added.Gun) is >= 0 and var previous && Events[previous].Status == added.Status; count++)
        {
            if (count > RepeatsKept)
            {
                Events.RemoveAt(index);
                return;
            }

            index = previous;
        }
    }

    /// <summary>Ends a transaction. It replaces its start, and the starts before it that gave no session.</summary>
    public void End(ChargerEvent ended)
    {
        for (var index = Events.Count - 1; index >= 0; index--)
        {
            var known = Events[index];
            if (known.Kind != ChargerEventKind.Transaction || known.Gun != ended.Gun || known.UntilMs > 0) continue;
            if (known.TimeMs == ended.TimeMs)
            {
                ended.Message = known.Message;
                Events[index] = ended;
            }
            else if (known.TimeMs < ended.UntilMs)
            {
                Events.RemoveAt(index);
            }
        }

        if (!Contains(ended)) Insert(ended);
    }

    /// <summary>
    /// Drops what no message within the allowed lateness can change. The timelines and the attempts after the new floor stay the same.
    /// </summary>
    /// <returns>False if no trim was due.</returns>
    public bool Trim(long horizonMs, ChargerAttempts? attempts)
    {
        // An offline queue covers the whole silence before it.
        foreach (var silence in state.Silences.Reverse())
            if (silence.UntilMs > horizonMs || silence.DueMs > 0) horizonMs = Math.Min(horizonMs, silence.FromMs);
        var isFull = false;
        if (Events.Count > state.GunCount + EventsPerGun * (2 + Math.Min(state.GunCount, GunsWithOwnShare)))
        {
            horizonMs = Math.Max(horizonMs, Math.Min(state.AsOfMs, Events[Events.Count / 2].TimeMs) + 1);
            isFull = true;
        }

        if (state.Silences.Count > SilencesMax) horizonMs = Math.Max(horizonMs, state.Silences[SilencesMax / 2].FromMs);
        if (!isFull && state.Silences.Count <= SilencesMax && horizonMs - state.FloorMs < HourMs) return false;
        state.FloorMs = Math.Max(state.FloorMs, horizonMs);
        while (state.Silences is [{ UntilMs: > 0 } oldest, ..] && oldest.UntilMs <= horizonMs) state.Silences.RemoveAt(0);
        Drop(horizonMs, isFull ? null : attempts);
        return true;
    }

    // An id is dropped with the events of its gun. Without them, it would become an attempt of another gun.
    private void Drop(long horizonMs, ChargerAttempts? attempts)
    {
        List<ChargeAttempt> unfinished = attempts is null
            ? [] : [.. attempts.Decided.Where(attempt => attempt.EndMs >= horizonMs), .. attempts.Open];
        var baselines = new HashSet<string>(StringComparer.Ordinal);
        for (var index = Events.Count - 1; index >= 0; index--)
        {
            var known = Events[index];
            var lastMs = known.Kind == ChargerEventKind.Error
                ? known.TimeMs + GunIntervals.ErrorSkewMs : Math.Max(known.TimeMs, known.UntilMs);
            if (lastMs >= horizonMs || unfinished.Exists(attempt => attempt.StartMs <= lastMs && attempts!.BelongsTo(known, attempt.Gun)))
                continue;
            if (known.Kind == ChargerEventKind.Status && baselines.Add(known.Gun)) known.IsBaseline = true;
            else Events.RemoveAt(index);
        }
    }

    private int PreviousStatus(int index, string gun)
    {
        do index--;
        while (index >= 0 && (Events[index].Kind != ChargerEventKind.Status || Events[index].Gun != gun));
        return index;
    }
}
