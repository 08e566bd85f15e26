using Analytics.Actors.Kafka.Authentication;

namespace Analytics.Actors.Kafka;

/// <summary>
/// The settings from which all Kafka clients of a node are built. They have three layers: the defaults, the librdkafka options that the user passes
/// through, and the options that the invariants require. The last layer cannot be overridden; <see cref="Problems"/> reports any attempt.
/// </summary>
internal sealed record KafkaClientOptions
{
    private static readonly IReadOnlyDictionary<string, string> None = new Dictionary<string, string>();

    /// <summary>Room on top of a record's own bytes for the batch that carries it, in a topic's max.message.bytes.</summary>
    private const int BatchOverheadBytes = 64 * 1024;

    private const string FetchWait = "fetch.wait.max.ms";
    private const int PacedFetchWaitMs = 10;

    /// <summary>The upper limit for the configured maximum record size.</summary>
    public const int RecordBytesLimit = 512 * 1024 * 1024;

    /// <summary>The default of the broker option socket.request.max.bytes. Brokers reject larger requests.</summary>
    public const int DefaultRequestBytesMax = 100 * 1024 * 1024;

    /// <summary>host:port, comma-separated.</summary>
    public required string BootstrapServers { get; init; }

    public const string DefaultClientId = "analytics";

    /// <summary>Prefix of the client ids that brokers show; the client's role is appended.</summary>
    public string ClientId { get; init; } = DefaultClientId;

    /// <summary>Largest record (key, value and headers) that is sent or read, in bytes.</summary>
    public int MaxRecordBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>Most that one consumer holds of records that were fetched but not yet handed over, in KB.</summary>
    public int ConsumerQueueKilobytesMax { get; init; } = 64 * 1024;

    /// <summary>librdkafka options of all clients (TLS, SASL).</summary>
    public IReadOnlyDictionary<string, string> Common { get; init; } = None;

    /// <summary>librdkafka options of consumers.</summary>
    public IReadOnlyDictionary<string, string> Consumer { get; init; } = None;

    /// <summary>librdkafka options of producers.</summary>
    public IReadOnlyDictionary<string, string> Producer { get; init; } = None;

    /// <summary>Options of Confluent's client of a schema registry; empty where there is none.</summary>
    public IReadOnlyDictionary<string, string> SchemaRegistry { get; init; } = None;

    /// <summary>Supplies the SASL OAUTHBEARER tokens of all clients; null if librdkafka authenticates by its own options.</summary>
    public BrokerTokens? Tokens { get; init; }

    /// <summary>Producers send fewer bytes than they were given.</summary>
    internal bool IsCompressing => ((string[])["compression.type", "compression.codec"])
        .Any(name => (Producer.GetValueOrDefault(name) ?? Common.GetValueOrDefault(name)) is { } codec && codec != "none");

    /// <summary>max.message.bytes of the internal topics: the largest record in a batch of its own.</summary>
    internal int TopicMessageBytesMax => checked(MaxRecordBytes + BatchOverheadBytes);

    /// <summary>
    /// Options for an embedded broker: it answers an empty fetch only after the whole of fetch.wait.max.ms, also when a
    /// record arrives meanwhile, so that wait is the latency.
    /// </summary>
    public static KafkaClientOptions ForEmbeddedBroker(string bootstrapServers) =>
        new KafkaClientOptions { BootstrapServers = bootstrapServers }.WithShortFetchWait();

    /// <summary>These options with the fetch wait of <see cref="ForEmbeddedBroker"/>, unless the user has set a wait.</summary>
    public KafkaClientOptions WithShortFetchWait() => Consumer.ContainsKey(FetchWait) || Common.ContainsKey(FetchWait)
        ? this
        : this with { Consumer = new Dictionary<string, string>(Consumer) { [FetchWait] = "5" } };

    /// <summary>
    /// What is wrong with the options: one message per key, with its value and what would be right. Empty: all is well.
    /// </summary>
    public IReadOnlyList<string> Problems()
    {
        var problems = new List<string>();
        if (string.IsNullOrWhiteSpace(BootstrapServers))
            problems.Add("kafka.bootstrapServers is empty: specify at least one broker as host:port");
        if (MaxRecordBytes is < 1024 or > RecordBytesLimit)
            problems.Add($"kafka.maxRecordBytes is {MaxRecordBytes}: must be from 1024 to {RecordBytesLimit}");
        if (ConsumerQueueKilobytesMax is < 64 or > 2_097_151)
            problems.Add($"kafka.consumerQueueKilobytesMax is {ConsumerQueueKilobytesMax}: must be from 64 to 2097151");

        Refuse(problems, "common", Common, ReservedCommon.Concat(ReservedConsumer).Concat(ReservedProducer));
        Refuse(problems, "consumer", Consumer, ReservedCommon.Concat(ReservedConsumer));
        Refuse(problems, "producer", Producer, ReservedCommon.Concat(ReservedProducer));

        return problems;
    }

    private static void Refuse(
        List<string> problems, string section, IReadOnlyDictionary<string, string> given, IEnumerable<ReservedOption> owned)
    {
        foreach (var option in owned)
        {
            foreach (var name in option.Names)
            {
                if (!given.TryGetValue(name, out var value)) continue;
                if (option.Value is not null && string.Equals(value, option.Value, StringComparison.OrdinalIgnoreCase)) continue;
                var right = option.Value is null ? "remove the option" : $"remove the option (it is always {option.Value})";
                problems.Add($"kafka.{section}.{name} is {value}: {option.Why}; {right}");
            }
        }
    }

    /// <summary>A librdkafka option that the system sets and that users cannot override.</summary>
    private sealed record ReservedOption(string[] Names, string? Value, string Why);

    private static readonly ReservedOption[] ReservedCommon =
    [
        new(["bootstrap.servers", "metadata.broker.list"], null, "the brokers are set by kafka.bootstrapServers"),
        new(["client.id"], null, "the client id is derived from kafka.clientId and the client's role"),
    ];

    private static readonly ReservedOption[] ReservedConsumer =
    [
        new(["group.id"], null, "consumer group names are derived from the cluster's group"),
        new(["enable.auto.commit", "auto.commit.enable"], "false", "offsets are committed only after their records are processed"),
        new(["enable.auto.offset.store"], "false", "offsets are committed only after their records are processed"),
        new(["auto.offset.reset"], "error", "offsets are never reset silently (see the topic setting outOfRange)"),
        new(["partition.assignment.strategy"], "cooperative-sticky", "a rebalance must not interrupt partitions that do not move"),
        new(["group.protocol"], "classic", "ownership relies on the classic protocol's revocation order"),
        new(["enable.partition.eof"], "false", "end-of-partition events are not used"),
        new(["queued.max.messages.kbytes"], null, "the client queue is bounded by kafka.consumerQueueKilobytesMax"),
    ];

    private static readonly ReservedOption[] ReservedProducer =
    [
        new(["acks", "request.required.acks"], "all", "an acknowledged record must survive a leader failure"),
        new(["enable.idempotence"], "false", "the node configures idempotence for each producer"),
        new(["enable.gapless.guarantee"], null, "the node configures the gapless guarantee for each producer"),
        new(["transactional.id"], null, "Kafka transactions are not used"),
        new(["message.timeout.ms", "delivery.timeout.ms"], "0", "the producer must not drop a record after a timeout"),
        new(["message.max.bytes"], null, "the maximum record size is set by kafka.maxRecordBytes"),
        new(["retries", "message.send.max.retries"], "2147483647", "the producer must not drop a record after a number of retries"),
    ];

    internal Dictionary<string, string> ForConsumer(string role, string group)
    {
        var config = Merge(
            new()
            {
                ["heartbeat.interval.ms"] = "1000",
                ["topic.metadata.refresh.interval.ms"] = "10000",
                ["fetch.error.backoff.ms"] = "100",
                // How long fetching rests after the client's queue was full.
                ["fetch.queue.backoff.ms"] = "2",
                // Shared fetches: one partition's backlog must not fill a whole response, or other topics starve.
                ["max.partition.fetch.bytes"] = "262144",
                // The limit of the queue's bytes counts values alone, and a record takes 300 more there: of small ones it would let in a million.
                ["queued.min.messages"] = "250000",
            },
            Consumer);
        config["client.id"] = $"{ClientId}-{role}";
        config["group.id"] = group;
        config["enable.auto.commit"] = "false";
        config["enable.auto.offset.store"] = "false";
        config["auto.offset.reset"] = "error";
        config["partition.assignment.strategy"] = "cooperative-sticky";
        config["enable.partition.eof"] = "false";
        config["queued.max.messages.kbytes"] = Invariant(ConsumerQueueKilobytesMax);
        config["message.max.bytes"] = Invariant(TopicMessageBytesMax);
        config["fetch.max.bytes"] = Invariant(Math.Max(TopicMessageBytesMax, 52_428_800));
        config["receive.message.max.bytes"] = Invariant(Math.Max(TopicMessageBytesMax, 52_428_800) + 1_048_576);
        config["dotnet.consumer.consume.result.fields"] = "all";
        return config;
    }

    /// <summary>A consumer that assigns by hand or only asks for offsets: it never joins a group.</summary>
    internal Dictionary<string, string> ForReader(string role, string group)
    {
        var config = ForConsumer(role, group);
        config.Remove("group.instance.id");
        return config;
    }

    /// <summary>A reader whose partitions are opened and closed by a <see cref="FetchGate"/>.</summary>
    internal Dictionary<string, string> ForPacedReader(string role, string group)
    {
        var config = ForReader(role, group);
        config["queued.min.messages"] = "1";
        // A broker serves one fetch at a time, so a partition whose turn has come waits for a fetch of partitions that have no new records.
        if (!int.TryParse(config.GetValueOrDefault(FetchWait), out var waitMs) || waitMs > PacedFetchWaitMs) config[FetchWait] = Invariant(PacedFetchWaitMs);
        return config;
    }

    internal Dictionary<string, string> ForProducer(string role)
    {
        var config = Merge(
            new()
            {
                ["linger.ms"] = "0",
                // Whoever asks for a topic by name would have the brokers make one that was deleted, with their default number of partitions,
                // before the operator does.
                ["allow.auto.create.topics"] = "false",
                // A topic that was made anew, or has more partitions by now, is written to after so long.
                ["topic.metadata.refresh.interval.ms"] = "5000",
                // One that brokers do not know might be about to come; messages for it are kept for so long before anybody hears of it.
                ["topic.metadata.propagation.max.ms"] = "5000",
                // Reports of delivery end this wait; only the end of the producer may have to wait for it.
                ["dotnet.cancellation.delay.max.ms"] = "500",
            },
            Producer);
        config["client.id"] = $"{ClientId}-{role}";
        config["acks"] = "all";
        config["enable.idempotence"] = "false";
        config["message.timeout.ms"] = "0";
        config["retries"] = "2147483647";
        config["message.max.bytes"] = Invariant(MaxRecordBytes);
        return config;
    }

    // Each partition gets its own request, which should carry all outputs that a checkpoint releases for it. They are enqueued together.
    private const string OutputLingerMs = "1";

    private bool IsLingerGiven => Producer.ContainsKey("linger.ms") || Producer.ContainsKey("queue.buffering.max.ms");

    /// <summary>A producer whose messages arrive in order and without a gap, many at a time.</summary>
    internal Dictionary<string, string> ForOutputs(string role, int batchBytesMax)
    {
        var config = ForProducer(role);
        if (!IsLingerGiven) config["linger.ms"] = OutputLingerMs;
        if (!config.TryGetValue("batch.size", out var given) || !int.TryParse(given, out var bytes) || bytes > batchBytesMax)
            config["batch.size"] = Invariant(batchBytesMax);
        config["enable.idempotence"] = "true";
        config["enable.gapless.guarantee"] = "true";
        // The client allows no other beside the two above.
        foreach (var name in (string[])["max.in.flight", "max.in.flight.requests.per.connection", "queuing.strategy"]) config.Remove(name);
        // The shards' outboxes are bounded; a full queue would refuse one message and take the next.
        config["queue.buffering.max.messages"] = "0";
        config["queue.buffering.max.kbytes"] = "2147483647";
        return config;
    }

    internal Dictionary<string, string> ForAdmin()
    {
        // It is made for a few questions, and its end waits so long.
        var config = Merge(new() { ["dotnet.cancellation.delay.max.ms"] = "10" }, new Dictionary<string, string>());
        config["client.id"] = $"{ClientId}-admin";
        return config;
    }

    private Dictionary<string, string> Merge(Dictionary<string, string> defaults, IReadOnlyDictionary<string, string> specific)
    {
        var problems = Problems();
        if (problems.Count > 0) throw new ArgumentException(string.Join(Environment.NewLine, problems));
        defaults["bootstrap.servers"] = BootstrapServers;
        defaults["socket.nagle.disable"] = "true";
        defaults["reconnect.backoff.ms"] = "50";
        defaults["reconnect.backoff.max.ms"] = "1000";
        defaults["topic.metadata.refresh.fast.interval.ms"] = "100";
        // The two names are aliases, and the order in which librdkafka receives them is not defined.
        if (Tokens is not null && !Common.ContainsKey("sasl.mechanisms")) defaults["sasl.mechanism"] = "OAUTHBEARER";
        foreach (var (key, value) in Common) defaults[key] = value;
        foreach (var (key, value) in specific) defaults[key] = value;
        defaults["bootstrap.servers"] = BootstrapServers;
        return defaults;
    }

    private static string Invariant(int value) => value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
