namespace Analytics.Actors.Core.Modules;

/// <summary>
/// Shares the lists of topic names among the inputs of one module. Stations differ in which topics they have data for, but there are few
/// combinations. Not thread-safe.
/// </summary>
internal sealed class TopicLists
{
    private const int Kept = 16;

    private readonly List<(string[] Names, IReadOnlyList<string> ReadOnly)> known = [];
    private readonly List<string> building = [];
    private int nextReplaced;

    /// <summary>Appends a name to the list that <see cref="Take"/> returns next.</summary>
    public void Add(string topic) => building.Add(topic);

    /// <summary>Returns a read-only list of the names that were added since the last call.</summary>
    public IReadOnlyList<string> Take()
    {
        if (building.Count == 0) return [];
        var list = Find() ?? Remember([.. building]);
        building.Clear();
        return list;
    }

    private IReadOnlyList<string>? Find()
    {
        foreach (var (names, list) in known)
            if (System.Runtime.InteropServices.CollectionsMarshal.AsSpan(building).SequenceEqual(names)) return list;
        return null;
    }

    private IReadOnlyList<string> Remember(string[] names)
    {
        (string[], IReadOnlyList<string> ReadOnly) entry = (names, Array.AsReadOnly(names));
        if (known.Count < Kept) known.Add(entry);
        else known[nextReplaced = (nextReplaced + 1) % Kept] = entry;
        return entry.ReadOnly;
    }
}
