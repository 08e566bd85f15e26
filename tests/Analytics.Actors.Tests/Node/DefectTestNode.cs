using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Node;

/// <summary>A complete node with real threads, an embedded broker and SQLite.</summary>
internal sealed class DefectTestNode : IAsyncDisposable
{
    public const string Group = "defects";

    private readonly DatabaseFile file = new();
    private readonly RecordingSink sink = new();
    private DataConsumer? reader;
    private PartitionProducer? producer;

    /// <param name="topics">The topics that exist before the node starts, with their partition counts.</param>
    public DefectTestNode(string pipeline, IReadOnlyDictionary<string, int> topics, IReadOnlyDictionary<string, IModule> modules, int shards = 4)
    {
        // Create the node's own topics in advance.
        var all = new Dictionary<string, int>
        {
            [Group + ".dead-letters"] = 1, [Group + ".replays"] = 1, ["MODULE-OUTPUT-M"] = 4,
        };
        foreach (var (topic, partitions) in topics) all[topic] = partitions;
        Broker = EmbeddedBroker.Start(topics: all);
        Kafka = KafkaClientOptions.ForEmbeddedBroker(Broker.BootstrapServers);
        Store = new SqliteCheckpointStore(file.Path, TestTimeouts.Sqlite);
        Options = new NodeOptions
        {
            Group = Group, NodeId = "node-1", Pipeline = "", Kafka = new KafkaOptions { BootstrapServers = Broker.BootstrapServers },
            Store = new StoreOptions { Path = file.Path }, Pools = new Dictionary<string, int> { ["default"] = 2 }, Shards = shards,
            Cluster = ClusterOptions.Default with { Port = 0 }, StopDeadlineSeconds = Waiting.Timeout.TotalSeconds, Executors = 2,
        };
        Host = new NodeHost(Options, new NodeDependencies
        {
            Pipeline = PipelineFiles.Valid(pipeline).WithTestTimeouts(), Kafka = Kafka, Store = Store, Modules = modules, Logging = NullLoggerFactory.Instance,
        }.WithTestTimeouts());
    }

    public EmbeddedBroker Broker { get; }
    public KafkaClientOptions Kafka { get; }
    public SqliteCheckpointStore Store { get; }
    public NodeOptions Options { get; }
    public NodeHost Host { get; }

    public async Task ProduceAsync(string topic, string value, int partition = 0)
    {
        producer ??= new PartitionProducer(Kafka);
        (await producer.SendAsync(new TopicPartition(topic, partition), System.Text.Encoding.UTF8.GetBytes(value))).Result.ShouldBe(SendResult.Sent);
    }

    /// <summary>Reads the topic from its beginning until a record meets the condition.</summary>
    public async Task<JsonObject> ReadUntilAsync(string topic, int partitions, Func<JsonObject, bool> condition)
    {
        if (reader is null)
        {
            reader = new DataConsumer(Kafka, "reader", sink);
            for (var partition = 0; partition < partitions; partition++) await reader.Assign(new TopicPartition(topic, partition), 0);
        }

        return Parse(await sink.Records.WaitFor(record => condition(Parse(record))));

        static JsonObject Parse(ReadRecord record) => (JsonObject)JsonNode.Parse(record.Value)!;
    }

    public async ValueTask DisposeAsync()
    {
        if (reader is not null) await reader.DisposeAsync();
        producer?.Dispose();
        await Host.DisposeAsync();
        await Store.DisposeAsync();
        Broker.Dispose();
        file.Dispose();
    }
}

/// <summary>A module that calls a function supplied by the test.</summary>
internal sealed class FunctionModule(string name, Func<ModuleInput, ModuleResult> call) : SynchronousModule
{
    public override string Name => name;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => call(input);
}
