using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Peers;

/// <summary>Sums the latest result of each key, and compares the sum with the input of the job.</summary>
internal sealed class ResultTally(ExpectedResults expected)
{
    private readonly Dictionary<string, double> latest = [];
    private double total;

    /// <summary>The number of all results, including replaced and unchecked ones.</summary>
    public long Results { get; private set; }

    /// <summary>The number of keys that have a checked result.</summary>
    public int Keys => latest.Count;

    public bool IsComplete => Keys == expected.Keys && Math.Abs(total - expected.Total) <= expected.Total * expected.Tolerance;

    public string Summary => Invariant(
        $"{total:#,0.###} of {expected.Total:#,0.###} {expected.Unit} in {Keys:N0} of {expected.Keys:N0} final results");

    public void Add(JobResult result)
    {
        Results++;
        if (!result.IsChecked) return;
        total += result.Amount - latest.GetValueOrDefault(result.Key);
        latest[result.Key] = result.Amount;
    }
}

/// <summary>A result of either program. It replaces an earlier result with the same key.</summary>
/// <param name="IsChecked">True if the amount is part of <see cref="ExpectedResults.Total"/>.</param>
internal readonly record struct JobResult(string Key, double Amount, bool IsChecked);

/// <summary>The number of keys that must have a checked result, and the sum of their amounts.</summary>
/// <param name="Tolerance">The allowed deviation, as a fraction of the total.</param>
internal sealed record ExpectedResults(long Keys, double Total, string Unit, double Tolerance);
