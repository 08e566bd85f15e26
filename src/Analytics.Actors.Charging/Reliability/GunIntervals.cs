using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>The part of a timeline that a change can affect.</summary>
/// <param name="FloorMs">No interval starts earlier.</param>
/// <param name="FromMs">The part begins with the interval that lasts until this time or longer.</param>
internal readonly record struct TimelinePart(long FloorMs, long FromMs, long UntilMs = long.MaxValue);

/// <summary>Derives and edits the timeline of a gun: a list of intervals, each of which lasts until the next one starts.</summary>
/// <remarks>Invariant: the starts increase, and neighbors differ. A gun is therefore in exactly one state at every moment.</remarks>
internal static class GunIntervals
{
    /// <summary>An error can be reported this long before or after the status that it explains.</summary>
    public const long ErrorSkewMs = MinuteMs;

    public static bool HasStateOf(this GunInterval interval, GunInterval other) =>
        interval.State == other.State && interval.IsOnline == other.IsOnline;

    /// <summary>Derives a part of the timeline in one pass over the retained events and silences.</summary>
    public static List<GunInterval> Of(ReliabilityState charger, string gun, TimelinePart part)
    {
        List<GunInterval> timeline = [];
        var evidence = new GunEvidence(gun);
        var floorMs = Math.Max(charger.FirstMs, part.FloorMs);
        (long StartMs, Availability State, bool IsOnline, long ErrorsFromMs) current = (long.MinValue, Availability.Unknown, true, 0);
        // A fault keeps its error codes across a silence.
        (Availability State, long SinceMs) reported = (Availability.Unknown, 0);
        var nextEvent = 0;
        var nextSilence = 0;
        for (var timeMs = long.MinValue; timeMs < part.UntilMs;)
        {
            while (nextEvent < charger.Events.Count && charger.Events[nextEvent].TimeMs <= timeMs)
                evidence.Apply(charger.Events, nextEvent++);
            var (silence, nextMs) = Silences.StateAt(charger.Silences, ref nextSilence, timeMs);
            var state = evidence.StateAt(timeMs, silence);
            if (evidence.StateAt(timeMs, null) is var online && online != reported.State) reported = (online, timeMs);
            var isOnline = state == Availability.Unknown && silence is null;
            if (state != current.State || isOnline != current.IsOnline)
            {
                if (timeMs >= part.FromMs && timeMs > floorMs) End(timeMs);
                current = (timeMs, state, isOnline, reported.SinceMs - ErrorSkewMs);
            }

            timeMs = Math.Min(nextMs, evidence.NextChangeAfter(timeMs));
            if (nextEvent < charger.Events.Count) timeMs = Math.Min(timeMs, charger.Events[nextEvent].TimeMs);
        }

        End(part.UntilMs);
        return timeline;

        void End(long endMs)
        {
            var interval =
                new GunInterval { StartMs = Math.Max(floorMs, current.StartMs), State = current.State, IsOnline = current.IsOnline };
            if (current.State is Availability.Faulted or Availability.Unavailable)
                interval.ErrorCodes.AddRange(ErrorCodesOf(charger.Events, gun, current.ErrorsFromMs, endMs - 1));
            timeline.Add(interval);
        }
    }

    /// <summary>True for an event of the gun or of its charger.</summary>
    public static bool Concerns(ChargerEvent happened, string gun) => happened.Gun.Length == 0 || happened.Gun == gun;

    public static List<string> ErrorCodesOf(IList<ChargerEvent> events, string gun, long fromMs, long untilMs)
    {
        List<string> codes = [];
        for (var index = ChargerEvents.IndexFrom(events, fromMs); index < events.Count && events[index].TimeMs <= untilMs; index++)
        {
            var error = events[index];
            if (error.Kind != ChargerEventKind.Error || !Concerns(error, gun)) continue;
            if (codes.Count < Outage.ErrorCodesMax && !codes.Contains(error.Code)) codes.Add(error.Code);
        }

        return codes;
    }

    /// <summary>Replaces the timeline from the start of an interval onward.</summary>
    public static void Set(IList<GunInterval> timeline, GunInterval interval)
    {
        while (timeline is [.., var last] && last.StartMs >= interval.StartMs) timeline.RemoveAt(timeline.Count - 1);
        if (timeline is not [.., var previous] || !previous.HasStateOf(interval)) timeline.Add(interval);
        else if (interval.ErrorCodes.Count > 0)
            previous.ErrorCodes.AddRange(
                [.. interval.ErrorCodes.Except(previous.ErrorCodes).Take(Outage.ErrorCodesMax - previous.ErrorCodes.Count)]);
    }

    /// <summary>Replaces the timeline from the start of the first interval until a time. Null stands for the end of the timeline.</summary>
    public static void Replace(IList<GunInterval> timeline, IEnumerable<GunInterval> intervals, long? untilMs)
    {
        List<GunInterval> later = [];
        if (untilMs is { } endMs && timeline.Count > 0)
        {
            later.AddRange(timeline.Skip(timeline.Count(interval => interval.StartMs <= endMs) - 1));
            later[0] = new GunInterval(later[0]) { StartMs = Math.Max(later[0].StartMs, endMs) };
        }

        foreach (var interval in intervals.Concat(later)) Set(timeline, interval);
    }

    /// <summary>Returns the index from which the new timeline must be sent to a receiver of the old one, or -1 if they are equal.</summary>
    public static int FirstChange(List<GunInterval> before, List<GunInterval> after)
    {
        var index = 0;
        while (index < before.Count && index < after.Count && before[index].Equals(after[index])) index++;
        if (index == before.Count) return index == after.Count ? -1 : index;
        return index == after.Count || before[index].StartMs < after[index].StartMs ? Math.Max(0, index - 1) : index;
    }
}
