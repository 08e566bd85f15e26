using System.Text.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>
/// Maps each field of a module input to the fragment that provides it. The mapping depends only on the fragments' field names, which most
/// stations have in common. All inputs with the same lists of names therefore share one instance.
/// </summary>
internal sealed class FieldOwners
{
    private readonly IReadOnlyList<string>?[] names;
    private readonly Dictionary<string, int> owners = new(StringComparer.Ordinal);

    // The fields that several fragments have, with the index of the earlier fragment and of the fragment that overwrites the field.
    private readonly List<(string Name, int Before, int After)> repeats = [];

    // Several threads may compute this array concurrently. They all get the same result.
    private EncodedField[]? encodedFields;

    public FieldOwners(IReadOnlyList<TopicFragment> fragments)
    {
        names = new IReadOnlyList<string>?[fragments.Count];
        for (var index = 0; index < names.Length; index++)
        {
            names[index] = fragments[index].Fragment?.Names;
            foreach (var name in names[index] ?? [])
            {
                if (name is "stationId" or "_data_quality") continue;
                if (owners.TryGetValue(name, out var before)) repeats.Add((name, before, index));
                owners[name] = index;
            }
        }
    }

    /// <summary>The index of the fragment that provides each field, in order of the fields' first appearance.</summary>
    public IReadOnlyDictionary<string, int> Owners => owners;

    /// <summary>Returns the index of the fragment that provides a field, or -1 if no fragment has the field.</summary>
    public int OwnerOf(string name) => owners.TryGetValue(name, out var index) ? index : -1;

    /// <summary>The fields in order of first appearance, with their names encoded as JSON.</summary>
    public EncodedField[] EncodedFields => encodedFields ??=
        [.. owners.Select(pair =>
            new EncodedField(
                pair.Key, [(byte)',', (byte)'"', .. JsonEncodedText.Encode(pair.Key).EncodedUtf8Bytes, (byte)'"', (byte)':'], pair.Value))];

    /// <summary>True if the fragments have the lists of names from which this mapping was built.</summary>
    public bool Matches(IReadOnlyList<TopicFragment> fragments)
    {
        if (fragments.Count != names.Length) return false;
        for (var index = 0; index < names.Length; index++)
        {
            // Most topics return the same list instance each time. Topics whose records determine the field names return a new list.
            var now = fragments[index].Fragment?.Names;
            var before = names[index];
            if (!ReferenceEquals(now, before) && (now is null || before is null || !now.SequenceEqual(before))) return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the fields that a later fragment overwrote with a different value. Each name appears once, in order of its first overwrite.
    /// </summary>
    public IReadOnlyList<string> FindOverwritten(IReadOnlyList<TopicFragment> fragments)
    {
        List<string>? overwritten = null;
        foreach (var (name, before, after) in repeats)
        {
            if (!fragments[before].Fragment!.GetJson(name).Span.SequenceEqual(fragments[after].Fragment!.GetJson(name).Span))
                (overwritten ??= []).Add(name);
        }

        return overwritten is { Count: > 1 } ? [.. overwritten.Distinct()] : overwritten ?? (IReadOnlyList<string>)[];
    }
}

/// <summary>A field of a module input, prepared for JSON serialization.</summary>
/// <param name="Prefix">A comma, the quoted name and a colon.</param>
/// <param name="Owner">The index of the fragment that provides the field.</param>
internal sealed record EncodedField(string Name, byte[] Prefix, int Owner);

/// <summary>
/// A small LRU cache of the field mappings of one module's inputs. Stations differ in which topics they have data for, but there are few
/// combinations. Not thread-safe.
/// </summary>
internal sealed class FieldOwnersCache
{
    private const int Kept = 8;

    // Most recently used first.
    private readonly List<FieldOwners> known = [];

    public FieldOwners Of(IReadOnlyList<TopicFragment> fragments)
    {
        var index = 0;
        while (index < known.Count && !known[index].Matches(fragments)) index++;
        if (index == Kept) known.RemoveAt(--index);
        if (index == known.Count) known.Add(new FieldOwners(fragments));
        for (; index > 0; index--) (known[index - 1], known[index]) = (known[index], known[index - 1]);
        return known[0];
    }
}
