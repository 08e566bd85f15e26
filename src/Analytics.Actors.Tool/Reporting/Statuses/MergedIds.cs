namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>
/// Watches an unused column of ids in all rows. If two of its values overlap in time for one connector, the rows of two connectors are merged. An id
/// that was replaced does not overlap its successor.
/// </summary>
internal sealed class MergedIds(StatusColumn column)
{
    // A column with a value for each row must not use memory for each row.
    private const int ValuesMax = 8;

    private readonly Dictionary<StatusSubject, Dictionary<string, (long FirstMs, long LastMs)>> spans = [];

    public StatusColumn Column => column;

    public bool HasOverlap => spans.Values.Any(values => values.Any(one => values.Any(other =>
        one.Key != other.Key && one.Value.FirstMs < other.Value.LastMs && other.Value.FirstMs < one.Value.LastMs)));

    public void Add(StatusSubject subject, string id, long timeMs)
    {
        if (id.Length == 0) return;
        if (!spans.TryGetValue(subject, out var values)) spans.Add(subject, values = []);
        if (values.TryGetValue(id, out var span)) values[id] = (Math.Min(span.FirstMs, timeMs), Math.Max(span.LastMs, timeMs));
        else if (values.Count < ValuesMax) values[id] = (timeMs, timeMs);
    }
}
