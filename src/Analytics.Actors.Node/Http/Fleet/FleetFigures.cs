using Analytics.Actors.Charging.Uptime;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The sums over a period, for one gun or for many.</summary>
/// <param name="Adjusted">The time under the <see cref="UptimePolicy"/>. Only the first gun of a port has it, so that sums are right.</param>
/// <param name="Attempts">Null without the view <c>attempts</c>, like <paramref name="Failed"/>.</param>
internal readonly record struct FleetFigures(UptimeDurations Plain, UptimeDurations Adjusted, long? Attempts, long? Failed)
{
    /// <summary>Null if the state was never known.</summary>
    public double? Uptime => Plain.Uptime;

    public static FleetFigures OfAttempts(long attempts, long failed) => new(default, default, attempts, failed);

    public static FleetFigures Sum(IEnumerable<FleetFigures> parts) => parts.Aggregate(default(FleetFigures), (sum, part) =>
        new FleetFigures(sum.Plain.Plus(part.Plain), sum.Adjusted.Plus(part.Adjusted), Add(sum.Attempts, part.Attempts), Add(sum.Failed, part.Failed)));

    private static long? Add(long? sum, long? part) => part is null ? sum : (sum ?? 0) + part;
}
