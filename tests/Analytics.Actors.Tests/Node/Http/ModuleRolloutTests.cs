using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests nodes whose folders have different code for a module.</summary>
[Trait("Tier", "Gate")]
public sealed class ModuleRolloutTests : IDisposable
{
    private const string Working = "def f(station_id, module_input): return {'n': 1}";

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(
        """{ "topics": { "METERS": {} }, "modules": { "peak": { "topics": ["METERS"], "code": "python:peak:f" } } }""");

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("rollout-");
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(Pipeline);

    [Theory]
    [InlineData(null)]
    [InlineData("import missing_library")]
    public async Task A_node_that_cannot_load_a_module_joins_only_when_it_can(string? code)
    {
        await using var one = await StartAsync("node-1", Working);
        await AwaitShardsAsync(one, LiveNode.Shards);
        await using var two = await StartAsync("node-2", code);

        await two.Log.WaitFor("MemberRemoved");
        await one.WaitUntilAsync("the health report names the module", async () =>
            $"{(await one.GetAsync("/health")).Body["problems"]}".Contains("takes no shards from node-1, because it cannot load module peak", StringComparison.Ordinal));
        (await two.GetAsync("/health/ready")).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
        (await one.ReadAsync("/api/v1/shards?scope=node")).AsArray().Select(shard => (int?)shard!["epoch"]).ShouldBe([1, 1, 1, 1]);

        Install("node-2", Working);
        (await CommandRun.RunAsync("modules", "reload", "peak", "--address", two.Address)).Code.ShouldBe(0);
        await AwaitShardsAsync(two, LiveNode.Shards / 2);
    }

    [Fact]
    public async Task A_waiting_node_takes_the_shards_when_no_other_node_is_left()
    {
        await using var one = await StartAsync("node-1", Working);
        await AwaitShardsAsync(one, LiveNode.Shards);
        await using var two = await StartAsync("node-2", null);
        await two.Log.WaitFor("MemberRemoved");

        await one.Host.StopAsync();
        await AwaitShardsAsync(two, LiveNode.Shards);
    }

    [Fact]
    public async Task Nodes_that_all_lack_a_module_share_the_shards_and_a_reload_of_different_code_fails()
    {
        await using var one = await StartAsync("node-1", null);
        await AwaitShardsAsync(one, LiveNode.Shards);
        await using var two = await StartAsync("node-2", null);
        await AwaitShardsAsync(two, LiveNode.Shards / 2);

        Install("node-1", Working);
        Install("node-2", Working.Replace('1', '2'));
        var reload = await CommandRun.RunAsync("modules", "reload", "peak", "--address", two.Address);
        reload.Code.ShouldBe(1);
        reload.Output.ShouldContain("The nodes run different code for module peak");
        (await CommandRun.RunAsync("cluster", "status", "--address", two.Address)).Output.ShouldContain("different code for module peak");
    }

    [Fact]
    public async Task A_node_joins_if_it_cannot_ask_the_others()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var one = await StartAsync("node-1", null, advertise: $"http://{closed.LocalEndPoint}");
        await AwaitShardsAsync(one, LiveNode.Shards);
        await using var two = await StartAsync("node-2", null);
        await AwaitShardsAsync(two, LiveNode.Shards / 2);
    }

    public void Dispose()
    {
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    private static Task AwaitShardsAsync(LiveNode node, int count) => node.WaitUntilAsync($"the node has registered {count} shards", async () =>
        await node.Host.IsReadyAsync()
        && node.Host.Connections!.Registrar.Rows.Any(row => row.Entry.Node == node.Host.Options.NodeId && row.Entry.Shards == count));

    private void Install(string node, string code) => File.WriteAllText(Path.Combine(folder.FullName, node, "peak.py"), code);

    private async Task<LiveNode> StartAsync(string name, string? code, string? advertise = null)
    {
        var modules = folder.CreateSubdirectory(name);
        if (code is not null) Install(name, code);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        if (advertise is not null) options = options with { Advertise = advertise };
        var node = new LiveNode(options with { NodeId = name, Code = new CodeOptions { Folders = [modules.FullName] } }, Pipeline);
        await node.StartAsync();
        return node;
    }
}
