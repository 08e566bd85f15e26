using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>A project folder with Python modules, an embedded broker and a live node, for tests of commands that read history from Kafka.</summary>
internal sealed class RecomputeCluster : IAsyncDisposable
{
    private const string Code = """
        FACTOR = 1

        def echo(station_id, module_input):
            return {"saw": {name: value for name, value in module_input.items() if not name.startswith("_")}}

        def scale(station_id, module_input):
            return {"kw": module_input["kw"] * FACTOR} if module_input["kw"] >= 0 else None

        def total(station_id, module_input, state):
            state["sum"] = state.get("sum", 0) + module_input["kw"]
            return {"sum": state["sum"]}

        def rare(station_id, module_input, state):
            if module_input["kw"] == 1:
                state["seen"] = 1
            return {"seen": state.get("seen", 0)}

        def count(station_id, module_input):
            return {"calls": module_input.get("calls", 0) + 1}
        """;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("recompute-test-");
    private readonly PartitionProducer producer;

    public RecomputeCluster(string pipeline)
    {
        Pipeline = PipelineFiles.Valid(pipeline);
        Broker = LiveNode.StartBroker(Pipeline);
        Target = new KafkaTarget(KafkaClientOptions.ForEmbeddedBroker(Broker.BootstrapServers), Pipeline, LiveNode.Group, null)
        {
            LookupTimeout = Waiting.Timeout,
        };
        producer = new PartitionProducer(Target.Kafka);
        folder.CreateSubdirectory("modules");
        SetFactor(1);
        // The file has no modules, so a command that finds one has taken the pipeline from the node.
        File.WriteAllText(PathOf("pipeline.json"), """{ "topics": { "UNUSED": {} }, "modules": {} }""");
        File.WriteAllText(PathOf("node.json"), $$"""
            { "group": "{{LiveNode.Group}}", "pipeline": "pipeline.json", "kafka": { "bootstrapServers": "{{Broker.BootstrapServers}}" },
              "store": { "path": "unused.db" } }
            """);
    }

    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public PipelineConfiguration Pipeline { get; }
    public EmbeddedBroker Broker { get; }
    public KafkaTarget Target { get; }
    public LiveNode? Node { get; private set; }

    public string PathOf(string name) => Path.Combine(folder.FullName, name);

    public void SetFactor(int factor) =>
        File.WriteAllText(PathOf("modules/sample.py"), Code.Replace("FACTOR = 1", $"FACTOR = {factor}", StringComparison.Ordinal));

    public async Task StartNodeAsync(Func<NodeOptions, NodeOptions>? adjust = null)
    {
        var options = LiveNode.Options(Broker.BootstrapServers, folder.FullName) with { Code = CodeOptions.Beside(PathOf("pipeline.json")) };
        Node = new LiveNode(adjust?.Invoke(options) ?? options, Pipeline);
        await Node.StartAsync();
        await Node.WaitReadyAsync();
    }

    /// <returns>The id of the batch that the record opens.</returns>
    public async Task<string> SendAsync(string topic, int partition, string value, long timestampMs, string? key = null, params RecordHeader[] headers)
    {
        var sent = await producer.SendAsync(
            new TopicPartition(topic, partition), Encoding.UTF8.GetBytes(value), key is null ? null : Encoding.UTF8.GetBytes(key), timestampMs, headers);
        sent.Result.ShouldBe(SendResult.Sent);
        return $"{topic}:{partition}:{sent.Offset}";
    }

    public string[] Arguments(params string[] words) =>
        [.. words, "--config", PathOf("node.json"), "--bootstrap", Broker.BootstrapServers, "--address", Node!.Address];

    public Task<CommandRun> RunAsync(params string[] words) => CommandRun.RunAsync(Arguments(words));

    /// <summary>Returns the uploads that <c>recompute --out -</c> prints.</summary>
    public async Task<List<JsonNode>> RecomputeAsync(string module, params string[] words)
    {
        var run = await RunAsync(["recompute", "--module", module, "--out", "-", .. words]);
        run.Code.ShouldBe(0, run.Error);
        return [.. run.Lines.Select(line => JsonNode.Parse(line)!)];
    }

    /// <summary>Returns the records that the module's output topic has now.</summary>
    public async Task<List<FetchedRecord>> OutputsAsync(string module)
    {
        using var log = new KafkaLog(Target);
        using var reader = KafkaLog.Reader(Target, await log.RangesAsync([Pipeline.Modules[module].OutputTopic], default), default);
        return [.. reader.TakeAll()];
    }

    public async ValueTask DisposeAsync()
    {
        if (Node is not null) await Node.DisposeAsync();
        producer.Dispose();
        Broker.Dispose();
        folder.Delete(recursive: true);
    }
}
