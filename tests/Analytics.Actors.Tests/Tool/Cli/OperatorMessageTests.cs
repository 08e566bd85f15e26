using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests that long output does not hide what an operator looks for.</summary>
[Trait("Tier", "Component")]
public sealed class OperatorMessageTests
{
    [Fact]
    public async Task A_default_grpc_port_in_use_is_logged_without_a_stack_trace()
    {
        using var files = new LogFiles();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        var grpc = new GrpcOptions { Port = port, IsPortGiven = false };
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, files.PathOf("")) with { Grpc = grpc }, LiveNode.Meters);
        await node.Server.StartAsync(CancellationToken.None);

        var log = string.Join('\n', node.Log.All);
        log.ShouldContain($"{port}");
        log.ShouldNotContain("Hosting failed");
    }

    [Fact]
    public async Task A_pipeline_beyond_the_request_limit_is_refused_for_its_size()
    {
        using var files = new LogFiles();
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        await using var node = new LiveNode(broker, files.PathOf(""), LiveNode.Meters, TestModule.Summary("m"));
        await node.StartAsync();
        await node.WaitReadyAsync();
        await File.WriteAllTextAsync(files.PathOf("large.json"), $$"""
            {"topics": {"METERS": {} }, "modules": {"m": {"topics": ["METERS"], "settings": {"text": "{{new string('x', 8 << 20)}}"} } } }
            """);

        (await CommandRun.AtAsync(node, "config", "apply", files.PathOf("large.json"))).Error.ShouldContain("The limit is 4 MB");
    }

    [Fact]
    public async Task Config_show_prints_the_versions_before_the_pipeline()
    {
        using var files = new LogFiles();
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        await using var node = new LiveNode(broker, files.PathOf(""), LiveNode.Meters, TestModule.Summary("m"));
        await node.StartAsync();
        await node.WaitReadyAsync();

        var shown = await CommandRun.AtAsync(node, "config", "show");
        var pipeline = (await CommandRun.AtAsync(node, "config", "show", "--text")).Output;
        pipeline.ShouldContain("METERS");
        shown.Lines[0].ShouldContain("applied");
        shown.Output.ShouldEndWith(pipeline);
    }
}
