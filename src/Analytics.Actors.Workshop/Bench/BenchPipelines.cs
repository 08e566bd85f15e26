using System.Text.Json.Nodes;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Adapts the pipeline configuration of a workload to a scenario.</summary>
internal static class BenchPipelines
{
    public static string Edit(string pipeline, Action<JsonObject> edit)
    {
        var root = JsonNode.Parse(pipeline)!.AsObject();
        edit(root);
        return root.ToJsonString();
    }

    /// <summary>Renames topics everywhere in the pipeline. A module without an explicit output gets the replacement of its default output topic.</summary>
    public static string Rename(string pipeline, IReadOnlyDictionary<string, string> names) =>
        names.All(name => name.Key == name.Value) ? pipeline : Edit(pipeline, root =>
    {
        foreach (var (module, settings) in root["modules"]?.AsObject() ?? [])
        {
            if (settings!["output"] is null && names.ContainsKey(OutputOf(module))) settings["output"] = OutputOf(module);
        }

        Rename(root, names);
    });

    /// <summary>Returns a module's default output topic.</summary>
    public static string OutputOf(string module) => $"MODULE-OUTPUT-{module.ToUpperInvariant()}";

    private static void Rename(JsonNode? node, IReadOnlyDictionary<string, string> names)
    {
        foreach (var (name, value) in node is JsonObject fields ? fields.ToList() : [])
        {
            // Every field is removed and added again, so that the fields keep their order.
            node!.AsObject().Remove(name);
            node.AsObject().Add(names.GetValueOrDefault(name, name), NameIn(value, names) ?? value);
            Rename(value, names);
        }

        for (var index = 0; node is JsonArray items && index < items.Count; index++)
        {
            if (NameIn(items[index], names) is { } name) items[index] = name;
            else Rename(items[index], names);
        }
    }

    private static string? NameIn(JsonNode? node, IReadOnlyDictionary<string, string> names) =>
        node is JsonValue value && value.TryGetValue(out string? text) ? names.GetValueOrDefault(text) : null;

    /// <summary>Adds a module that is called for each record of the topic and produces one upload per call.</summary>
    public static string WithEcho(string pipeline, string topic) => Edit(pipeline, root => root["modules"] = new JsonObject
    {
        [Echo.ModuleName] = new JsonObject { ["topics"] = new JsonArray(topic), ["onIncomplete"] = "wait" },
    });
}
