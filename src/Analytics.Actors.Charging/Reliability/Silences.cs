using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>Decides whether a silent charger was offline.</summary>
/// <remarks>Invariant: a charger is offline only if its silence exceeds the limit while its source is not silent.</remarks>
internal static class Silences
{
    private const long RecheckMs = 10_000;

    public static long EndOf(ChargerSilence silence) => silence.UntilMs == 0 ? long.MaxValue : silence.UntilMs;

    /// <summary>Returns the state that the silences give at a time, or null, and until when that holds.</summary>
    /// <param name="index">The first silence that may last until the time. The times of consecutive calls must increase.</param>
    public static (Availability? State, long UntilMs) StateAt(IList<ChargerSilence> silences, ref int index, long timeMs)
    {
        while (index < silences.Count && EndOf(silences[index]) <= timeMs) index++;
        if (index == silences.Count) return (null, long.MaxValue);
        var silence = silences[index];
        if (timeMs < silence.FromMs) return (null, silence.FromMs);
        Availability? state = silence.IsOffline ? Availability.Offline : null;
        for (var gap = 0; gap < silence.Unknown.Count; gap++)
        {
            var unknown = silence.Unknown[gap];
            if (timeMs < unknown.UntilMs)
                return timeMs < unknown.FromMs ? (state, unknown.FromMs) : (Availability.Unknown, unknown.UntilMs);
        }

        return (state, EndOf(silence));
    }

    /// <summary>Returns the silence with the judgment that is possible so far.</summary>
    /// <param name="clockMs">The time up to which the shard has read all partitions. An open silence is judged until this time.</param>
    public static ChargerSilence Judge(ChargerSilence silence, SourceActivity source, long clockMs)
    {
        var isOpen = silence.UntilMs == 0;
        var limitMs = silence.LimitMs;
        var isUnreported = isOpen && !silence.IsOffline;
        if (isUnreported && source.MayBeSilent(clockMs, clockMs + limitMs))
            return new ChargerSilence(silence) { DueMs = clockMs + RecheckMs };

        var untilMs = isOpen ? clockMs : silence.UntilMs;
        var judged = new ChargerSilence { FromMs = silence.FromMs, UntilMs = silence.UntilMs, LimitMs = limitMs };
        var activeFromMs = silence.FromMs;
        var isFinal = true;
        foreach (var gap in source.GapsIn(silence.FromMs, untilMs, clockMs).Where(gap => gap.IsSilence || !gap.IsFinal))
        {
            judged.IsOffline |= gap.FromMs - activeFromMs > limitMs;
            activeFromMs = Math.Max(activeFromMs, gap.UntilMs);
            isFinal &= gap.IsFinal;
            var lasts = isOpen && gap.UntilMs == untilMs;
            // Until the charger has been offline, the source can explain all of its silence.
            var fromMs = judged.IsOffline ? gap.FromMs : silence.FromMs;
            if (gap.IsSilence) judged.Unknown.Add(new SourceGap { FromMs = fromMs, UntilMs = lasts ? long.MaxValue : gap.UntilMs });
        }

        // An outage that a timer has reported stands until the judgment is final.
        judged.IsOffline |= silence.IsOffline && !isFinal;
        judged.IsOffline |= untilMs - activeFromMs > limitMs;
        // The state during a silence never depends on statuses, so a silence can be judged after its events have been dropped.
        var mayBeDueToSource = !isFinal || judged.Unknown.Count > 0;
        if (!judged.IsOffline && mayBeDueToSource)
        {
            judged.Unknown.Clear();
            judged.Unknown.Add(new SourceGap { FromMs = silence.FromMs, UntilMs = EndOf(silence) });
        }

        // An open silence is judged again and again, because its source may fall silent or resume.
        if (isOpen) judged.DueMs = judged.IsOffline || activeFromMs == untilMs
            ? clockMs + Math.Max(limitMs, MinuteMs) : activeFromMs + limitMs + 1;
        else if (!isFinal) judged.DueMs = untilMs;
        return judged;
    }
}
