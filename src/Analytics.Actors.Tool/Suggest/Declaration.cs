using System.Text;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Builds a topic's entry for the pipeline file, with a comment that justifies each key.</summary>
internal sealed class Declaration(string topic)
{
    /// <summary>The keys that say how the records carry OCPP messages. All views of a topic have the same values.</summary>
    public static readonly string[] ReadingKeys = ["keyFormat", "headerFormat", "unwrap", "transform", "format", "chargerPattern", "allowZeroId"];

    private readonly List<string> remarks = [];
    private readonly List<(string Key, DeclaredValue Value, string Why)> keys = [];

    /// <summary>
    /// The name that modules use; null until it is chosen. If it differs from the topic's name, the declaration gets a <c>source</c>.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>A word for the content, from which a name is built if the preferred name is taken.</summary>
    public string Purpose { get; init; } = "data";

    /// <summary>If several declarations prefer the same name, the one with the lowest number gets it.</summary>
    public int Priority { get; set; }

    /// <summary>The local time zone that the event times show, or null if they show none.</summary>
    public PipelineZone? Zone { get; set; }

    /// <summary>For sessions, the series of the grid that has their power. Otherwise null.</summary>
    public string? PowerSeries { get; set; }

    /// <summary>The lines that the command prints about the columns that it has chosen.</summary>
    public IReadOnlyList<string> Summary { get; set; } = [];

    public IReadOnlyList<string> Remarks => remarks;

    /// <summary>The keys for which the sample does not decide between several fields. Such a declaration must not be used as it is.</summary>
    public List<(string Key, IReadOnlyList<string> Candidates)> OpenChoices { get; } = [];

    /// <summary>Sets a key to null, which no pipeline accepts, and lists the candidates for its value.</summary>
    public void LeaveOpen(string key, IReadOnlyList<string> candidates, string why)
    {
        OpenChoices.Add((key, candidates));
        Set(key, DeclaredValue.Null, $"{why} Candidates: {string.Join(", ", candidates)}.");
    }

    /// <summary>Adds a comment above the declaration.</summary>
    public void Remark(string what) => remarks.Add(what);

    /// <param name="why">The evidence for the value, which becomes a comment. It may be empty.</param>
    public void Set(string key, DeclaredValue value, string why = "") => keys.Add((key, value, why));

    public void Set(string key, string text, string why = "") => Set(key, DeclaredValue.Of(text), why);

    public void Set(string key, long number, string why = "") => Set(key, DeclaredValue.Of(number), why);

    /// <summary>Sets a key in front of the key <c>time</c>, if the declaration has that key.</summary>
    public void SetBeforeTime(string key, string text, string why)
    {
        if (keys.FindIndex(entry => entry.Key == "time") is >= 0 and var index) keys.Insert(index, (key, DeclaredValue.Of(text), why));
    }

    public bool Has(string key) => keys.Exists(entry => entry.Key == key);

    /// <summary>
    /// Returns an entry of <c>sources</c> with the <see cref="ReadingKeys"/>, or null if the declaration has none of them.
    /// </summary>
    public Declaration? ToSource()
    {
        var source = new Declaration(topic);
        source.keys.AddRange(keys.Where(entry => ReadingKeys.Contains(entry.Key)));
        return source.keys.Count > 0 ? source : null;
    }

    /// <summary>Starts the value of the key <c>shape</c>.</summary>
    public static DeclaredValue.ObjectBuilder Shape(string kind) => new DeclaredValue.ObjectBuilder().With("kind", kind);

    /// <param name="indent">The number of spaces before each line.</param>
    /// <param name="omitted">The keys that are left out.</param>
    public string Write(int indent, params string[] omitted)
    {
        var written = keys.FindAll(entry => !omitted.Contains(entry.Key));
        var text = new StringBuilder();
        foreach (var remark in remarks) Line(0, $"// {Plain(remark)}");
        Line(0, $"{DeclaredValue.Of(Name ?? topic)}: {{");
        if (Name is not null && Name != topic) Line(2, $"{DeclaredValue.Of("source")}: {DeclaredValue.Of(topic)},");
        foreach (var (index, (key, value, why)) in written.Index())
        {
            var comma = index < written.Count - 1 ? "," : "";
            if (why.Length > 0) Line(2, $"// {Plain(why)}");
            Line(2, $"{DeclaredValue.Of(key)}: {value.Indented(indent + 2)}{comma}");
        }

        Line(0, "}");
        return text.ToString().TrimEnd('\n');

        void Line(int more, string line) => text.Append(' ', indent + more).Append(line).Append('\n');
    }

    // Untrusted text must not break out of its comment line.
    private static string Plain(string remark) =>
        string.Concat(remark.Select(character => char.IsControl(character) || character is '\u2028' or '\u2029' ? ' ' : character));
}
