using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Kafka.Groups;
using Confluent.Kafka;

namespace Analytics.Actors.Tests.Kafka.Groups;

[Trait("Tier", "Component")]
public sealed class GroupConsumerTests
{
    [Theory]
    [InlineData(0, (int)BrokerError.NotCoordinator)]
    [InlineData(1, (int)BrokerError.NotCoordinator)]
    [InlineData(1, (int)BrokerError.RebalanceInProgress)]
    public async Task A_reader_continues_after_an_error_of_the_coordinator(int successes, int error)
    {
        using var broker = EmbeddedBroker.Start();
        broker.FormGroupsAtOnce();
        broker.CreateTopic("OUT", 1);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = broker.BootstrapServers }).Build();
        await producer.ProduceAsync("OUT", new Message<Null, string> { Value = "first" });
        broker.PushErrors(KafkaApi.OffsetFetch, [.. Enumerable.Repeat(BrokerError.None, successes), (BrokerError)error]);
        var options = new KafkaClientOptions
        {
            BootstrapServers = broker.BootstrapServers, Consumer = new Dictionary<string, string> { ["session.timeout.ms"] = "3000" },
        };
        await using var reader = new GroupConsumer(options, "billing", () => "OUT", log: null);
        using var timeout = new CancellationTokenSource(Waiting.Timeout);

        (await reader.NextAsync(timeout.Token)).Value.ShouldBe("first"u8.ToArray());
    }
}
