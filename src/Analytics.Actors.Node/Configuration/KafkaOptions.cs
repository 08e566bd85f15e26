using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Kafka.Authentication;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The Kafka connection settings of a node. librdkafka options are passed through unchanged under their own names.</summary>
internal sealed record KafkaOptions
{
    /// <summary>The bootstrap brokers as a comma-separated list of host:port.</summary>
    public required string BootstrapServers { get; init; }

    /// <summary>The hosts of the bootstrap brokers.</summary>
    public IEnumerable<string> Hosts => BootstrapServers.Split(',').Select(broker => broker[..broker.LastIndexOf(':')].Trim('[', ']'));

    /// <summary>True if outputs are produced in transactions, so that a read_committed consumer reads each of them once.</summary>
    public bool ExactlyOnce { get; init; }

    /// <summary>The options that apply to every client, such as TLS and SASL.</summary>
    public IReadOnlyDictionary<string, string> Common { get; init; } = new Dictionary<string, string>();
    public IReadOnlyDictionary<string, string> Consumer { get; init; } = new Dictionary<string, string>();
    public IReadOnlyDictionary<string, string> Producer { get; init; } = new Dictionary<string, string>();

    /// <summary>The options of Confluent's schema registry client, without the prefix <c>schema.registry.</c>. Empty if there is no registry.</summary>
    public IReadOnlyDictionary<string, string> SchemaRegistry { get; init; } = new Dictionary<string, string>();

    /// <summary>Where SASL OAUTHBEARER tokens come from; null if the options above are sufficient.</summary>
    public TokenSource? Token { get; init; }

    internal static KafkaOptions Read(ConfigurationObject section)
    {
        var bootstrapServers = section.Find("bootstrapServers");
        if (bootstrapServers is null)
            section.ReportMissing("bootstrapServers", $"must be {BrokersForm}{(section.UsesEnvironment ? " (or set KAFKA_BOOTSTRAP_SERVERS)" : "")}");
        var options = new KafkaOptions
        {
            BootstrapServers = bootstrapServers is null ? "" : ReadBrokers(bootstrapServers),
            ExactlyOnce = section.Find("exactlyOnce")?.Flag() ?? false,
            Common = ReadOptions(section.Section("common"), KafkaOptionRules.Check),
            Consumer = ReadOptions(section.Section("consumer"), KafkaOptionRules.Check),
            Producer = ReadOptions(section.Section("producer"), KafkaOptionRules.Check),
            SchemaRegistry = ReadOptions(section.Section("schemaRegistry"), RegistryRules.Check),
        };
        if (section.Find("token") is { } token) options = options with { Token = ReadToken(token, options.Common) };
        section.Close();
        return options;
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("kafka.bootstrapServers", BootstrapServers),
        ("kafka.exactlyOnce", ExactlyOnce ? "true" : "false"),
        .. Common.Select(option => ($"kafka.common.{option.Key}", option.Value)),
        .. Consumer.Select(option => ($"kafka.consumer.{option.Key}", option.Value)),
        .. Producer.Select(option => ($"kafka.producer.{option.Key}", option.Value)),
        .. SchemaRegistry.Select(option => ($"kafka.schemaRegistry.{option.Key}", option.Value)),
        // The arguments may contain secrets.
        .. Token is null ? [] : new[] { Token.File is null ? ("kafka.token.command", Token.Command[0]) : ("kafka.token.file", Token.File) },
    ];

    private const string BrokersForm = "a comma-separated list of brokers in the form host:port";

    private static TokenSource? ReadToken(ConfigurationValue value, IReadOnlyDictionary<string, string> common)
    {
        const string CommandForm = "a list with the program and its arguments";
        if (value.Section() is not { } section) return null;
        var file = section.Find("file")?.Text("the path of a file that contains the token", lengthMax: 4096);
        var command = section.Find("command")?.List(CommandForm)?.Select(word => word.Text(CommandForm, lengthMax: 4096) ?? "").ToList();
        if (section.Has("file") == section.Has("command") || command is [])
            section.ReportMissing("command", $"must be {CommandForm}. Set exactly one of \"command\" and \"file\"");
        section.Close();
        var mechanism = common.GetValueOrDefault("sasl.mechanism") ?? common.GetValueOrDefault("sasl.mechanisms") ?? "OAUTHBEARER";
        if (!common.GetValueOrDefault("security.protocol", "").StartsWith("sasl_", StringComparison.OrdinalIgnoreCase) || mechanism != "OAUTHBEARER")
            section.ReportMissing(file is null ? "command" : "file",
                "requires \"security.protocol\": \"SASL_SSL\" in kafka.common, and \"sasl.mechanism\" must be OAUTHBEARER or unset");
        return file is null && command is null or [] ? null : new TokenSource(command ?? [], file);
    }

    private static string ReadBrokers(ConfigurationValue value)
    {
        if (value.Text(BrokersForm, lengthMax: 4096) is not { } text) return "";
        var brokers = text.Split(',', StringSplitOptions.TrimEntries);
        if (brokers.All(IsBroker)) return string.Join(',', brokers);
        value.Reject($"must be {BrokersForm}");
        return "";
    }

    private static bool IsBroker(string broker)
    {
        var colon = broker.LastIndexOf(':');
        return colon > 0 && !broker.Any(c => char.IsWhiteSpace(c) || c == '/' || c == '@')
            && ushort.TryParse(broker.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0;
    }

    private static OrderedDictionary<string, string> ReadOptions(ConfigurationObject section, Func<string, string, string?> check)
    {
        var options = new OrderedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in section.Entries())
        {
            var text = value.Kind switch
            {
                JsonValueKind.String => value.TryString(out var content) ? content : null,
                JsonValueKind.Number => value.Element.GetRawText(),
                JsonValueKind.True => "true",
                JsonValueKind.False => "false",
                _ => null,
            };
            if (text is null) value.Reject("must be a string, a number, true or false");
            else if (check(name, text) is { } rule) value.Reject(rule);
            else options[name] = text;
        }

        return options;
    }
}
