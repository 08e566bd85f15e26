using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.Sqlite;
using Xunit.Sdk;

namespace Analytics.Actors.Integration;

/// <summary>Checks that a node that cannot start names the cause and exits, so that no process hangs half started.</summary>
public class NodeStartTests
{
    private const string Group = "its";
    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(120);

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task Unreachable_brokers_are_named_in_the_error()
    {
        using var folder = new TestFolder();
        using var held = BindRefusingPort(out var address);
        using var node = Start(folder, $"kafka.bootstrapServers={address}", $"store.path={folder.File("node.db")}");
        (await node.ExitAsync(EndLimit)).ShouldBe(1, node.State());
        node.Errors.ShouldContain("could not start");
        node.Errors.ShouldContain(address);
    }

    [Fact]
    public async Task A_signal_ends_a_start_that_waits_for_brokers()
    {
        using var folder = new TestFolder();
        using var held = BindRefusingPort(out var address);
        using var node = Start(folder, $"kafka.bootstrapServers={address}", $"store.path={folder.File("node.db")}");
        await node.LineAsync(line => line.Contains("Effective configuration", StringComparison.Ordinal), EndLimit);
        node.Send(Signal.Terminate);
        (await node.ExitAsync(EndLimit)).ShouldBe(0, node.State());
    }

    [Fact]
    public async Task A_test_that_waits_for_a_node_that_has_exited_fails_without_a_timeout()
    {
        await using var cluster = await Cluster.StartAsync((folder, _) => $"store.path={folder.Path}");
        var node = cluster.StartNode("node-1");
        (await Record.ExceptionAsync(() => cluster.SettledAsync(EndLimit, node))).ShouldBeOfType<FailException>().Message.ShouldContain("could not start");
        (await Record.ExceptionAsync(() => node.Process.LineAsync(_ => false, EndLimit))).ShouldBeOfType<FailException>();
    }

    [Fact]
    public async Task A_store_with_another_number_of_shards_is_refused()
    {
        using var folder = new TestFolder();
        await using (var store = new SqliteCheckpointStore(folder.File("node.db"))) await store.OpenAsync(Group, 4, CancellationToken.None);
        using var node = Start(folder, "kafka.bootstrapServers=127.0.0.1:9", $"store.path={folder.File("node.db")}", "shards=8");
        (await node.ExitAsync(EndLimit)).ShouldBe(1, node.State());
        node.Errors.ShouldContain("4");
        node.Errors.ShouldContain("8");
        node.Errors.ShouldContain("shards");
    }

    [Theory]
    [InlineData("a directory", "")]
    [InlineData("below a file", "file/node.db")]
    [InlineData("no database", "file")]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task An_unwritable_store_is_named_in_the_error(string what, string path)
    {
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder.File("file"), "this is text, and no database, long enough to be told from an empty one");
        var store = Path.Combine(folder.Path, path);
        using var node = Start(folder, "kafka.bootstrapServers=127.0.0.1:9", $"store.path={store}");
        (await node.ExitAsync(EndLimit)).ShouldBe(1, $"{what}: {node.State()}");
        node.Errors.ShouldContain(store.TrimEnd('/'));
    }

    [Fact]
    public async Task A_port_that_is_in_use_is_named_in_the_error()
    {
        using var folder = new TestFolder();
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        using var node = Start(folder, "kafka.bootstrapServers=127.0.0.1:9", $"store.path={folder.File("node.db")}", $"http.port={port}");
        (await node.ExitAsync(EndLimit)).ShouldBe(2, node.State());
        node.Errors.ShouldContain("http.port");
        node.Errors.ShouldContain($"{port}");
    }

    [Theory]
    [InlineData("shards=none", "shards")]
    [InlineData("shardz=8", "shardz")]
    [InlineData("kafka.consumer.enable.auto.commit=true", "enable.auto.commit")]
    [InlineData("pipeline=no-such-file.json", "no-such-file.json")]
    public async Task An_invalid_configuration_exits_with_2(string setting, string message)
    {
        using var folder = new TestFolder();
        using var node = Start(folder, "kafka.bootstrapServers=127.0.0.1:9", $"store.path={folder.File("node.db")}", setting);
        (await node.ExitAsync(EndLimit)).ShouldBe(2, node.State());
        node.Errors.ShouldContain(message);
        File.Exists(folder.File("node.db")).ShouldBeFalse();
    }

    private static AnalyticsProcess Start(TestFolder folder, params string[] settings) => AnalyticsProcess.Start(
        folder.Path,
        ["node", .. settings.Prepend("metrics.port=0").Prepend("http.port=0").Prepend($"group={Group}").SelectMany(setting => new[] { "--set", setting })]);

    // Binds a port without listening on it, so that connections are refused.
    private static Socket BindRefusingPort(out string address)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        address = $"{socket.LocalEndPoint}";
        return socket;
    }
}
