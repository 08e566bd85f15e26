using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The sums for a gun, a charger, a site, a period or the fleet.</summary>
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

    /// <summary>The time from start to end of the <see cref="TimedSessions"/>. Only a table of sessions sets it.</summary>
    public long SessionMs { get; set; }

    /// <summary>The number of sessions with a plausible end.</summary>
    public long TimedSessions { get; set; }

    public double Revenue { get; set; }

    public long MeanSessionMs => SessionMs / Math.Max(1, TimedSessions);

    /// <summary>Null without attempts.</summary>
    public double? FailedShare => Attempts == 0 ? null : (double)FailedAttempts / Attempts;

    public long Attempts => outcomes.Sum();
    public long FailedAttempts => Attempts - outcomes[(int)AttemptFailure.None];
    public long ObservedMs => stateMs.Sum();
    public long DownMs => States.Where(state => state.IsDown()).Sum(MsOf);

    /// <summary>Null if no state is known.</summary>
    public double? Uptime => Plain.Uptime;

    /// <summary>The time under the <see cref="UptimePolicy"/>. Only the first gun of a port has it, so that sums are right.</summary>
    public UptimeDurations Adjusted { get; set; }

    /// <summary>For a gun, the adjusted time of its port. Otherwise null.</summary>
    public UptimeDurations? PortTime { get; set; }

    /// <summary>Decides the target. Null if no time counts.</summary>
    public double? AdjustedUptime => (PortTime ?? Adjusted).Uptime;

    public bool IsMostlyUnknown => Plain.IsMostlyUnknown;

    /// <summary>The share of the time with a known state in which the guns were occupied. Null if no state is known.</summary>
    public double? Utilization => ShareOfKnown(MsOf(Availability.Occupied));

    private UptimeDurations Plain =>
        States.Aggregate(default(UptimeDurations), (sum, state) => sum.Plus(UptimeRule.Nevi.DurationsOf(state, MsOf(state))));

    public static Totals Of(IEnumerable<Totals> parts)
    {
        var sum = new Totals();
        foreach (var part in parts)
        {
            sum.EnergyKwh += part.EnergyKwh;
            sum.Sessions += part.Sessions;
            sum.SessionMs += part.SessionMs;
            sum.TimedSessions += part.TimedSessions;
            sum.Revenue += part.Revenue;
            sum.Adjusted = sum.Adjusted.Plus(part.Adjusted);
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
