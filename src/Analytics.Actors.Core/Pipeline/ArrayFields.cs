namespace Analytics.Actors.Core.Pipeline;

/// <summary>How an input field reaches a module with <c>"arrays": "numpy"</c>. If topics disagree about a name, the later value in this list applies.</summary>
internal enum ArrayRule
{
    /// <summary>A list of numbers becomes an array, unless the field's name marks it as an identifier.</summary>
    ByContent,
    /// <summary>The field keeps its JSON types.</summary>
    Plain,
    /// <summary>A grid series with one value per period.</summary>
    Series,
    /// <summary>A grid series with one value per period and key. It has two dimensions even if it is empty.</summary>
    KeyedSeries,
    /// <summary>The period times of a grid.</summary>
    Times,
}

/// <summary>
/// The rules for the fields of one module's input, as a tree of field names. They depend only on the pipeline, so a field has the same type whether
/// it comes from a window, a checkpoint or a request.
/// </summary>
internal sealed class ArrayFields
{
    private static readonly string[] IdentifierWords = ["Id", "Ids", "No", "Nos", "Code", "Codes"];

    private readonly Dictionary<string, ArrayFields> fields = new(StringComparer.Ordinal);

    /// <summary>The rules for a field that no topic declares.</summary>
    public static ArrayFields Undeclared { get; } = new();

    public ArrayRule Rule { get; private set; }

    public ArrayFields this[string name] => fields.GetValueOrDefault(name, Undeclared);

    /// <summary>Adds the rules to each module that uses NumPy.</summary>
    public static IReadOnlyDictionary<string, ModuleConfiguration> AddTo(
        IReadOnlyDictionary<string, ModuleConfiguration> modules, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        var all = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in modules) all[name] = module.UsesNumPy ? module with { Arrays = Of(module, topics) } : module;
        return all;
    }

    /// <summary>True if the last word of the name is id, no or code, as in <c>gunNo</c>, <c>meter_ids</c> and <c>code</c>.</summary>
    public static bool IsIdentifier(string name)
    {
        foreach (var word in IdentifierWords)
        {
            if (!name.EndsWith(word, StringComparison.OrdinalIgnoreCase)) continue;
            var start = name.Length - word.Length;
            if (start == 0 || !char.IsLetter(name[start - 1]) || (char.IsUpper(name[start]) && !char.IsUpper(name[start - 1]))) return true;
        }

        return false;
    }

    public override bool Equals(object? obj) => obj is ArrayFields other && Rule == other.Rule && fields.Count == other.fields.Count
        && fields.All(field => field.Value.Equals(other.fields.GetValueOrDefault(field.Key)));

    public override int GetHashCode() => HashCode.Combine(Rule, fields.Count);

    private static ArrayFields Of(ModuleConfiguration module, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        var root = new ArrayFields();
        foreach (var name in module.Topics)
        {
            // A pipeline with errors may name a topic that does not exist.
            if (!topics.TryGetValue(name, out var topic)) continue;
            (topic.ShapeField is { } member ? root.Declare(member, ArrayRule.ByContent) : root).Declare(topic);
        }

        return root;
    }

    private void Declare(TopicConfiguration topic)
    {
        if (topic.Shape is ShapeKind.Devices or ShapeKind.Orders && topic.ShapeField is not null)
        {
            Raise(ArrayRule.Plain);
            return;
        }

        if (topic.Grid is { } grid)
        {
            Declare(grid.TimesName, ArrayRule.Times);
            if (grid.Keys is not null) Declare(grid.KeysName ?? grid.Keys, ArrayRule.Plain);
            foreach (var series in grid.KeyedSeries) Declare(series.Name, ArrayRule.KeyedSeries);
            foreach (var series in grid.RowSeries) Declare(series.Name, ArrayRule.Series);
            return;
        }

        if (topic.Aligned is { } aligned)
        {
            Declare(aligned.TimesName, ArrayRule.Plain);
            Declare(aligned.KeysName, ArrayRule.Plain);
        }

        string?[] keys = [topic.TimeField, topic.DeviceField, .. topic.StationPaths];
        foreach (var key in topic.Fields.Count == 0 ? keys.OfType<string>() : []) Declare(key, ArrayRule.Plain);
        foreach (var field in topic.Fields.Concat(topic.Aligned?.Series ?? []))
        {
            var isNumeric = field.Type is FieldType.Any or FieldType.Number or FieldType.List or FieldType.Object && field.Default?.StartsWith('"') != true;
            if (!isNumeric || field.IndexOf is not null || keys.Contains(field.Source)) Declare(field.Name, ArrayRule.Plain);
        }
    }

    private ArrayFields Declare(string name, ArrayRule rule)
    {
        if (!fields.TryGetValue(name, out var field)) fields[name] = field = new ArrayFields();
        field.Raise(rule);
        return field;
    }

    private void Raise(ArrayRule rule) => Rule = rule > Rule ? rule : Rule;
}
