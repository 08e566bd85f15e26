using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>A complete in-process node with a real broker over TCP, a real SQLite file and real threads.</summary>
internal sealed class TestNode : IAsyncDisposable
{
    public const string Group = "it";
    public const int Shards = 8;
    public const int Partitions = 4;
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(180);

    private readonly SqliteCheckpointStore store;

    private TestNode(NodeHost host, SqliteCheckpointStore store, CapturedLog log)
    {
        Host = host;
        this.store = store;
        Log = log;
    }

    public NodeHost Host { get; }
    public CapturedLog Log { get; }

    /// <summary>Returns the shipped pipeline with its Python modules disabled.</summary>
    public static PipelineConfiguration DefaultPipeline()
    {
        var pipeline = ShippedPipeline.Read();
        foreach (var (_, module) in pipeline["modules"]!.AsObject())
            if (module!["code"] is not null) module["enabled"] = false;
        // The node then uses the timeouts for tests.
        pipeline.Module("load_prediction").Remove("callTimeout");
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(pipeline.ToJsonString()), "pipeline.json");
        return reading.Configuration ?? throw new InvalidOperationException(string.Join('\n', reading.Problems));
    }

    /// <summary>Starts a broker with all topics of the pipeline.</summary>
    public static EmbeddedBroker StartBroker(PipelineConfiguration pipeline)
    {
        var topics = new Dictionary<string, int>(StringComparer.Ordinal)
        {
            [$"{Group}.dead-letters"] = Partitions,
            [$"{Group}.replays"] = Partitions,
        };
        foreach (var topic in pipeline.Topics.Keys) topics[topic] = Partitions;
        foreach (var topic in OutputTopics(pipeline)) topics[topic] = Partitions;
        return EmbeddedBroker.Start(1, topics);
    }

    public static IReadOnlyList<string> OutputTopics(PipelineConfiguration pipeline) =>
        [.. pipeline.Modules.Values.Where(module => module.Enabled).Select(module => module.OutputTopic)];

    public static IReadOnlyDictionary<string, IModule> BuiltIns(PipelineConfiguration pipeline)
    {
        var catalog = ModuleCatalog.WithBuiltIns(pipeline.CodeTables);
        return catalog.Names.ToDictionary(name => name, name => catalog.Find(name)!, StringComparer.Ordinal);
    }

    public static NodeOptions Options(string bootstrapServers, string database, int shards = Shards) => new()
    {
        Group = Group,
        NodeId = "it-1",
        Pipeline = "pipeline.json",
        Kafka = new KafkaOptions { BootstrapServers = bootstrapServers },
        Shards = shards,
        Executors = 1,
        Store = new StoreOptions { Path = database },
        Pools = new Dictionary<string, int> { ["default"] = 4 },
        Cluster = ClusterOptions.Default with { Port = 0 },
        StopDeadlineSeconds = Waiting.Timeout.TotalSeconds,
    };

    /// <summary>Starts a node and waits until it is ready.</summary>
    public static async Task<TestNode> StartAsync(
        NodeOptions options, PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule>? modules = null, TimeProvider? time = null)
    {
        var log = new CapturedLog();
        var store = new SqliteCheckpointStore(options.Store.Path!, TestTimeouts.Sqlite);
        var host = new NodeHost(options, new NodeDependencies
        {
            Pipeline = pipeline.WithTestTimeouts(),
            Kafka = KafkaClientOptions.ForEmbeddedBroker(options.Kafka.BootstrapServers),
            Store = store,
            Modules = modules ?? BuiltIns(pipeline),
            Logging = log,
            Time = time ?? TimeProvider.System,
        }.WithTestTimeouts());
        var node = new TestNode(host, store, log);
        try
        {
            await host.StartAsync(CancellationToken.None);
            await Wait.UntilAsync(IsReadyAsync, StartLimit, () => $"the node is ready\n{string.Join('\n', log.Lines)}").AsSetupAsync();
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }

        // A failure of the node must not end as a timeout, which would allow a repeat.
        async Task<bool> IsReadyAsync()
        {
            if (host.Failure.IsFaulted) await host.Failure;
            return await host.IsReadyAsync();
        }
    }

    /// <summary>Reads all shards at one moment, which requires a node with one executor.</summary>
    public async Task<T> AskAsync<T>(Func<NodeCore, T> query) =>
        await LoopQuery<NodeCore>.Post(Host.Running!.Shards.MailboxOf(0), query);

    /// <summary>
    /// Returns the number of applied station events per source topic. The counts survive restarts, because deduplication offsets are checkpointed.
    /// </summary>
    public async Task<Dictionary<string, long>> AppliedAsync() =>
        (await Host.Running!.Shards.SelectManyAsync(shard => shard.Applied.Select(entry => (entry.Source.Topic, AppliedCount: entry.Count))))
        .GroupBy(entry => entry.Topic).ToDictionary(topic => topic.Key, topic => topic.Sum(entry => entry.AppliedCount));

    public async ValueTask DisposeAsync()
    {
        await Host.DisposeAsync();
        await store.DisposeAsync();
    }
}
