using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;

namespace Analytics.Actors.Core.Configuration;

/// <summary>
/// Reads one JSON object of a configuration. Requesting a key marks it as known. <see cref="Close"/> then reports the unknown keys and suggests the
/// nearest known key. Invalid content never causes an exception: the reader records a problem and continues with the default, so that the rest is
/// validated too.
/// </summary>
internal sealed class ConfigurationObject
{
    private readonly ConfigurationProblems problems;
    private readonly OrderedDictionary<string, JsonElement> fields = new(StringComparer.Ordinal);
    private readonly List<string> known = [];

    private ConfigurationObject(JsonElement element, string path, ConfigurationProblems problems)
    {
        this.problems = problems;
        Path = path;
        if (element.ValueKind != JsonValueKind.Object) return;
        foreach (var field in element.EnumerateObject())
        {
            if (fields.TryAdd(field.Name, field.Value)) continue;
            problems.Add(ConfigurationProblems.Join(path, field.Name), ConfigurationProblems.Show(field.Value), "duplicate key. Specify it only once");
        }
    }

    public string Path { get; }

    /// <summary>See <see cref="ConfigurationProblems.UsesEnvironment"/>.</summary>
    public bool UsesEnvironment => problems.UsesEnvironment;

    /// <summary>The distinct keys, as written in the file.</summary>
    public IEnumerable<string> Keys => fields.Keys;

    public static ConfigurationObject Of(JsonElement element, string path, ConfigurationProblems problems) => new(element, path, problems);

    /// <summary>The top-level object of a file. It accepts the key <c>$schema</c>, which only editors use.</summary>
    public static ConfigurationObject RootOf(JsonElement element, ConfigurationProblems problems)
    {
        var root = Of(element, "", problems);
        root.Find("$schema")?.Text("the path or URL of a JSON Schema", lengthMax: 4096);
        return root;
    }

    public bool Has(string key) => fields.ContainsKey(key) || problems.Overrides.ContainsKey(ConfigurationProblems.Join(Path, key));

    /// <summary>Returns the key's value from an override or from the file, or null if neither has the key.</summary>
    public ConfigurationValue? Find(string key)
    {
        if (!known.Contains(key)) known.Add(key);
        var path = ConfigurationProblems.Join(Path, key);
        problems.MarkKnown(path);
        if (problems.Overrides.TryGetValue(path, out var text)) return new ConfigurationValue(text, path, problems);
        return fields.TryGetValue(key, out var element) ? new ConfigurationValue(element, path, problems) : null;
    }

    /// <summary>Returns all values of a section with user-defined keys, including the keys that only overrides define.</summary>
    public IReadOnlyList<(string Key, ConfigurationValue Value)> Entries()
    {
        var prefix = $"{Path}.";
        var added = problems.Overrides.Values
            .Where(value => value.Path.Length > prefix.Length && value.Path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
            .Select(value => value.Path[prefix.Length..]);
        return [.. fields.Keys.Concat(added).Distinct(StringComparer.OrdinalIgnoreCase).Select(key => (key, Find(key)!))];
    }

    /// <summary>Returns the key's section, or an empty section if the key is missing or invalid.</summary>
    public ConfigurationObject Section(string key) =>
        Find(key)?.Section() ?? new ConfigurationObject(default, ConfigurationProblems.Join(Path, key), problems);

    /// <summary>The values of a large table in the file. Unlike <see cref="Entries"/>, it takes linear time and ignores overrides.</summary>
    public IEnumerable<(string Key, ConfigurationValue Value)> Fields() =>
        fields.Select(field => (field.Key, new ConfigurationValue(field.Value, ConfigurationProblems.Join(Path, field.Key), problems)));

    /// <summary>Adds the keys of an object as defaults for the keys that this section does not have.</summary>
    public void AddDefaults(JsonElement defaults)
    {
        foreach (var field in defaults.EnumerateObject()) fields.TryAdd(field.Name, field.Value);
    }

    /// <summary>Rejects the key if it is present and <paramref name="forbidden"/> is true.</summary>
    public void Forbid(string key, bool forbidden, string rule)
    {
        if (Find(key) is { } value && forbidden) value.Reject(rule);
    }

    /// <summary>Reports that a required key is missing.</summary>
    public void ReportMissing(string key, string rule) => problems.Add(ConfigurationProblems.Join(Path, key), "", rule);

    /// <summary>Rejects every key that no reader has requested.</summary>
    public void Close()
    {
        foreach (var (key, element) in fields)
        {
            if (known.Contains(key)) continue;
            var shown = problems.Mask is not null && element.ValueKind == JsonValueKind.String ? "***" : ConfigurationProblems.Show(element);
            problems.Add(ConfigurationProblems.Join(Path, key), shown, $"unknown key{NearestName.Suggest(key, known)}");
        }
    }
}

/// <summary>One configuration value with its path. If the value is invalid, each read method reports a problem and returns null.</summary>
internal sealed class ConfigurationValue
{
    /// <summary>The default length limit for names, paths and similar strings.</summary>
    public const int TextLengthMax = 256;

    private readonly ConfigurationProblems problems;
    private readonly ConfigurationOverride? text;

    internal ConfigurationValue(JsonElement element, string path, ConfigurationProblems problems)
    {
        Element = element;
        Path = path;
        this.problems = problems;
    }

    internal ConfigurationValue(ConfigurationOverride text, string path, ConfigurationProblems problems)
        : this(default(JsonElement), path, problems) => this.text = text;

    public string Path { get; }

    /// <summary>The JSON element in the file; undefined for an override.</summary>
    public JsonElement Element { get; }

    public JsonValueKind Kind => text is null ? Element.ValueKind : JsonValueKind.String;

    /// <summary>The override that provided this value; null if the value comes from the file.</summary>
    public ConfigurationOverride? Override => text;

    /// <summary>True if the value is a list. An override gives a list as JSON text.</summary>
    public bool IsList => text is null ? Element.ValueKind == JsonValueKind.Array : text.Text.AsSpan().TrimStart().StartsWith("[");

    public string Display => text?.Text ?? ConfigurationProblems.Show(Element);

    public void Warn(string rule) => problems.Warn(Path, Display, rule);

    /// <summary>Reports a rule that a pipeline file must follow, but that a stored version of an earlier release may violate.</summary>
    public void RejectUnlessStored(string rule) => problems.Warn(Path, Display, rule, isErrorInFile: true);

    /// <summary>Reports that this value violates a rule.</summary>
    public void Reject(string rule) =>
        problems.AddFrom(text?.Origin ?? problems.File, Path, Display, Kind == JsonValueKind.Null ? $"{rule} (omit the key to use the default)" : rule);

    /// <summary>Warns if a field name closely resembles a keyword that is also valid here, because the name is probably a typo.</summary>
    public void WarnIfNearKeyword(string name, params string[] keywords)
    {
        if (NearestName.Find(name.Trim(), keywords, most: 1) is { } keyword)
            problems.Warn(Path, Display, $"is interpreted as a field name. Did you mean \"{keyword}\"?");
    }

    public string? Text(string what = "a string", int lengthMax = TextLengthMax)
    {
        if (TryString(out var content) && content.Length > 0 && content.Length <= lengthMax) return content;
        Reject($"must be {what} (1 to {lengthMax} characters)");
        return null;
    }

    /// <param name="reason">A sentence that explains the range.</param>
    public long? Integer(long min, long max, string? reason = null)
    {
        if (Kind == JsonValueKind.Number && Element.TryGetInt64(out var number)
            || text is not null && long.TryParse(text.Text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number))
        {
            if (number >= min && number <= max) return number;
        }

        var rule = string.Create(CultureInfo.InvariantCulture, $"must be an integer from {min} to {max}");
        Reject(reason is null ? rule : $"{rule}. {reason}");
        return null;
    }

    public double? Number(double min, double max)
    {
        if (Kind == JsonValueKind.Number && Element.TryGetDouble(out var number)
            || text is not null && double.TryParse(text.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out number))
        {
            if (number >= min && number <= max) return number;
        }

        Reject(string.Create(CultureInfo.InvariantCulture, $"must be a number from {min} to {max}"));
        return null;
    }

    public bool? Flag()
    {
        if (Kind is JsonValueKind.True or JsonValueKind.False) return Kind == JsonValueKind.True;
        if (text is not null && bool.TryParse(text.Text, out var flag)) return flag;
        Reject("must be true or false");
        return null;
    }

    /// <summary>Reads a duration in milliseconds. Bare numbers are rejected, because they do not show their unit.</summary>
    public long? Duration(bool zeroAllowed = false)
    {
        if (TryString(out var content) && DurationText.TryParse(content, out var ms) && (ms > 0 || zeroAllowed)) return ms;
        var range = zeroAllowed ? "non-negative" : "positive";
        Reject(Kind == JsonValueKind.Number
            ? $"must be a {range} duration, not a bare number: {DurationText.Form}"
            : $"must be a {range} duration: {DurationText.Form}");
        return null;
    }

    public T? Choice<T>(params ReadOnlySpan<(string Name, T Value)> choices) where T : struct
    {
        var names = new List<string>();
        TryString(out var content);
        foreach (var (name, value) in choices)
        {
            if (name == content) return value;
            names.Add(name);
        }

        Reject($"must be {Alternatives(names)}{(content is null ? "" : NearestName.Suggest(content, names))}");
        return null;
    }

    /// <summary>Reads this value as a section. If it is not an object, reports a problem and returns null.</summary>
    public ConfigurationObject? Section()
    {
        if (Kind == JsonValueKind.Object) return ConfigurationObject.Of(Element, Path, problems);
        Reject("must be an object, { ... }");
        return null;
    }

    /// <summary>Reads the entries of a list, which an override gives as JSON text. For any other value, reports a problem and returns null.</summary>
    public IReadOnlyList<ConfigurationValue>? List(string what = "a list, [ ... ]")
    {
        var list = text is null ? Element : ParseOverride(text.Text);
        if (list.ValueKind == JsonValueKind.Array)
        {
            return [.. list.EnumerateArray().Select((entry, index) =>
                new ConfigurationValue(entry, string.Create(CultureInfo.InvariantCulture, $"{Path}[{index}]"), problems))];
        }

        Reject($"must be {what}");
        return null;
    }

    // Parse errors are discarded, because the text may hold secrets. The caller reports a single problem instead.
    private static JsonElement ParseOverride(string text)
    {
        var problems = new ConfigurationProblems("") { Mask = static shown => shown };
        using var document = ConfigurationText.Parse(System.Text.Encoding.UTF8.GetBytes(text), problems);
        return document?.RootElement.Clone() ?? default;
    }

    /// <summary>Reads a list of distinct strings. Invalid and duplicate entries are reported and omitted.</summary>
    public IReadOnlyList<(string Text, ConfigurationValue Value)> Texts(string what)
    {
        var texts = new OrderedDictionary<string, ConfigurationValue>(StringComparer.Ordinal);
        foreach (var entry in List($"a list of {what}s") ?? [])
        {
            if (entry.Text($"a {what}") is { } content && !texts.TryAdd(content, entry)) entry.Reject("is listed twice. Remove the duplicate");
        }

        return [.. texts.Select(pair => (pair.Key, pair.Value))];
    }

    /// <summary>Formats names as <c>"a", "b" or "c"</c>.</summary>
    public static string Alternatives(IReadOnlyList<string> names)
    {
        var quoted = names.Select(name => $"\"{name}\"").ToList();
        return quoted.Count == 1 ? quoted[0] : $"{string.Join(", ", quoted.Take(quoted.Count - 1))} or {quoted[^1]}";
    }

    public bool TryString([NotNullWhen(true)] out string? content)
    {
        content = text?.Text ?? (Kind == JsonValueKind.String ? Element.GetString() : null);
        return content is not null;
    }
}
