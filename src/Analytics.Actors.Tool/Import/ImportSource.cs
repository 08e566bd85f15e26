using System.Text.Json.Nodes;

namespace Analytics.Actors.Tool.Import;

/// <summary>A statement or location in the imported file that could not be evaluated.</summary>
/// <param name="Line">The 1-based line number.</param>
internal sealed record UnparsedLine(int Line, string Why);

/// <summary>
/// The settings of an imported Python or YAML file as one JSON tree. An unknown value is null in the tree, and its path is recorded as unknown.
/// </summary>
internal sealed class ImportSource
{
    private const int DepthMax = 64;
    private const int ValuesMax = 50_000;

    private readonly HashSet<string> unknown = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<string, IReadOnlyList<Remark>> remarks = new(StringComparer.Ordinal);
    private readonly HashSet<SourceValue> within = [];
    private int values;

    /// <param name="settings">The settings with their names, in order.</param>
    /// <param name="referencedNames">The names that other settings refer to. They are not settings themselves.</param>
    internal ImportSource(
        IEnumerable<KeyValuePair<string, SourceValue>> settings, IReadOnlySet<string> referencedNames, IReadOnlyList<UnparsedLine> notUnderstood)
    {
        foreach (var (name, value) in settings) Values[name] = Node(value, name, isItem: false, 0);
        ReferencedNames = referencedNames;
        Unparsed = notUnderstood;
    }

    public JsonObject Values { get; } = [];
    public IReadOnlyList<UnparsedLine> Unparsed { get; }
    internal IReadOnlySet<string> ReferencedNames { get; }

    /// <summary>The remarks about values, by dot-separated path.</summary>
    internal IReadOnlyDictionary<string, IReadOnlyList<Remark>> Remarks => remarks;

    public bool IsUnknown(string path) => unknown.Contains(path);

    /// <param name="isItem">True if the value is inside a list. It then shares the list's path, because a partly known list is unusable.</param>
    private JsonNode? Node(SourceValue value, string path, bool isItem, int depth)
    {
        if (++values > ValuesMax || depth > DepthMax) value = UnknownValue.Because(1, "is nested too deeply or contains too many values");
        if (!within.Add(value)) return Node(UnknownValue.Because(1, "contains a circular reference"), path, isItem, depth);
        try
        {
            return Inner(value, path, isItem, depth);
        }
        finally
        {
            within.Remove(value);
        }
    }

    private JsonNode? Inner(SourceValue value, string path, bool isItem, int depth)
    {
        if (value.Remarks.Count > 0) Remark(path, value);
        switch (value)
        {
            case MappingValue mapping:
                return new JsonObject(
                    mapping.Fields.Select(field =>
                        KeyValuePair.Create(field.Key, Node(field.Value, isItem ? path : $"{path}.{field.Key}", isItem, depth + 1))));
            case ListValue list:
                var items = new JsonArray();
                foreach (var item in list.Items) items.Add(Node(item, path, isItem: true, depth + 1));
                return unknown.Contains(path) ? null : items;
            case ScalarValue { IsUnset: false } scalar:
                return scalar.Value?.DeepClone();
        }

        unknown.Add(path);
        return null;
    }

    // A list collects the remarks of its items, up to a limit.
    private void Remark(string path, SourceValue value)
    {
        if (!remarks.TryGetValue(path, out var known)) remarks[path] = value.Remarks;
        else if (known.Count < SourceValue.RemarksMax) remarks[path] = [.. known.Union(value.Remarks).Take(SourceValue.RemarksMax)];
    }
}
