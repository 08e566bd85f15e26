using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Checks that the error of one partition does not hide the offsets of the other partitions of its broker.</summary>
public sealed class PartitionOffsetsTests
{
    private static readonly TopicPartition[] All = [.. Enumerable.Range(0, 64).Select(number => new TopicPartition("T", number))];

    private readonly Dictionary<TopicPartition, ErrorCode> failing = [];
    private readonly List<string> warnings = [];
    private readonly PartitionOffsets offsets;
    private int requests;

    public PartitionOffsetsTests() => offsets = new PartitionOffsets(Query, warnings.Add);

    [Fact]
    public void Failing_partitions_are_found_named_and_requested_alone_until_they_recover()
    {
        failing[All[5]] = ErrorCode.OffsetNotAvailable;
        failing[All[40]] = ErrorCode.KafkaStorageError;
        Read().Keys.ShouldBe(All.Except(failing.Keys), ignoreOrder: true);
        requests.ShouldBeLessThan(2 * 2 * 7);
        All.Where(partition => offsets.ErrorOf(partition) is not null).ShouldBe(failing.Keys);

        (Read(retriesFailed: false).Count, requests).ShouldBe((62, 1));
        (Read().Count, requests).ShouldBe((62, 3));
        warnings.Count.ShouldBe(2);

        failing.Clear();
        Read().Count.ShouldBe(64);
        (Read().Count, requests).ShouldBe((64, 1));
    }

    [Theory]
    [InlineData(ErrorCode.Local_TimedOut)]
    [InlineData(ErrorCode.Local_Transport)]
    [InlineData(ErrorCode.Local_UnknownPartition)]
    public void An_unreachable_broker_does_not_split_the_request_and_keeps_the_known_offsets(ErrorCode code)
    {
        failing[All[5]] = code;
        Should.Throw<KafkaException>(() => Read());
        (requests, warnings.Count).ShouldBe((1, 0));

        failing[All[5]] = ErrorCode.OffsetNotAvailable;
        Read();
        failing[All[5]] = code;
        Read().Count.ShouldBe(63);
    }

    [Fact, Trait("Tier", "Component")]
    public async Task The_client_reports_an_error_of_the_broker_in_a_way_that_splits_the_request()
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["T"] = 2 });
        using var lookup = new PositionLookup(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), "group", timeout: Waiting.Timeout);
        await lookup.PartitionCountsAsync();
        broker.PushErrors(KafkaApi.ListOffsets, BrokerError.InvalidTopic, BrokerError.InvalidTopic);
        var known = (await lookup.EndsAsync(All[..2])).ShouldHaveSingleItem().Key;
        lookup.ErrorOf(All[1 - known.Partition]).ShouldNotBeNull();
    }

    private Dictionary<TopicPartition, long> Read(bool retriesFailed = true)
    {
        requests = 0;
        return offsets.Read(All, Waiting.Timeout, retriesFailed);
    }

    private Dictionary<TopicPartition, long> Query(IReadOnlyList<TopicPartition> partitions, TimeSpan limit)
    {
        requests++;
        foreach (var partition in partitions.Where(failing.ContainsKey)) throw new KafkaException(failing[partition]);
        return partitions.ToDictionary(partition => partition, partition => (long)partition.Partition);
    }
}
