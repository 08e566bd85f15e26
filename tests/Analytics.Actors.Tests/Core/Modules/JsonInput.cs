using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Tests.Core.Modules;

/// <summary>Builds a module input from JSON text, and exposes its lists as numeric series.</summary>
internal static class JsonInput
{
    public static ModuleInput Of(string json, ReadOnlyMemory<byte> state = default) => new(
        "S1", 1_680_307_200_000, [new TopicFragment("TOPIC", new JsonFragment(json))],
        new DataQuality
        {
            AvailableTopics = ["TOPIC"], MissingTopics = [], FailedTopics = [], TotalTopics = 1, AgeSeconds = [], Overwritten = [],
        }) { State = state };

    /// <summary>Returns the result as a JSON element, or null if there is no result.</summary>
    public static JsonElement? Element(this ModuleResult result) =>
        result.IsNothing ? null : JsonDocument.Parse(result.Json).RootElement;

    private sealed class JsonFragment(string json) : InputFragment
    {
        private readonly Dictionary<string, JsonElement> fields =
            JsonDocument.Parse(json).RootElement.EnumerateObject().ToDictionary(field => field.Name, field => field.Value);

        public override IReadOnlyList<string> Names => [.. fields.Keys];

        public override ReadOnlyMemory<byte> GetJson(string name) => Encoding.UTF8.GetBytes(fields[name].GetRawText());

        public override bool TryGetSeries(string name, out NumericSeries series)
        {
            series = default;
            var field = fields[name];
            if (field.ValueKind != JsonValueKind.Array) return false;
            var rows = field.EnumerateArray().ToList();
            var lists = rows.Count > 0 && rows.TrueForAll(row => row.ValueKind == JsonValueKind.Array);
            var columns = lists ? rows[0].GetArrayLength() : 1;
            if (lists && rows.Exists(row => row.GetArrayLength() != columns)) return false;
            var values = (lists ? rows.SelectMany(row => row.EnumerateArray()) : rows).ToList();
            if (values.Exists(value => value.ValueKind is not (JsonValueKind.Number or JsonValueKind.Null))) return false;
            series = new NumericSeries(
                values.Select(value => value.ValueKind == JsonValueKind.Null ? double.NaN : value.GetDouble()).ToArray(), rows.Count, columns);
            return true;
        }
    }
}
