using System.Globalization;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// The complete, validated configuration of a node, as read by <see cref="NodeConfiguration"/>. Each section validates its own values. This
/// type validates the rules that span sections.
/// </summary>
internal sealed record NodeOptions
{
    /// <summary>The name of the cluster. It is the prefix of the internal topics and consumer groups.</summary>
    public required string Group { get; init; }

    /// <summary>The name of this node in the cluster.</summary>
    public required string NodeId { get; init; }

    /// <summary>The path of the pipeline file.</summary>
    public required string Pipeline { get; init; }
    public required KafkaOptions Kafka { get; init; }

    /// <summary>The maximum number of shards in a store.</summary>
    public const int ShardsMax = 4_096;

    private const int NodeIdLengthMax = 100, ExecutorsMax = 1_024;

    /// <summary>
    /// The number of shards. It is stored at the first start and must be the same on all nodes. The command <c>store reshard</c> changes
    /// the stored number.
    /// </summary>
    public int Shards { get; init; } = 16;

    /// <summary>The number of threads that run this node's shards, or null for the default. See <see cref="ExecutorsFor"/>.</summary>
    public int? Executors { get; init; }

    /// <summary>The maximum record size in a source or internal topic.</summary>
    public int MaxRecordBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// How far a record's Kafka timestamp may be ahead of this node's clock. A record beyond this limit becomes a dead letter.
    /// </summary>
    public TimeSpan MaxTimestampAhead { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The policy for a shard whose position in an internal topic is no longer valid. With Stop, the shard does not run until its position
    /// is set.
    /// </summary>
    public StartPosition InternalOutOfRange { get; init; } = new(StartKind.Stop);
    public required StoreOptions Store { get; init; }

    /// <summary>
    /// The database of the result history, or null for the default: the store's PostgreSQL database, or a file beside its SQLite file.
    /// </summary>
    public StoreOptions? History { get; init; }
    public CheckpointOptions Checkpoint { get; init; } = new();
    public CommitOptions Commit { get; init; } = new();
    public LimitOptions Limits { get; init; } = new();

    public DeadLetterOptions DeadLetters { get; init; } = new();

    /// <summary>The maximum number of concurrent module calls by pool name. The pool "default" always exists.</summary>
    public required IReadOnlyDictionary<string, int> Pools { get; init; }

    /// <summary>The worker process limits per module, for the pools that configure them.</summary>
    public IReadOnlyDictionary<string, WorkerLimits> Workers { get; init; } = new Dictionary<string, WorkerLimits>();

    /// <summary>The code that the pipeline may reference.</summary>
    public CodeOptions Code { get; init; } = new();

    public NodeRoles Roles { get; init; } = NodeRoles.All;

    /// <summary>
    /// The address at which other nodes reach this node's API, or null for the listening address. See <see cref="NodeRoles.AddressOf"/>.
    /// </summary>
    public string? Advertise { get; init; }
    public EndpointOptions Http { get; init; } = new("127.0.0.1", 8000);
    public EndpointOptions Metrics { get; init; } = new("127.0.0.1", 8001);

    public GrpcOptions Grpc { get; init; } = GrpcOptions.None;

    public ClusterOptions Cluster { get; init; } = ClusterOptions.Default;

    /// <summary>The authentication and authorization settings.</summary>
    public AccessOptions Access { get; init; } = AccessOptions.None;
    public LogOptions Log { get; init; } = new();
    public TelemetryOptions Telemetry { get; init; } = new();
    public IReadOnlyList<NotificationOptions> Notifications { get; init; } = [];

    /// <summary>The time that a shutdown may take before unfinished work is abandoned.</summary>
    public TimeSpan StopDeadline { get; init; } = TimeSpan.FromSeconds(30);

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
        IEnumerable<(string Path, string Value)> lines =
        [
            ("group", Group), ("nodeId", NodeId), ("pipeline", Pipeline),
            .. Kafka.Describe(),
            ("shards", Text(Shards)), ("executors", Text(ExecutorsFor(Environment.ProcessorCount))),
            ("maxRecordBytes", Text(MaxRecordBytes)), ("maxTimestampAheadSeconds", Text(MaxTimestampAhead.TotalSeconds)),
            ("internalOutOfRange", InternalOutOfRange.Kind.ToString().ToLowerInvariant()),
            .. Store.Describe(), .. History?.Describe("history") ?? [],
            .. Checkpoint.Describe(), .. Commit.Describe(), .. Limits.Describe(), .. DeadLetters.Describe(),
            .. Pools.Select(pool =>
                ($"pools.{pool.Key}",
                    Workers.TryGetValue(pool.Key, out var limits)
                        ? $"{limits.Processes} processes x {limits.Threads} threads" : Text(pool.Value))),
            .. Code.Describe(),
            ("roles", string.Join(',', Roles.Names)), ("advertise", Advertise ?? ""),
            .. Http.Describe("http"), .. Metrics.Describe("metrics"), .. Grpc.Describe(), .. Cluster.Describe(), .. Access.Describe(),
            .. Log.Describe(),
            .. Telemetry.Describe(), .. Notifications.SelectMany(target => target.Describe()),
            ("stopDeadlineSeconds", Text(StopDeadline.TotalSeconds)),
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
        var recordBytes = root.Find("maxRecordBytes");
        // The lower limit leaves room for a dead letter: 64 KB of the record in base64, and its detail.
        var recordBytesMax = (int)(recordBytes?.Integer(256 * 1024, int.MaxValue) ?? 16 * 1024 * 1024);
        if (recordBytesMax > KafkaClientOptions.RecordBytesLimit)
            recordBytes!.Reject(
                $"must not exceed {KafkaClientOptions.RecordBytesLimit} (512 MB), which is the limit of the Kafka client. By default, brokers accept "
                    + "requests of up to 100 MB");
        var httpSection = root.Section("http");
        var metricsSection = root.Section("metrics");
        var clusterSection = root.Section("cluster");
        var http = EndpointOptions.Read(httpSection, 8000);
        var metrics = EndpointOptions.Read(metricsSection, 8001);
        var cluster = ClusterOptions.Read(clusterSection);
        var access = AccessOptions.Read(httpSection, metricsSection, clusterSection);
        if (http.OrAnyPort && idSuffix is null && !root.Has("nodeId"))
            httpSection.Forbid("orAnyPort", true,
                "requires \"nodeId\", because the default id is derived from the port and could duplicate another node's id");
        httpSection.Close();
        metricsSection.Close();
        if (http with { OrAnyPort = false } == metrics && http.Port != 0)
            root.Section("metrics").Forbid("port", true, "must differ from \"http.port\" on the same host");
        var (pools, workers) = PoolOptions.Read(root.Section("pools"));
        var options = new NodeOptions
        {
            Group = ReadName(root.Find("group"), 200) ?? "analytics",
            NodeId = ReadName(root.Find("nodeId"), NodeIdLengthMax) ?? DefaultNodeId(idSuffix ?? Text(http.Port)),
            Pipeline = ReadPipeline(root.Find("pipeline"), directory, outside),
            Kafka = KafkaOptions.Read(root.Section("kafka")),
            Shards = (int)(root.Find("shards")?.Integer(1, ShardsMax) ?? 16),
            Executors = (int?)root.Find("executors")?.Integer(1, ExecutorsMax),
            MaxRecordBytes = recordBytesMax,
            MaxTimestampAhead = TimeSpan.FromSeconds(root.Find("maxTimestampAheadSeconds")?.Integer(1, 31_536_000) ?? 3_600),
            InternalOutOfRange = new(root.Find("internalOutOfRange")?.Choice(
                ("stop", StartKind.Stop), ("earliest", StartKind.Earliest), ("latest", StartKind.Latest)) ?? StartKind.Stop),
            Store = StoreOptions.Read(root.Section("store")),
            Checkpoint = CheckpointOptions.Read(root.Section("checkpoint")),
            Commit = CommitOptions.Read(root),
            Limits = LimitOptions.Read(root.Section("limits"), recordBytesMax),
            DeadLetters = DeadLetterOptions.Read(root.Section("deadLetters")),
            Pools = pools,
            Workers = workers,
            Code = CodeSection.Read(root.Section("code"), directory, outside),
            Roles = NodeRoles.Read(root.Find("roles")),
            Advertise = NodeRoles.ReadAddress(root.Find("advertise")),
            Http = http,
            Metrics = metrics,
            Grpc = GrpcOptions.Read(root.Section("grpc"), http),
            Cluster = cluster,
            Access = access,
            Log = LogOptions.Read(root.Section("log")),
            Telemetry = TelemetryOptions.Read(root.Section("telemetry")),
            Notifications = NotificationOptions.Read(root.Section(NotificationOptions.Section)),
            StopDeadline = TimeSpan.FromSeconds(root.Find("stopDeadlineSeconds")?.Number(0.1, 3_600) ?? 30),
        };
        options = options with { History = StoreOptions.ReadHistory(root.Section("history"), options.Store) };
        root.Close();
        return options with { Code = options.Code with { WorkersOf = options.WorkersOf } };
    }

    internal static string Text(double value) => value.ToString(CultureInfo.InvariantCulture);

    internal static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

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

    // A path in the file is relative to the file. A path in an override is relative to the directory in which it was given.
    private static string ReadPipeline(ConfigurationValue? value, string directory, string outside)
    {
        var path = value?.Text("the path of the pipeline file", lengthMax: 4096) ?? "pipeline.json";
        return Path.Combine(value?.Override is null ? directory : outside, path);
    }
}
