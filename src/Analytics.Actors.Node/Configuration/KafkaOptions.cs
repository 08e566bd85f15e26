using System.ComponentModel;
using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Kafka.Authentication;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The value of a client's option in the file.</summary>
internal union OptionValue(string, double, bool);

/// <summary>The section <c>kafka.token</c>.</summary>
internal sealed record TokenOptions
{
    [Description("A program that prints a token, and its arguments.")]
    public IReadOnlyList<string> Command { get; init; } = [];

    [Description("A file that contains the token.")]
    [Text("the path of a file that contains the token", TextAttribute.PathLengthMax)]
    public string? File { get; init; }
}

/// <summary>The section <c>kafka</c>. librdkafka options are passed through unchanged under their own names.</summary>
internal sealed record KafkaOptions
{
    [Description("The bootstrap brokers as a comma-separated list of `host:port`. Set this key or `KAFKA_BOOTSTRAP_SERVERS`.")]
    public required string BootstrapServers { get; init; }

    [Description(
        "Produce outputs in Kafka transactions, so that a `read_committed` consumer reads each of them once. The embedded broker does not support it.")]
    public bool ExactlyOnce { get; init; }

    [Description("librdkafka options for all clients, such as TLS, SASL and `client.id`.")]
    [Written(typeof(Dictionary<string, OptionValue>))]
    public IReadOnlyDictionary<string, string> Common { get; init; } = new Dictionary<string, string>();

    [Description(
        "librdkafka options for consumers. `fetch.wait.max.ms` defaults to 500, to 10 in a backlog, and to 5 for the embedded broker, which always waits "
        + "that long.")]
    [Written(typeof(Dictionary<string, OptionValue>))]
    public IReadOnlyDictionary<string, string> Consumer { get; init; } = new Dictionary<string, string>();

    [Description("librdkafka options for producers. `linger.ms` defaults to 1, because a checkpoint releases its outputs together.")]
    [Written(typeof(Dictionary<string, OptionValue>))]
    public IReadOnlyDictionary<string, string> Producer { get; init; } = new Dictionary<string, string>();

    [Description(
        "The schema registry for Avro and JSON Schema records. Use the option names of Confluent's client without the prefix `schema.registry.`, such as "
        + "`url` and `basic.auth.user.info`.")]
    [Written(typeof(Dictionary<string, OptionValue>))]
    public IReadOnlyDictionary<string, string> SchemaRegistry { get; init; } = new Dictionary<string, string>();

    [Description(
        "The source of SASL OAUTHBEARER tokens, for example for Amazon MSK with IAM. Set exactly one key. It requires a SASL `security.protocol` in "
        + "`common`.")]
    [Written(typeof(TokenOptions))]
    public TokenSource? Token { get; init; }

    /// <summary>The hosts of the bootstrap brokers.</summary>
    public IEnumerable<string> Hosts => BootstrapServers.Split(',').Select(broker => broker[..broker.LastIndexOf(':')].Trim('[', ']'));

    internal static KafkaOptions Read(ConfigurationObject section)
    {
        var brokers = section.ValueOf(nameof(BootstrapServers));
        if (brokers is null)
            section.ReportMissing("bootstrapServers", $"must be {BrokersForm}{(section.UsesEnvironment ? " (or set KAFKA_BOOTSTRAP_SERVERS)" : "")}");
        var options = section.Bind<KafkaOptions>() with
        {
            BootstrapServers = brokers is null ? "" : ReadBrokers(brokers),
            Common = ReadOptions(section.SectionOf(nameof(Common)), KafkaOptionRules.Check),
            Consumer = ReadOptions(section.SectionOf(nameof(Consumer)), KafkaOptionRules.Check),
            Producer = ReadOptions(section.SectionOf(nameof(Producer)), KafkaOptionRules.Check),
            SchemaRegistry = ReadOptions(section.SectionOf(nameof(SchemaRegistry)), RegistryRules.Check),
        };
        if (section.ValueOf(nameof(Token)) is { } token) options = options with { Token = ReadToken(token, options.Common) };
        section.Close();
        return options;
    }

    private const string BrokersForm = "a comma-separated list of brokers in the form host:port";

    private static TokenSource? ReadToken(ConfigurationValue value, IReadOnlyDictionary<string, string> common)
    {
        const string CommandForm = "a list with the program and its arguments";
        if (value.Section() is not { } section) return null;
        var file = section.Bind<TokenOptions>().File;
        var command = section.ValueOf(nameof(TokenOptions.Command))?.List(CommandForm)
            ?.Select(word => word.Text(CommandForm, lengthMax: 4096) ?? "").ToList();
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
