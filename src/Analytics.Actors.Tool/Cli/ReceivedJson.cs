using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Tool.Cli;

/// <summary>Remembers the JSON from which a response was read, so that <c>--json</c> prints what a node of any release has sent.</summary>
internal static class ReceivedJson
{
    private static readonly ConditionalWeakTable<object, string> Originals = [];

    /// <exception cref="JsonException">The text has another form.</exception>
    public static T? Read<T>(string text)
        where T : class
    {
        var json = JsonElement.Parse(text, new JsonDocumentOptions { MaxDepth = ApiJson.DepthMax });
        var response = json.Deserialize<T>(ApiJson.Options);
        if (response is IEnumerable<ApiRecord> items)
        {
            foreach (var (item, original) in items.Zip(json.EnumerateArray())) Originals.Add(item, original.GetRawText());
        }
        else if (response is not null)
        {
            Originals.Add(response, text);
        }

        return response;
    }

    /// <summary>Returns the original JSON of a response or of its items. A record that the command has built is serialized.</summary>
    public static string Write(object value) => value is IEnumerable<ApiRecord> items ? $"[{string.Join(',', items.Select(Write))}]"
        : Originals.TryGetValue(value, out var original) ? original : ApiJson.Write(value);
}
