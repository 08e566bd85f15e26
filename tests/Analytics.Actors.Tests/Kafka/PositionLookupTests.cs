using System.Net;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests the offset lookups that the takeovers of many shards make concurrently.</summary>
[Trait("Tier", "Component")]
public class PositionLookupTests
{
    internal const int Logs = 24;

    [Fact]
    public Task Concurrent_lookups_each_get_their_own_result() => LookUpConcurrentlyAsync(_ => { });

    [Fact]
    public async Task Brokers_with_new_addresses_are_found_even_if_the_library_does_not_bootstrap_again()
    {
        using var moved = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["moved"] = 1 });
        var first = EmbeddedBroker.Start();
        var firstProxy = BootstrapProxy.Open(0, first.BootstrapServers).ShouldNotBeNull();
        var port = IPEndPoint.Parse(firstProxy.Address).Port;
        var options = KafkaClientOptions.ForEmbeddedBroker(firstProxy.Address) with
        {
            Common = new Dictionary<string, string> { ["metadata.recovery.strategy"] = "none" },
        };
        using var lookup = new PositionLookup(options, "group");
        using (first)
        using (firstProxy)
        {
            await Waiting.UntilAsync(async () => await TryListAsync() is not null, () => Task.FromResult("the first brokers"));
        }

        using var proxy = BootstrapProxy.Open(port, moved.BootstrapServers).ShouldNotBeNull();

        await Waiting.UntilAsync(async () => (await TryListAsync())?.ContainsKey("moved") == true, () => Task.FromResult("the moved brokers"));

        async Task<IReadOnlyDictionary<string, int>?> TryListAsync()
        {
            try
            {
                return await lookup.PartitionCountsAsync();
            }
            catch (BrokerUnavailableException)
            {
                return null;
            }
        }
    }

    /// <param name="starting">Called immediately before the lookups.</param>
    internal static async Task LookUpConcurrentlyAsync(Action<EmbeddedBroker> starting)
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["log"] = Logs });
        var options = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers);
        using var producer = new PartitionProducer(options);
        foreach (var partition in Enumerable.Range(0, Logs))
            await producer.SendNumbersAsync(new TopicPartition("log", partition), partition, 1 + partition % 3, number => 1_000 + number);
        using var lookup = new PositionLookup(options, "group", timeout: Waiting.Timeout);
        starting(broker);

        // Two lookups per log: its first record, and an offset that it does not contain.
        var first = Enumerable.Range(0, Logs).Select(partition => AskAsync(partition, 0)).ToList();
        var beyond = Enumerable.Range(0, Logs).Select(partition => AskAsync(partition, 5)).ToList();
        await Task.WhenAll(first.Concat(beyond));

        for (var partition = 0; partition < Logs; partition++)
        {
            foreach (var result in new[] { await first[partition], await beyond[partition] })
            {
                result.Keys.ShouldBe([new TopicPartition("log", partition)]);
                result.Values.Single().Log.High.ShouldBe(1 + partition % 3);
            }

            (await first[partition]).Values.Single().Found!.Value.TimestampMs.ShouldBe(1_000 + partition);
            (await beyond[partition]).Values.Single().Found.ShouldBeNull();
        }

        Task<IReadOnlyDictionary<TopicPartition, PartitionLogInfo>> AskAsync(int partition, long offset) =>
            lookup.ReadAsync(new Dictionary<TopicPartition, long?> { [new TopicPartition("log", partition)] = offset });
    }

    /// <summary>
    /// Without this shortcut, a node with 64 shards and four keyed topics sends two sequential requests per partition, which takes seven seconds.
    /// </summary>
    [Fact]
    public async Task Finding_an_end_of_a_log_with_a_known_range_sends_no_request()
    {
        // No broker listens at this address.
        using var lookup = new PositionLookup(KafkaClientOptions.ForEmbeddedBroker("127.0.0.1:1"), "group", _ => { });
        var log = new TopicPartition("log", 0);
        var earliest = lookup.FindAsync(log, new StartPosition(StartKind.Earliest), new LogRange(3, 9));
        var latest = lookup.FindAsync(log, new StartPosition(StartKind.Latest), new LogRange(3, 9));
        earliest.IsCompletedSuccessfully.ShouldBeTrue();
        (await earliest).ShouldBe(3);
        latest.IsCompletedSuccessfully.ShouldBeTrue();
        (await latest).ShouldBe(9);
    }
}
