using System.Text.Json.Nodes;
using static Analytics.Actors.Tool.Import.ImportLog;

namespace Analytics.Actors.Tool.Import;

/// <summary>Writes the declarations of the topics that an imported file names.</summary>
/// <param name="shipped">The topics of the shipped pipeline. They describe how the library parses the topics that it knows.</param>
internal sealed class TopicImport(ImportLog log, JsonObject shipped, ModuleImport modules)
{
    // The topics that are neither shipped nor the output of a module.
    private readonly List<string> own = [];

    public JsonObject Topics { get; } = [];

    /// <summary>Registers the modules that read a topic. All topics must pass this step first, because it reveals the output topics.</summary>
    public void FindReaders(string topic, JsonNode? value)
    {
        foreach (var module in (value as JsonObject)?["modules"] as JsonArray ?? []) modules.Read(Text(module), topic);
    }

    public void Take(string name, string path, JsonNode? value)
    {
        var topic = Declare(name);
        log.Each(path, value, (key, inner, content) =>
        {
            switch (key)
            {
                case "fields" or "window_size" or "modules" when log.SkipsNone(inner, content): break;
                case "fields" or "modules" when content is not JsonArray && !log.IsUnknown(inner): log.Refuse(inner, "must be a list"); break;
                case "fields": TakeFields(name, topic, inner, content); break;
                case "window_size": TakeWindow(name, topic, inner, AsNumber(content)); break;
                case "modules":
                    var but = (content as JsonArray ?? []).Select(Text).Any(modules.IsModel) ? ", except for shipped modules" : "";
                    log.Take(inner, ImportTarget.PipelineParts($"\"topics\" of the modules that read {name}{but}"), () => { });
                    break;
                case "frequency": log.NotNeeded(inner, "the value is only informational; records are processed when they arrive"); break;
                default: log.Refuse(inner, UnknownKey); break;
            }
        });
    }

    /// <summary>Adds the topics that the modules need although the file does not name them.</summary>
    public void AddUnnamed()
    {
        if (Topics.Count == 0)
        {
            log.Added.Add("pipeline: topics: the default topics of the library, because no topic could be imported. Replace them with your topics");
            var read = modules.ReadDefaults();
            foreach (var name in read.Count > 0 ? read : shipped.Select(topic => topic.Key)) Declare(name);
        }

        foreach (var name in modules.TopicsOfModels.Concat(modules.DependencyOutputs)) Declare(name);
    }

    public void TakeExpiry(string path, JsonNode? value)
    {
        if (own.Count == 0 || log.IsNone(path, value))
            log.NotNeeded(path, "each shipped topic sets its own \"ttl\", or has none because its data arrives monthly");
        else log.Take(path, ImportTarget.PipelineParts($"\"ttl\" of {string.Join(", ", own)}"),
            () => own.ForEach(name => Topics[name]!["ttl"] = $"{Text(value)}s"));
    }

    private JsonObject Declare(string name)
    {
        if (Topics[name] is JsonObject known) return known;
        JsonObject topic;
        if (modules.WriterOf(name) is { } writer)
        {
            topic = [];
            log.Added.Add($"pipeline: topics.{name}: the output topic of {writer}. Nodes consume it while that module is disabled");
        }
        else if (shipped[name] is { } declared)
        {
            topic = declared.DeepClone().AsObject();
            log.Added.Add($"pipeline: topics.{name}: the shipped declaration, with {string.Join(", ", topic.Select(key => key.Key))}");
        }
        else
        {
            topic = new JsonObject { ["envelope"] = new JsonArray("object", "list") };
            own.Add(name);
            log.Added.Add($"pipeline: topics.{name}.envelope: one item or a list of items, each with a stationId. Check that your records match");
        }

        return (Topics[name] = topic).AsObject();
    }

    private void TakeFields(string name, JsonObject topic, string path, JsonNode? value)
    {
        if (ShapeOf(name, topic) is not "fields" and var shape) log.NotNeeded(path, $"the topic's shape \"{shape}\" defines the fields of the module input");
        else if (value is JsonArray { Count: 0 }) log.NotNeeded(path, "the list is empty, so the default applies");
        else log.Take(path, ImportTarget.Pipeline($"topics.{name}.fields"), () =>
        {
            // A shipped field keeps its type and its source, and a shipped module needs all of them.
            var known = (topic["fields"] as JsonArray ?? []).ToDictionary(field => Text(field is JsonObject from ? from["as"] ?? from["from"] : field));
            var names = value!.AsArray().Select(Text).Union(IsReadByModel(name) ? known.Keys : []);
            topic["fields"] = new JsonArray([.. names.Select(field => known.GetValueOrDefault(field)?.DeepClone() ?? field)]);
        });
    }

    private void TakeWindow(string name, JsonObject topic, string path, JsonNode? value)
    {
        var (mode, shape) = (Text(topic["mode"]), ShapeOf(name, topic));
        var isBeyondMode = mode == "merge" && shape != "grid" && Text(value) != "1";
        if (mode == "device") log.NotNeeded(path, "the latest item of each device is kept");
        else if (IsReadByModel(name) && Text(value) != Text(topic["window"] ?? 1)) log.Refuse(path, "a shipped module needs the shipped window of this topic");
        else if (isBeyondMode && shape != "fields") log.Refuse(path, $"the topic's shape \"{shape}\" keeps only the latest value of each field");
        else log.Take(path, ImportTarget.Pipeline($"topics.{name}.window", isBeyondMode ? ", with the mode \"append\"" : ""), () =>
        {
            topic["window"] = value;
            if (isBeyondMode) topic["mode"] = "append";
        });
    }

    private bool IsReadByModel(string name) => modules.TopicsOfModels.Contains(name);

    private string ShapeOf(string name, JsonObject topic) =>
        modules.WriterOf(name) is not null ? "flat" : Text((topic["shape"] as JsonObject)?["kind"] ?? topic["shape"] ?? "fields");
}
