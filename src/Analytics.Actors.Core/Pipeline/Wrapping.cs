using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>A layer that common tools put around a record value: an envelope, a prefix or compression.</summary>
internal enum Wrapping
{
    /// <summary>The format of Kafka Connect's JsonConverter: an object with <c>schema</c> and <c>payload</c>.</summary>
    Connect,
    /// <summary>A Debezium change event with <c>op</c>, <c>before</c> and <c>after</c>.</summary>
    Debezium,
    /// <summary>A message of Canal, with a list of changed rows in <c>data</c>.</summary>
    Canal,
    /// <summary>A message of Maxwell, with one changed row in <c>data</c>.</summary>
    Maxwell,
    /// <summary>A CloudEvent in structured mode: <c>data</c> or <c>data_base64</c>.</summary>
    CloudEvents,
    /// <summary>JSON that follows the five-byte header of a schema registry.</summary>
    JsonSchema,
    Gzip,
    Zlib,
    Zstd,
    Lz4,
    Snappy,
    /// <summary>Text that is not JSON. The transform gets it as a string. It is the innermost layer.</summary>
    Text,
}

/// <summary>Reads and formats the names of wrapping layers, as used by the key <c>unwrap</c> in the pipeline file.</summary>
internal static class Wrappings
{
    private static readonly (string Name, Wrapping Value)[] Names =
    [
        ("connect", Wrapping.Connect), ("debezium", Wrapping.Debezium), ("canal", Wrapping.Canal), ("maxwell", Wrapping.Maxwell),
        ("cloudevents", Wrapping.CloudEvents), ("json-schema", Wrapping.JsonSchema), ("gzip", Wrapping.Gzip), ("zlib", Wrapping.Zlib),
        ("zstd", Wrapping.Zstd), ("lz4", Wrapping.Lz4), ("snappy", Wrapping.Snappy), ("text", Wrapping.Text),
    ];

    public static string NameOf(Wrapping wrapping) => Names.First(name => name.Value == wrapping).Name;

    public static bool IsChangeEvent(Wrapping layer) => layer is Wrapping.Debezium or Wrapping.Canal or Wrapping.Maxwell;

    /// <summary>Formats the layers as in the pipeline file: one name, or a list of names.</summary>
    public static string Write(IReadOnlyList<Wrapping> layers) =>
        layers.Count == 1 ? $"\"{NameOf(layers[0])}\"" : $"[{string.Join(", ", layers.Select(layer => $"\"{NameOf(layer)}\""))}]";

    internal static List<Wrapping> Read(ConfigurationObject section)
    {
        if (section.Find("unwrap") is not { } value) return [];
        List<Wrapping> layers = [];
        var entries = value.Kind == System.Text.Json.JsonValueKind.String
            ? [value]
            : value.List($"one of {ConfigurationValue.Alternatives([.. Names.Select(name => name.Name)])}, or a list of these") ?? [];
        foreach (var entry in entries)
        {
            if (entry.Choice(Names) is not { } layer) continue;
            if (layers.Contains(layer)) entry.Reject("is listed twice. Remove the duplicate");
            else if (layers.Contains(Wrapping.Text))
                entry.Reject("follows \"text\", which must be the last layer. List the layers outermost first");
            else if (layer == Wrapping.Text && !section.Has("transform") && !section.Has("format"))
                entry.Reject("needs a \"transform\" that turns the text into an item");
            else layers.Add(layer);
        }

        return layers;
    }
}
