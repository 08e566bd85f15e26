using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>Finds the gun and the result of an id that a driver has presented. <c>Authorize</c> names no gun.</summary>
internal static class ChargerIds
{
    /// <summary>The gun of what belongs to no known connector. OCPP uses this number for the charger itself.</summary>
    public const string WholeCharger = "0";

    /// <summary>An id and a plug-in belong together if they are at most this far apart.</summary>
    public const long TimeoutMs = 5 * MinuteMs;

    /// <summary>Returns the events that are at most <see cref="TimeoutMs"/> before or after a time.</summary>
    public static IEnumerable<ChargerEvent> Near(IList<ChargerEvent> events, long timeMs) =>
        events.Skip(ChargerEvents.IndexFrom(events, timeMs - TimeoutMs)).TakeWhile(known => known.TimeMs <= timeMs + TimeoutMs);

    /// <summary>Returns the call that a result answers, or null. Chargers reuse message ids, so it is the closest one.</summary>
    public static ChargerEvent? CallOf(IList<ChargerEvent> events, uint message, long timeMs) => Near(events, timeMs)
        .Where(call => call.Kind is ChargerEventKind.Id or ChargerEventKind.Transaction && call.Message == message)
        .MinBy(call => Math.Abs(timeMs - call.TimeMs));

    /// <summary>
    /// Returns the gun of an id whose message names none. The result is empty if the id was presented to stop a transaction.
    /// </summary>
    public static string GunOf(IList<ChargerEvent> events, ChargerEvent id, IReadOnlyList<string> guns)
    {
        HashSet<string> busy = [];
        var stopMs = long.MaxValue;
        for (var index = 0; index < events.Count; index++)
        {
            if (events[index] is not { Kind: ChargerEventKind.Transaction } transaction) continue;
            if (transaction.UntilMs > 0) stopMs = Math.Min(stopMs, Math.Abs(transaction.UntilMs - id.TimeMs));
            var lastsUntilId = transaction.UntilMs == 0 || transaction.UntilMs >= id.TimeMs;
            if (transaction.TimeMs < id.TimeMs && lastsUntilId) busy.Add(transaction.Gun);
        }

        var closest = ClosestStart(events, id.TimeMs, [.. busy]);
        var hasFailed = id.IsRejected || id.IsRefused;
        // The id has the record timestamp, and the stop has the time of a clock that may be some minutes off.
        var isClosestToStop = stopMs <= TimeoutMs && stopMs < Math.Abs(closest?.TimeMs - id.TimeMs ?? long.MaxValue);
        if (isClosestToStop && !hasFailed) return "";
        if (closest is not null) return closest.Gun;
        var mayBeForFreeGun = hasFailed && busy.Count < guns.Count;
        if (busy.Count > 0 && !mayBeForFreeGun) return "";
        return guns is [var only] ? only : WholeCharger;
    }

    /// <summary>Stores the results and the guns of the ids in a state from a release that derived them again at each message.</summary>
    public static void Upgrade(ReliabilityState state, IReadOnlyList<string> guns)
    {
        var ids = state.Events.Where(known => known is { Kind: ChargerEventKind.Id, Gun: "", IsUnaddressed: false }).ToList();
        foreach (var result in state.Events.Where(known => known.Kind == ChargerEventKind.Rejection))
            CallOf(state.Events, result.Message, result.TimeMs)?.IsRejected = true;
        foreach (var id in ids)
        {
            id.IsUnaddressed = true;
            id.Gun = GunOf(state.Events, id, guns);
        }
    }

    // Returns the closest of the plug-ins that wait for an id, and of the plug-ins and transactions that follow soon.
    private static ChargerEvent? ClosestStart(IList<ChargerEvent> events, long timeMs, HashSet<string> excluded)
    {
        ChargerEvent? closest = null;
        for (var index = ChargerEvents.IndexFrom(events, timeMs + 1) - 1; index >= 0 && closest is null; index--)
        {
            var known = events[index];
            var isLastOfGun = known.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction && excluded.Add(known.Gun);
            if (isLastOfGun && IsPlugIn(known)) closest = known;
        }

        var later = Near(events, timeMs)
            .FirstOrDefault(known => known.TimeMs >= timeMs && (IsPlugIn(known) || known.Kind == ChargerEventKind.Transaction));
        return later is null || later.TimeMs - timeMs >= timeMs - closest?.TimeMs ? closest : later;
    }

    private static bool IsPlugIn(ChargerEvent happened) =>
        happened is { Status: GunStatus.Preparing or GunStatus.Occupied, IsBaseline: false, Gun.Length: > 0 };
}
