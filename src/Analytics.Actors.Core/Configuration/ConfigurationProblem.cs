using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Analytics.Actors.Core.Configuration;

/// <summary>One problem in a configuration: its location, the value found, and the rule.</summary>
/// <param name="File">The file, environment variable or argument that provided the value.</param>
/// <param name="Path">The full key, such as <c>topics.SCHEDULE-CAR-ORDER.window</c>.</param>
/// <param name="Value">The value, formatted for one line. Empty if the key is missing.</param>
/// <param name="Rule">The rule that the value violates.</param>
internal sealed record ConfigurationProblem(string File, string Path, string Value, string Rule)
{
    /// <summary>The <see cref="Path"/> of a problem that concerns the whole file. Its <see cref="Rule"/> consists of complete sentences.</summary>
    public const string WholeFile = "(file)";

    /// <summary>True for a problem that is a warning only in a stored version, which must still run.</summary>
    public bool IsErrorInFile { get; init; }

    public override string ToString() => Path == WholeFile ? $"{File}: {Rule}"
        // A position in the text has no value if the text cannot be decoded.
        : Value.Length == 0 && Path.StartsWith("line ", StringComparison.Ordinal) ? $"{File}: {Path}: {Rule}"
        : $"{File}: {Path}: value \"{Value}\": {Rule}";
}

/// <summary>A value that overrides the configuration file. It comes from an environment variable, an argument or the embedding application.</summary>
/// <param name="Path">The full dotted key, compared case-insensitively.</param>
/// <param name="Text">The value as text. Numbers and booleans are parsed from it.</param>
/// <param name="Origin">The source of the value, for messages: <c>environment variable LOG_LEVEL</c>, <c>--set log.level</c>.</param>
/// <param name="Rank">The precedence between mutually exclusive keys. The higher rank wins, and the file has rank 0.</param>
internal sealed record ConfigurationOverride(string Path, string Text, string Origin, int Rank);

/// <summary>
/// Collects the problems of a configuration while it is read, so that all of them can be reported at once. Also holds the overrides and the rules for
/// masking secrets.
/// </summary>
internal sealed class ConfigurationProblems(string file)
{
    private const int ShownLengthMax = 80;
    private readonly List<ConfigurationProblem> errors = [];
    private readonly List<ConfigurationProblem> warnings = [];
    private readonly HashSet<string> knownPaths = new(StringComparer.OrdinalIgnoreCase);

    public string File { get; } = file;
    public IReadOnlyList<ConfigurationProblem> Errors => errors;

    /// <summary>Values that are valid but probably unintended.</summary>
    public IReadOnlyList<ConfigurationProblem> Warnings => warnings;

    /// <summary>The paths of all keys that readers have requested, whether or not the configuration has them.</summary>
    public IReadOnlySet<string> KnownPaths => knownPaths;

    /// <summary>The overrides by path. They take precedence over the values in the file.</summary>
    public IReadOnlyDictionary<string, ConfigurationOverride> Overrides { get; init; } =
        new Dictionary<string, ConfigurationOverride>();

    /// <summary>True if environment variables such as KAFKA_BOOTSTRAP_SERVERS apply. Messages then mention them.</summary>
    public bool UsesEnvironment { get; init; } = true;

    /// <summary>A predicate that returns true if the value at a path is a secret. Secrets are never shown.</summary>
    public Func<string, bool> IsSecret { get; init; } = static _ => false;

    /// <summary>A function that masks values, for configurations in which any key may hold a secret. If null, values are shown unchanged.</summary>
    public Func<string, string>? Mask { get; init; }

    public void Add(string path, string value, string rule) => AddFrom(File, path, value, rule);

    /// <summary>Adds a problem of the whole file. The message says what is wrong and what to do.</summary>
    public void AddForFile(string message, string value = "") => Add(ConfigurationProblem.WholeFile, value, message);

    public void AddFrom(string origin, string path, string value, string rule) => errors.Add(Problem(origin, path, value, rule));

    public void Warn(string path, string value, string rule, bool isErrorInFile = false) =>
        warnings.Add(Problem(File, path, value, rule) with { IsErrorInFile = isErrorInFile });

    private ConfigurationProblem Problem(string origin, string path, string value, string rule)
    {
        var shown = IsSecret(path) && value.Length > 0 ? "***" : Mask is null ? value : Mask(value);
        return new ConfigurationProblem(origin, OnOneLine(path, 400), OnOneLine(shown, ShownLengthMax), OnOneLine(rule, 1000));
    }

    /// <summary>Reports the overrides of keys that no section requested. Call this after the whole configuration has been read.</summary>
    public void RejectUnknownOverrides()
    {
        foreach (var value in Overrides.Values.Where(value => !knownPaths.Contains(value.Path)))
        {
            AddFrom(value.Origin, value.Path, Mask is null ? value.Text : "***", $"unknown key{NearestName.Suggest(value.Path, knownPaths)}");
        }
    }

    internal void MarkKnown(string path) => knownPaths.Add(path);

    /// <summary>Formats an element for a message. The content of objects and lists is omitted, because it may hold anything.</summary>
    public static string Show(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.String => element.GetString()!,
        JsonValueKind.Object => element.EnumerateObject().MoveNext() ? "{...}" : "{}",
        JsonValueKind.Array => element.GetArrayLength() > 0 ? "[...]" : "[]",
        JsonValueKind.Undefined => "",
        _ => element.GetRawText(),
    };

    /// <summary>
    /// Appends a key to a path with a dot. Uses brackets if the key has characters other than letters, digits, dots, hyphens and underscores.
    /// </summary>
    public static string Join(string path, string key)
    {
        var plain = key.Length > 0 && key.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.');
        if (!plain) return $"{path}[\"{OnOneLine(key, ShownLengthMax)}\"]";
        return path.Length == 0 ? key : $"{path}.{key}";
    }

    private static string OnOneLine(string text, int lengthMax)
    {
        var line = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (line.Length >= lengthMax) return line.Append(CultureInfo.InvariantCulture, $"... ({text.Length} characters)").ToString();
            if (Rune.IsControl(rune)) line.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}");
            else line.Append(rune);
        }

        return line.ToString();
    }
}
