using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Http.Engine.Protocol;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Node.Http;
using Grpc.Core;
using Grpc.Net.Client;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Node.Metrics;

/// <summary>Tests the trace of a record, as seen by an in-process listener and in the record header.</summary>
[Trait("Tier", "Component")]
public sealed class TraceTests : IDisposable
{
    private const string Trace = "0af7651916cd43dd8448eb211c80319c", Sender = "b7ad6b7169203331";

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-traces-").FullName;
    private readonly EventLog<Activity> ended = new();
    private readonly ActivityListener listener;

    public TraceTests()
    {
        listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Analytics.Actors",
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.Parent.TraceFlags == ActivityTraceFlags.Recorded ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.PropagationData,
            ActivityStopped = activity => ended.Add(activity),
        };
        ActivitySource.AddActivityListener(listener);
    }

    public void Dispose()
    {
        listener.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    [Theory]
    [InlineData("01")]
    [InlineData("00")]
    public async Task A_record_trace_continues_through_its_module_calls_to_the_upload(string flags)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "own.py"),
            "from analytics_actors import traceparent\ndef trace(station_id, module_input):\n    return {'seen': traceparent()}\n");
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "METERS": { "envelope": "list", "fields": ["value"] } """,
            """ "m": { "topics": ["METERS"] }, "p": { "topics": ["METERS"], "dependsOn": ["m"], "code": "python:own:trace" } """));
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder) with { Code = new CodeOptions { Folders = [folder] } }, pipeline,
            new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteString("seen", Activity.Current?.Id))));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var outputs = new Outputs(broker, "MODULE-OUTPUT-M", "MODULE-OUTPUT-P");

        await SendAsync(broker, $"00-{Trace}-{Sender}-{flags}");
        var (uploadOfM, headerOfM) = await outputs.FirstAsync("MODULE-OUTPUT-M");
        var (uploadOfP, headerOfP) = await outputs.FirstAsync("MODULE-OUTPUT-P");

        var all = await ended.WaitUntil(all => Own(all).Count() == 5);
        Activity Find(string name) => Own(all).Single(activity => activity.OperationName == name);
        var read = Find("process METERS");
        read.ParentSpanId.ToHexString().ShouldBe(Sender);
        foreach (var name in new[] { "call m", "call p", "send MODULE-OUTPUT-M", "send MODULE-OUTPUT-P" }) Find(name).ParentSpanId.ShouldBe(read.SpanId, name);
        // A module sees the context of its call, so its own spans join the trace.
        uploadOfM["stations"]![0]!["seen"]!.GetValue<string>().ShouldBe(Find("call m").Id);
        uploadOfP["stations"]![0]!["seen"]!.GetValue<string>().ShouldBe(Find("call p").Id);
        headerOfM.ShouldBe(Find("send MODULE-OUTPUT-M").Id);
        headerOfP.ShouldBe(Find("send MODULE-OUTPUT-P").Id);
        headerOfP.ShouldNotBeNull().ShouldEndWith(flags);
        read.GetTagItem("kafka.offset").ShouldBe(0L);
        Find("call p").GetTagItem("analytics.station").ShouldBe("S1");
    }

    [Fact]
    public async Task A_gRPC_call_joins_the_trace_of_the_caller()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(
            LiveNode.Options(broker.BootstrapServers, folder) with { Grpc = new GrpcOptions { Port = 0, IsPortGiven = true, CallsAtOnce = 2 } }, pipeline,
            new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteString("seen", Activity.Current?.Id))));
        await node.StartAsync();
        await node.WaitReadyAsync();
        using var channel = GrpcChannel.ForAddress(node.Server.GrpcAddress!);
        var response = await new AnalyticsEngine.AnalyticsEngineClient(channel).AnalyzeAsync(
            new AnalyzeRequest { Module = "m", Station = "S1", DataJson = "{}", AsJson = true }, new Metadata { { "traceparent", $"00-{Trace}-{Sender}-01" } });
        var call = await ended.WaitFor(activity => activity.OperationName == "call m" && activity.TraceId.ToHexString() == Trace);
        call.ParentSpanId.ToHexString().ShouldBe(Sender);
        JsonNode.Parse(response.ResultJson)!["seen"]!.GetValue<string>().ShouldBe(call.Id);
    }

    [Fact]
    public void An_upload_with_several_traces_joins_the_newest_sampled_trace_and_links_to_the_others()
    {
        string Context(char trace, string flags) => $"00-{new string(trace, 32)}-{Sender}-{flags}";
        using var sending = Traces.BeginSend(new TopicPartition("OUT", 1), [Context('a', "01"), Context('b', "01"), "no context", Context('c', "00")]);
        sending!.TraceId.ToHexString().ShouldBe(new string('b', 32));
        sending.Links.Select(link => link.Context.TraceId.ToHexString()[0]).ShouldBe(['c', 'a']);
        Activity.Current.ShouldBeNull();
    }

    [Fact]
    public void All_nodes_start_the_same_traces_for_the_configured_ratio_of_records()
    {
        var (one, other, none, elsewhere) = (TracesOf(0.25), TracesOf(0.25), TracesOf(0), TracesOf(1, isHere: false));
        one.ShouldBe(other);
        one.Count(trace => trace is not null).ShouldBeInRange(150, 350);
        one.OfType<string>().Distinct().Count().ShouldBe(one.Count(trace => trace is not null));
        none.ShouldAllBe(trace => trace == null);
        elsewhere.ShouldAllBe(trace => trace == null, "the node that has the shard tells of it");

        static List<string?> TracesOf(double ratio, bool isHere = true)
        {
            var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
            var settings = new ShardSettings { Pipeline = pipeline, Group = "g", ShardCount = 4, StoreId = "c0decafe0123" };
            var source = new TopicPartition(SmallPipelines.Meters, 0);
            var opening = new SourceOpening(source, 0, 0, 0, null, new SourceRules(source, 0, [new RulesFrom(0, 0)]));
            var records = Enumerable.Range(0, 1_000)
                .Select(number => new LogRecord(source, number, 1_000, Encoding.UTF8.GetBytes(SmallPipelines.Values(number, "S1")))).ToList();
            List<RoutedRun> runs = [];
            new RunBuilder(_ => settings).Read(opening, 0, records, records.Count, records.Count, runs);
            var run = runs.ShouldHaveSingleItem();
            new RecordTraces("g.sources", ratio, _ => isHere).Trace(run);
            // Extract the trace id from the traceparent.
            return [.. run.Events.Records.Span.ToArray().Select(row => row.TraceParent?[3..35])];
        }
    }

    // Other tests in this process may run their own nodes, so filter by trace id.
    private static IEnumerable<Activity> Own(IEnumerable<Activity> all) => all.Where(activity => activity.TraceId.ToHexString() == Trace);

    private static async Task SendAsync(EmbeddedBroker broker, string traceParent)
    {
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        var outcome = await producer.SendAsync(
            new TopicPartition(SmallPipelines.Meters, 0), Encoding.UTF8.GetBytes(SmallPipelines.Values(7, "S1")), null,
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), new RecordHeader("traceparent", Encoding.UTF8.GetBytes(traceParent)));
        outcome.Result.ShouldBe(SendResult.Sent);
    }

    /// <summary>Consumes uploads together with their trace context.</summary>
    private sealed class Outputs : IRecordSink, IAsyncDisposable
    {
        private readonly EventLog<(string Topic, JsonNode Value, string? TraceParent)> read = new();
        private readonly DataConsumer consumer;

        public Outputs(EmbeddedBroker broker, params string[] topics)
        {
            consumer = new DataConsumer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), "outputs", this);
            foreach (var topic in topics)
            {
                for (var partition = 0; partition < LiveNode.Partitions; partition++) _ = consumer.Assign(new TopicPartition(topic, partition), 0);
            }
        }

        public bool WantsTraces => true;

        public async Task<(JsonNode Value, string? TraceParent)> FirstAsync(string topic)
        {
            var (_, value, traceParent) = await read.WaitFor(upload => upload.Topic == topic);
            return (value, traceParent);
        }

        public void OnRecords(RecordRun records)
        {
            read.Add(records.Records.Select(record => (record.Partition.Topic, JsonNode.Parse(record.Value.Span)!, record.TraceParent)).ToList());
            records.Release();
        }

        public void OnOutOfRange(TopicPartition partition, long position)
        {
        }

        public ValueTask DisposeAsync() => consumer.DisposeAsync();
    }
}
