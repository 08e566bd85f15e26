using static System.FormattableString;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Collects the warnings about the data. It keeps one example per kind, so its size does not depend on the number of records.
/// </summary>
internal sealed class DataWarnings
{
    private const int NamedChargersMax = 5;

    private readonly OrderedDictionary<string, Tally> byKind = new(StringComparer.Ordinal);

    /// <summary>One line per kind, which begins with the name of the kind.</summary>
    public IEnumerable<string> Lines => byKind.Select(entry => $"{entry.Key}: {entry.Value.Describe()}");

    /// <param name="describe">Returns complete sentences. It is called for the first warning of a kind only.</param>
    /// <param name="kwh">The energy that the warning concerns, or NaN.</param>
    public void Add(string kind, Func<string> describe, string? charger = null, double kwh = double.NaN)
    {
        if (!byKind.TryGetValue(kind, out var tally)) byKind.Add(kind, tally = new Tally(describe()));
        tally.Count++;
        if (charger is not null) tally.Chargers.Add(charger);
        if (double.IsFinite(kwh)) tally.Kwh += Math.Abs(kwh);
    }

    private sealed class Tally(string example)
    {
        public long Count { get; set; }
        public double Kwh { get; set; }
        public SortedSet<string> Chargers { get; } = new(StringComparer.Ordinal);

        public string Describe()
        {
            if (Count == 1) return example;
            var named = Chargers.Count == 0 ? "" : $" at {string.Join(", ", Chargers.Take(NamedChargersMax))}";
            var others = Chargers.Count > NamedChargersMax ? Invariant($" and {Chargers.Count - NamedChargersMax:N0} more") : "";
            var energy = Kwh > 0 ? Invariant($", concerning {Kwh:#,0.###} kWh") : "";
            return Invariant($"{Count:N0} times{named}{others}{energy}. First: {example}");
        }
    }
}
