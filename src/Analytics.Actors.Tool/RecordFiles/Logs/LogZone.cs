using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The time zone of a log, with the reason for it as the end of a sentence.</summary>
/// <param name="IsFromLog">False if the zone is only an option or a default.</param>
internal sealed record ChosenZone(LocalClock Zone, string Reason, bool IsFromLog)
{
    public bool IsFromBackend { get; init; }

    /// <summary>True if many of the backend's results contradict the zone.</summary>
    public bool IsDoubtful { get; init; }
}

/// <summary>
/// Finds the time zone of log times that have no offset, by comparing them with the times inside the frames. The views compare the record
/// timestamp with the charger's clock, so a wrong zone would make them shift the times of a correct charger.
/// </summary>
internal sealed partial class LogZone
{
    /// <summary>2001-01-01. A charger whose clock was reset reports an earlier time.</summary>
    public const long PlausibleFromMs = 978_307_200_000;

    private const long QuarterMs = 15 * MinuteMs, OffsetMaxMs = 14 * HourMs;
    private const int SamplesMax = 100_000;

    // One zone for each common set of rules for daylight saving time.
    private static readonly string[] SeasonalZones =
    [
        "Europe/London", "Europe/Berlin", "Europe/Helsinki", "America/St_Johns", "America/Halifax", "America/New_York", "America/Chicago",
        "America/Denver",
        "America/Los_Angeles", "America/Anchorage", "America/Santiago", "Africa/Cairo", "Asia/Jerusalem", "Australia/Adelaide",
        "Australia/Sydney",
        "Pacific/Auckland",
    ];

    // The number of frames by the quarter of an hour in UTC, and by the lead of the log time. The backend and its log share one clock.
    private readonly Dictionary<(long UtcMs, long LeadMs), long> ofBackend = [];
    private readonly Dictionary<(long UtcMs, long LeadMs), long> ofChargers = [];

    /// <summary>The number of distinct observations.</summary>
    public int Count => ofBackend.Count + ofChargers.Count;

    /// <summary>Returns the newest time that a frame reports in UTC, or null if it has none.</summary>
    public static (long UtcMs, bool IsOfBackend)? TimeIn(string frame)
    {
        (long UtcMs, bool IsOfBackend)? newest = null;
        foreach (var match in TimeField().EnumerateMatches(frame))
        {
            var field = frame.AsSpan(match.Index, match.Length);
            // A charger's time without an offset may be local. A backend's is usually in UTC, but is no better evidence than a charger's
            // clock.
            var isCurrent = field.StartsWith("currentTime", StringComparison.Ordinal);
            if (!TimeColumn.Parse(field[(field.LastIndexOf('"') + 1)..], null, out var time) || !(time.IsUtc || isCurrent)) continue;
            if (newest is null || time.Ms > newest.Value.UtcMs) newest = (time.Ms, isCurrent && time.IsUtc);
        }

        return newest;
    }

    /// <param name="localMs">The time of the frame's line, read as if it were in UTC.</param>
    public void Observe(long localMs, string frame)
    {
        if (TimeIn(frame) is not var (utcMs, isOfBackend) || Math.Abs(localMs - utcMs) > OffsetMaxMs) return;
        var samples = isOfBackend ? ofBackend : ofChargers;
        var key = (LocalClock.Floor(utcMs, QuarterMs), Round(localMs - utcMs, QuarterMs));
        if (samples.Count < SamplesMax || samples.ContainsKey(key)) CollectionsMarshal.GetValueRefOrAddDefault(samples, key, out _)++;
    }

    /// <param name="given">The zone of <c>--time-zone</c>. It overrides the chargers' clocks, but not the backend's clock.</param>
    /// <param name="usual">The zone of the pipeline.</param>
    public ChosenZone Choose(LocalClock? given, LocalClock usual)
    {
        var results = ofBackend.Values.Sum();
        var preferred = given ?? usual;
        if (results > 0 && Candidates(preferred, ofBackend, QuarterMs).MaxBy(zone => (BackendVotes(zone), ChargerVotes(zone))) is { } best
            && BackendVotes(best) * 2 > results)
        {
            // The chargers must not overrule the option.
            if (given is not null && BackendVotes(given) == BackendVotes(best)) best = given;
            var contrary = results - BackendVotes(best);
            return new ChosenZone(best, "as the currentTime in the backend's results shows."
                + (given is not null && given != best ? " --time-zone differs, and does not apply to them." : "")
                + (contrary == 0 ? "" : FormattableString.Invariant(
                    $" {contrary:N0} of {results:N0} results contradict this zone. If the file joins logs of several zones, split it.")), true)
            {
                IsFromBackend = true, IsDoubtful = contrary * 10 > results,
            };
        }

        if (given is not null) return new ChosenZone(given, "as --time-zone specifies.", false);
        const string Advice = "If that is wrong, pass --time-zone.";
        return ofChargers.Count > 0 && Candidates(usual, ofChargers, 2 * QuarterMs).MaxBy(ChargerVotes) is { } likely
            ? new ChosenZone(likely, $"which fits the times in the frames best. {Advice}", true)
            : new ChosenZone(usual, $"the time zone of the pipeline, because the frames do not show the zone. {Advice}", false);
    }

    /// <summary>
    /// Converts a log time to UTC. When the clock is set back, the frame's own time or the previous line decides between the two hours.
    /// </summary>
    public static long ToUtcMs(LocalClock zone, long localMs, string frame, long? previousMs)
    {
        var (firstMs, secondMs) = zone.ToUtcCandidates(localMs);
        if (firstMs == secondMs) return firstMs;
        if (TimeIn(frame) is var (ownMs, _))
        {
            if (Math.Abs(ownMs - firstMs) < QuarterMs) return firstMs;
            if (Math.Abs(ownMs - secondMs) < QuarterMs) return secondMs;
        }

        return firstMs < previousMs - MinuteMs ? secondMs : firstMs;
    }

    // In order of preference among zones that fit equally well.
    private static IEnumerable<LocalClock> Candidates(
        LocalClock preferred, Dictionary<(long UtcMs, long LeadMs), long> samples, long stepMs)
    {
        yield return preferred;
        yield return LocalClock.Utc;
        var leads = samples.GroupBy(sample => Round(sample.Key.LeadMs, stepMs), sample => sample.Value);
        yield return LocalClock.Of(TimeSpan.FromMilliseconds(leads.MaxBy(counts => counts.Sum())!.Key));
        foreach (var name in SeasonalZones)
            if (LocalClock.TryParse(name, out var zone)) yield return zone;
    }

    private long BackendVotes(LocalClock zone) => Votes(ofBackend, zone, 0);

    // The clock of a charger drifts by minutes.
    private long ChargerVotes(LocalClock zone) => Votes(ofChargers, zone, QuarterMs);

    private static long Votes(Dictionary<(long UtcMs, long LeadMs), long> samples, LocalClock zone, long toleranceMs) =>
        samples.Where(sample => Math.Abs(sample.Key.LeadMs - zone.OffsetAt(sample.Key.UtcMs)) <= toleranceMs).Sum(sample => sample.Value);

    private static long Round(long value, long unit) => LocalClock.Floor(value + unit / 2, unit);

    [GeneratedRegex("""(?:currentTime|timestamp|generatedAt)\\?"\s{0,8}:\s{0,8}\\?"[^"\\]{19,40}""")]
    private static partial Regex TimeField();
}
