using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using static Analytics.Actors.Tool.Import.ImportLog;

namespace Analytics.Actors.Tool.Import;

/// <summary>Converts the options of kafka-python into the section <c>kafka</c> of a node, and finds where consumption starts.</summary>
internal sealed class KafkaImport(ImportLog log)
{
    public const string MultiConsumerMode = "\"start\" finds the committed offsets of both modes, under GROUP and under GROUP-TOPIC";

    private static readonly string[] Sections = ["consumer", "producer", "listener"];

    private readonly JsonObject kafka = [];
    private readonly Dictionary<string, JsonObject> options = new(StringComparer.Ordinal) { ["common"] = [], ["consumer"] = [], ["producer"] = [] };
    private string? reset;
    private bool isResetUnknown, isGroupUnknown;

    /// <summary>The library's consumer group, or null if it is unknown.</summary>
    public string? Group { get; private set; }

    /// <summary>The value of <c>auto_offset_reset</c>, or null if it is unknown. A consumer that does not set it has the default of kafka-python.</summary>
    public string? Reset => reset ?? (isResetUnknown || Group is null ? null : "latest");

    /// <summary>The <c>start</c> of the topics, or null if the file does not specify it. With an unknown group, only <c>earliest</c> skips nothing.</summary>
    public string? Start => Group is not null ? $"group:{Group}" : isGroupUnknown && Reset == "latest" ? null : Reset;

    public JsonObject Write()
    {
        foreach (var (name, section) in options.Where(option => option.Value.Count > 0)) kafka[name] = section;
        return kafka;
    }

    /// <param name="section">The name of a nested section, or null for the whole configuration.</param>
    public void TakeOptions(string path, JsonNode? value, string? section = null)
    {
        if (section is null or "consumer" && log.IsIncomplete(path)) isResetUnknown = isGroupUnknown = true;
        log.Each(path, value, (key, innerPath, innerValue) => TakeOption(key, innerPath, innerValue, section));
    }

    private void TakeOption(string key, string path, JsonNode? value, string? section)
    {
        if (section is null && Sections.Contains(key))
        {
            TakeOptions(path, value, key);
            return;
        }

        if (key is "sasl_plain_password" or "ssl_password" or "sasl_password")
        {
            var variable = $"ANALYTICS__Kafka__Common__{(key == "ssl_password" ? "ssl_key_password" : "sasl_password")}";
            log.Refuse(path, $"secrets are not imported. Set the environment variable {variable}");
            return;
        }

        var isFixed = key is "enable_auto_commit" or "acks";
        if (!isFixed && log.SkipsNone(path, value)) return;
        var text = Text(value);
        var isUnknown = log.IsUnknown(path);
        switch (key)
        {
            case "bootstrap_servers":
                var servers = value is JsonArray list ? string.Join(',', list.Select(Text)) : text;
                if (!isUnknown && kafka["bootstrapServers"] is { } known && known.GetValue<string>() != servers)
                    log.Refuse(path, $"all Kafka clients of a node use the same brokers, and kafka.bootstrapServers is already set to {known}");
                else log.Take(path, ImportTarget.Node("kafka.bootstrapServers"), () => kafka["bootstrapServers"] = servers, "KAFKA_BOOTSTRAP_SERVERS");
                break;
            case "group_id" when isUnknown:
                isGroupUnknown = true;
                log.NotKnown(path,
                    "pipeline: \"start\": \"group:ID\" on every source topic, which is required to resume from the old group's committed offsets");
                break;
            case "group_id": log.Take(path, ImportTarget.PipelineParts("\"start\" on every source topic"), () => Group = text); break;
            case "auto_offset_reset": TakeReset(path, text); break;
            case "ssl_check_hostname":
                const string Check = "ssl.endpoint.identification.algorithm";
                log.Take(path, ImportTarget.Node($"kafka.common \"{Check}\""), () => options["common"][Check] = text is "false" or "0" ? "none" : "https",
                    OptionVariable("common", Check));
                break;
            case "max_request_size": log.NotNeeded(
                path, "the node setting \"maxRecordBytes\" and the output topic's max.message.bytes limit the size of an upload"); break;
            case "enable_auto_commit" when text == "true": log.Refuse(
                path, "auto-commit is not supported; offsets are committed only after processing"); break;
            case "enable_auto_commit" or "auto_commit_interval_ms": log.NotNeeded(path, "offsets are always committed after processing"); break;
            case "acks" when text is "all" or "-1": log.NotNeeded(path, "the producer always uses acks=all"); break;
            case "acks": log.Refuse(
                path, "the producer always uses acks=all, because a record that fewer replicas acknowledge can be lost"); break;
            case "retries" or "max_in_flight_requests_per_connection" or "enable_idempotence" or "delivery_timeout_ms":
                log.NotNeeded(path, "the producer retries every record until it is acknowledged, and preserves the order"); break;
            case "max_partition_fetch_bytes": log.NotNeeded(path,
                "a node limits the fetch size per partition, so that the backlog of one topic does not delay the others"); break;
            case "max_poll_records" or "fetch_max_bytes": log.NotNeeded(
                path, "the settings \"limits\" and \"maxRecordBytes\" bound memory use"); break;
            case "multi_consumer_mode": log.NotNeeded(path, MultiConsumerMode); break;
            case "consumer_timeout_ms" or "api_version" or "api_version_auto_timeout_ms": log.NotNeeded(
                path, "the Kafka client handles this automatically"); break;
            case "key_deserializer" or "value_deserializer" or "key_serializer" or "value_serializer": log.NotNeeded(
                path, "records are JSON"); break;
            case "partition_assignment_strategy": log.NotNeeded(
                path, "the cluster assigns shards to nodes, and consumers do not join a consumer group"); break;
            case "client_id": log.Take(path, ImportTarget.Node("kafka.common \"client.id\""), () => options["common"]["client.id"] = text,
                OptionVariable("common", "client.id")); break;
            default:
                if (section == "listener")
                    log.NotNeeded(path,
                        "Spring listener settings do not apply; a node consumes records in batches and stores offsets together with the state");
                else if (KafkaNames.Of(key, section) is not var (name, where))
                    log.Refuse(path,
                        "has no known equivalent. Put librdkafka options under kafka.common, kafka.consumer or kafka.producer");
                else if (!isUnknown && KafkaOptionRules.Check(name, text) is { } rule) log.Refuse(path, $"{name} {rule}");
                else log.Take(path, ImportTarget.Node($"kafka.{where} \"{name}\""), () => options[where][name] = text, OptionVariable(where, name));
                break;
        }
    }

    private void TakeReset(string path, string text)
    {
        reset = text.ToLowerInvariant() switch { "latest" or "largest" => "latest", "earliest" or "smallest" => "earliest", _ => null };
        isResetUnknown |= reset is null;
        if (log.IsUnknown(path)) log.NotKnown(path, "pipeline: \"startFallback\" on every source topic");
        else if (reset is null) log.Refuse(path, $"must be \"earliest\" or \"latest\", not \"{text}\"");
        else log.Take(path, ImportTarget.PipelineParts("where a partition without a committed offset starts"), () => { });
    }

    private static string OptionVariable(string section, string name) =>
        $"ANALYTICS__Kafka__{char.ToUpperInvariant(section[0])}{section[1..]}__{name.Replace('.', '_')}";
}
