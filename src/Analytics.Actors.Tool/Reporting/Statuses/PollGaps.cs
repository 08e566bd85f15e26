namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Finds the polls that no further poll follows in time. The status of such a poll lasts for one interval.</summary>
internal sealed class PollGaps(long pollMs)
{
    private readonly Dictionary<StatusSubject, long> lastMs = [];
    private readonly Queue<List<StatusRow>> waiting = [];

    /// <summary>
    /// Returns the rows of each time, and between them the rows whose status expires. Each entry has the time at which it takes effect,
    /// and these times never decrease.
    /// </summary>
    /// <param name="endMs">The time of the last row.</param>
    public IEnumerable<(long TimeMs, List<StatusRow> Rows, bool AreExpired)> Merge(IEnumerable<List<StatusRow>> byTime, long endMs)
    {
        // A poll may be late by half an interval. The second reader runs that far ahead, so it knows in time whether a status expires.
        using var ahead = byTime.GetEnumerator();
        var hasAhead = pollMs > 0 && ahead.MoveNext();
        foreach (var rows in byTime)
        {
            while (waiting.TryPeek(out var polled) && polled[0].TimeMs + pollMs < rows[0].TimeMs)
            {
                waiting.Dequeue();
                var deadlineMs = polled[0].TimeMs + pollMs * 3 / 2;
                for (; hasAhead && ahead.Current[0].TimeMs <= deadlineMs; hasAhead = ahead.MoveNext())
                    foreach (var row in ahead.Current) lastMs[row.Content.Subject] = row.TimeMs;
                var expired = polled.FindAll(row => lastMs[row.Content.Subject] == row.TimeMs);
                if (expired.Count > 0 && deadlineMs < endMs)
                    yield return (polled[0].TimeMs + pollMs, [.. expired.DistinctBy(row => row.Content.Subject)], true);
            }

            if (pollMs > 0) waiting.Enqueue(rows);
            yield return (rows[0].TimeMs, rows, false);
        }
    }
}
