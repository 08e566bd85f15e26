using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// A pair of views whose lookup changes with the configuration version. In the end, each gun must be in exactly one station, with the state
/// that it has in the views without a lookup. If the lookup was only added, the gun must also have the same history.
/// </summary>
/// <param name="onlyAdds">False if later versions replace the lookup, change its table and remove it.</param>
internal sealed class MovingViews(bool onlyAdds)
{
    public const string States = "SITE-STATES", Attempts = "SITE-ATTEMPTS";

    // One site has the id of a charger, and one table lacks a charger.
    private static readonly Dictionary<string, string>
        First = new() { ["C0"] = "S0", ["C1"] = "S0", ["C2"] = "C3", ["C3"] = "C3" },
        Second = new(First) { ["C4"] = "S0" },
        Third = new(Second) { ["C1"] = "S2", ["C3"] = "S0" };

    // A shard can skip versions. Every table of the cycle is complete, because a charger without an entry stays wherever it was.
    private static readonly (string Name, Dictionary<string, string> Entries)?[]
        Additions = [null, ("sites", First), ("sites", Second)],
        Cycle = [null, ("sites", Second), null, ("sites", Second), ("others", Third), ("others", Second)];

    /// <summary>Returns null if the views have no lookup in this version.</summary>
    public (string Name, Dictionary<string, string> Entries)? LookupOf(long version) =>
        onlyAdds ? Additions[Math.Min(version, Additions.Length) - 1] : Cycle[(version - 1) % Cycle.Length];

    public IEnumerable<string> ProblemsOf(Cluster cluster)
    {
        var rows = cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Checkpoint.Entities)
            .Where(row => row.Kind == EntityKind.Window).GroupBy(row => row.Key, (_, versions) => versions.Last())
            .Where(row => row.State is not null).ToLookup(row => StationRows.NameOf(row.Key).ToString());
        var entries = LookupOf(cluster.Store.Version)?.Entries ?? [];
        string[] expected = [.. Describe("STATES", "ATTEMPTS", PlaceOf).Order(StringComparer.Ordinal)];
        string[] actual = [.. Describe(States, Attempts, (station, gun) => $"{station} {gun}").Order(StringComparer.Ordinal)];
        if (!actual.SequenceEqual(expected))
            yield return $"after version {cluster.Store.Version}, the sites have {string.Join("; ", actual.Except(expected))}, "
                + $"and lack {string.Join("; ", expected.Except(actual))}";

        string PlaceOf(string charger, string gun) =>
            entries.TryGetValue(charger, out var site) ? $"{site} {charger}/{gun}" : $"{charger} {gun}";

        IEnumerable<string> Describe(string states, string attempts, Func<string, string, string> placeOf)
        {
            foreach (var row in rows[states].Concat(onlyAdds ? rows[attempts] : []))
            {
                var (station, window) = (StationRows.StationOf(row.Key), WindowState.Parser.ParseFrom(row.State));
                foreach (var gun in window.Availability?.Guns ?? [])
                    yield return $"{placeOf(station, gun.Gun)} {(onlyAdds ? gun.Intervals : gun.Intervals[^1].State)}";
                foreach (var gun in window.Attempts?.Guns.Where(gun => gun.Attempts.Sum() > 0) ?? [])
                {
                    var starts = window.Attempts!.Recent.Where(attempt => attempt.Gun == gun.Gun).Select(attempt => attempt.StartMs);
                    yield return $"{placeOf(station, gun.Gun)} {gun.Attempts.Sum()} {gun.Failed.Sum()} {string.Join(' ', starts)}";
                }
            }
        }
    }
}
