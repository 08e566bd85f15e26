using System.Net;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Engine.Protocol;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Reflection.V1Alpha;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests the gRPC port of a running node with an ordinary client, without TLS and with HTTP/1 on the same port.</summary>
[Trait("Tier", "Component")]
public sealed class EngineTests : IDisposable
{
    private const int CallsAtOnce = 2;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("engine-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task One_port_serves_http_1_and_grpc_with_health_and_reflection()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(Options(broker.BootstrapServers), pipeline, Echo());
        await node.StartAsync();
        await node.WaitReadyAsync();

        using var response = await node.Http.GetAsync(new Uri(node.Server.GrpcAddress!, "/health"));
        response.StatusCode.ShouldBe(HttpStatusCode.OK);
        response.Version.ShouldBe(HttpVersion.Version11);
        using var channel = GrpcChannel.ForAddress(node.Server.GrpcAddress!);
        var health = await new AnalyticsEngine.AnalyticsEngineClient(channel).HealthCheckAsync(new HealthCheckRequest());
        (health.Status, health.Node).ShouldBe(("healthy", "node-1"));
        (await new Grpc.Health.V1.Health.HealthClient(channel).CheckAsync(new Grpc.Health.V1.HealthCheckRequest())).Status.ShouldBe(
            Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus.Serving);

        using var reflection = new ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();
        await reflection.RequestStream.WriteAsync(new ServerReflectionRequest { ListServices = "" });
        (await reflection.ResponseStream.MoveNext()).ShouldBeTrue();
        reflection.ResponseStream.Current.ListServicesResponse.Service.Select(service => service.Name).ShouldContain("analytics.AnalyticsEngine");
        await reflection.RequestStream.CompleteAsync();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_module_is_called_with_given_data_or_with_the_windows_of_any_node()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule(topicOptions: "\"start\": \"earliest\""));
        using var broker = LiveNode.StartBroker(pipeline);
        await using var first = new LiveNode(Options(broker.BootstrapServers), pipeline, Echo());
        await using var second = new LiveNode(Options(broker.BootstrapServers) with { NodeId = "node-2" }, pipeline, Echo());
        await first.StartAsync();
        await second.StartAsync();
        await LiveNode.WaitBalancedAsync(first, second);
        await using var platform = new Platform(broker, pipeline);
        var stations = Enumerable.Range(0, 16).Select(number => $"S{number}").ToList();
        await platform.SendAsync("METERS", JsonSerializer.Serialize(stations.Select((station, value) => new { stationId = station, value })));
        await platform.ReadAsync("MODULE-OUTPUT-M", 1);

        using var channel = GrpcChannel.ForAddress(first.Server.GrpcAddress!);
        var engine = new AnalyticsEngine.AnalyticsEngineClient(channel);
        var requests = new BatchAnalyzeRequest { Requests =
            { stations.Append("nobody").Select(station => new AnalyzeRequest { Module = "m", Station = station, AsJson = true }) } };
        using var streamed = engine.BatchAnalyze(requests);
        var responses = new Dictionary<int, AnalyzeResponse>();
        while (await streamed.ResponseStream.MoveNext()) responses.Add(streamed.ResponseStream.Current.Index, streamed.ResponseStream.Current);
        responses.Count.ShouldBe(stations.Count + 1);
        for (var index = 0; index < stations.Count; index++)
            (responses[index].Station, responses[index].ResultJson).ShouldBe((stations[index], $$"""{"value":{{index}}}"""), responses[index].ToString());
        (responses[stations.Count].Outcome, responses[stations.Count].Reason).ShouldBe((Outcome.Error, "Station \"nobody\" was not found."));

        var given = await engine.AnalyzeAsync(
            new AnalyzeRequest { Module = "m", Station = "S1", Data = new Struct { Fields = { ["value"] = Value.ForNumber(7.5) } } });
        (given.Outcome, given.Result.Fields["value"].NumberValue).ShouldBe((Outcome.Result, 7.5));
        (await engine.AnalyzeAsync(new AnalyzeRequest { Module = "m", DataJson = """{"value": 9007199254740993}""", AsJson = true })).ResultJson.ShouldBe(
            """{"value":9007199254740993}""");
        var raised = await engine.AnalyzeAsync(new AnalyzeRequest { Module = "m", DataJson = "{}" });
        raised.Outcome.ShouldBe(Outcome.Error);
        raised.Reason.ShouldNotBeEmpty();
        await RefusedAsync(engine, new AnalyzeRequest { Module = "n", Station = "S1" }, StatusCode.NotFound, "is not in the pipeline");
        await RefusedAsync(engine, new AnalyzeRequest { Module = "m", Station = "nobody" }, StatusCode.NotFound, "Station \"nobody\" was not found.");
        foreach (var wrong in (string[])["[1]", "{", "7", """{"a": 1, "_data_quality": {"total_topics": "x"}}"""])
            await RefusedAsync(engine, new AnalyzeRequest { Module = "m", Station = "S1", DataJson = wrong }, StatusCode.InvalidArgument, "data: ");
    }

    [Fact]
    public async Task An_unreadable_message_is_rejected_with_an_explanation()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(Options(broker.BootstrapServers) with { MaxRecordBytes = 100_000 }, pipeline, Echo());
        await node.StartAsync();
        using var channel = GrpcChannel.ForAddress(node.Server.GrpcAddress!);
        await RefusedAsync(new AnalyticsEngine.AnalyticsEngineClient(channel), new AnalyzeRequest { Module = "m", DataJson = new string(' ', 200_000) },
            StatusCode.ResourceExhausted, "maxRecordBytes (100,000 bytes)");

        var bytes = Marshallers.Create(value => value, value => value);
        var analyze = new Method<byte[], byte[]>(MethodType.Unary, "analytics.AnalyticsEngine", "Analyze", bytes, bytes);
        using var call = channel.CreateCallInvoker().AsyncUnaryCall(analyze, null, new CallOptions(), "no such message"u8.ToArray());
        var refused = await Should.ThrowAsync<RpcException>(async () => await call);
        (refused.StatusCode, refused.Status.Detail).ShouldBe((StatusCode.InvalidArgument, "The message does not match its definition in analytics_engine.proto."));
    }

    [Fact]
    public async Task A_deadline_reaches_the_module_and_calls_queue_until_the_queue_is_full()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        var cancelled = new TaskCompletionSource();
        var running = 0;
        var allRun = new TaskCompletionSource();
        await using var node = new LiveNode(Options(broker.BootstrapServers), pipeline, new TestModule("m", (_, cancellation) =>
        {
            if (Interlocked.Increment(ref running) == CallsAtOnce) allRun.TrySetResult();
            cancellation.WaitHandle.WaitOne();
            cancelled.TrySetResult();
            return ModuleResult.Nothing;
        }));
        await node.StartAsync();
        using var channel = GrpcChannel.ForAddress(node.Server.GrpcAddress!);
        var engine = new AnalyticsEngine.AnalyticsEngineClient(channel);
        using var callers = new CancellationTokenSource();
        // One call more than can run or wait. No call returns by itself, so the first response is the rejection.
        var held = Enumerable.Range(0, CallsAtOnce * 17 + 1)
            .Select(_ => engine.AnalyzeAsync(new AnalyzeRequest { Module = "m", DataJson = "{}" }, cancellationToken: callers.Token)).ToList();
        await allRun.Task.EventuallyAsync();
        var first = await Task.WhenAny(held.Select(call => call.ResponseAsync)).EventuallyAsync();
        var rejection = await Should.ThrowAsync<RpcException>(() => first);
        rejection.StatusCode.ShouldBe(StatusCode.ResourceExhausted);
        rejection.Status.Detail.ShouldContain("grpc.callsAtOnce");
        await callers.CancelAsync();
        await cancelled.Task.EventuallyAsync();
        foreach (var call in held)
            (await Should.ThrowAsync<RpcException>(async () => await call)).StatusCode.ShouldBeOneOf(StatusCode.Cancelled, StatusCode.ResourceExhausted);

        await node.WaitUntilAsync("there is a place again", async () =>
        {
            var late = await Should.ThrowAsync<RpcException>(async () =>
                await engine.AnalyzeAsync(new AnalyzeRequest { Module = "m", DataJson = "{}" }, deadline: DateTime.UtcNow.AddMilliseconds(300)));
            return late.StatusCode == StatusCode.DeadlineExceeded;
        });
    }

    [Fact]
    public async Task The_engine_requires_the_same_tokens_as_the_api()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        using var broker = LiveNode.StartBroker(pipeline);
        var access = AccessOptions.None with { Tokens = [AccessToken.Of("reader", Right.Read, "0123456789abcdef0123456789abcdef")] };
        await using var node = new LiveNode(Options(broker.BootstrapServers).With(access), pipeline, Echo());
        await node.StartAsync();
        using var channel = GrpcChannel.ForAddress(node.Server.GrpcAddress!);
        var engine = new AnalyticsEngine.AnalyticsEngineClient(channel);
        await RefusedAsync(engine, new AnalyzeRequest { Module = "m", DataJson = """{"value":1}""" }, StatusCode.Unauthenticated, "");
        var headers = new Metadata { { "authorization", "Bearer 0123456789abcdef0123456789abcdef" } };
        (await engine.AnalyzeAsync(new AnalyzeRequest { Module = "m", DataJson = """{"value":1}""" }, headers)).Outcome.ShouldBe(Outcome.Result);
        // The health check needs no token, because load balancers have none.
        (await new Grpc.Health.V1.Health.HealthClient(channel).CheckAsync(new Grpc.Health.V1.HealthCheckRequest())).ShouldNotBeNull();
    }

    private NodeOptions Options(string brokers) =>
        LiveNode.Options(brokers, folder.FullName) with { Grpc = new GrpcOptions { Port = 0, IsPortGiven = true, CallsAtOnce = CallsAtOnce } };

    private static TestModule Echo() =>
        new("m", (input, _) => ModuleResult.FromJson(System.Text.Encoding.UTF8.GetBytes($$"""{"value":{{input.GetElement("value").GetRawText()}}}""")));

    private static async Task RefusedAsync(AnalyticsEngine.AnalyticsEngineClient engine, AnalyzeRequest request, StatusCode code, string reason)
    {
        var refused = await Should.ThrowAsync<RpcException>(async () => await engine.AnalyzeAsync(request));
        refused.StatusCode.ShouldBe(code, refused.Status.Detail);
        refused.Status.Detail.ShouldContain(reason);
    }
}
