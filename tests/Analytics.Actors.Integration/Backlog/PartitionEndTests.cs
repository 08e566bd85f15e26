using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Checks that a backlog does not wait for offsets that have no readable record.</summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class PartitionEndTests(SharedKafka kafka)
{
    [RealKafkaFact]
    public async Task Empty_partitions_markers_aborted_records_and_open_transactions_do_not_delay_a_backlog()
    {
        await using var backlog = await BacklogCluster.CreateForCasesAsync(kafka.Server);
        var records = BacklogCases.Tariff().Select(record => record with { Partition = record.Partition % 3 }).ToList();
        var lastPrice = records.Last(record => record.Topic == BacklogCases.Prices);
        var wrongPrice = lastPrice with { Value = $$"""{"stationId":"{{lastPrice.Key}}","priceHour":-1}""" };

        // Partition 0 ends in a commit marker. Partitions 3 and 4 have no committed record, and partition 5 is empty.
        using var producer = new BacklogProducer(kafka.Server.Bootstrap, transactionalId: "backlog");
        producer.Begin(records);
        producer.Commit();
        producer.Begin([wrongPrice with { Partition = 1 }, wrongPrice with { Partition = 3 }]);
        producer.Abort();
        producer.Begin([wrongPrice with { Partition = 2 }, wrongPrice with { Partition = 4 }]);

        var cluster = backlog.Cluster;
        var node = cluster.StartNode("node-1");
        await cluster.SettledAsync(BacklogCluster.Limit, node);
        await Wait.UntilAsync(() => backlog.Results().Count >= BacklogCases.ReadingCount, BacklogCluster.Limit, cluster.State);

        producer.Abort();
        BacklogCases.TariffFault(backlog.Results()).ShouldBeNull();
        // A shard that has waited for a partition gives up after 30 s, and logs this event.
        await node.StopAsync();
        node.Logged("InputStalled: ").ShouldBe(0, cluster.State());
    }
}
