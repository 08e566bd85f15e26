using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Plain.Binding;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Generates the C# record for the declared fields of an input, and the records of its nested objects.</summary>
internal sealed partial class InputRecord
{
    // A record has these members itself.
    private static readonly string[] Reserved =
        ["Clone", "Deconstruct", "EqualityContract", "Equals", "Finalize", "GetHashCode", "GetType", "MemberwiseClone", "PrintMembers", "ToString"];

    private readonly string type;

    public InputRecord(string type, IEnumerable<InputField> fields)
    {
        this.type = type;
        HashSet<string> taken = new([type, .. Reserved], StringComparer.OrdinalIgnoreCase);
        // Optional parameters come last.
        foreach (var field in fields.OrderBy(field => !field.IsAlwaysPresent))
        {
            var name = string.Concat(Word().Matches(field.Name).Select(word => char.ToUpperInvariant(word.Value[0]) + word.Value[1..]));
            if (name.Length == 0 || char.IsDigit(name[0])) name = $"Field{name}";
            while (!taken.Add(name)) name += "Field";
            Properties.Add((name, field));
        }
    }

    public List<(string Name, InputField Field)> Properties { get; } = [];

    public override string ToString()
    {
        var parameters = Properties.Select(property => $"\n    {Declare(property.Name, property.Field)}");
        var nested = Properties.Where(property => HasRecord(property.Field))
            .Select(property => $"\n\n{new InputRecord(type + property.Name, property.Field.Content!.Fields)}");
        return $"public sealed record {type}({string.Join(',', parameters)});{string.Concat(nested)}";
    }

    private static bool HasRecord(InputField field) => field.Content is { Fields.Count: > 0 };

    private string Declare(string name, InputField field)
    {
        var matches = Properties.Select(other => other.Field).Where(other => BoundMember.Normalize(other.Name) == BoundMember.Normalize(name));
        var bindsByName = matches.SequenceEqual([field]);
        var attribute = bindsByName ? "" : $"[property: JsonPropertyName({JsonSerializer.Serialize(field.Name)})] ";
        var natural = HasRecord(field) ? NaturalTypes.Of(field, type + name) : NaturalTypes.Of(field);
        return field.IsAlwaysPresent ? $"{attribute}{natural} {name}" : $"{attribute}{natural}? {name} = null";
    }

    [GeneratedRegex(@"[\p{L}\p{Nd}]+")]
    private static partial Regex Word();
}
