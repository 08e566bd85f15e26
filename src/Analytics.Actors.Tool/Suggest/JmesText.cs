using System.Text.Json;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Writes parts of JMESPath expressions. Field names and values come from records, so they are always escaped.</summary>
internal static class JmesText
{
    public static string Name(string name) =>
        name is not ("" or "in" or "let") && !char.IsAsciiDigit(name[0]) && name.All(character => char.IsAsciiLetterOrDigit(character) || character == '_')
            ? name
            : DeclaredValue.Of(name).ToString();

    public static string Path(string path) => string.Join('.', path.Split('.').Select(Name));

    public static string Literal(JsonElement value) =>
        value.ValueKind == JsonValueKind.String && value.GetString() is { } text
            && !text.Any(character => character is '\'' or '\\' || char.IsControl(character))
            ? $"'{text}'"
            : $"`{value.GetRawText().Replace("`", "\\`", StringComparison.Ordinal)}`";

    /// <summary>Writes an object of the fields that have an expression.</summary>
    public static string Object(params IEnumerable<(string Name, string? Expression)> fields) =>
        $"{{{string.Join(", ", fields.Where(field => field.Expression is not null).Select(field => $"{Name(field.Name)}: {field.Expression}"))}}}";
}
