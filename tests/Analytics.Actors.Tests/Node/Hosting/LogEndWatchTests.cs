using System.Diagnostics;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Hosting.Consuming;

namespace Analytics.Actors.Tests.Node.Hosting;

[Trait("Tier", "Component")]
public sealed class LogEndWatchTests
{
    [Fact]
    public async Task Requests_that_keep_coming_are_spaced_out()
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["T"] = 1 });
        using var lookup = new PositionLookup(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), "group");
        await lookup.PartitionCountsAsync();
        var (left, done, begun) = (10, new TaskCompletionSource(), Stopwatch.StartNew());
        LogEndWatch? watch = null;
        await using (watch = new LogEndWatch(lookup, _ => RequestAgain(), _ => { }, isAligning: false, TimeProvider.System))
        {
            watch.Watch([new TopicPartition("T", 0)], [], 1);
            await done.Task.EventuallyAsync();
        }

        // A busy machine can only lengthen this time.
        begun.ElapsedMilliseconds.ShouldBeGreaterThan(1_000);

        void RequestAgain()
        {
            if (--left == 0) done.SetResult();
            watch!.Request();
        }
    }
}
