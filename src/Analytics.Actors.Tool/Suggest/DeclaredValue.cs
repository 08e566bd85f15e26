using System.Text.Json;
using Analytics.Actors.Core;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// A JSON value of a declaration. A serializer cannot write it, because its line breaks and comments are chosen for a human reader.
/// </summary>
internal sealed class DeclaredValue
{
    private readonly string json;

    private DeclaredValue(string json) => this.json = json;

    public static DeclaredValue True { get; } = new("true");

    public static DeclaredValue Null { get; } = new("null");

    public static DeclaredValue Of(string text) => new(JsonSerializer.Serialize(text, ReadableJson.Compact));

    public static DeclaredValue Of(double number) => new(JsonSerializer.Serialize(number));

    /// <summary>Returns a list on one line.</summary>
    public static DeclaredValue List(IEnumerable<string> texts) => List(texts.Select(text => Of(text)));

    /// <summary>Returns a list on one line.</summary>
    public static DeclaredValue List(IEnumerable<DeclaredValue> entries) => new($"[{string.Join(", ", entries)}]");

    /// <summary>Returns a list with one entry per line.</summary>
    public static DeclaredValue Lines(IEnumerable<DeclaredValue> entries) => Lines([.. entries.Select(entry => (entry, ""))]);

    /// <summary>Returns a list with one entry per line. A comment that is not empty follows its entry.</summary>
    public static DeclaredValue Lines(IReadOnlyList<(DeclaredValue Value, string Comment)> entries)
    {
        List<string> lines = [];
        foreach (var (value, comment) in entries)
        {
            var comma = lines.Count < entries.Count - 1 ? "," : "";
            lines.Add(comment.Length == 0 ? $"  {value}{comma}" : $"  {value}{comma} // {comment}");
        }

        return new($"[\n{string.Join('\n', lines)}\n]");
    }

    /// <summary>Returns the JSON text, with this many more spaces before each line but the first.</summary>
    public string Indented(int spaces) => json.Replace("\n", "\n" + new string(' ', spaces), StringComparison.Ordinal);

    public override string ToString() => json;

    /// <summary>Builds a JSON object. The keys keep their order, and a key whose value is null is omitted.</summary>
    internal sealed class ObjectBuilder
    {
        private readonly List<List<string>> lines = [[]];

        private string Content => string.Join(",\n  ", lines.Where(line => line.Count > 0).Select(line => string.Join(", ", line)));

        public ObjectBuilder With(string key, string? text) => text is null ? this : With(key, Of(text));

        public ObjectBuilder With(string key, double? number) => number is null ? this : With(key, Of(number.Value));

        public ObjectBuilder With(string key, DeclaredValue? value)
        {
            if (value is not null) lines[^1].Add($"{Of(key)}: {value.Indented(2)}");
            return this;
        }

        /// <summary>Puts the following keys on a new line.</summary>
        public ObjectBuilder NewLine()
        {
            lines.Add([]);
            return this;
        }

        /// <summary>Returns the object with its braces on the lines of its first and last key.</summary>
        public DeclaredValue Inline() => new($"{{ {Content} }}");

        /// <summary>Returns the object with its braces on their own lines.</summary>
        public DeclaredValue Block() => new($"{{\n  {Content}\n}}");
    }
}
