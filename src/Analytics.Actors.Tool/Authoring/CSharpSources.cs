using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Templates;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Generates a plain class and its test for a topic. The class returns the peak of a numeric field, if the topic declares one.</summary>
internal sealed partial class CSharpSources
{
    private const string PowerField = "outputPowerPerGunMax";

    private static readonly InputField Station = new("stationId", FieldType.Text) { IsAlwaysPresent = true };

    private readonly string name;
    private readonly Dictionary<string, string> parts = [];

    public CSharpSources(string name, TopicConfiguration topic, bool isVectorized)
    {
        this.name = name;
        var type = Template.TypeName(name);
        var input = new InputRecord($"{type}Input", InputSchema.Of(topic).Fields.Where(field => field.Name != Station.Name).Prepend(Station));
        var (property, measured) = input.Properties.Where(one => IsMeasurement(one.Field)).OrderBy(one => one.Field.Name != PowerField).FirstOrDefault();
        parts["TOPIC"] = topic.Name;
        parts["INPUT"] = input.ToString();
        parts["USINGS"] = UsingsOf(parts["INPUT"]);
        AddMethod(type, isVectorized);
        if (measured is null) AddEcho(type);
        else AddPeak(type, property, measured);

        var samples = input.Properties.ConvertAll(one => (one.Name, Key: JsonSerializer.Serialize(one.Field.Name), Value: SampleOf(one.Field, measured)));
        parts["ARGUMENTS"] = string.Join(", ", samples.Where(one => one.Value != "null").Select(one => $"{one.Name}: {one.Value}"));
        parts["RECORD"] = $"{{{string.Join(", ", samples.Select(one => $"{one.Key}: {one.Value}"))}}}";
    }

    public string Module => Fill("Module.cs");

    public string Tests => Fill("ModuleTests.cs");

    private static bool IsMeasurement(InputField field) => field.Type == FieldType.Number && (field.ListDepth < 2 || field.IsAlwaysPresent);

    private static string UsingsOf(string code)
    {
        var usings = code.Contains("JsonElement", StringComparison.Ordinal) ? "using System.Text.Json;\n" : "";
        if (code.Contains("JsonPropertyName", StringComparison.Ordinal)) usings += "using System.Text.Json.Serialization;\n";
        return usings.Length == 0 ? "" : $"{usings}\n";
    }

    // Each value is valid as JSON and as C#.
    private static string SampleOf(InputField field, InputField? measured)
    {
        if (field == Station) return "\"S1\"";
        if (field != measured) return field.IsAlwaysPresent ? "[]" : "null";
        return field.ListDepth == 0 ? "72.5" : $"{new string('[', field.ListDepth)}60, 72.5{new string(']', field.ListDepth)}";
    }

    private void AddMethod(string type, bool isVectorized)
    {
        parts["VECTORIZED"] = isVectorized ? ", \"vectorized\": true" : "";
        parts["CALL"] = isVectorized ? $$"""Call(new Dictionary<string, {{type}}Input> { ["S1"] = input })["S1"]""" : "Call(input)";
        parts["METHOD"] = isVectorized
            ? $"""
                  // The call has the stations that are ready, so a station's result must not depend on the other stations.
                  public Dictionary<string, {type}Result?> Call(IReadOnlyDictionary<string, {type}Input> inputs) =>
                      inputs.ToDictionary(station => station.Key, station => ResultOf(station.Value));

                  private static {type}Result? ResultOf({type}Input input)
              """
            : $"""
                  // Return null for no result. To keep data between calls, add a parameter "state" of your own class.
                  public {type}Result? Call({type}Input input)
              """;
    }

    private void AddEcho(string type)
    {
        parts["RESULT"] = "string Station";
        parts["BODY"] = $"// The topic declares no number at its top level. Add a property such as \"double Kw\" to the input, and use it here.\n"
            + $"        return new {type}Result(input.StationId);";
        parts["EXPECTED"] = "\"S1\"";
        parts["UPLOADED"] = "GetProperty(\"station\").GetString()";
    }

    private void AddPeak(string type, string property, InputField field)
    {
        var result = field.Name == PowerField ? "PeakKw" : "Peak";
        var list = field.IsAlwaysPresent ? $"input.{property}" : $"(input.{property} ?? [])";
        var values = $"{list}.TakeLast(24){(field.ListDepth > 1 ? ".SelectMany(row => row)" : "")}";
        parts["RESULT"] = $"double {result}";
        parts["BODY"] = field.ListDepth == 0
            ? $"return input.{property} is {{ }} value ? new {type}Result(value) : null;"
            : $"var known = {values}.Where(double.IsFinite).ToList();\n        return known.Count == 0 ? null : new {type}Result(known.Max());";
        parts["EXPECTED"] = "72.5";
        parts["UPLOADED"] = $"GetProperty(\"{JsonNamingPolicy.CamelCase.ConvertName(result)}\").GetDouble()";
    }

    private string Fill(string template) => Placeholder().Replace(Template.Read(template, name), match => parts[match.Groups[1].Value]);

    [GeneratedRegex(@"\$([A-Z]+)\$")]
    private static partial Regex Placeholder();
}
