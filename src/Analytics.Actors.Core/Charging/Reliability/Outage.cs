using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// A maximal span of down states of one gun. A silent source shows nothing about the gun, so it neither begins nor ends an outage, and its
/// time is no downtime.
/// </summary>
/// <remarks>The module <c>reliability</c> and gun_states.py repeat this rule. tests/inputs/outages.json keeps them in agreement.</remarks>
internal sealed class Outage
{
    /// <summary>The number of error codes that an outage, or one of its intervals, keeps.</summary>
    public const int ErrorCodesMax = 20;

    private readonly List<(long StartMs, long EndMs, Availability State)> parts = [];
    private readonly List<string> errorCodes = [];

    private Outage()
    {
    }

    /// <summary>The down intervals in time order. There is at least one.</summary>
    public IReadOnlyList<(long StartMs, long EndMs, Availability State)> Parts => parts;

    public IReadOnlyList<string> ErrorCodes => errorCodes;

    public long StartMs => parts[0].StartMs;

    /// <summary>Null until the gun is known to be no longer down.</summary>
    public long? EndMs { get; private set; }

    public long DownMs => parts.Sum(part => part.EndMs - part.StartMs);

    /// <summary>The names of the down states, in the order of their first occurrence.</summary>
    public IEnumerable<string> Causes => parts.Select(part => ReliabilityJson.NameOf(part.State)).Distinct();

    public static bool IsSourceSilent(Availability state, bool isOnline) => state == Availability.Unknown && !isOnline;

    public static bool IsEndedBy(Availability state, bool isOnline) => !state.IsDown() && !IsSourceSilent(state, isOnline);

    /// <summary>Returns the outages of a timeline whose last interval lasts until a time.</summary>
    public static List<Outage> Of(IReadOnlyList<GunInterval> timeline, long untilMs)
    {
        List<Outage> outages = [];
        foreach (var (index, interval) in timeline.Index())
        {
            var endMs = index + 1 < timeline.Count ? timeline[index + 1].StartMs : Math.Max(interval.StartMs, untilMs);
            Append(outages, interval, interval.StartMs, endMs);
        }

        return outages;
    }

    /// <summary>Returns the start of the outage that has not ended, or null. It reads only the end of the timeline.</summary>
    public static long? OpenSince(IReadOnlyList<GunInterval> timeline)
    {
        long? sinceMs = null;
        for (var index = timeline.Count - 1; index >= 0 && !IsEndedBy(timeline[index].State, timeline[index].IsOnline); index--)
            if (timeline[index].State.IsDown()) sinceMs = timeline[index].StartMs;
        return sinceMs;
    }

    /// <summary>Updates the outages of a gun with its next interval, which counts between the given times.</summary>
    public static void Append(List<Outage> outages, GunInterval interval, long startMs, long endMs)
    {
        var open = outages is [.., { EndMs: null } last] ? last : null;
        if (open is not null && IsEndedBy(interval.State, interval.IsOnline)) open.EndMs = startMs;
        if (!interval.State.IsDown()) return;
        if (open is null)
        {
            open = new Outage();
            outages.Add(open);
        }

        open.parts.Add((startMs, endMs, interval.State));
        foreach (var code in interval.ErrorCodes)
            if (open.errorCodes.Count < ErrorCodesMax && !open.errorCodes.Contains(code)) open.errorCodes.Add(code);
    }
}

/// <summary>Decides which doubts a report and a station's page attach to an uptime.</summary>
internal static class UptimeDoubts
{
    /// <summary>A warning is raised at most once a day, so it also stands for the day after it.</summary>
    public static bool Concerns(long warnedMs, long fromMs) => warnedMs + Milliseconds.DayMs > fromMs;

    /// <summary>Returns the warnings for a period that lasts until the present, sorted by kind.</summary>
    public static IEnumerable<UptimeWarning> WarningsSince(this UptimeBasis? basis, long fromMs) =>
        basis?.Warnings.Where(warning => Concerns(warning.TimeMs, fromMs))
            .OrderBy(warning => warning.Kind, StringComparer.Ordinal).ToList() ?? [];
}
