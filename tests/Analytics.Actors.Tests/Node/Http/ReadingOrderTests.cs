using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>
/// Tests commands that overtake records in a loop's mailbox. Records that were read before a shard or a source partition restarted must not be lost,
/// or mistaken for records read afterwards. Each test blocks the loop of its own node.
/// </summary>
[Trait("Tier", "Component")]
public sealed class ReadingOrderTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("reading-order-");

    private readonly PipelineConfiguration pipeline = PipelineFiles.Valid("""
        {
          "topics": {
            "A": { "start": "earliest", "envelope": "object", "mode": "append", "window": 2, "shape": "fields", "fields": ["n"], "triggers": false },
            "B": { "start": "earliest", "envelope": "object", "mode": "append", "window": 2, "shape": "fields", "fields": ["n"], "triggers": false, "keyed": "station" }
          },
          "modules": {}
        }
        """);
    private readonly EmbeddedBroker broker;

    public ReadingOrderTests() => broker = LiveNode.StartBroker(pipeline);

    public void Dispose()
    {
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_loop_that_is_still_busy_at_the_stop_deadline_does_not_count_as_failed()
    {
        await using var node = await StartedAsync(TimeSpan.FromSeconds(1));
        await using var platform = new Platform(broker, pipeline);
        await platform.SendAsync("A", """{"stationId": "S1", "n": 1}""");
        await node.WaitAppliedAsync("A", 1);
        var loop = node.Host.Running!.Shards.MailboxOf(0);

        Task? holding = null;
        using var isOver = new ManualResetEventSlim(false);
        await HoldingAsync<NodeCore>(() => query => LoopQuery<NodeCore>.Post(loop, query), () =>
        {
            // The loop takes this query and the record from the mailbox together.
            holding = LoopQuery<NodeCore>.Post(loop, _ =>
            {
                isOver.Wait();
                return 0;
            });
            // The record becomes a dead letter, and the producer for it is already closed by then.
            platform.SendAsync("B", "no JSON", 0, "S1").GetAwaiter().GetResult();
            SpinWait.SpinUntil(() => loop.Count > 1, Waiting.Timeout).ShouldBeTrue();
        });
        (await node.Host.StopAsync()).ShouldNotBeEmpty();
        isOver.Set();
        await holding!;
        await node.Host.Running!.Executors.Completion;
        node.Host.FailureReason.ShouldBeNull();
    }

    private delegate Task<int> Query<T>(Func<T, int> query);

    // Blocks a loop while items are posted to its mailbox.
    private static async Task HoldingAsync<T>(Func<Query<T>> loop, Action put)
    {
        using var held = new ManualResetEventSlim(false);
        var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var holding = loop()(_ =>
        {
            isHeld.SetResult();
            held.Wait();
            return 0;
        });
        await isHeld.Task;
        put();
        held.Set();
        await holding;
    }

    private async Task<LiveNode> StartedAsync(TimeSpan? stopDeadline = null)
    {
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName);
        var node = new LiveNode(stopDeadline is { } limit ? options with { StopDeadlineSeconds = limit.TotalSeconds, Executors = 1 } : options, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }
}
