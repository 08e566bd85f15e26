using System.Net;
using Analytics.Actors.Node.Hosting;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests a node whose shard loop hangs while the rest of the node still responds.</summary>
[Trait("Tier", "Gate")]
public class HungLoopTests
{
    [Fact]
    public async Task A_hung_node_gives_its_shards_to_the_other_node_and_shuts_down()
    {
        var folder = Directory.CreateTempSubdirectory("analytics-hung-");
        var pipeline = LiveNode.Pipeline("{}");
        using var broker = LiveNode.StartBroker(pipeline);
        var watchdog = new FakeTimeProvider();
        using var hold = new ManualResetEventSlim();
        try
        {
            var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
            await using var first = new LiveNode(options, pipeline, dependencies => dependencies with { WatchdogTime = watchdog });
            await using var second = new LiveNode(options with { NodeId = "node-2" }, pipeline);
            await first.StartAsync();
            await second.StartAsync();
            await LiveNode.WaitBalancedAsync(first, second);

            var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var held = first.Host.Running!.Shards.AskAll(core =>
            {
                blocked.TrySetResult();
                hold.Wait();
                return 0;
            });
            await blocked.Task.EventuallyAsync();
            await first.WaitUntilAsync("the watchdog ends the node", () =>
            {
                watchdog.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(first.Host.Ending.IsCompleted);
            });
            (await first.Host.Ending).ShouldBe(new ShutdownReason(true, "The shard loop has made no progress for 10 s."));
            (await first.GetAsync("/health/live")).Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
            await LiveNode.WaitBalancedAsync(second);
            (await first.Host.StopAsync()).ShouldNotBeEmpty();
            hold.Set();
            await Task.WhenAny(held);
        }
        finally
        {
            hold.Set();
            folder.Delete(true);
        }
    }
}
