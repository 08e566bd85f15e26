using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Keeps the newest code of each source of faults. A cleared fault keeps its entry, so that an older message cannot raise it again.
/// </summary>
internal static class FaultTable
{
    private const int EntriesMax = 200;

    /// <summary>Applies a message to the entries. Returns true if a code has changed.</summary>
    public static bool Set(IList<FaultState> entries, FaultState update)
    {
        var related = entries.Where(known => Covers(known, update) || Covers(update, known)).ToList();
        var own = related.Find(known => Covers(known, update) && Covers(update, known));
        var isReplaced = related.Exists(known => known.TimeMs > update.TimeMs && Replaces(known, update));
        if (isReplaced || own?.TimeMs > update.TimeMs) return false;

        var isChanged = false;
        foreach (var known in related.Where(known => !ReferenceEquals(known, own) && known.TimeMs <= update.TimeMs))
        {
            // An entry without an instance may be the fault of any instance, so each of them can end it.
            if (update.Code.Length > 0 && known.HasInstance) continue;
            isChanged |= known.Code.Length > 0;
            known.Code = "";
        }

        if (own is null)
        {
            if (entries.Count >= EntriesMax && !TryEvict(entries)) return isChanged;
            entries.Add(update);
            return isChanged || update.Code.Length > 0;
        }

        own.TimeMs = update.TimeMs;
        own.RecordMs = update.RecordMs;
        own.ShiftMs = update.ShiftMs;
        if (AreSame(own.Code, update.Code)) return isChanged;
        own.Code = update.Code;
        return true;
    }

    private static bool Covers(FaultState general, FaultState specific)
    {
        if (general.Gun != specific.Gun || !AreSame(general.Component, specific.Component)) return false;
        var isSameInstance = specific.HasInstance && AreSame(general.Instance, specific.Instance);
        if (general.HasInstance && !isSameInstance) return false;
        return general.MonitorId.Length == 0 || general.MonitorId == specific.MonitorId;
    }

    private static bool Replaces(FaultState newer, FaultState older) =>
        older.Code.Length > 0 && (newer.Code.Length == 0 || !newer.HasInstance);

    // A cleared entry goes first, and then an active entry whose code the view still shows without it.
    private static bool TryEvict(IList<FaultState> entries)
    {
        var evicted = entries.Where(known => known.Code.Length == 0).MinBy(known => known.TimeMs)
            ?? entries.GroupBy(known => (known.Gun, known.Code)).Where(same => same.Count() > 1).SelectMany(same => same)
                .MinBy(known => known.TimeMs);
        return evicted is not null && entries.Remove(evicted);
    }

    private static bool AreSame(string left, string right) => left.Equals(right, StringComparison.OrdinalIgnoreCase);
}
