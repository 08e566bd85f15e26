using Analytics.Actors.Kafka.Authentication;
using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Kafka.Identity;

namespace Analytics.Actors.Kafka;

/// <summary>
/// The settings from which all Kafka clients of a node are built. They have three layers: the defaults, the librdkafka options that the user passes
/// through, and the options that the invariants require. The last layer cannot be overridden; <see cref="Problems"/> reports any attempt.
/// </summary>
internal sealed record KafkaClientOptions
{
    private static readonly IReadOnlyDictionary<string, string> None = new Dictionary<string, string>();

    /// <summary>The allowance for the enclosing record batch, which a topic's max.message.bytes needs in addition to the record size.</summary>
    private const int BatchOverheadBytes = 64 * 1024;

    private const string FetchWait = "fetch.wait.max.ms", TransactionTimeoutMs = "transaction.timeout.ms", SocketTimeoutMs = "socket.timeout.ms";
    private const string DefaultFetchWait = "500";
    private const int PacedFetchWaitMs = 10;

    /// <summary>The upper limit for the configured maximum record size.</summary>
    public const int RecordBytesLimit = 512 * 1024 * 1024;

    /// <summary>The default of the broker option socket.request.max.bytes. Brokers reject larger requests.</summary>
    public const int DefaultRequestBytesMax = 100 * 1024 * 1024;

    /// <summary>The broker addresses, as comma-separated host:port pairs.</summary>
    public required string BootstrapServers { get; init; }

    public const string DefaultClientId = "analytics";

    /// <summary>The prefix of the client ids that brokers show. The client's role is appended.</summary>
    public string ClientId { get; init; } = DefaultClientId;

    /// <summary>The maximum size of a produced or consumed record in bytes, including key, value and headers.</summary>
    public int MaxRecordBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The maximum size of the fetched but undelivered records of one consumer, in KB.</summary>
    public int ConsumerQueueKilobytesMax { get; init; } = 64 * 1024;

    /// <summary>The librdkafka options for all clients, such as TLS and SASL.</summary>
    public IReadOnlyDictionary<string, string> Common { get; init; } = None;

    /// <summary>The librdkafka options for consumers.</summary>
    public IReadOnlyDictionary<string, string> Consumer { get; init; } = None;

    /// <summary>The librdkafka options for producers.</summary>
    public IReadOnlyDictionary<string, string> Producer { get; init; } = None;

    /// <summary>The options for Confluent's schema registry client. Empty if no registry is used.</summary>
    public IReadOnlyDictionary<string, string> SchemaRegistry { get; init; } = None;

    /// <summary>Supplies the SASL OAUTHBEARER tokens of all clients; null if librdkafka authenticates by its own options.</summary>
    public BrokerTokens? Tokens { get; init; }

    /// <summary>The only cluster whose brokers the clients may use; null if they may use any.</summary>
    public ExpectedCluster? Cluster { get; init; }

    /// <summary>Watches the connections of the long-lived clients; null outside a node.</summary>
    public ConnectionWatch? Connections { get; init; }

    /// <summary>The longest delay of a response that the user has asked for or allowed, for example for tiered storage. Zero by default.</summary>
    public TimeSpan ExpectedDelay => TimeSpan.FromMilliseconds((
        from section in (IReadOnlyDictionary<string, string>[])[Common, Consumer, Producer]
        from name in (string[])[FetchWait, SocketTimeoutMs]
        select int.TryParse(section.GetValueOrDefault(name), out var ms) ? ms : 0).Max());

    /// <summary>True if producers compress their records.</summary>
    internal bool IsCompressing => ((string[])["compression.type", "compression.codec"])
        .Any(name => (Producer.GetValueOrDefault(name) ?? Common.GetValueOrDefault(name)) is { } codec && codec != "none");

    /// <summary>The max.message.bytes of internal topics, which fits a batch that holds only the largest record.</summary>
    internal int TopicMessageBytesMax => checked(MaxRecordBytes + BatchOverheadBytes);

    /// <summary>
    /// Returns options for an embedded broker. That broker responds to an empty fetch only after the full fetch.wait.max.ms, even if a record arrives
    /// earlier, so the wait determines the latency.
    /// </summary>
    public static KafkaClientOptions ForEmbeddedBroker(string bootstrapServers) =>
        new KafkaClientOptions { BootstrapServers = bootstrapServers }.WithShortFetchWait();

    /// <summary>These options with the fetch wait of <see cref="ForEmbeddedBroker"/>, unless the user has set a wait.</summary>
    public KafkaClientOptions WithShortFetchWait() =>
        HasFetchWait ? this : this with { Consumer = new Dictionary<string, string>(Consumer) { [FetchWait] = "5" } };

    private bool HasFetchWait => Consumer.ContainsKey(FetchWait) || Common.ContainsKey(FetchWait);

    /// <summary>Validates the options. Returns one message per invalid key, with its value and the fix.</summary>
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
        List<string> problems, string section, IReadOnlyDictionary<string, string> given, IEnumerable<ReservedOption> reserved)
    {
        foreach (var option in reserved)
        {
            foreach (var name in option.Names)
            {
                if (!given.TryGetValue(name, out var value)) continue;
                if (option.Value is not null && string.Equals(value, option.Value, StringComparison.OrdinalIgnoreCase)) continue;
                var fix = option.Value is null ? "remove the option" : $"remove the option (it is always {option.Value})";
                problems.Add($"kafka.{section}.{name} is {value}: {option.Why}; {fix}");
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
        new(["transactional.id"], null, "each process generates its own id if kafka.exactlyOnce is true"),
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
                // How long fetching pauses after the client's queue was full.
                ["fetch.queue.backoff.ms"] = "2",
                // Partitions share fetch requests. One partition's backlog must not fill a whole response, or other topics starve.
                ["max.partition.fetch.bytes"] = "262144",
                // The queue's byte limit counts only values, but each record takes 300 more bytes. Without a count limit, a million small records would
                // fit.
                ["queued.min.messages"] = "20000",
            },
            Consumer);
        config["client.id"] = $"{ClientId}-{role}";
        config["group.id"] = group;
        // Several clients with one instance id would fence each other.
        config.Remove("group.instance.id");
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

    /// <summary>Returns the configuration of a consumer that assigns partitions manually or only queries offsets. It never joins a group.</summary>
    internal Dictionary<string, string> ForReader(string role, string group)
    {
        var config = ForConsumer(role, group);
        // librdkafka checks these options against each other, also in a client that never uses them.
        config.Remove("max.poll.interval.ms");
        config.Remove("session.timeout.ms");
        return config;
    }

    /// <summary>Returns the configuration of a consumer that joins an application's group, and commits the offsets that it has stored.</summary>
    internal Dictionary<string, string> ForGroupMember(string role, string group)
    {
        // The queue of a slow application stays full, so it is small and checked rarely.
        var config = (this with { ConsumerQueueKilobytesMax = 4 * 1024 }).ForConsumer(role, group);
        config["fetch.queue.backoff.ms"] = "20";
        config["auto.offset.reset"] = "earliest";
        config["isolation.level"] = "read_committed";
        config["enable.auto.commit"] = "true";
        config.TryAdd("auto.commit.interval.ms", "1000");
        // The partitions of a killed member stay unread for this time.
        config.TryAdd("session.timeout.ms", "10000");
        return config;
    }

    /// <summary>A reader whose partitions are opened and closed by a <see cref="FetchGate"/>.</summary>
    internal Dictionary<string, string> ForPacedReader(string role, string group)
    {
        var config = ForReader(role, group);
        config["queued.min.messages"] = "1";
        // A broker serves one fetch at a time, so a partition whose turn has come waits for a fetch of partitions that have no new records.
        // Another wait stays, because tiered storage before Kafka 3.8 cancels a remote read that takes longer. The shipped files repeat the default.
        if (!HasFetchWait || config[FetchWait] == DefaultFetchWait) config[FetchWait] = Invariant(PacedFetchWaitMs);
        return config;
    }

    internal Dictionary<string, string> ForProducer(string role)
    {
        var config = Merge(
            new()
            {
                ["linger.ms"] = "0",
                // Otherwise a metadata request would auto-create a deleted topic with the default partition count, before the operator can re-create it.
                ["allow.auto.create.topics"] = "false",
                // The producer detects a re-created topic or added partitions within this interval.
                ["topic.metadata.refresh.interval.ms"] = "5000",
                // An unknown topic may be about to be created, so its messages are kept this long before they fail.
                ["topic.metadata.propagation.max.ms"] = "5000",
                // Delivery reports end this wait, so it can delay only the producer's shutdown.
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

    /// <summary>Returns the configuration of a producer that delivers messages in order and without gaps, with many in flight.</summary>
    internal Dictionary<string, string> ForOutputs(string role, int batchBytesMax)
    {
        var config = ForProducer(role);
        if (!IsLingerGiven) config["linger.ms"] = OutputLingerMs;
        if (!config.TryGetValue("batch.size", out var given) || !int.TryParse(given, out var bytes) || bytes > batchBytesMax)
            config["batch.size"] = Invariant(batchBytesMax);
        config["enable.idempotence"] = "true";
        config["enable.gapless.guarantee"] = "true";
        // With idempotence and the gapless guarantee, librdkafka restricts these options, so their defaults are used.
        foreach (var name in (string[])["max.in.flight", "max.in.flight.requests.per.connection", "queuing.strategy"]) config.Remove(name);
        // The shards' outboxes already bound the queue. A full queue could reject one message and accept the next, which would leave a gap.
        config["queue.buffering.max.messages"] = "0";
        config["queue.buffering.max.kbytes"] = "2147483647";
        return config;
    }

    /// <summary>How long a transaction may stay open. A frozen node can block read_committed consumers for this time.</summary>
    public TimeSpan TransactionTimeout => TimeSpan.FromMilliseconds(
        int.TryParse(Producer.GetValueOrDefault(TransactionTimeoutMs) ?? Common.GetValueOrDefault(TransactionTimeoutMs), out var ms) ? ms : 10_000);

    internal Dictionary<string, string> ForTransactions(string role, string id, int batchBytesMax)
    {
        var config = ForOutputs(role, batchBytesMax);
        config["transactional.id"] = id;
        config[TransactionTimeoutMs] = Invariant((int)TransactionTimeout.TotalMilliseconds);
        // A request is retried while the broker completes the previous transaction, which takes only milliseconds.
        config.TryAdd("retry.backoff.ms", "10");
        // The commit prevents gaps. librdkafka derives the other options from the timeout of a transaction, and refuses larger values.
        foreach (var name in (string[])["enable.gapless.guarantee", "message.timeout.ms", "delivery.timeout.ms"]) config.Remove(name);
        var isSocketTimeoutAllowed = int.TryParse(config.GetValueOrDefault(SocketTimeoutMs), out var ms) && ms <= TransactionTimeout.TotalMilliseconds;
        if (!isSocketTimeoutAllowed) config.Remove(SocketTimeoutMs);
        return config;
    }

    internal Dictionary<string, string> ForAdmin()
    {
        // An admin client is short-lived, and disposing it waits for this delay.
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
