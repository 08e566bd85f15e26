using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

/// <summary>The JSON types of the values of a field. Null has no type.</summary>
[Flags]
internal enum FieldTypes { None = 0, Number = 1, String = 2, Boolean = 4, Object = 8 }

/// <summary>Summarizes the values of one field of one result. The elements of a list count as values of the list's field.</summary>
internal sealed class ResultField(string? parent)
{
    // Smaller numbers are rounding errors, and the sums of larger numbers could overflow.
    private const double Tiny = 1e-9, Huge = 1e100;

    // A week of five-minute periods.
    private const int KeptNumbersMax = 2_016;

    // The cosine of the angle between the old and the new values. It is -1 for an exact reversal, and near 0 for unrelated values.
    private const double ReversedCosine = -0.5;

    // The first values in their order, with 0 for one that is not a number.
    private readonly List<double> kept = [];
    private double sum, absoluteSum;

    public string? Parent => parent;
    public FieldTypes Types { get; private set; }
    public int Numbers { get; private set; }

    /// <summary>The number of nested lists around the values.</summary>
    public int Depth { get; private set; }

    /// <summary>The number of values that are null, zero or an empty string.</summary>
    public int Blanks { get; private set; }

    /// <summary>The number of all other values.</summary>
    public int Filled { get; private set; }

    public double Mean => sum / Math.Max(1, Numbers);

    /// <summary>The mean absolute value, in which positive and negative numbers do not cancel out.</summary>
    public double Magnitude => absoluteSum / Math.Max(1, Numbers);

    public string TypeName
    {
        get
        {
            var hasValues = Filled + Blanks > 0;
            if (Depth > 0 && !hasValues) return "empty list";
            var element = Types == FieldTypes.None ? "null" : $"{Types}".ToLowerInvariant();
            return string.Concat(Enumerable.Repeat("list of ", Depth)) + element;
        }
    }

    /// <summary>Returns true if the values mostly have the opposite sign at the same positions. The mean of a plan can be zero in both versions.</summary>
    public bool IsReversalOf(ResultField other)
    {
        double product = 0, ownSquares = 0, otherSquares = 0;
        foreach (var (own, others) in kept.Zip(other.kept))
        {
            product += own * others;
            ownSquares += own * own;
            otherSquares += others * others;
        }

        return product < ReversedCosine * Math.Sqrt(ownSquares) * Math.Sqrt(otherSquares);
    }

    public void AddList(int depth) => Depth = Math.Max(Depth, depth);

    public void Add(JsonElement value)
    {
        var number = value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out var parsed) ? Math.Clamp(parsed, -Huge, Huge) : 0;
        var (type, isFilled) = value.ValueKind switch
        {
            JsonValueKind.Number => (FieldTypes.Number, Math.Abs(number) >= Tiny),
            JsonValueKind.String => (FieldTypes.String, !value.ValueEquals(""u8)),
            JsonValueKind.True or JsonValueKind.False => (FieldTypes.Boolean, true),
            JsonValueKind.Object => (FieldTypes.Object, true),
            _ => (FieldTypes.None, false),
        };
        Types |= type;
        if (type == FieldTypes.Number) Numbers++;
        if (kept.Count < KeptNumbersMax) kept.Add(isFilled ? number : 0);
        if (!isFilled)
        {
            Blanks++;
            return;
        }

        Filled++;
        sum += number;
        absoluteSum += Math.Abs(number);
    }
}

/// <summary>The fields of one result by their paths, such as <c>quantiles.p90</c>.</summary>
internal sealed class ResultProfile
{
    public const int FieldsMax = 1_000;
    private const int NameLengthMax = 100, IdDigits = 3;

    public ResultProfile(ReadOnlyMemory<byte> json) => AddFields(JsonElement.Parse(json.Span), null);

    /// <summary>Profiles a successful call. Its items count as the fields <c>send(TOPIC)</c>, and its timers as <c>timer(NAME)</c>.</summary>
    /// <param name="outcome">Its timers have their delays in place of their due times.</param>
    public ResultProfile(CallOutcome outcome)
        : this(outcome.Kind == CallOutcomeKind.Result ? outcome.Json : "{}"u8.ToArray())
    {
        foreach (var item in outcome.Effects?.Items ?? []) AddField($"send({item.Topic})", null, JsonElement.Parse(item.Json.Span));
        foreach (var (name, delayMs) in outcome.Effects?.Timers ?? [])
            AddField($"timer({(IsId(name) ? "*" : name)})", null, JsonSerializer.SerializeToElement(delayMs / 1000.0));
    }

    public OrderedDictionary<string, ResultField> Fields { get; } = new(StringComparer.Ordinal);

    // Times and ids as keys differ between stations, so their values form one field.
    private static bool IsId(string key) => key is [>= '0' and <= '9', ..] || key.Count(char.IsAsciiDigit) >= IdDigits;

    private void AddFields(JsonElement fields, string? parent)
    {
        foreach (var field in fields.EnumerateObject())
        {
            var name = field.Name.Length <= NameLengthMax ? field.Name : string.Concat(field.Name.EnumerateRunes().Take(NameLengthMax));
            var path = parent is null ? name : $"{parent}.{(IsId(name) ? "*" : name)}";
            AddField(path, parent, field.Value);
        }
    }

    private void AddField(string path, string? parent, JsonElement value)
    {
        var isNew = !Fields.ContainsKey(path);
        if (isNew && Fields.Count >= FieldsMax) return;
        if (isNew) Fields.Add(path, new ResultField(parent));
        AddValue(value, path, Fields[path], 0);
    }

    private void AddValue(JsonElement value, string path, ResultField profile, int depth)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            profile.AddList(depth + 1);
            foreach (var element in value.EnumerateArray()) AddValue(element, path, profile, depth + 1);
            return;
        }

        profile.Add(value);
        if (value.ValueKind == JsonValueKind.Object) AddFields(value, path);
    }
}
