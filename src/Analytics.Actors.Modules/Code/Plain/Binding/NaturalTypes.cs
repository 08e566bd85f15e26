using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Spells the C# type that suits a declared field, for messages and generated code.</summary>
internal static class NaturalTypes
{
    /// <param name="objectType">The type for an object.</param>
    public static string Of(InputField field, string objectType = "JsonElement")
    {
        var element = field.Type switch
        {
            FieldType.Number => "double",
            FieldType.Text => "string",
            FieldType.Boolean => "bool",
            FieldType.Time or FieldType.LocalTime => "DateTime",
            FieldType.Object => objectType,
            // Only keys have no type and yet always a value.
            _ => field.IsAlwaysPresent ? "string" : "JsonElement",
        };
        var canHoldMissing = element is "double" or "JsonElement";
        var hasNullElements = field is { ListDepth: > 0, IsAlwaysPresent: false, Content: null } && !canHoldMissing;
        // An entry of a window can lack its whole list.
        if (field is { ListDepth: 2, IsAlwaysPresent: false }) return $"{element}[]?[]";
        return InLists(hasNullElements ? $"{element}?" : element, field.ListDepth);
    }

    public static string InLists(string element, int depth) => element + string.Concat(Enumerable.Repeat("[]", depth));
}
