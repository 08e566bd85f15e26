using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Import;

/// <summary>The result of importing a Python configuration.</summary>
/// <param name="Node">The node configuration.</param>
/// <param name="Pipeline">The bundled pipeline with the imported changes.</param>
/// <param name="Keys">All keys of the source, in processing order.</param>
internal sealed record ImportResult(JsonObject Node, JsonObject Pipeline, IReadOnlyList<ImportedKey> Keys);

/// <summary>
/// Converts a configuration of the Python library into a node configuration and a pipeline, and records the outcome for each key. Secrets
/// are neither copied nor printed.
/// </summary>
internal sealed class PythonImport
{
    private static readonly string[] Sections = ["consumer", "producer", "listener"];

    // The section names that the library's users write, in Python and in YAML.
    private static readonly string[] Names =
    [
        "kafka_config", "kafka", "offset_commit_config", "offset_commit", "topic_detail", "topic_details", "module_dependencies",
        "module_output_topics",
        "module_output",
        "module_output_topic_prefix", "data_expire_seconds", "multi_consumer_mode", "module_name", "logging", "log", "logging_config",
    ];

    private readonly ImportSource source;
    private readonly JsonObject pipeline;
    private readonly JsonObject node = [];
    private readonly JsonObject kafka = [];
    private readonly List<ImportedKey> keys = [];
    private readonly Dictionary<string, JsonObject> options = new(
        StringComparer.Ordinal) { ["common"] = [], ["consumer"] = [], ["producer"] = [] };
    private readonly Dictionary<string, List<string>> readers = new(StringComparer.Ordinal);
    private string? group;
    private string? reset;

    private PythonImport(ImportSource source, JsonObject defaults)
    {
        this.source = source;
        pipeline = (JsonObject)defaults.DeepClone();
    }

    /// <summary>Returns true if the library has a setting of this name.</summary>
    public static bool IsSection(string name) => Names.Contains(name.ToLowerInvariant());

    private JsonObject Topics => (JsonObject)pipeline["topics"]!;
    private JsonObject Modules => (JsonObject)pipeline["modules"]!;

    /// <summary>Returns true if a section or one of its keys belongs in the pipeline.</summary>
    public static bool IsOfPipeline(string path) =>
        path.StartsWith("topic", StringComparison.OrdinalIgnoreCase) || path.StartsWith("module", StringComparison.OrdinalIgnoreCase);

    /// <param name="source">The parsed configuration.</param>
    /// <param name="defaults">The bundled pipeline.</param>
    public static ImportResult Run(ImportSource source, JsonObject defaults)
    {
        var import = new PythonImport(source, defaults);
        foreach (var (name, value) in source.Values) import.Section(name, value);
        import.Finish();
        return new ImportResult(import.node, import.pipeline, import.keys);
    }

    private void Section(string name, JsonNode? value)
    {
        switch (name.ToLowerInvariant())
        {
            case "kafka_config" or "kafka": Each(name, value, (key, path, inner) => Kafka(key, path, inner, null)); break;
            case "offset_commit_config" or "offset_commit": Each(name, value, OffsetCommit); break;
            case "topic_detail" or "topic_details": Each(name, value, Topic); break;
            case "module_dependencies": Each(name, value, Dependencies); break;
            case "module_output_topics": Each(name, value, Output); break;
            case "module_output": Each(name, value, ModuleOutput); break;
            case "module_output_topic_prefix": Prefix(name, value); break;
            case "data_expire_seconds": Expire(name, value); break;
            case "multi_consumer_mode": NotNeeded(name, "a node always consumes all topics"); break;
            case "module_name": NotNeeded(name, "a node runs every enabled module of the pipeline"); break;
            case "logging" or "log" or "logging_config": Each(name, value, Logging); break;
            default:
                if (source.ReferencedNames.Contains(name)) NotNeeded(name, "its value is substituted into the keys that refer to it");
                else Refuse(name, "not a known key of the Python library");
                break;
        }
    }

    private void Each(string name, JsonNode? value, Action<string, string, JsonNode?> take)
    {
        if (source.IsUnknown(name)) NotKnown(name, IsOfPipeline(name) ? "pipeline" : "node");
        else if (value is not JsonObject fields) Refuse(name, "must be a mapping");
        else foreach (var (key, inner) in fields) take(key, $"{name}.{key}", inner);
    }

    private void Kafka(string key, string path, JsonNode? value, string? section)
    {
        if (section is null && Sections.Contains(key))
        {
            Each(path, value, (inner, innerPath, innerValue) => Kafka(inner, innerPath, innerValue, key));
            return;
        }

        var text = Text(value);
        var isUnknown = source.IsUnknown(path);
        switch (key)
        {
            case "sasl_plain_password" or "ssl_password" or "sasl_password":
                Refuse(path,
                    "secrets are not imported. Set the environment variable "
                        + $"ANALYTICS__Kafka__Common__{(key == "ssl_password" ? "ssl_key_password" : "sasl_password")}"); break;
            case not ("enable_auto_commit" or "acks") when value is null
                && !isUnknown: NotNeeded(path, "the value is None, so the default applies"); break;
            case "bootstrap_servers":
                var servers = value is JsonArray list ? string.Join(',', list.Select(Text)) : text;
                if (!isUnknown && kafka["bootstrapServers"] is { } known && known.GetValue<string>() != servers)
                    Refuse(path, $"all Kafka clients of a node use the same brokers, and kafka.bootstrapServers is already set to {known}");
                else Take(path, "node: kafka.bootstrapServers", () => kafka["bootstrapServers"] = servers, "KAFKA_BOOTSTRAP_SERVERS");
                break;
            case "group_id" when isUnknown: NotKnown(path,
                "pipeline: \"start\": \"group:ID\" on every source topic, which is required to resume from the old group's committed offsets"); break;
            case "group_id":
                group = text;
                Take(path, $"pipeline: \"start\": \"group:{text}\" on every source topic, to resume from the old group's committed offsets; the new "
                    + $"group is \"{NewGroup}\"", () => { });
                break;
            case "auto_offset_reset" when isUnknown: NotKnown(path, "pipeline: \"start\" on every source topic"); break;
            case "auto_offset_reset":
                reset = text;
                if (text is "latest" or "earliest")
                    Take(path, "pipeline: \"start\" on every source topic, unless group_id is set; in that case the group's offsets apply",
                        () => { });
                else Refuse(path, $"must be \"earliest\" or \"latest\", not \"{text}\"");
                break;
            case "enable_auto_commit" when text == "true": Refuse(
                path, "auto-commit is not supported; offsets are committed only after processing"); break;
            case "enable_auto_commit" or "auto_commit_interval_ms": NotNeeded(path, "offsets are always committed after processing"); break;
            case "acks" when text is "all" or "-1": NotNeeded(path, "the producer always uses acks=all"); break;
            case "acks": Refuse(
                path, "the producer always uses acks=all, because a record that fewer replicas acknowledge can be lost"); break;
            case "retries" or "max_in_flight_requests_per_connection" or "enable_idempotence" or "delivery_timeout_ms":
                NotNeeded(path, "the producer retries every record until it is acknowledged, and preserves the order"); break;
            case "max_partition_fetch_bytes": NotNeeded(path,
                "a node limits the fetch size per partition, so that the backlog of one topic does not delay the others"); break;
            case "max_poll_records" or "fetch_max_bytes": NotNeeded(
                path, "the settings \"limits\" and \"maxRecordBytes\" bound memory use"); break;
            case "multi_consumer_mode": NotNeeded(path, "a node always consumes all topics"); break;
            case "consumer_timeout_ms" or "api_version" or "api_version_auto_timeout_ms": NotNeeded(
                path, "the Kafka client handles this automatically"); break;
            case "key_deserializer" or "value_deserializer" or "key_serializer" or "value_serializer": NotNeeded(
                path, "records are JSON"); break;
            case "partition_assignment_strategy": NotNeeded(
                path, "the cluster assigns shards to nodes, and consumers do not join a consumer group"); break;
            case "client_id": Take(path, "node: kafka.common \"client.id\"", () => options["common"]["client.id"] = text,
                OptionVariable("common", "client.id")); break;
            default:
                if (section == "listener")
                    NotNeeded(path,
                        "Spring listener settings do not apply; a node consumes records in batches and stores offsets together with the state");
                else if (KafkaNames.Of(key, section) is not var (name, where))
                    Refuse(path,
                        "not a known kafka-python option. Put librdkafka options under kafka.common, kafka.consumer or kafka.producer");
                else if (!isUnknown && KafkaOptionRules.Check(name, text) is { } rule) Refuse(path, $"{name} {rule}");
                else Take(path, $"node: kafka.{where} \"{name}\"", () => options[where][name] = text, OptionVariable(where, name));
                break;
        }
    }

    private static string OptionVariable(string section, string name) =>
        $"ANALYTICS__Kafka__{char.ToUpperInvariant(section[0])}{section[1..]}__{name.Replace('.', '_')}";

    private string NewGroup => $"{group}-actors";

    private void OffsetCommit(string key, string path, JsonNode? value)
    {
        switch (key)
        {
            case "commit_interval_seconds": Take(
                path, "node: commitIntervalSeconds", () => node["commitIntervalSeconds"] = value?.DeepClone(),
                "ANALYTICS__CommitIntervalSeconds"); break;
            case "commit_batch_size" or "max_commit_retries"
            or "commit_retry_delay": NotNeeded(
                path, "offsets are stored with the checkpoints; commits to the group are only informational"); break;
            default: Refuse(path, "not a known key of the Python library"); break;
        }
    }

    private void Topic(string name, string path, JsonNode? value)
    {
        var isNew = Topics[name] is null;
        var topic = Topics[name] as JsonObject ?? [];
        if (isNew)
        {
            Topics[name] = topic;
            Take(path, "pipeline: a new topic with the default envelope, mode and shape. Check that they match its records", () => { });
        }

        var shape = topic["shape"] is JsonObject shaped
            ? shaped["kind"]?.GetValue<string>() : topic["shape"]?.GetValue<string>() ?? "fields";
        Each(path, value, (key, inner, content) =>
        {
            switch (key)
            {
                case "fields" when shape != "fields": NotNeeded(
                    inner, $"the topic's shape \"{shape}\" defines the fields of the module input"); break;
                case "fields" when content is JsonArray
                || source.IsUnknown(inner): Take(inner, $"pipeline: topics.{name}.fields",
                    () => topic["fields"] = Fields(topic["fields"] as JsonArray, (JsonArray)content!)); break;
                case "window_size" when topic["mode"]?.GetValue<string>() == "device": NotNeeded(
                    inner, "the latest item of each device is kept"); break;
                case "window_size": Take(inner, $"pipeline: topics.{name}.window", () => topic["window"] = content?.DeepClone()); break;
                case "frequency": NotNeeded(inner, "the value is only informational; records are processed when they arrive"); break;
                case "modules" when source.IsUnknown(inner): NotKnown(
                    inner, $"pipeline: \"topics\" of the modules that read {name}"); break;
                case "modules" when content is JsonArray modules:
                    foreach (var module in modules.Select(Text))
                    {
                        if (!readers.TryGetValue(module, out var read)) readers.Add(module, read = []);
                        read.Add(name);
                    }

                    Take(inner, $"pipeline: \"topics\" of {string.Join(", ", modules.Select(module => $"modules.{Text(module)}"))}",
                        () => { });
                    break;
                default: Refuse(inner, "not a known key of the Python library"); break;
            }
        });
    }

    // Keeps the bundled pipeline's declaration of a field with the same name, such as its type and source.
    private static JsonArray Fields(JsonArray? known, JsonArray names) => new([.. names.Select(name =>
        (known?.FirstOrDefault(field => field is JsonObject from && (from["as"] ?? from["from"])?.GetValue<string>() == Text(name))
            ?? name)?.DeepClone())]);

    // Restricts the bundled pipeline's "requires" and trigger topics to the topics that the module still reads.
    private void Fit(JsonObject module)
    {
        var topics = (module["topics"] as JsonArray ?? []).Concat((module["dependsOn"] as JsonArray ?? []).Select(name =>
            pipeline["modules"]![Text(name)]?["output"] ?? $"MODULE-OUTPUT-{Text(name).ToUpperInvariant()}")).Select(Text).ToList();
        foreach (var (holder, key) in ((JsonObject?, string)[])[(module, "requires"), (module["trigger"] as JsonObject, "event")])
        {
            if (holder?[key] is not JsonArray named) continue;
            var left = named.Select(Text).Where(topics.Contains).ToList();
            if (left.Count > 0) holder[key] = new JsonArray([.. left.Select(topic => (JsonNode)topic)]);
            else if (key == "event") module.Remove("trigger");
            else module.Remove(key);
        }
    }

    private void Dependencies(string module, string path, JsonNode? value)
    {
        if (value is not JsonArray && !source.IsUnknown(path)) Refuse(path, "must be a list of modules");
        else Take(path, $"pipeline: modules.{module}.dependsOn", () => Module(module)["dependsOn"] = value!.DeepClone());
    }

    private void Output(string module, string path, JsonNode? value) =>
        Take(path, $"pipeline: modules.{module}.output, unchanged", () => Module(module)["output"] = Text(value));

    private void ModuleOutput(string key, string path, JsonNode? value)
    {
        if (key == "topics") Each(path, value, Output);
        else if (key == "topic_prefix") Prefix(path, value);
        else if (key == "window_size" && Text(value) == "1") NotNeeded(path, "1 is the default window size of output topics");
        else if (key == "window_size")
            Refuse(path, "the window size is set per topic. Declare the output topic under \"topics\" and set its \"window\"");
        else Refuse(path, "not a known key of the Python library");
    }

    private void Prefix(string path, JsonNode? value)
    {
        if (source.IsUnknown(path))
            NotKnown(path,
                "pipeline: \"output\" of each module whose output topic is not named MODULE-OUTPUT- plus the module name in upper case");
        else if (Text(value) == "MODULE-OUTPUT-")
            NotNeeded(path, "the default output topic is already MODULE-OUTPUT- plus the module name in upper case");
        else Refuse(path,
            "the prefix is not configurable. Set \"output\" to the full topic name for each module that does not use MODULE-OUTPUT-NAME");
    }

    private void Expire(string path, JsonNode? value)
    {
        if (source.IsUnknown(path))
        {
            NotKnown(path, "pipeline: \"ttl\" of each topic that has no TTL");
            return;
        }

        var ttl = $"{Text(value)}s";
        var fresh = Topics.Where(
            topic => topic.Value is JsonObject own && own["ttl"] is null && readers.Values.Any(read => read.Contains(topic.Key))
            && IsAdded(own)).ToList();
        if (fresh.Count == 0)
            NotNeeded(path, "each topic of the pipeline sets its own \"ttl\", or has none because its data arrives monthly");
        else Take(path,
            $"pipeline: \"ttl\" of {string.Join(", ", fresh.Select(topic => topic.Key))}; the other topics keep their own setting",
            () => fresh.ForEach(topic => topic.Value!["ttl"] = ttl));
    }

    // All topics of the bundled pipeline declare an envelope.
    private static bool IsAdded(JsonObject topic) => topic["envelope"] is null;

    private void Logging(string key, string path, JsonNode? value)
    {
        var log = node["log"] as JsonObject ?? [];
        node["log"] = log;
        switch (key)
        {
            case "log_file": Take(path, "node: log.file", () => log["file"] = Text(value), "DATA_ANALYSIS_LOG"); break;
            case "max_bytes": Take(
                path, "node: log.fileBytesMax", () => log["fileBytesMax"] = value?.DeepClone(), "ANALYTICS__Log__FileBytesMax"); break;
            case "backup_count" when value is JsonValue count && count.TryGetValue<long>(out var kept):
                Take(path, "node: log.filesKept, which includes the current file", () => log["filesKept"] = kept + 1); break;
            case "backup_count" when source.IsUnknown(path): NotKnown(path, "node: log.filesKept", "ANALYTICS__Log__FilesKept"); break;
            case "level" or "log_level": Take(path, "node: log.level", () => log["level"] = Text(value), "LOG_LEVEL"); break;
            default: Refuse(path, "not a known key of the Python library"); break;
        }
    }

    private void Finish()
    {
        foreach (var (name, topics) in readers)
        {
            var module = Module(name);
            // Topics that the bundled pipeline knows keep its merge order.
            var order = (module["topics"] as JsonArray)?.Select(Text).ToList() ?? [];
            module["topics"] = new JsonArray(
                [.. topics.Distinct().OrderBy(topic => order.IndexOf(topic) is var at && at < 0 ? int.MaxValue : at).Select(topic => (JsonNode)topic)]);
        }

        foreach (var (_, module) in pipeline["modules"]!.AsObject()) Fit(module!.AsObject());

        var start = group is not null ? $"group:{group}" : reset;
        if (start is not null)
        {
            foreach (var (_, topic) in Topics) topic!["start"] = start;
        }

        node["group"] = group is null ? "analytics" : NewGroup;
        foreach (var (name, section) in options.Where(option => option.Value.Count > 0)) kafka[name] = section;
        node["kafka"] = kafka;
        node["store"] = new JsonObject { ["path"] = $"{node["group"]!.GetValue<string>()}.db" };
    }

    // A module that exists only in the old configuration has no code yet, so it is added as disabled.
    private JsonObject Module(string name)
    {
        if (Modules[name] is JsonObject known) return known;
        var added = new JsonObject { ["enabled"] = false };
        Modules[name] = added;
        return added;
    }

    private void Take(string key, string to, Action take, string? variable = null)
    {
        if (source.IsUnknown(key))
        {
            NotKnown(key, to, variable);
            return;
        }

        take();
        keys.Add(new ImportedKey(key, KeyOutcome.Taken, to, variable));
    }

    private void NotKnown(string key, string to, string? variable = null) =>
        keys.Add(new ImportedKey(key, KeyOutcome.NotKnown, to, variable));

    private void NotNeeded(string key, string why) => keys.Add(new ImportedKey(key, KeyOutcome.NotNeeded, why));

    private void Refuse(string key, string why) => keys.Add(new ImportedKey(key, KeyOutcome.Refused, why));

    private static string Text(JsonNode? value) => value is null ? ""
        : value.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : value.ToJsonString();
}
