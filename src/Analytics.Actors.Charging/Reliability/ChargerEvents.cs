using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// Keeps the recent events of a charger sorted, free of repeats and bounded. The bound also limits the cost of a message.
/// </summary>
internal readonly struct ChargerEvents(ReliabilityState state)
{
    private const int EventsPerGun = 100, GunsWithOwnShare = 10, RepeatsKept = 4;

    public bool IsFull => Events.Count > state.GunCount + EventsPerGun * (2 + Math.Min(state.GunCount, GunsWithOwnShare));

    private IList<ChargerEvent> Events => state.Events;

    /// <summary>Returns the index of the first event at or after a time.</summary>
    /// <param name="known">An index that is not before the result.</param>
    public static int IndexFrom(IList<ChargerEvent> events, long timeMs, int? known = null)
    {
        var index = known ?? events.Count;
        while (index > 0 && events[index - 1].TimeMs >= timeMs) index--;
        return index;
    }

    /// <summary>True if the same message has added the event before.</summary>
    public bool Contains(ChargerEvent added)
    {
        // A status from a clock that was ahead may have been moved back.
        for (var index = IndexFrom(Events, added.TimeMs - added.ShiftMs - ChargerClock.ToleranceMs); index < Events.Count; index++)
        {
            var known = Events[index];
            if (known.TimeMs - known.ShiftMs != added.TimeMs - added.ShiftMs || known.Kind != added.Kind) continue;
            var areBothUnaddressed = known.IsUnaddressed && added.IsUnaddressed;
            if (known.Gun != added.Gun && !areBothUnaddressed) continue;
            if (known.Kind == ChargerEventKind.Transaction
                || (known.Message, known.Status, known.Code) == (added.Message, added.Status, added.Code))
                return true;
        }

        return false;
    }

    /// <summary>True if the gun has reported the error within the last hour, and has kept its status since then.</summary>
    public bool IsRepeatedError(ChargerEvent error)
    {
        if (Newest(ChargerEventKind.Error, error.Gun) is not { } last || last.Code != error.Code) return false;
        var first = Previous(IndexFrom(Events, last.TimeMs + 1), ChargerEventKind.Status, error.Gun);
        if (first < 0 || error.TimeMs - last.TimeMs is < 0 or >= HourMs) return false;
        if (Newest(ChargerEventKind.Delivery, error.Gun)?.UntilMs > last.TimeMs) return false;
        var status = Events[first].Status;
        return Events.Skip(first).All(known => known.Kind != ChargerEventKind.Status || known.Gun != error.Gun || known.Status == status);
    }

    public ChargerEvent? Newest(ChargerEventKind kind, string gun) =>
        Previous(Events.Count, kind, gun) is >= 0 and var index ? Events[index] : null;

    public void Insert(ChargerEvent added)
    {
        var index = IndexFrom(Events, added.TimeMs + 1);
        // A delivery begins at the down status that it refutes. The charger may send that status again with the same time.
        while (added.Kind == ChargerEventKind.Status && IsDeliveryAt(index - 1, added.TimeMs)) index--;
        Events.Insert(index, added);
        if (added.Kind is not (ChargerEventKind.Status or ChargerEventKind.Registration)) return;

        // Some chargers repeat their status every minute. The first and the newest few of such a run are enough to place a late status.
        for (var count = 1; Previous(index, added.Kind, added.Gun) is >= 0 and var previous
            && Events[previous].Status == added.Status; count++)
        {
            // A delivery ends a down status, so the next such status is no repeat.
            if (Previous(index, ChargerEventKind.Delivery, null, downTo: previous) >= 0) return;
            if (count > RepeatsKept)
            {
                Events.RemoveAt(index);
                return;
            }

            index = previous;
        }
    }

    public void Remove(ChargerEvent known)
    {
        var index = IndexFrom(Events, known.TimeMs);
        while (!ReferenceEquals(Events[index], known)) index++;
        Events.RemoveAt(index);
    }

    /// <summary>Returns the starts that an ended transaction replaces: its own, and the earlier ones that gave no session.</summary>
    public List<ChargerEvent> StartsOf(ChargerEvent ended) =>
    [
        .. Events.Where(known => known is { Kind: ChargerEventKind.Transaction, UntilMs: 0 } && known.Gun == ended.Gun
            && (known.TimeMs == ended.TimeMs || known.TimeMs < ended.UntilMs)),
    ];

    /// <summary>Raises the floor, and drops the events that the timelines and the attempts after it do not depend on.</summary>
    /// <param name="attemptsFromMs">For each gun, the start of its first attempt that is not over at the floor.</param>
    public void Drop(long floorMs, Dictionary<string, long> attemptsFromMs)
    {
        state.FloorMs = floorMs = Math.Max(state.FloorMs, floorMs);
        var chargerFromMs = attemptsFromMs.Values.DefaultIfEmpty(floorMs).Min();
        HashSet<(ChargerEventKind, string)> baselines = [];
        List<ChargerEvent> kept = [];
        foreach (var known in Events.Reverse())
        {
            var isRunning = known is { Kind: ChargerEventKind.Transaction, UntilMs: 0 } && baselines.Add((ChargerEventKind.Id, known.Gun));
            var lastMs = known.Kind == ChargerEventKind.Error
                ? known.TimeMs + GunIntervals.ErrorSkewMs : Math.Max(known.TimeMs, known.UntilMs);
            var fromMs = Math.Min(floorMs, known.Gun.Length == 0 ? chargerFromMs : attemptsFromMs.GetValueOrDefault(known.Gun, floorMs));
            if (lastMs < fromMs && !isRunning)
            {
                // A fault needs its error code again when the charger returns from a silence.
                var isEvidence = known.Kind is not (ChargerEventKind.Transaction or ChargerEventKind.Id or ChargerEventKind.Rejection)
                    || known is { Kwh: >= GunVisits.SuccessKwh, MayCatchUp: false };
                if (!isEvidence) continue;
                var isNewestOfKind = baselines.Add((known.Kind, known.Gun));
                if (!isNewestOfKind && !IsInUnjudgedSilence(known)) continue;
                known.IsBaseline = true;
            }

            kept.Add(known);
        }

        state.Events.Clear();
        state.Events.AddRange(Enumerable.Reverse(kept));
    }

    private bool IsInUnjudgedSilence(ChargerEvent known) => known.Kind == ChargerEventKind.Delivery
        && state.Silences.Any(silence => silence.DueMs > 0 && silence.FromMs < known.UntilMs && silence.UntilMs > known.TimeMs);

    private bool IsDeliveryAt(int index, long timeMs) =>
        index >= 0 && (Events[index].Kind, Events[index].TimeMs) == (ChargerEventKind.Delivery, timeMs);

    /// <param name="gun">Null for any gun.</param>
    private int Previous(int before, ChargerEventKind kind, string? gun, int downTo = 0)
    {
        for (var index = before - 1; index >= downTo; index--)
        {
            if (Events[index].Kind != kind) continue;
            if (gun is null || Events[index].Gun == gun) return index;
        }

        return -1;
    }
}
