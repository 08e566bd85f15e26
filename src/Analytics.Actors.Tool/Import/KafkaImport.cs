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

    /// <summary>The library's consumer group, or null if it is unknown.</summary>
    public string? Group { get; private set; }

    /// <summary>The value of <c>auto_offset_reset</c>. The default is that of kafka-python.</summary>
    public string Reset { get; private set; } = "latest";

    public JsonObject Write()
    {
        foreach (var (name, section) in options.Where(option => option.Value.Count > 0)) kafka[name] = section;
        return kafka;
    }

    /// <param name="section">The enclosing section of the option, or null in a flat configuration.</param>
    public void TakeOption(string key, string path, JsonNode? value, string? section)
    {
        if (section is null && Sections.Contains(key))
        {
            log.Each(path, value, (inner, innerPath, innerValue) => TakeOption(inner, innerPath, innerValue, key));
            return;
        }

        var text = Text(value);
        var isUnknown = log.IsUnknown(path);
        switch (key)
        {
            case "sasl_plain_password" or "ssl_password" or "sasl_password":
                log.Refuse(path,
                    "secrets are not imported. Set the environment variable "
                        + $"ANALYTICS__Kafka__Common__{(key == "ssl_password" ? "ssl_key_password" : "sasl_password")}"); break;
            case not ("enable_auto_commit" or "acks") when value is null
                && !isUnknown: log.NotNeeded(path, "the value is None, so the default applies"); break;
            case "bootstrap_servers":
                var servers = value is JsonArray list ? string.Join(',', list.Select(Text)) : text;
                if (!isUnknown && kafka["bootstrapServers"] is { } known && known.GetValue<string>() != servers)
                    log.Refuse(path, $"all Kafka clients of a node use the same brokers, and kafka.bootstrapServers is already set to {known}");
                else log.Take(path, "node: kafka.bootstrapServers", () => kafka["bootstrapServers"] = servers, "KAFKA_BOOTSTRAP_SERVERS");
                break;
            case "group_id" when isUnknown: log.NotKnown(path,
                "pipeline: \"start\": \"group:ID\" on every source topic, which is required to resume from the old group's committed offsets"); break;
            case "group_id": log.Take(path, "pipeline: \"start\" on every source topic", () => Group = text); break;
            case "auto_offset_reset" when isUnknown: log.NotKnown(path, "pipeline: \"startFallback\" on every source topic"); break;
            case "auto_offset_reset" when text is "latest" or "largest" or "earliest" or "smallest":
                log.Take(path, "pipeline: where a partition without a committed offset starts",
                    () => Reset = text is "latest" or "largest" ? "latest" : "earliest");
                break;
            case "auto_offset_reset": log.Refuse(path, $"must be \"earliest\" or \"latest\", not \"{text}\""); break;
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
            case "client_id": log.Take(path, "node: kafka.common \"client.id\"", () => options["common"]["client.id"] = text,
                OptionVariable("common", "client.id")); break;
            default:
                if (section == "listener")
                    log.NotNeeded(path,
                        "Spring listener settings do not apply; a node consumes records in batches and stores offsets together with the state");
                else if (KafkaNames.Of(key, section) is not var (name, where))
                    log.Refuse(path,
                        "not a known kafka-python option. Put librdkafka options under kafka.common, kafka.consumer or kafka.producer");
                else if (!isUnknown && KafkaOptionRules.Check(name, text) is { } rule) log.Refuse(path, $"{name} {rule}");
                else log.Take(path, $"node: kafka.{where} \"{name}\"", () => options[where][name] = text, OptionVariable(where, name));
                break;
        }
    }

    private static string OptionVariable(string section, string name) =>
        $"ANALYTICS__Kafka__{char.ToUpperInvariant(section[0])}{section[1..]}__{name.Replace('.', '_')}";
}
