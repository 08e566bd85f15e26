namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>A problem that is reported to operators.</summary>
/// <param name="Kind">One of these fixed values: dead-letter, call-error, call-timeout, batch-timeout, batch-forgotten, record-missing, misplaced, outage,
/// gap, partition-stopped, store, node-lost, notice, warning, failure.</param>
/// <param name="Station">The affected station, or empty if there is none.</param>
internal sealed record Problem(DateTimeOffset Time, string Kind, string Station, string Text);

/// <summary>Keeps a node's latest <see cref="Kept"/> problems and the total count per kind, for the API and the dashboard.</summary>
internal sealed class RecentProblems
{
    public const int Kept = 500;

    private readonly Lock gate = new();
    private readonly Queue<Problem> kept = new();
    private readonly SortedDictionary<string, long> counts = new(StringComparer.Ordinal);

    public void Add(Problem problem)
    {
        lock (gate)
        {
            counts[problem.Kind] = counts.GetValueOrDefault(problem.Kind) + 1;
            if (kept.Count == Kept) kept.Dequeue();
            kept.Enqueue(problem);
        }
    }

    /// <summary>Returns the latest problems up to the limit, newest first, and the count per kind since startup.</summary>
    public (IReadOnlyList<Problem> Newest, IReadOnlyDictionary<string, long> Counts) Take(int limit)
    {
        lock (gate) return (kept.Reverse().Take(limit).ToList(), new SortedDictionary<string, long>(counts, StringComparer.Ordinal));
    }
}
