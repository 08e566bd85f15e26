namespace Analytics.Actors.Integration.Backlog;

/// <summary>Compares the results of a node with those of <c>analytics trace</c>, per module and station.</summary>
/// <param name="coalescing">The modules whose calls a busy node may skip.</param>
internal sealed class TraceComparison(IReadOnlyList<UploadedResult> traced, IReadOnlySet<string> coalescing)
{
    /// <summary>Describes each module whose results differ, with the counts and the earliest differing pair.</summary>
    public IEnumerable<string> Faults(IReadOnlyList<UploadedResult> results)
    {
        foreach (var module in traced.Concat(results).GroupBy(result => result.Module, result => result.Station))
        {
            var differences = module.Distinct()
                .SelectMany(station => Differences(Series(traced, module.Key, station), Series(results, module.Key, station), coalescing.Contains(module.Key)))
                .ToList();
            if (differences.Count == 0) continue;
            var (expected, actual) = differences.MinBy(pair => (pair.Expected ?? pair.Actual)!.RecordSeconds);
            var from = Math.Max(0, Text(expected).AsSpan().CommonPrefixLength(Text(actual)) - 100);
            yield return $"{module.Key}: trace has {traced.Count(result => result.Module == module.Key)} results, "
                + $"the node has {results.Count(result => result.Module == module.Key)}, and {differences.Count} differ\n"
                + $"  trace: {Excerpt(expected, from)}\n  node:  {Excerpt(actual, from)}";
        }
    }

    private static IEnumerable<(UploadedResult? Expected, UploadedResult? Actual)> Differences(
        List<UploadedResult> expected, List<UploadedResult> actual, bool isCoalescing)
    {
        if (!isCoalescing)
        {
            return Enumerable.Range(0, Math.Max(expected.Count, actual.Count))
                .Select(index => (Expected: expected.ElementAtOrDefault(index), Actual: actual.ElementAtOrDefault(index)))
                .Where(pair => Text(pair.Expected) != Text(pair.Actual));
        }

        // The batch of a skipped call receives the result of a later call. No later call can replace a station's last call.
        List<(UploadedResult?, UploadedResult?)> differences = [];
        foreach (var result in actual)
        {
            var candidates = expected.FindAll(candidate => candidate.RecordSeconds >= result.RecordSeconds);
            if (!candidates.Select(Text).Contains(Text(result))) differences.Add((candidates.FirstOrDefault(), result));
        }

        if (expected is [.., var last] && !actual.Exists(result => result.RecordSeconds == last.RecordSeconds))
            differences.Add((last, actual.LastOrDefault()));
        return differences;
    }

    // Uploads of different batches have no order, so the text orders the results of records with equal timestamps.
    private static List<UploadedResult> Series(IEnumerable<UploadedResult> results, string module, string station) =>
    [
        .. results.Where(result => result.Module == module && result.Station == station)
            .OrderBy(result => result.RecordSeconds).ThenBy(Text, StringComparer.Ordinal),
    ];

    private static string Text(UploadedResult? result) => result?.Json ?? "";

    private static string Excerpt(UploadedResult? result, int from) => result is null
        ? "no result"
        : $"station {result.Station}, record at {result.RecordSeconds:0.000}, from character {from}: {string.Concat(result.Json.Skip(from).Take(300))}";
}
