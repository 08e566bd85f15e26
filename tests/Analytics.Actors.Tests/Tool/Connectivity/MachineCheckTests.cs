using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Storage;
using Analytics.Actors.Tool.Cli.Authoring;
using Analytics.Actors.Tool.Connectivity;

namespace Analytics.Actors.Tests.Tool.Connectivity;

/// <summary>Tests <c>config check --connect</c> against a broker, PostgreSQL and a node.</summary>
[Trait("Tier", "Gate")]
public sealed class MachineCheckTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>, IDisposable
{
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(LiveNode.Meters);
    private readonly string schema = $"test_{Guid.NewGuid():n}";

    public void Dispose() => broker.Dispose();

    [Fact]
    public async Task The_first_machine_passes_and_creates_nothing()
    {
        var lines = await CheckAsync(Options("first"));

        lines.Where(line => line.Result != CheckResult.Ok).ShouldHaveSingleItem().Text.ShouldContain("advertises 127.0.0.1:0, so nodes on other machines");
        lines.Select(line => line.Check.Split(' ')[0]).Distinct().ShouldBe(["brokers", "broker", "address", "database", "clock", "node", "nodes"]);
        server.Execute($"SELECT count(*) FROM pg_tables WHERE schemaname = '{schema}'").ShouldBe(0L);
    }

    [Fact]
    public async Task A_further_machine_probes_the_running_nodes_and_leaves_no_trace()
    {
        await using var node = new LiveNode(Options("first"), LiveNode.Meters);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await node.Host.Connections!.Registrar.RefreshAsync(default);

        var lines = await CheckAsync(Options("second"));
        (Find(lines, "port first").Result, Find(lines, "api first").Result).ShouldBe((CheckResult.Ok, CheckResult.Ok));
        Find(await CheckAsync(Options("first")), "node id").Text.ShouldContain("already running on this machine");
        Find(await CheckAsync(Options("second") with { Shards = 7 }), "database").Result.ShouldBe(CheckResult.Failed);
        node.Host.Connections.Registrar.Rows.ShouldHaveSingleItem();
        node.Log.Of("StrangerRefused").ShouldBeEmpty();
    }

    [Fact]
    public async Task Closed_ports_a_clone_and_wrong_clocks_are_named_with_their_remedies()
    {
        using var closed = new ReservedPort();
        await using var store = Options("any").Store.Connect();
        await store.OpenAsync(LiveNode.Group, LiveNode.Shards, default);
        var member = new MemberEntry($"akka.tcp://analytics@127.0.0.1:{closed.Number}#1", "", "cluster", MemberEntry.CurrentProtocol);
        var other = new NodeEntry("other", "session", $"http://127.0.0.1:{closed.Number}", "", [], NodeState.Running, 0, 0, default, 0)
        {
            Member = member, Report = new NodeReport("192.0.2.1", "", false, ClockAheadSeconds: 90),
        };
        await store.RegisterAsync(other, default);
        await store.RegisterAsync(other with { Node = "clone", Session = "original" }, default);

        var checking = CheckAsync(Options("clone"), new ShiftedClock(TimeProvider.System) { Shift = TimeSpan.FromMinutes(-10) });
        await Waiting.UntilAsync(
            async () =>
            {
                await store.RegisterAsync(other, default);
                await store.RegisterAsync(other with { Node = "clone", Session = "original" }, default);
                return checking.IsCompleted;
            },
            () => Task.FromResult("the check ends"));

        var lines = await checking;
        Expect("port other", CheckResult.Failed, $"other at 127.0.0.1:{closed.Number}: the connection was refused. Open this port");
        Expect("api other", CheckResult.Warning, "http.host");
        Expect("node id", CheckResult.Failed, "on 192.0.2.1 has the same nodeId");
        Expect("clock", CheckResult.Warning, "s behind the database's clock");
        Expect("clock other", CheckResult.Warning, "90 s ahead");

        void Expect(string check, CheckResult result, string text)
        {
            Find(lines, check).Text.ShouldContain(text);
            Find(lines, check).Result.ShouldBe(result);
        }
    }

    [Fact]
    public async Task A_role_that_cannot_create_the_store_and_a_read_only_database_fail()
    {
        var url = Options("any").Store.Url;
        server.Execute($"CREATE ROLE {schema} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {schema}");
        foreach (var (setting, text) in ((string, string)[])[($"Username={schema}", "grant CREATE"), ("Options=-c default_transaction_read_only=on", "read-only")])
        {
            var line = Find(await CheckAsync(Options("any") with { Store = new StoreOptions { Url = $"{url};{setting}" } }), "database");
            (line.Result, line.Text.Contains(text, StringComparison.Ordinal)).ShouldBe((CheckResult.Failed, true), line.Text);
        }
    }

    [Fact]
    public void The_command_lists_every_failure_and_exits_with_code_1()
    {
        using var closed = new ReservedPort();
        using var folder = new ConfigurationFolder();
        using var output = new StringWriter();
        string[] settings =
        [
            $"kafka.bootstrapServers=127.0.0.1:{closed.Number}", $"store.url=postgres://user:secret@127.0.0.1:{closed.Number}/db", "cluster.host=192.0.2.1",
            $"history.url=postgres://user:secret@127.0.0.1:{closed.Number}/history",
        ];

        ConfigCheck.Run(
            PipelineFiles.Default, folder.Node, new Dictionary<string, string>(), json: true, output, TextWriter.Null, settings,
            options => CheckAsync(options).GetAwaiter().GetResult()).ShouldBe(1);

        JsonNode.Parse(output.ToString())!["checks"]!.AsArray().Select(line => $"{line!["result"]} {line["check"]}")
            .ShouldBe(["failed brokers", "failed address", "failed database", "failed history"]);
        output.ToString().ShouldNotContain("secret");
    }

    private static CheckLine Find(List<CheckLine> lines, string check) => lines.Find(line => line.Check == check).ShouldNotBeNull(string.Join('\n', lines));

    private static Task<List<CheckLine>> CheckAsync(NodeOptions options, TimeProvider? time = null) =>
        Task.Run(() => MachineCheck.RunAsync(options, time ?? TimeProvider.System, default));

    private NodeOptions Options(string node) => LiveNode.Options(broker.BootstrapServers, "") with
    {
        NodeId = node,
        Store = new StoreOptions { Url = $"{server.Schema(schema)};{PostgreSqlServer.ConnectTimeout}" },
        Cluster = ClusterOptions.Default with { Host = "127.0.0.1", Port = 0 },
    };
}
