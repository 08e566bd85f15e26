using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The figures of a report. All output formats are written from this model. Times are Unix milliseconds.</summary>
/// <param name="Guns">Sorted by station and gun.</param>
/// <param name="Hours">The totals of the fleet by the start of each hour, in time order. Hours without data are absent.</param>
/// <param name="Errors">The most frequent code comes first.</param>
internal sealed record FleetReport(
    long FromMs, long ToMs, LocalClock Zone, IReadOnlyList<GunReport> Guns, IReadOnlyList<(long StartMs, Totals Totals)> Hours,
    IReadOnlyList<ErrorCount> Errors, IReadOnlyList<string> Warnings)
{
    /// <summary>How the input was read, in sentences.</summary>
    public IReadOnlyList<string> Assumptions { get; init; } = [];

    /// <summary>False for a table of sessions, which shows neither states nor attempts.</summary>
    public bool HasStatuses => Guns.Any(gun => gun.HasStatuses);

    public Totals Fleet { get; } = Totals.Of(Guns.Select(gun => gun.Totals));

    /// <summary>
    /// The chargers with the lowest uptime come first, then those with the most failed attempts. Without statuses, the energy decides.
    /// </summary>
    public IReadOnlyList<ChargerReport> Chargers { get; } =
    [
        .. Guns.GroupBy(
            gun => gun.Station, (station, guns) => new ChargerReport(station, [.. guns], Totals.Of(guns.Select(gun => gun.Totals))))
            .OrderBy(charger => charger.Totals.Uptime ?? 1).ThenByDescending(charger => charger.Totals.FailedAttempts)
            .ThenByDescending(charger => charger.Guns[0].HasStatuses ? 0 : charger.Totals.EnergyKwh),
    ];

    /// <summary>All outages, sorted by start.</summary>
    public IEnumerable<(GunReport Gun, Outage Outage)> Outages =>
        Guns.SelectMany(gun => gun.Outages.Select(outage => (gun, outage))).OrderBy(entry => entry.outage.StartMs);

    /// <summary>Returns the kinds of the warnings that affect a charger's uptime in the reported time.</summary>
    public IEnumerable<string> WarningsOf(ChargerReport charger) => charger.Basis.WarningsSince(FromMs).Select(warning => warning.Kind);
}

internal sealed record ChargerReport(string Station, IReadOnlyList<GunReport> Guns, Totals Totals)
{
    /// <summary>The offline limit at the end of the report, and the warnings. Null if no gun has states.</summary>
    public UptimeBasis? Basis => Guns.Select(gun => gun.Timeline?.Basis).FirstOrDefault(basis => basis is not null);
}

/// <param name="Gun">Null if the input does not name guns.</param>
/// <param name="Timeline">Null if the gun has no states.</param>
internal sealed record GunReport(string Station, string? Gun, Totals Totals, GunHistory? Timeline)
{
    /// <summary>False if the input has no statuses. The durations, the uptime and the attempts are then written as null.</summary>
    public bool HasStatuses { get; init; } = true;

    public IEnumerable<Outage> Outages => Timeline?.Outages ?? [];
}

/// <param name="Count">How often a charger began to report the code.</param>
internal sealed record ErrorCount(string Code, long Count, int Chargers, int Outages, long FailedAttempts);

/// <summary>The sums for a gun, a charger, a period or the fleet.</summary>
internal sealed class Totals
{
    /// <summary>The states in the order in which all outputs list them.</summary>
    public static readonly Availability[] States =
        [Availability.Available, Availability.Occupied, Availability.Faulted, Availability.Unavailable, Availability.Offline, Availability.Unknown];

    public static readonly AttemptFailure[] Failures =
        [.. Enum.GetValues<AttemptFailure>().Where(failure => failure != AttemptFailure.None)];

    private readonly long[] stateMs = new long[States.Length];
    private readonly long[] outcomes = new long[Failures.Length + 1];

    public double EnergyKwh { get; set; }
    public long Sessions { get; set; }

    public long Attempts => outcomes.Sum();
    public long FailedAttempts => Attempts - outcomes[(int)AttemptFailure.None];
    public long ObservedMs => stateMs.Sum();
    public long DownMs => States.Where(state => state.IsDown()).Sum(MsOf);

    /// <summary>Null if no state is known.</summary>
    public double? Uptime => ShareOfKnown(MsOf(Availability.Available) + MsOf(Availability.Occupied));

    public bool IsMostlyUnknown => UptimeDoubts.IsMostlyUnknown(ObservedMs - MsOf(Availability.Unknown), MsOf(Availability.Unknown));

    /// <summary>The share of the time with a known state in which the guns were occupied. Null if no state is known.</summary>
    public double? Utilization => ShareOfKnown(MsOf(Availability.Occupied));

    public static Totals Of(IEnumerable<Totals> parts)
    {
        var sum = new Totals();
        foreach (var part in parts)
        {
            sum.EnergyKwh += part.EnergyKwh;
            sum.Sessions += part.Sessions;
            foreach (var (index, ms) in part.stateMs.Index()) sum.stateMs[index] += ms;
            foreach (var (index, count) in part.outcomes.Index()) sum.outcomes[index] += count;
        }

        return sum;
    }

    public long MsOf(Availability state) => stateMs[(int)state];

    public long CountOf(AttemptFailure failure) => outcomes[(int)failure];

    public void Add(Availability state, long ms) => stateMs[(int)state] += ms;

    public void Add(AttemptFailure outcome, int count) => outcomes[(int)outcome] += count;

    private double? ShareOfKnown(long ms) => ObservedMs - MsOf(Availability.Unknown) is > 0 and var knownMs ? (double)ms / knownMs : null;
}
