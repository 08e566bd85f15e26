namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>Collects the fields of a fragment.</summary>
/// <param name="plan">Caches the last list of names, so that fragments with the same names share one array.</param>
internal struct FragmentBuilder(WindowPlan plan, int capacity)
{
    private readonly string[] lastNames = plan.LastNames;
    private ReadOnlyMemory<byte>[] values = new ReadOnlyMemory<byte>[capacity];

    // Null while the added names match the plan's cached names.
    private List<string>? names;

    public int Count { get; private set; }

    public void Add(string name, ReadOnlyMemory<byte> value)
    {
        if (names is null && (Count == lastNames.Length || lastNames[Count] != name)) names = [.. lastNames.AsSpan(0, Count)];
        names?.Add(name);
        if (Count == values.Length) Array.Resize(ref values, Math.Max(4, Count * 2));
        values[Count++] = value;
    }

    /// <summary>Returns the fragment, or null if no field was added.</summary>
    public JsonFragment? ToFragment()
    {
        if (Count == 0) return null;
        var list = lastNames;
        if (names is not null || lastNames.Length != Count) plan.LastNames = list = names is null ? lastNames[..Count] : [.. names];
        if (values.Length != Count) Array.Resize(ref values, Count);
        return new JsonFragment(list, values);
    }
}
