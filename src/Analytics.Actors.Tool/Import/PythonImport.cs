using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Authoring;
using static Analytics.Actors.Tool.Import.ImportLog;

namespace Analytics.Actors.Tool.Import;

/// <summary>The result of importing a Python configuration.</summary>
/// <param name="Node">The node configuration.</param>
/// <param name="Keys">All keys of the source, in processing order.</param>
/// <param name="Added">What the files contain beyond the source's keys.</param>
internal sealed record ImportResult(
    JsonObject Node, JsonObject Pipeline, IReadOnlyList<ImportedKey> Keys, IReadOnlyList<string> Added, IReadOnlyList<CallbackPlace> Callbacks,
    bool HasGroup);

/// <summary>
/// Converts a configuration of the Python library into a node configuration and a pipeline, and records the outcome for each key. Secrets
/// are neither copied nor printed.
/// </summary>
internal sealed class PythonImport
{
    // The section names that the library's users write, in Python and in YAML.
    private static readonly string[] Names =
    [
        "kafka_config", "kafka", "offset_commit_config", "offset_commit", "topic_detail", "topic_details", "module_dependencies", "module_output_topics",
        "module_output", "module_output_topic_prefix", "data_expire_seconds", "multi_consumer_mode", "module_name", "max_workers", "logging", "log",
        "logging_config",
    ];

    private readonly ImportSource source;
    private readonly ImportLog log;
    private readonly KafkaImport kafka;
    private readonly ModuleImport modules;
    private readonly TopicImport topics;
    private readonly JsonObject node = [];

    private PythonImport(ImportSource source, JsonObject shipped, IReadOnlyList<string> models)
    {
        this.source = source;
        log = new ImportLog(source);
        kafka = new KafkaImport(log);
        modules = new ModuleImport(log, shipped["modules"]!.AsObject(), models);
        topics = new TopicImport(log, shipped["topics"]!.AsObject(), modules);
    }

    /// <summary>Returns true if the library has a setting of this name.</summary>
    public static bool IsSection(string name) => Names.Contains(name.ToLowerInvariant());

    /// <summary>Returns true if a section or one of its keys belongs in the pipeline.</summary>
    public static bool IsOfPipeline(string path) =>
        path.StartsWith("topic", StringComparison.OrdinalIgnoreCase) || path.StartsWith("module", StringComparison.OrdinalIgnoreCase);

    /// <param name="source">The parsed configuration.</param>
    /// <param name="shipped">The shipped pipeline.</param>
    /// <param name="models">The shipped modules to enable.</param>
    public static ImportResult Run(ImportSource source, JsonObject shipped, IReadOnlyList<string> models)
    {
        var import = new PythonImport(source, shipped, models);
        import.TakeSections();
        var pipeline = import.WritePipeline(shipped, hasModels: models.Count > 0);
        return new ImportResult(import.WriteNode(), pipeline, import.log.Keys, import.log.Added, import.modules.Callbacks, import.kafka.Group is not null);
    }

    // A topic's declaration depends on the modules, and the expiry depends on the topics, whatever the order in the file is.
    private void TakeSections()
    {
        var sections = source.Values.ToLookup(section => section.Key.ToLowerInvariant() switch
        {
            "topic_detail" or "topic_details" => Stage.Topics,
            "data_expire_seconds" => Stage.Expiry,
            _ => Stage.Settings,
        });
        var details = sections[Stage.Topics].SelectMany(section => section.Value as JsonObject ?? []).ToList();
        foreach (var (topic, value) in details) topics.FindReaders(topic, value);
        foreach (var (name, value) in sections[Stage.Settings]) Section(name, value);
        modules.AddModels();
        foreach (var (topic, _) in details) modules.FindWriter(topic);
        foreach (var (name, value) in sections[Stage.Topics]) log.Each(name, value, topics.Take);
        topics.AddUnnamed();
        foreach (var (name, value) in sections[Stage.Expiry]) topics.TakeExpiry(name, value);
    }

    private void Section(string name, JsonNode? value)
    {
        switch (name.ToLowerInvariant())
        {
            case "kafka_config" or "kafka": kafka.TakeOptions(name, value); break;
            case "offset_commit_config" or "offset_commit": log.Each(name, value, OffsetCommit); break;
            case "module_dependencies": modules.TakeDependencies(name, value); break;
            case "module_output_topics": log.Each(name, value, modules.TakeOutput); break;
            case "module_output": log.Each(name, value, ModuleOutput); break;
            case "module_output_topic_prefix": modules.TakePrefix(name, value); break;
            case "multi_consumer_mode": log.NotNeeded(name, KafkaImport.MultiConsumerMode); break;
            case "module_name" or "max_workers" when log.SkipsNone(name, value): break;
            case "module_name": modules.TakeOwnName(name, value); break;
            case "max_workers": MaxWorkers(name, AsNumber(value)); break;
            case "logging" or "log" or "logging_config": log.Each(name, value, Logging); break;
            case var _ when source.ReferencedNames.Contains(name): log.NotNeeded(name, "its value is substituted into the keys that refer to it"); break;
            default: log.Refuse(name, UnknownKey); break;
        }
    }

    private void MaxWorkers(string path, JsonNode? value)
    {
        if (!log.IsUnknown(path) && !(value is JsonValue number && number.TryGetValue(out long count) && count > 0))
            log.Refuse(path, "must be a positive integer");
        else log.Take(path, ImportTarget.Node("pools.default"), () => node["pools"] = new JsonObject { ["default"] = value }, "ANALYTICS__Pools__default");
    }

    private void OffsetCommit(string key, string path, JsonNode? value)
    {
        switch (key)
        {
            case "commit_interval_seconds": log.Take(
                path, ImportTarget.Node("commitIntervalSeconds"), () => node["commitIntervalSeconds"] = AsNumber(value),
                "ANALYTICS__CommitIntervalSeconds"); break;
            case "commit_batch_size" or "max_commit_retries"
            or "commit_retry_delay": log.NotNeeded(
                path, "offsets are stored with the checkpoints; commits to the group are only informational"); break;
            default: log.Refuse(path, UnknownKey); break;
        }
    }

    private void ModuleOutput(string key, string path, JsonNode? value)
    {
        if (key == "topics") log.Each(path, value, modules.TakeOutput);
        else if (key == "topic_prefix") modules.TakePrefix(path, value);
        else if (key == "window_size" && Text(value) == "1") log.NotNeeded(path, "1 is the default window size of output topics");
        else if (key == "window_size")
            log.Refuse(path, "the window size is set per topic. Declare the output topic under \"topics\" and set its \"window\"");
        else log.Refuse(path, UnknownKey);
    }

    private void Logging(string key, string path, JsonNode? value)
    {
        var section = node["log"] as JsonObject ?? [];
        node["log"] = section;
        switch (key)
        {
            case "log_file": log.Take(path, ImportTarget.Node("log.file"), () => section["file"] = Text(value), "DATA_ANALYSIS_LOG"); break;
            case "max_bytes": log.Take(
                path, ImportTarget.Node("log.fileBytesMax"), () => section["fileBytesMax"] = AsNumber(value), "ANALYTICS__Log__FileBytesMax"); break;
            case "backup_count" when value is JsonValue count && count.TryGetValue<long>(out var kept):
                log.Take(path, ImportTarget.Node("log.filesKept", ", which includes the current file"), () => section["filesKept"] = kept + 1); break;
            case "backup_count" when log.IsUnknown(path): log.NotKnown(path, "node: log.filesKept", "ANALYTICS__Log__FilesKept"); break;
            case "level" or "log_level": log.Take(path, ImportTarget.Node("log.level"), () => section["level"] = Text(value), "LOG_LEVEL"); break;
            default: log.Refuse(path, UnknownKey); break;
        }
    }

    private JsonObject WritePipeline(JsonObject shipped, bool hasModels)
    {
        foreach (var (_, topic) in topics.Topics)
        {
            if (kafka.Start is { } start) topic!["start"] = start;
            if (kafka is { Group: not null, Reset: { } reset }) topic!["startFallback"] = reset;
        }

        if (kafka.Start is null)
        {
            log.Added.Add("pipeline: no \"start\", because the old consumer group is unknown. The switch-over skips records until you set it"
                + (kafka.Reset is null ? "" : $". Also set \"startFallback\" to {kafka.Reset}"));
        }
        else
        {
            log.Added.Add($"pipeline: \"start\" of every declared topic: {kafka.Start}" + (kafka.Group is null
                ? ". The old consumer group is unknown, so the switch-over can skip or repeat records"
                : kafka.Reset is null ? ". Without a \"startFallback\", a partition without a committed offset is read from its beginning"
                : $", with the \"startFallback\" {kafka.Reset} for a partition without a committed offset"));
        }

        var pipeline = new JsonObject { [ZoneKey.Name] = shipped[ZoneKey.Name]!.DeepClone() };
        if (hasModels)
        {
            pipeline["codeTables"] = shipped["codeTables"]!.DeepClone();
            log.Added.Add("pipeline: codeTables: the meanings of codes that the shipped modules assume. Check them against your platform");
        }

        pipeline["topics"] = topics.Topics;
        pipeline["modules"] = modules.Write();
        if (pipeline["modules"] is JsonObject { Count: > 0 })
            log.Added.Add("pipeline: \"uploadFormat\" of every module: legacy, which keeps the library's field names");
        log.Added.Add($"pipeline: timeZone: {pipeline[ZoneKey.Name]}, which is not imported. Set it to the zone of your stations");
        return pipeline;
    }

    private JsonObject WriteNode()
    {
        // The group is also the prefix of topics, whose names allow fewer characters.
        var group = kafka.Group is null ? "analytics"
            : $"{string.Concat(kafka.Group.Select(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' ? letter : '-'))}-actors";
        node["group"] = group;
        node["kafka"] = kafka.Write();
        node["store"] = new JsonObject { ["path"] = $"{group}.db" };
        log.Added.Add($"node: group: {group}, the name of the cluster and of its consumer group");
        log.Added.Add($"node: store.path: {group}.db, a SQLite file. For a cluster, remove \"store\" and set DATABASE_URL");
        return node;
    }

    private enum Stage { Settings, Topics, Expiry }
}
