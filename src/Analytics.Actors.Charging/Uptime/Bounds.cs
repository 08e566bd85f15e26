namespace Analytics.Actors.Charging.Uptime;

/// <summary>Merges spans of time.</summary>
internal static class Bounds
{
    /// <summary>Returns the times at which the union of the spans alternately begins and ends.</summary>
    public static List<long> Of(IEnumerable<UtcRange> spans)
    {
        List<long> bounds = [];
        foreach (var (fromMs, untilMs) in spans.OrderBy(span => span.FromMs))
        {
            if (bounds.Count > 0 && fromMs <= bounds[^1]) bounds[^1] = Math.Max(bounds[^1], untilMs);
            else bounds.AddRange([fromMs, untilMs]);
        }

        return bounds;
    }
}
