using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Converts enums by name. A converter in the options would override the <c>[JsonConverter]</c> of an enum, so this one skips such an enum.</summary>
internal sealed class EnumNames(JsonNamingPolicy? policy = null) : JsonConverterFactory
{
    private readonly JsonStringEnumConverter names = new(policy);

    /// <summary>False if a value was read from an undefined number, or from a list such as "Monday, Tuesday", whose bits give another member.</summary>
    public static bool IsValid(object value, string text)
    {
        var type = value.GetType();
        if (type.IsDefined(typeof(FlagsAttribute), inherit: false)) return true;
        var isList = text.Contains(',', StringComparison.Ordinal) && Enum.TryParse(type, text, ignoreCase: true, out _);
        return Enum.IsDefined(type, value) && !isList;
    }

    public override bool CanConvert(Type typeToConvert) => typeToConvert.IsEnum && !typeToConvert.IsDefined(typeof(JsonConverterAttribute), inherit: false);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) => names.CreateConverter(typeToConvert, options);
}
