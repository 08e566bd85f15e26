namespace Analytics.Actors.Engine.Outputs;

/// <summary>The distinct W3C trace contexts of the records that led to a call or an upload, newest last. Only the host creates and parses them.</summary>
internal struct TraceParents
{
    // The count is limited because an event-time window may collect any number of records.
    private const int MaxCount = 32;

    private List<string>? all;

    public readonly IReadOnlyList<string> All => all ?? (IReadOnlyList<string>)[];

    public readonly string? Newest => all?[^1];

    public static TraceParents Of(string? context)
    {
        var traces = default(TraceParents);
        traces.Add(context);
        return traces;
    }

    /// <param name="context">A trace context. Null and empty strings are ignored.</param>
    public void Add(string? context)
    {
        if (string.IsNullOrEmpty(context) || all?.Contains(context) == true) return;
        all ??= [];
        if (all.Count == MaxCount) all.RemoveAt(0);
        all.Add(context);
    }
}
