using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>One fleet that <c>bench fleet</c> measures.</summary>
/// <param name="Name">The name for <c>--cases</c>.</param>
/// <param name="WarmHours">The hours of history that fill the windows before the measurement.</param>
internal sealed record FleetCase(string Name, int Chargers, int WarmHours = 0)
{
    public const int BacklogHours = 6;

    /// <summary>The size of the fleet to which the goals apply.</summary>
    public const int GoalChargers = 10_000;

    public static IReadOnlyList<FleetCase> All { get; } = [new("small", 1_000), new("large", GoalChargers), new("week", 1_000, WarmHours: 168)];

    public static string Names => string.Join(", ", All.Select(one => one.Name));

    public string Label => Invariant($"{Chargers:N0} chargers{(WarmHours > 0 ? ", full week" : "")}");

    /// <summary>The default time until the full hour. It leaves two slow cores enough time for the backlog and for live traffic.</summary>
    public double DefaultSeconds => 240 + (Chargers * (0.03 + (WarmHours * 0.002)));

    /// <summary>Returns the cases of <c>--cases</c>. With <c>--stations</c>, they have that number of chargers.</summary>
    public static IEnumerable<FleetCase> Select(BenchOptions options) => All
        .Where(one => options.Selects(one.Name))
        .Select(one => one with { Chargers = options.Stations ?? one.Chargers })
        .DistinctBy(one => one.Label);
}
