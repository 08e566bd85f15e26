using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// The attempts that the retained events of a charger show. They are a function of these events, so repeats and restarts do not change
/// them.
/// </summary>
internal sealed class ChargerAttempts
{
    /// <summary>The gun of what belongs to no known connector. OCPP uses this number for the charger itself.</summary>
    public const string WholeCharger = "0";

    /// <summary>An id and a plug-in belong together if they are at most this far apart.</summary>
    public const long IdTimeoutMs = 5 * MinuteMs;

    private readonly ChargerEvent[] events, transactions;
    private readonly Dictionary<ChargerEvent, string?> assigned = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<ChargerEvent?> rejected;

    public ChargerAttempts(ReliabilityState charger, IReadOnlyList<string> guns)
    {
        events = [.. charger.Events];
        transactions = Array.FindAll(events, known => known.Kind == ChargerEventKind.Transaction);
        rejected = new(
            events.Where(result => result.Kind == ChargerEventKind.Rejection).Select(CallOf), ReferenceEqualityComparer.Instance);
        for (var index = 0; index < events.Length; index++)
            if (events[index] is { Kind: ChargerEventKind.Id, Gun: "" } id) assigned[id] = GunOf(index, guns);
        foreach (var gun in assigned.ContainsValue(WholeCharger) ? guns.Union([WholeCharger]) : guns)
        {
            List<ChargerEvent> own = [.. events.Where(happened => BelongsTo(happened, gun))];
            new GunVisits(this, gun, own).Read(charger.IdsClockMs);
        }
    }

    /// <summary>The attempts whose outcome is known.</summary>
    public List<ChargeAttempt> Decided { get; } = [];

    public List<ChargeAttempt> Open { get; } = [];

    /// <summary>When the next attempt that has only an id times out, or 0.</summary>
    public long IdsDueMs { get; set; }

    /// <summary>True for an event of the gun or of its charger. An id belongs to at most one gun, even if its message names none.</summary>
    public bool BelongsTo(ChargerEvent happened, string gun) =>
        happened.Kind == ChargerEventKind.Id
            ? assigned.GetValueOrDefault(happened, happened.Gun) == gun : GunIntervals.Concerns(happened, gun);

    /// <summary>True if the backend has rejected the id in a call.</summary>
    public bool IsRejected(ChargerEvent call) => rejected.Contains(call);

    // Chargers reuse message ids, so a result belongs to the closest call.
    private ChargerEvent? CallOf(ChargerEvent result) => events
        .Where(call => call.Kind is ChargerEventKind.Id or ChargerEventKind.Transaction && call.Message == result.Message)
        .Where(call => Math.Abs(result.TimeMs - call.TimeMs) <= IdTimeoutMs)
        .MinBy(call => Math.Abs(result.TimeMs - call.TimeMs));

    // Authorize names no gun. Returns null if the id was presented to stop a transaction.
    private string? GunOf(int idIndex, IReadOnlyList<string> guns)
    {
        var id = events[idIndex];
        var closest = ClosestStart(idIndex, guns);
        var stopMs = long.MaxValue;
        foreach (var transaction in transactions)
            if (transaction.UntilMs > 0) stopMs = Math.Min(stopMs, Math.Abs(transaction.UntilMs - id.TimeMs));
        // The id has the record timestamp, and the stop has the time of a clock that may be some minutes off.
        if (stopMs <= IdTimeoutMs && !(Math.Abs(closest?.TimeMs - id.TimeMs ?? long.MaxValue) <= stopMs) && !IsRejected(id)) return null;
        if (closest is not null) return closest.Gun;

        var busyCount = TransactionsAt(id.TimeMs).Count();
        if (busyCount > 0 && (busyCount >= guns.Count || !IsRejected(id))) return null;
        return guns is [var only] ? only : WholeCharger;
    }

    // Returns the closest of the plug-ins that wait for an id, and of the plug-ins and transactions that follow soon. The events are sorted
    // by time.
    private ChargerEvent? ClosestStart(int idIndex, IReadOnlyList<string> guns)
    {
        var timeMs = events[idIndex].TimeMs;
        var last = idIndex;
        while (last + 1 < events.Length && events[last + 1].TimeMs == timeMs) last++;
        ChargerEvent? closest = null;
        foreach (var gun in guns)
        {
            var index = Array.FindLastIndex(events, last, known => known.Gun == gun && IsStatusOrTransaction(known));
            if (index < 0 || !IsPlugIn(events[index]) || events[index].TimeMs <= closest?.TimeMs) continue;
            if (!TransactionsAt(timeMs).Any(running => running.Gun == gun)) closest = events[index];
        }

        var first = Array.FindLastIndex(events, last, known => known.TimeMs < timeMs) + 1;
        foreach (var later in events.AsSpan(first))
        {
            if (later.TimeMs - timeMs > IdTimeoutMs || later.TimeMs - timeMs >= timeMs - closest?.TimeMs) break;
            if (later.Gun.Length > 0 && (IsPlugIn(later) || later.Kind == ChargerEventKind.Transaction)) return later;
        }

        return closest;
    }

    private IEnumerable<ChargerEvent> TransactionsAt(long timeMs) =>
        transactions.Where(known => known.TimeMs < timeMs && (known.UntilMs == 0 || known.UntilMs >= timeMs));

    private static bool IsStatusOrTransaction(ChargerEvent happened) =>
        happened.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction;

    private static bool IsPlugIn(ChargerEvent happened) =>
        happened is { Status: GunStatus.Preparing or GunStatus.Occupied, IsBaseline: false };
}
