using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Lookups;

namespace Analytics.Actors.Tests.Kafka;

[Trait("Tier", "Component")]
public class TopicAdminTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly TopicAdmin admin = new(fixture.Options, timeout: Waiting.Timeout);

    public void Dispose() => admin.Dispose();

    [Fact]
    public async Task Asking_for_a_topic_does_not_create_it()
    {
        var name = fixture.NewName("nobody");

        (await admin.GetPartitionCountAsync(name)).ShouldBeNull();
        (await admin.GetPartitionCountAsync(name)).ShouldBeNull();
        (await admin.GetPartitionCountAsync(fixture.NewTopic(5))).ShouldBe(5);
    }

    [Fact]
    public async Task A_matching_topic_is_accepted_and_a_mismatched_or_missing_topic_is_reported_with_a_remedy()
    {
        var existing = fixture.NewTopic(3);
        (await admin.EnsureTopicAsync(existing, 3)).ShouldBe(new TopicState(existing, 3, Created: false));
        var unfit = await Should.ThrowAsync<TopicException>(() => admin.EnsureTopicAsync(existing, 16));
        unfit.Message.ShouldContain($"Topic {existing} has 3 partitions, but 16 are required");

        // The embedded broker auto-creates topics with four partitions. Other partition counts require a console command.
        var missing = fixture.NewName("missing");
        var command = $"enter \"topic {missing} 16\" in the embedded broker's console. The embedded broker auto-creates only topics with 4 partitions.";
        (await Should.ThrowAsync<TopicException>(() => admin.EnsureInternalTopicAsync(missing, 16))).Message.ShouldEndWith(command);
        (await admin.WhyNotCreatedAsync(missing, 16)).ShouldNotBeNull().ShouldEndWith(command);
        (await admin.WhyNotCreatedAsync(missing, 4)).ShouldBeNull();
        (await admin.GetPartitionCountAsync(missing)).ShouldBeNull("nothing was made");
        (await admin.EnsureInternalTopicAsync(missing, 4)).ShouldBe(new TopicState(missing, 4, Created: true));
        (await admin.GetPartitionCountAsync(missing)).ShouldBe(4);
    }

    [Fact]
    public async Task Offsets_are_found_by_log_range_and_by_time()
    {
        var partition = new TopicPartition(fixture.NewTopic(2), 1);
        (await admin.QueryOffsetsAsync(partition)).ShouldBe(new LogRange(0, 0));
        using var lookup = new PositionLookup(fixture.Options, "group", timeout: Waiting.Timeout);
        (await FindAsync(0)).ShouldBe(0);
        using var producer = new PartitionProducer(fixture.Options);
        await producer.SendNumbersAsync(partition, 0, 5, number => 1_000 + 10 * number);

        (await admin.QueryOffsetsAsync(partition)).ShouldBe(new LogRange(0, 5));
        foreach (var (time, offset) in new[] { (0L, 0L), (1_000, 0), (1_001, 1), (1_030, 3), (1_040, 4), (1_041, 5) })
            (await FindAsync(time)).ShouldBe(offset, $"time {time}");
        await Should.ThrowAsync<BrokerUnavailableException>(() => admin.QueryOffsetsAsync(new TopicPartition(partition.Topic, 9)));

        Task<long> FindAsync(long timeMs) => lookup.FindAsync(partition, new StartPosition(StartKind.Timestamp, timeMs));
    }

    [Theory]
    [InlineData("seconds", 3, true)]
    [InlineData("microseconds", 3, true)]
    [InlineData("nanoseconds", 3, true)]
    [InlineData("missing", 0, false)]
    public async Task Offsets_are_found_by_time_in_every_timestamp_unit(string unit, long offset, bool isExact)
    {
        const long StartMs = 1_760_000_000_000;
        var partition = new TopicPartition(fixture.NewTopic(1), 0);
        using var producer = new PartitionProducer(fixture.Options);
        await producer.SendNumbersAsync(partition, 0, 5, number => TimestampUnits.Of(unit, StartMs + 1_000 * number));
        using var lookup = new PositionLookup(fixture.Options, "group", timeout: Waiting.Timeout);

        (await lookup.FindTimeAsync(partition, StartMs + 2_500)).ShouldBe(new TimeOffset(offset, isExact));
    }

    [Fact]
    public async Task A_groups_committed_offsets_are_read_and_set_from_outside()
    {
        var topic = fixture.NewTopic(2);
        var (first, second) = (new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        var group = fixture.NewName("group");
        (await admin.GetCommittedAsync(group, [first, second])).ShouldBeEmpty();

        await admin.SetCommittedAsync(group, [new PartitionOffset(first, 42)]);

        var committed = await admin.GetCommittedAsync(group, [first, second]);
        committed.ShouldHaveSingleItem().ShouldBe(new KeyValuePair<TopicPartition, long>(first, 42));
    }

    [Fact]
    public async Task An_unreachable_broker_is_reported_within_the_timeout()
    {
        using var lonely = new TopicAdmin(new KafkaClientOptions { BootstrapServers = "127.0.0.1:1" }, timeout: TimeSpan.FromMilliseconds(500));

        (await Should.ThrowAsync<BrokerUnavailableException>(() => lonely.GetPartitionCountAsync("any"))).Message.ShouldContain("topic any");
    }
}
