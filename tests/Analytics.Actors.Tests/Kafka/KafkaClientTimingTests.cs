using System.Diagnostics;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Time limits for the Kafka clients and the embedded broker.</summary>
[Trait("Suite", "timing")]
[Collection(IsolatedTests.Name)]
public sealed class KafkaClientTimingTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Fact]
    public void Brokers_with_many_topics_start_quickly()
    {
        var watch = Stopwatch.StartNew();
        for (var start = 0; start < 10; start++)
            EmbeddedBroker.Start(brokers: 3, topics: Enumerable.Range(0, 60).ToDictionary(topic => $"topic-{topic}", _ => 4)).Dispose();
        watch.Elapsed.ShouldBeLessThan(TimeSpan.FromMinutes(1), "a command that the mock cluster's thread misses takes at least ten seconds");
    }

    [Fact]
    public async Task Concurrent_lookups_share_their_round_trips()
    {
        const int RoundTripMs = 100, Lookups = 2 * PositionLookupTests.Logs;
        var watch = new Stopwatch();
        await PositionLookupTests.LookUpConcurrentlyAsync(broker =>
        {
            broker.SetRoundTrip(1, RoundTripMs);
            watch.Start();
        });
        watch.ElapsedMilliseconds.ShouldBeLessThan(3 * RoundTripMs * Lookups, "sequential lookups take three round trips each");
    }

    [Fact]
    public async Task A_resumed_partition_is_fetched_immediately()
    {
        var watch = Stopwatch.StartNew();
        await DataConsumerTests.PauseAndResumeRepeatedlyAsync(fixture);
        watch.Elapsed.ShouldBeLessThan(TimeSpan.FromSeconds(15), "waiting for the client to wake up takes half a second in each of the 40 rounds");
    }

    [Fact]
    public async Task Fetching_resumes_immediately_when_a_full_queue_has_capacity_again()
    {
        var watch = Stopwatch.StartNew();
        await BatchReadingTests.ReadThroughFullQueueAsync(fixture);
        watch.Elapsed.ShouldBeLessThan(TimeSpan.FromSeconds(25), "by default librdkafka backs off for up to a second whenever its queue is full");
    }
}
