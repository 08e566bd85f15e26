using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Metrics;
using Microsoft.Extensions.Logging;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>
/// A complete node with its HTTP endpoints, an embedded broker and a database in its own folder. A test can start a second node on the same broker
/// and database. The test supplies its own small modules.
/// </summary>
internal sealed class LiveNode : IAsyncDisposable
{
    public const int Shards = 4;
    public const int Partitions = 2;
    public const string Group = "live";

    /// <summary>A pipeline with one topic and one module that reads it.</summary>
    public static readonly PipelineConfiguration Meters = PipelineFiles.Valid(SmallPipelines.Build(
        """ "METERS": { "envelope": "list", "window": 9, "fields": [{ "from": "value", "type": "number" }] } """, """ "m": { "topics": ["METERS"] } """));

    private readonly CheckpointStore store;
    private readonly ILoggerFactory logging;

    public LiveNode(EmbeddedBroker broker, string folder, PipelineConfiguration pipeline, params IModule[] modules)
        : this(Options(broker.BootstrapServers, folder), pipeline, modules)
    {
    }

    public LiveNode(NodeOptions options, PipelineConfiguration pipeline, params IModule[] modules)
        : this(options, pipeline, dependencies => dependencies, modules)
    {
    }

    /// <param name="configure">Changes the node's dependencies after <see cref="TestTimeouts"/> has been applied, for example to control a clock.</param>
    public LiveNode(NodeOptions options, PipelineConfiguration pipeline, Func<NodeDependencies, NodeDependencies> configure, params IModule[] modules)
    {
        Log = new LogLines(options.NodeId);
        logging = LoggerFactory.Create(builder => builder.AddProvider(Log));
        store = options.Store.Path is { } path ? new SqliteCheckpointStore(path, TestTimeouts.Sqlite) : options.Store.Connect();
        var byName = modules.ToDictionary(module => module.Name);
        Host = new NodeHost(options, configure(new NodeDependencies
        {
            Pipeline = pipeline.WithTestTimeouts(),
            Kafka = KafkaClientOptions.ForEmbeddedBroker(options.Kafka.BootstrapServers) with { SchemaRegistry = options.Kafka.SchemaRegistry },
            Store = store,
            Modules = byName,
            ModulesOf = pipeline =>
            {
                OnReload?.Invoke(pipeline);
                return byName;
            },
            Logging = logging,
        }.WithTestTimeouts()));
        Host.CheckAdmission = new ModuleAdmission(new NodeFacade(Host), Host.Context.Logger).CheckAsync;
        Server = new NodeServer(Host, logging);
    }

    public NodeHost Host { get; }
    public NodeServer Server { get; }

    /// <summary>Called when the node loads a pipeline. An exception from the callback fails the load.</summary>
    public Action<PipelineConfiguration>? OnReload { get; set; }

    /// <summary>The node's log entries at level Information and above.</summary>
    public LogLines Log { get; }
    public HttpClient Http { get; } = new() { Timeout = Waiting.Timeout };

    /// <summary>The address as host:port, which is the format that commands accept.</summary>
    public string Address => Server.Address!.Authority;

    public static NodeOptions Options(string brokers, string folder) => new()
    {
        Group = Group,
        NodeId = "node-1",
        Pipeline = "pipeline.json",
        Kafka = new KafkaOptions { BootstrapServers = brokers },
        Shards = Shards,
        Executors = 3,
        Store = new StoreOptions { Path = Path.Combine(folder, "node.db") },
        Pools = new Dictionary<string, int> { ["default"] = 4 },
        Http = new() { Port = 0 },
        Metrics = new() { Port = 0 },
        Cluster = ClusterOptions.Default with { Port = 0 },
        StopDeadlineSeconds = Waiting.Timeout.TotalSeconds,
    };

    /// <summary>Returns a pipeline with all or some of the shipped topics, and the test's modules.</summary>
    public static PipelineConfiguration Pipeline(string modules, IReadOnlyCollection<string>? topics = null, string outOfRange = "stop")
    {
        var json = PipelineFiles.DefaultJson();
        foreach (var (topic, _) in json["topics"]!.AsObject().ToList())
        {
            if (topics is not null && !topics.Contains(topic)) json["topics"]!.AsObject().Remove(topic);
            else json["topics"]![topic]!["outOfRange"] = outOfRange;
        }

        json["modules"] = JsonNode.Parse(modules);
        return PipelineFiles.Valid(json.ToJsonString());
    }

    public static EmbeddedBroker StartBroker(PipelineConfiguration pipeline)
    {
        var topics = pipeline.KafkaTopics.Select(topic => topic.Name).Concat(pipeline.Modules.Values.Select(module => module.OutputTopic)).Distinct()
            .ToDictionary(topic => topic, topic => pipeline.FindKafkaTopic(topic) is { Keyed: true } ? Shards : Partitions);
        topics[$"{Group}.dead-letters"] = topics[$"{Group}.replays"] = Partitions;
        return EmbeddedBroker.Start(topics: topics);
    }

    /// <summary>Starts only a node's server, which is enough to test authorization.</summary>
    public static async Task<LiveNode> ListeningAsync(string folder, AccessOptions access)
    {
        var node = new LiveNode(Options("127.0.0.1:9", folder).With(access), Meters);
        await node.Server.StartAsync(CancellationToken.None);
        return node;
    }

    public async Task StartAsync()
    {
        await Server.StartAsync(CancellationToken.None);
        await Host.StartAsync(CancellationToken.None);
    }

    public Task WaitReadyAsync() =>
        WaitUntilAsync("ready", async () => (await GetAsync("/health/ready")).Status == HttpStatusCode.OK).AsSetupAsync();

    /// <summary>Waits until the nodes are ready and run equal shares of all shards. Before that, a shard may still move.</summary>
    public static Task WaitBalancedAsync(params LiveNode[] nodes) => nodes[0].WaitUntilAsync("the nodes run equal shares of the shards", async () =>
    {
        foreach (var node in nodes)
        {
            if (!await node.Host.IsReadyAsync() || await node.Host.Running!.Shards.SumAsync(_ => 1) != Shards / nodes.Length) return false;
        }

        return true;
    }).AsSetupAsync();

    public async Task<(HttpStatusCode Status, JsonNode Body)> GetAsync(string path)
    {
        using var response = await Http.GetAsync(new Uri(Server.Address!, path));
        response.Content.Headers.ContentType!.MediaType.ShouldBe("application/json", path);
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
    }

    /// <summary>Returns the body of a response, and asserts that its status is 200.</summary>
    public async Task<JsonNode> ReadAsync(string path)
    {
        var (status, body) = await GetAsync(path);
        status.ShouldBe(HttpStatusCode.OK, $"{path}: {body}");
        return body;
    }

    public async Task<ExpositionFormat> ScrapeAsync() =>
        ExpositionFormat.Parse(await Http.GetStringAsync(new Uri(Server.MetricsAddress!, "/metrics")));

    /// <summary>Polls until the condition holds. On timeout, fails with the description and the node's health.</summary>
    public Task WaitUntilAsync(string what, Func<Task<bool>> condition) => Waiting.UntilAsync(
        async () =>
        {
            if (await condition()) return true;
            if (Host.Failure.IsFaulted) await Host.Failure;
            return false;
        },
        async () => $"{what}. Health: {(await GetAsync("/health")).Body}");

    /// <summary>Waits until this many station events of a topic have been applied.</summary>
    public Task WaitAppliedAsync(string topic, long events) => WaitUntilAsync(
        $"{events} parts of {topic} applied", async () => (await ReadAsync("/api/v1/counters"))["parts_applied"]![topic]?.GetValue<long>() >= events);

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        await Host.DisposeAsync();
        await store.DisposeAsync();
        Http.Dispose();
        logging.Dispose();
    }
}

/// <summary>A module whose behavior the test supplies.</summary>
internal sealed class TestModule(string name, Func<ModuleInput, CancellationToken, ModuleResult> call) : SynchronousModule
{
    public override string Name => name;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => call(input, cancellation);

    /// <summary>Creates a module that returns the gun count, the period count and the station's capacity.</summary>
    public static TestModule Summary(string name) => new(name, (input, _) => ModuleResult.Write(writer =>
    {
        writer.WriteNumber("guns", input.GetElement("gunNo").GetArrayLength());
        writer.WriteNumber("periods", input.GetElement("sendTime").GetArrayLength());
        writer.WriteNumber("capacity", input.GetElement("gridCapacity").GetInt32());
    }));
}

/// <summary>Produces records as stations send them, and consumes the node's uploads.</summary>
internal sealed class Platform : IAsyncDisposable
{
    private readonly PartitionProducer producer;
    private readonly DataConsumer consumer;
    private readonly RecordingSink sink = new();
    private readonly PipelineConfiguration pipeline;

    public Platform(EmbeddedBroker broker, PipelineConfiguration pipeline)
    {
        this.pipeline = pipeline;
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        producer = new PartitionProducer(options);
        consumer = new DataConsumer(options, "platform", sink);
        foreach (var topic in pipeline.Modules.Values.Select(module => module.OutputTopic).Append($"{LiveNode.Group}.dead-letters"))
        {
            for (var partition = 0; partition < LiveNode.Partitions; partition++) _ = consumer.Assign(new TopicPartition(topic, partition), 0);
        }
    }

    public async Task<long> SendAsync(string topic, string value, int partition = 0, string? key = null, params RecordHeader[] headers)
    {
        var outcome = await producer.SendAsync(new TopicPartition(topic, partition), Encoding.UTF8.GetBytes(value),
            key is null ? null : Encoding.UTF8.GetBytes(key), timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), headers: headers);
        outcome.Result.ShouldBe(SendResult.Sent);
        return outcome.Offset;
    }

    public Task<long> SendParamAsync(params string[] stations) => SendAsync("SCHEDULE-STATION-PARAM", JsonSerializer.Serialize(
        stations.Select(station => new { stationId = station, gunNum = 2, gridCapacity = 630, hostCode = new[] { "h1" } })));

    public Task<long> SendRealtimeAsync(params string[] stations)
    {
        var time = DateTime.UnixEpoch.AddMilliseconds(pipeline.TimeZone.ToLocalMs(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        return SendAsync("SCHEDULE-STATION-REALTIME-DATA", JsonSerializer.Serialize(new
        {
            realTimeData = stations.Select(station => new
            {
                stationId = station,
                sendTime = time,
                gunPower = new { gunNo = new[] { "1", "2" }, outputPowerPerGunAvg = new[] { 10, 20.5 }, outputPowerPerGunMax = new[] { 30, 40 } },
            }),
        }));
    }

    public Task<long> SendCalendarAsync() =>
        SendAsync("SCHEDULE-ENVIRONMENT-CALENDAR", """{"calendar": [{"date": "2025-05-01", "isHoliday": 1, "isWeekend": 0}]}""");

    /// <summary>Waits until a topic has at least this many records, and returns them.</summary>
    public async Task<IReadOnlyList<JsonNode>> ReadAsync(string topic, int count)
    {
        var records = await sink.Records.WaitUntil(all => all.Count(record => record.Partition.Topic == topic) >= count);
        return records.Where(record => record.Partition.Topic == topic).Select(record => JsonNode.Parse(record.Value)!).ToList();
    }

    public async ValueTask DisposeAsync()
    {
        await consumer.DisposeAsync();
        producer.Dispose();
    }
}
