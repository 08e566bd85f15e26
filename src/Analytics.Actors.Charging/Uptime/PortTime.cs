using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>A half-open span of Unix milliseconds.</summary>
internal readonly record struct UtcRange(long FromMs, long UntilMs)
{
    public static readonly UtcRange Always = new(long.MinValue, long.MaxValue);

    public bool Contains(long timeMs) => FromMs <= timeMs && timeMs < UntilMs;

    public bool Overlaps(UtcRange other) => FromMs < other.UntilMs && other.FromMs < UntilMs;
}

/// <summary>What decides, apart from the states, how the time of a port counts.</summary>
/// <param name="Excluded">For each connector, the times at which an exclusion alternately begins and ends.</param>
/// <param name="Opening">The times at which the port alternately opens and closes, or null if it is always open.</param>
internal sealed record PortTerms(UptimeRule Rule, UtcRange Observed, List<long>[] Excluded, List<long>? Opening);

/// <summary>The time of one port, divided by how it counts. This is the only place that turns timelines into durations.</summary>
/// <remarks>The loops skip tiered compilation, because the first request for a large fleet would otherwise run in unoptimized code.</remarks>
internal sealed class PortTime
{
    private readonly Func<PortTerms> terms;

    internal PortTime(IReadOnlyList<AvailabilityTimeline> guns, Func<PortTerms> terms)
    {
        Guns = guns;
        this.terms = terms;
    }

    /// <summary>The connectors of the port.</summary>
    public IReadOnlyList<AvailabilityTimeline> Guns { get; }

    // Each segment lasts until the next one starts. Most module calls need no figures, so the segments are built on demand.
    private List<(long StartMs, TimeKind Kind)> Segments => field ??= Divide(terms());

    /// <summary>Returns the durations between two Unix milliseconds. The last state lasts until the end.</summary>
    public UptimeDurations Between(long fromMs, long untilMs)
    {
        Span<UptimeDurations> sum = [default];
        AddTo([fromMs, untilMs], sum);
        return sum[0];
    }

    /// <summary>Adds the durations of consecutive periods to their sums.</summary>
    /// <param name="boundsMs">The start of each period, and the end of the last one.</param>
    /// <param name="untilMs">Later times do not count.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal void AddTo(ReadOnlySpan<long> boundsMs, Span<UptimeDurations> sums, long untilMs = long.MaxValue)
    {
        untilMs = Math.Min(untilMs, boundsMs[^1]);
        var segments = CollectionsMarshal.AsSpan(Segments);
        var period = 0;
        for (var index = 0; index < segments.Length; index++)
        {
            var (startMs, kind) = segments[index];
            var endMs = Math.Min(untilMs, index + 1 < segments.Length ? segments[index + 1].StartMs : long.MaxValue);
            for (var atMs = Math.Max(startMs, boundsMs[0]); atMs < endMs; atMs = boundsMs[period + 1])
            {
                while (boundsMs[period + 1] <= atMs) period++;
                sums[period] = sums[period].Plus(kind, Math.Min(endMs, boundsMs[period + 1]) - atMs);
            }
        }
    }

    // Advances the count of passed bounds, and returns true if the time is between a beginning and an end.
    private static bool IsWithin(List<long> bounds, ref int passed, long timeMs, ref long nextMs)
    {
        while (passed < bounds.Count && bounds[passed] <= timeMs) passed++;
        if (passed < bounds.Count) nextMs = Math.Min(nextMs, bounds[passed]);
        return passed % 2 == 1;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private List<(long, TimeKind)> Divide(PortTerms port)
    {
        List<(long StartMs, TimeKind Kind)> segments = new(Guns[0].Intervals.Count + 2);
        var cursors = new Cursor[Guns.Count];
        for (var gun = 0; gun < cursors.Length; gun++) cursors[gun] = new Cursor(Guns[gun].Intervals);
        var passedExclusions = new int[Guns.Count];
        var passedOpenings = 0;
        for (var timeMs = port.Observed.FromMs; timeMs < port.Observed.UntilMs;)
        {
            var nextMs = port.Observed.UntilMs;
            var kind = TimeKind.NotObserved;
            for (var gun = 0; gun < cursors.Length; gun++)
            {
                var own = port.Rule.KindOf(cursors[gun].StateAt(timeMs, ref nextMs));
                if (own == TimeKind.Down && IsWithin(port.Excluded[gun], ref passedExclusions[gun], timeMs, ref nextMs)) own = TimeKind.Excluded;
                if (own < kind) kind = own;
            }

            if (port.Opening is { } opening && !IsWithin(opening, ref passedOpenings, timeMs, ref nextMs)) kind = TimeKind.NotObserved;
            if (segments.Count == 0 || segments[^1].Kind != kind) segments.Add((timeMs, kind));
            timeMs = nextMs;
        }

        segments.Add((port.Observed.UntilMs, TimeKind.NotObserved));
        return segments;
    }

    /// <summary>Reads each interval of a connector once. Before its first interval, a connector is unknown.</summary>
    private struct Cursor(IReadOnlyList<TimelineInterval> intervals)
    {
        private readonly int count = intervals.Count;
        private int passed;
        private Availability state;
        private (long StartMs, Availability State) upcoming = (long.MinValue, Availability.Unknown);

        /// <param name="timeMs">Must not decrease between calls, and must be less than <see cref="long.MaxValue"/>.</param>
        /// <param name="nextMs">Is lowered to the start of the next interval.</param>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public Availability StateAt(long timeMs, ref long nextMs)
        {
            while (upcoming.StartMs <= timeMs)
            {
                state = upcoming.State;
                upcoming = passed < count && intervals[passed++] is var next ? (next.StartMs, next.Kind) : (long.MaxValue, state);
            }

            nextMs = Math.Min(nextMs, upcoming.StartMs);
            return state;
        }
    }
}
