using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// The complete, validated configuration of a node, as read by <see cref="NodeConfiguration"/>. Each section validates its own values. This
/// type validates the rules that span sections.
/// </summary>
[DisplayName("Node"), Description("The settings of one node.")]
internal sealed record NodeOptions
{
    /// <summary>The maximum number of shards in a store.</summary>
    public const int ShardsMax = 4_096;

    private const int NodeIdLengthMax = 100;

    [Description("The name of the cluster. It is the prefix of the internal topics and consumer groups, and is fixed at the first start.")]
    public string Group { get; init; } = "analytics";

    [Description("The name of this node. It must be unique in the cluster. The default is the host name and the HTTP port.")]
    public required string NodeId { get; init; }

    [Description(
        "A node with the role `shard` consumes topics, holds station state and calls modules. A node with the role `api` serves requests for the whole "
        + "cluster. By default, a node has all roles.")]
    [Written(typeof(Role[]))]
    public NodeRoles Roles { get; init; } = NodeRoles.All;

    /// <summary>See <see cref="NodeRoles.AddressOf"/>.</summary>
    [Description(
        "The address at which other nodes reach the API of this node: `HOST`, `HOST:PORT` or `http://HOST:PORT`. The default is the listen address, or the "
        + "host name if the node listens on all addresses. Unless `cluster.host` is set, other nodes also use this host for cluster traffic.")]
    public string? Advertise { get; init; }

    [Description("The pipeline file, relative to this file.")]
    [Text("the path of the pipeline file", TextAttribute.PathLengthMax)]
    public string Pipeline { get; init; } = "pipeline.json";

    [Description("The number of shards. The first start stores it, and all nodes must use the same value. To change it, run `analytics store reshard`.")]
    [Range(1, ShardsMax)]
    public int Shards { get; init; } = 16;

    /// <summary>See <see cref="ExecutorsFor"/>.</summary>
    [Description(
        "The number of threads that run this node's shards. The default is 1 with up to two processors, and otherwise one per processor. A node uses at "
        + "most as many executors as there are shards. The value can differ between nodes and restarts.")]
    [Range(1, 1_024)]
    public int? Executors { get; init; }

    /// <summary>The lower limit leaves room for a dead letter: 64 KB of the record in base64, and its detail.</summary>
    [Description(
        "The maximum size of a record, result or upload, in bytes. Internal topics are created with this limit. After the first start you can lower it, but "
        + "not raise it. A lower value limits what nodes send; input keeps the first limit.")]
    [Range(262_144, KafkaClientOptions.RecordBytesLimit,
        ErrorMessage = "512 MB is the limit of the Kafka client. By default, brokers accept requests of up to 100 MB")]
    public int MaxRecordBytes { get; init; } = 16 * 1024 * 1024;

    [Description(
        "The time of a record is invalid if it is more than this many seconds ahead of the node's clock. A topic's `maxAhead` overrides it. The default "
        + "matches the broker setting `message.timestamp.after.max.ms`.")]
    [Range(1, 31_536_000)]
    public long MaxTimestampAheadSeconds { get; init; } = 3_600;

    [Description("What a shard does if its internal topic was trimmed. With `stop`, the shard waits until an operator runs `analytics positions set`.")]
    [AllowedValues(StartKind.Stop, StartKind.Earliest, StartKind.Latest)]
    public StartKind InternalOutOfRange { get; init; } = StartKind.Stop;

    [Description(
        "How often the node commits its offsets to the consumer group. The commits serve lag monitoring, and show other nodes that the group is in use.")]
    [Range(0.1, 3_600)]
    public double CommitIntervalSeconds { get; init; } = 5;

    [Description("The time limit for a graceful shutdown. Work that is still running afterwards is abandoned.")]
    [Range(0.1, 3_600)]
    public double StopDeadlineSeconds { get; init; } = 30;

    /// <summary>The maximum number of concurrent module calls by pool name.</summary>
    [Description(
        "Pools for module calls, by name. A number is the maximum of concurrent calls, and also the maximum of worker processes per Python module. The pool "
        + "`default` always exists; its default size is the number of processors.")]
    [Written(typeof(Dictionary<string, PoolSize>)), Range(1, PoolOptions.CallsMax)]
    public required IReadOnlyDictionary<string, int> Pools { get; init; }

    [Description(
        "The connection to Kafka. The node rejects librdkafka options that its guarantees depend on, such as `enable.auto.commit`, `acks` and "
        + "`auto.offset.reset`.")]
    [DisplayName("Kafka")]
    public required KafkaOptions Kafka { get; init; }

    [Description("The database for checkpoints. Set `path`, `url` or `DATABASE_URL`.")]
    [DisplayName("Database")]
    public required StoreOptions Store { get; init; }

    [Description(
        "Another database for the result history. All nodes must name the same one. By default, the history is in the store's PostgreSQL database, or in a "
        + "file beside the store's SQLite file. "
        + "A SQLite history needs a store in another SQLite file.")]
    [DisplayName("Result history")]
    public StoreOptions? History { get; init; }

    [Description("Shorter intervals make results visible sooner and cost more database transactions.")]
    [DisplayName("Checkpoints")]
    public CheckpointOptions Checkpoint { get; init; } = new();

    [Description("The node pauses consumption when it reaches a limit (backpressure).")]
    [DisplayName("Memory limits")]
    public LimitOptions Limits { get; init; } = new();

    [Description("The retention of dead letters in the database, which `analytics dead-letters` reads. The dead-letter topic has its own retention of 7 days.")]
    [DisplayName("Dead letters")]
    public DeadLetterOptions DeadLetters { get; init; } = new();

    [Description("The code that a pipeline may use. A user who applies a pipeline cannot load any other code.")]
    [DisplayName("Module code")]
    public CodeOptions Code { get; init; } = new();

    [Description("The listener for the API and the dashboard. Without authentication, only the node's user and root have access.")]
    [DisplayName("HTTP API")]
    public HttpOptions Http { get; init; } = new();

    [Description("The listener for `/metrics`. It requires the same authentication as the API.")]
    [DisplayName("Metrics endpoint")]
    public MetricsOptions Metrics { get; init; } = new();

    [Description("The listener for gRPC, which also serves `/health`. It requires the same authentication as the API.")]
    [DisplayName("gRPC")]
    public GrpcOptions Grpc { get; init; } = GrpcOptions.None;

    [Description(
        "Cluster membership, and the security of requests between nodes. Nodes discover each other through the database, so nodes on one machine need none "
        + "of these keys.")]
    [DisplayName("Cluster")]
    public ClusterOptions Cluster { get; init; } = ClusterOptions.Default;

    [Description("The targets that receive messages about outages, by name. Use the same targets on all nodes.")]
    [Written(typeof(Dictionary<string, NotificationOptions>))]
    public IReadOnlyList<NotificationOptions> Notifications { get; init; } = [];

    [Description("The export of traces, metrics and logs.")]
    [DisplayName("OpenTelemetry")]
    public TelemetryOptions Telemetry { get; init; } = new();

    [Description("The level, format and destination of the log.")]
    [DisplayName("Logging")]
    public LogOptions Log { get; init; } = new();

    /// <summary>The worker process limits per module, for the pools that configure them.</summary>
    public IReadOnlyDictionary<string, WorkerLimits> Workers { get; init; } = new Dictionary<string, WorkerLimits>();

    public AccessOptions Access => AccessOptions.Of(Http, Metrics, Cluster);

    public TimeSpan StopDeadline => TimeSpan.FromSeconds(StopDeadlineSeconds);

    /// <summary>
    /// Returns the number of shard executors on a machine with this many processors. By default, two processors get one executor, because
    /// fetching, module calls and checkpoints need the second processor.
    /// </summary>
    public int ExecutorsFor(int processors) => Roles.Shard ? Math.Min(Shards, Executors ?? (processors > 2 ? processors : 1)) : 1;

    /// <summary>
    /// Returns the worker limits of a module in a pool. A pool that is configured as a number has that many single-threaded processes.
    /// </summary>
    public WorkerLimits WorkersOf(string pool) =>
        Workers.TryGetValue(pool, out var limits)
        ? limits
        : new WorkerLimits(Pools.TryGetValue(pool, out var calls) || Pools.TryGetValue(PoolOptions.Default, out calls)
            ? calls : Environment.ProcessorCount, 1);

    /// <summary>
    /// Returns how many calls fill a module's pool twice, so that no worker waits for the next call. Fewer than 16 would wake the workers too often.
    /// </summary>
    public int BusyCallsOf(ModuleConfiguration module)
    {
        var (processes, threads, _) = WorkersOf(module.Pool);
        return (int)Math.Clamp(2L * processes * threads * Math.Max(1, module.MaxStations), 16, int.MaxValue);
    }

    /// <summary>Returns the effective configuration with one <c>key: value</c> per line. Secrets are masked.</summary>
    public string Describe()
    {
        var shown = this with
        {
            Executors = ExecutorsFor(Environment.ProcessorCount), Store = Store.Masked(), History = History?.Masked(), Notifications = [],
            Pools = Pools.ExceptBy(Workers.Keys, pool => pool.Key).ToDictionary(),
        };
        IEnumerable<(string Path, string Value)> lines =
        [
            .. Settings.Describe("", shown),
            .. Workers.Select(pool => ($"pools.{pool.Key}", $"{pool.Value.Processes} processes x {pool.Value.Threads} threads")),
            .. Settings.Describe(NotificationOptions.Section, Notifications.ToDictionary(target => target.Name)),
        ];
        var text = new StringBuilder();
        foreach (var (path, value) in lines) text.Append(path).Append(": ").Append(Secrets.Show(path, value)).Append('\n');
        return text.ToString();
    }

    /// <param name="directory">The base directory of a relative pipeline path in the file.</param>
    /// <param name="outside">The base directory of a relative path in an override. Empty means the current directory.</param>
    /// <param name="idSuffix">The suffix of the default node id, which distinguishes nodes on one machine. If null, the HTTP port is
    /// used.</param>
    internal static NodeOptions Read(ConfigurationObject root, string directory, string outside = "", string? idSuffix = null)
    {
        var given = root.Bind<NodeOptions>();
        var httpSection = root.SectionOf(nameof(Http));
        var metricsSection = root.SectionOf(nameof(Metrics));
        var http = HttpOptions.Read(httpSection);
        var kafka = KafkaOptions.Read(root.SectionOf(nameof(Kafka)));
        var store = StoreOptions.Read(root.SectionOf(nameof(Store)));
        var (pools, workers) = PoolOptions.Read(root.SectionOf(nameof(Pools)));
        var options = given with
        {
            Group = ReadName(root.ValueOf(nameof(Group)), 200) ?? given.Group,
            NodeId = ReadName(root.ValueOf(nameof(NodeId)), NodeIdLengthMax) ?? DefaultNodeId(idSuffix ?? $"{http.Port}"),
            Roles = NodeRoles.Read(root.ValueOf(nameof(Roles))),
            Advertise = NodeRoles.ReadAddress(root.ValueOf(nameof(Advertise))),

            // A path in the file is relative to the file. A path in an override is relative to the directory in which it was given.
            Pipeline = Path.Combine(root.ValueOf(nameof(Pipeline))?.Override is null ? directory : outside, given.Pipeline),
            Pools = pools,
            Workers = workers,
            Kafka = kafka,
            Store = store,
            History = StoreOptions.ReadHistory(root.SectionOf(nameof(History)), store),
            Checkpoint = CheckpointOptions.Read(root.SectionOf(nameof(Checkpoint))),
            Limits = LimitOptions.Read(root.SectionOf(nameof(Limits)), given.MaxRecordBytes),
            DeadLetters = DeadLetterOptions.Read(root.SectionOf(nameof(DeadLetters))),
            Code = CodeSection.Read(root.SectionOf(nameof(Code)), directory, outside),
            Http = http,
            Metrics = MetricsOptions.Read(metricsSection),
            Grpc = GrpcOptions.Read(root.SectionOf(nameof(Grpc)), http),
            Cluster = ClusterOptions.Read(root.SectionOf(nameof(Cluster))),
            Notifications = NotificationOptions.Read(root.SectionOf(nameof(Notifications))),
            Telemetry = TelemetryOptions.Read(root.SectionOf(nameof(Telemetry))),
            Log = LogOptions.Read(root.SectionOf(nameof(Log))),
        };

        options.Access.CheckExposure(httpSection, metricsSection);
        if (http.OrAnyPort && idSuffix is null && root.ValueOf(nameof(NodeId)) is null)
            httpSection.Forbid("orAnyPort", true, "requires \"nodeId\", because the default id is derived from the port and could duplicate another node's id");
        if (http.Endpoint with { OrAnyPort = false } == options.Metrics.Endpoint && http.Port != 0)
            metricsSection.Forbid("port", true, "must differ from \"http.port\" on the same host");
        root.Close();
        return options with { Code = options.Code with { WorkersOf = options.WorkersOf } };
    }

    // The id is stable across restarts. It differs between nodes on one machine, because they cannot share a port.
    private static string DefaultNodeId(string idSuffix)
    {
        var name = new string(
            [.. $"{(Environment.MachineName.Length == 0 ? "node" : Environment.MachineName)}-{idSuffix}".Select(c => IsNamePart(c) ? c : '-')]);
        return name.Length <= NodeIdLengthMax ? name : name[..NodeIdLengthMax];
    }

    private static string? ReadName(ConfigurationValue? value, int lengthMax)
    {
        if (value is null) return null;
        if (value.TryString(out var name) && name.Length > 0 && name.Length <= lengthMax && name.All(IsNamePart)
            && name is not ("." or "..")) return name;
        value.Reject($"must be 1 to {lengthMax} letters, digits, dots, hyphens and underscores");
        return null;
    }

    /// <summary>Returns the shard that a station belongs to.</summary>
    public ShardId ShardOf(string station) => new(Murmur2.Partition(station, Shards));

    private static bool IsNamePart(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_';
}
