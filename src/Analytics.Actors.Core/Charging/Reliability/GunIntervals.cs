using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>Derives and edits the timeline of a gun: a list of intervals, each of which lasts until the next one starts.</summary>
/// <remarks>Invariant: the starts increase, and neighbors differ. A gun is therefore in exactly one state at every moment.</remarks>
internal static class GunIntervals
{
    /// <summary>An error can be reported this long before or after the status that it explains.</summary>
    public const long ErrorSkewMs = MinuteMs;

    public const int ErrorCodesMax = 20;

    public static bool IsDown(this Availability state) => state is Availability.Faulted or Availability.Unavailable or Availability.Offline;

    public static bool HasStateOf(this GunInterval interval, GunInterval other) =>
        interval.State == other.State && interval.IsOnline == other.IsOnline;

    /// <summary>Returns the timeline from the charger's first message, or from its oldest retained events.</summary>
    public static List<GunInterval> Of(ReliabilityState charger, string gun)
    {
        var fromMs = Math.Max(charger.FirstMs, charger.FloorMs);
        List<GunInterval> timeline = [new() { StartMs = fromMs, IsOnline = true }];
        var own = GunStatus.Unknown;
        var whole = GunStatus.Unknown;
        foreach (var happened in charger.Events)
        {
            if (happened.Kind != ChargerEventKind.Status || !Concerns(happened, gun)) continue;
            if (happened.Gun.Length == 0) whole = happened.Status;
            else own = happened.Status;
            var state = StateOf(own, whole);
            if (state == timeline[^1].State) continue;
            Set(timeline,
                new GunInterval { StartMs = Math.Max(fromMs, happened.TimeMs), State = state, IsOnline = state == Availability.Unknown });
        }

        foreach (var (index, interval) in timeline.Index())
        {
            if (interval.State is not (Availability.Faulted or Availability.Unavailable)) continue;
            var endMs = index + 1 < timeline.Count ? timeline[index + 1].StartMs : long.MaxValue;
            interval.ErrorCodes.AddRange(ErrorCodesOf(charger.Events, gun, interval.StartMs - ErrorSkewMs, endMs - 1));
        }

        foreach (var silence in charger.Silences)
        {
            if (silence.IsOffline) Cover(silence.FromMs, silence.UntilMs == 0 ? long.MaxValue : silence.UntilMs, Availability.Offline);
            foreach (var gap in silence.Unknown) Cover(gap.FromMs, gap.UntilMs, Availability.Unknown);
        }

        return timeline;

        void Cover(long startMs, long endMs, Availability cause)
        {
            Overlay(timeline, startMs, endMs, cause);
            foreach (var delivery in charger.Events.Where(happened => happened.Kind == ChargerEventKind.Delivery && happened.Gun == gun))
                Overlay(timeline, Math.Max(startMs, delivery.TimeMs), Math.Min(endMs, delivery.UntilMs), Availability.Occupied);
        }
    }

    /// <summary>True for an event of the gun or of its charger.</summary>
    public static bool Concerns(ChargerEvent happened, string gun) => happened.Gun.Length == 0 || happened.Gun == gun;

    public static IEnumerable<string> ErrorCodesOf(IEnumerable<ChargerEvent> events, string gun, long fromMs, long untilMs) => events
        .Where(happened =>
            happened.Kind == ChargerEventKind.Error && Concerns(happened, gun) && happened.TimeMs >= fromMs && happened.TimeMs <= untilMs)
        .Select(happened => happened.Code).Distinct().Take(ErrorCodesMax);

    /// <summary>Replaces the timeline from the start of an interval onward.</summary>
    public static void Set(IList<GunInterval> timeline, GunInterval interval)
    {
        while (timeline is [.., var last] && last.StartMs >= interval.StartMs) timeline.RemoveAt(timeline.Count - 1);
        if (timeline is not [.., var previous] || !previous.HasStateOf(interval)) timeline.Add(interval);
        else if (interval.ErrorCodes.Count > 0)
            previous.ErrorCodes.AddRange(
                [.. interval.ErrorCodes.Except(previous.ErrorCodes).Take(ErrorCodesMax - previous.ErrorCodes.Count)]);
    }

    /// <summary>Returns the index from which the new timeline must be sent to a receiver of the old one, or -1 if they are equal.</summary>
    public static int FirstChange(List<GunInterval> before, List<GunInterval> after)
    {
        var index = 0;
        while (index < before.Count && index < after.Count && before[index].Equals(after[index])) index++;
        if (index == before.Count) return index == after.Count ? -1 : index;
        return index == after.Count || before[index].StartMs < after[index].StartMs ? Math.Max(0, index - 1) : index;
    }

    private static void Overlay(List<GunInterval> timeline, long startMs, long endMs, Availability state)
    {
        startMs = Math.Max(startMs, timeline[0].StartMs);
        if (startMs >= endMs) return;
        var later = timeline[timeline.FindLastIndex(interval => interval.StartMs <= endMs)..];
        Set(timeline, new GunInterval { StartMs = startMs, State = state });
        if (endMs == long.MaxValue) return;
        later[0] = new GunInterval(later[0]) { StartMs = endMs };
        foreach (var interval in later) Set(timeline, interval);
    }

    private static Availability StateOf(GunStatus gun, GunStatus charger) => (gun, charger) switch
    {
        (GunStatus.Faulted, _) or (_, GunStatus.Faulted) => Availability.Faulted,
        (GunStatus.Unavailable, _) or (_, GunStatus.Unavailable) => Availability.Unavailable,
        (GunStatus.Available, _) => Availability.Available,
        (GunStatus.Unknown, _) => Availability.Unknown,
        _ => Availability.Occupied,
    };
}
