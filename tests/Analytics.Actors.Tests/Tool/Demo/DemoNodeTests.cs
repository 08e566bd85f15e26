using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Demo;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>Tests that the demo's queries fail with the reason as soon as its node has stopped on its own.</summary>
[Trait("Tier", "Component")]
public sealed class DemoNodeTests : IAsyncLifetime
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("demo-node-");
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(LiveNode.Meters);
    private readonly FakeTimeProvider watchdog = new();
    private LiveNode node = null!;
    private DemoNode demo = null!;

    public async Task InitializeAsync()
    {
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Executors = 1 };
        node = new LiveNode(options, LiveNode.Meters, dependencies => dependencies with { WatchdogTime = watchdog });
        demo = new DemoNode(node.Host, node.Server);
        await node.StartAsync();
        await node.WaitReadyAsync();
    }

    public async Task DisposeAsync()
    {
        await node.DisposeAsync();
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_hung_loop_fails_the_query_that_waits_for_it_and_all_later_queries()
    {
        const string Reason = "The shard loop has made no progress for 10 s.";
        var release = new TaskCompletionSource();
        var blocking = node.Host.Running!.Shards.AskAll(_ => release.Task.Wait(Waiting.Timeout));
        try
        {
            var waiting = demo.ChecksumsAsync();
            await node.WaitUntilAsync("the query ends", () =>
            {
                watchdog.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(waiting.IsCompleted);
            });
            (await Should.ThrowAsync<InvalidOperationException>(waiting)).Message.ShouldContain(Reason);
        }
        finally
        {
            release.SetResult();
        }

        // The loop responds again, but the node gives up its shards.
        await blocking;
        await CheckQueriesFailAsync(Reason);
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_failed_loop_fails_all_queries()
    {
        node.Host.Running!.Shards.Post(new ShardsRevoked(null!));
        await CheckQueriesFailAsync("Object reference not set to an instance of an object.");
    }

    [Fact, Trait("Tier", "Gate")]
    public async Task A_node_that_is_asked_to_leave_fails_all_queries()
    {
        (await demo.ChecksumsAsync()).ShouldBeEmpty();
        demo.HasFailed.ShouldBeFalse();
        node.Host.Leave("anna");
        await CheckQueriesFailAsync("The node left the cluster at the request of anna.");
    }

    private async Task CheckQueriesFailAsync(string reason)
    {
        Func<Task>[] queries = [demo.ChecksumsAsync, demo.PendingWorkAsync, demo.ReadAsync, () => demo.AppliedEventsAsync(new HashSet<string>())];
        foreach (var query in queries)
            (await Should.ThrowAsync<InvalidOperationException>(query)).Message.ShouldStartWith($"The demo's node has stopped. {reason}");
        demo.HasFailed.ShouldBeTrue();
    }
}
