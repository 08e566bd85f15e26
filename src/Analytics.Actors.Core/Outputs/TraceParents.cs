namespace Analytics.Actors.Core.Outputs;

/// <summary>The distinct W3C trace contexts of the records that led to a call or an upload, newest last. Only the host creates and parses them.</summary>
internal struct TraceParents
{
    // The count is limited because an event-time window may collect any number of records.
    private const int MaxCount = 32;

    private List<string>? all;

    public readonly IReadOnlyList<string> All => all ?? (IReadOnlyList<string>)[];

    public readonly string? Newest => all?[^1];

    public static TraceParents Of(string? one)
    {
        var traces = default(TraceParents);
        traces.Add(one);
        return traces;
    }

    /// <param name="one">A trace context. Null and empty strings are ignored.</param>
    public void Add(string? one)
    {
        if (string.IsNullOrEmpty(one) || all?.Contains(one) == true) return;
        all ??= [];
        if (all.Count == MaxCount) all.RemoveAt(0);
        all.Add(one);
    }
}
