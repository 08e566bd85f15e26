using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Builds a topic's entry for the pipeline file, with a comment that justifies each key.</summary>
internal sealed class Declaration(string topic)
{
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly List<string> remarks = [];
    private readonly List<(string Key, string Json, string Why)> keys = [];

    /// <summary>The name that modules use; null until it is chosen. If it differs from the topic's name, the declaration gets a <c>source</c>.</summary>
    public string? Name { get; set; }

    /// <summary>A word for the content, from which a name is built if the preferred name is taken.</summary>
    public string Purpose { get; init; } = "data";

    /// <summary>If several declarations prefer the same name, the one with the lowest number gets it.</summary>
    public int Priority { get; set; }

    /// <summary>Adds a comment above the declaration.</summary>
    public void Remark(string what) => remarks.Add(what);

    /// <param name="json">The value as it is written, perhaps over several lines.</param>
    /// <param name="why">What speaks for it; empty: nothing has to be said.</param>
    public void Set(string key, string json, string why = "") => keys.Add((key, json, why));

    public bool Has(string key) => keys.Exists(entry => entry.Key == key);

    public static string Text(string value) => JsonSerializer.Serialize(value, Readable);

    public static string List(IEnumerable<string> texts) => $"[{string.Join(", ", texts.Select(Text))}]";

    /// <param name="indent">Blanks in front of each line.</param>
    public string Write(int indent)
    {
        var text = new StringBuilder();
        foreach (var remark in remarks) Line(0, $"// {Plain(remark)}");
        Line(0, $"{Text(Name ?? topic)}: {{");
        if (Name is not null && Name != topic) Line(2, $"\"source\": {Text(topic)},");
        for (var at = 0; at < keys.Count; at++)
        {
            var (key, json, why) = keys[at];
            if (why.Length > 0) Line(2, $"// {Plain(why)}");
            Line(2, $"{Text(key)}: {json.Replace("\n", $"\n{new string(' ', indent + 2)}", StringComparison.Ordinal)}{(at < keys.Count - 1 ? "," : "")}");
        }

        Line(0, "}");
        return text.ToString().TrimEnd('\n');

        void Line(int more, string line) => text.Append(' ', indent + more).Append(line).Append('\n');
    }

    // What strangers wrote stays on its line.
    private static string Plain(string remark) =>
        string.Concat(remark.Select(letter => char.IsControl(letter) || letter is '\u2028' or '\u2029' ? ' ' : letter));
}
