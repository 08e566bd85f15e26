using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Kafka;

[Trait("Tier", "Component")]
[Collection(IsolatedTests.Name), Trait(IsolatedTests.Trait, IsolatedTests.Name)]
public class EmbeddedBrokerTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("down", "expected: down N")]
    [InlineData("down 2", "broker must be a number from 1 to 1, but is \"2\"")]
    [InlineData("up x", "broker must be a number from 1 to 1, but is \"x\"")]
    [InlineData("rtt 1 -5", "MS must be a number from 0 to 600000, but is \"-5\"")]
    [InlineData("errors Produce", "expected: errors API CODE...")]
    [InlineData("errors Prod NotLeaderForPartition", "unknown API \"Prod\". Use one of: Produce, Fetch")]
    [InlineData("errors Produce Whatever", "unknown CODE \"Whatever\". Use a numeric Kafka error code or one of: None, OffsetOutOfRange")]
    [InlineData("topic a", "expected: topic NAME PARTITIONS")]
    [InlineData("explode", "unknown command \"explode\". Available commands: down N, up N")]
    public void An_invalid_command_returns_an_error_with_the_expected_form(string line, string expected)
    {
        var output = new StringWriter();

        EmbeddedBrokerCommands.Execute(fixture.Broker, line, output).ShouldBeFalse();

        output.ToString().ShouldStartWith("error: " + expected);
        output.ToString().Count(character => character == '\n').ShouldBe(1);
    }

    [Fact]
    public async Task A_client_that_knows_one_address_finds_all_brokers()
    {
        using var broker = EmbeddedBroker.Start(brokers: 3, topics: new Dictionary<string, int> { ["orders"] = 6 });
        using var known = BootstrapProxy.Open(0, broker.BootstrapServers).ShouldNotBeNull();
        BootstrapProxy.Open(int.Parse(known.Address.Split(':')[1]), broker.BootstrapServers).ShouldBeNull();
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(known.Address));
        foreach (var partition in Enumerable.Range(0, 6))
            (await producer.SendAsync(new TopicPartition("orders", partition), [1])).Result.ShouldBe(SendResult.Sent);
    }

    [Fact]
    public async Task All_topics_exist_when_the_broker_has_started()
    {
        var topics = Enumerable.Range(0, 60).ToDictionary(topic => $"topic-{topic}", _ => 4);
        using var broker = EmbeddedBroker.Start(brokers: 3, topics);
        using var admin = new TopicAdmin(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), timeout: Waiting.Timeout);
        foreach (var (topic, partitions) in topics) (await admin.GetPartitionCountAsync(topic)).ShouldBe(partitions);
    }

    [Fact]
    public async Task Commands_reach_the_broker()
    {
        using var broker = EmbeddedBroker.Start(brokers: 2);
        using var admin = new TopicAdmin(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), timeout: Waiting.Timeout);
        broker.BootstrapServers.Split(',').Length.ShouldBe(2);

        Execute(broker, "topic orders 3").ShouldBe("topic orders has 3 partitions");
        (await admin.GetPartitionCountAsync("orders")).ShouldBe(3);
        Execute(broker, "topic orders 4").ShouldContain("exists with 3 partitions");

        // One of the two brokers leads each partition. Nothing is acknowledged while both are down, and everything is when both are up.
        Execute(broker, "down 1").ShouldBe("broker 1 is down");
        Execute(broker, "DOWN 2").ShouldBe("broker 2 is down");
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        var sent = producer.SendAsync(new TopicPartition("orders", 0), [1]);
        producer.Flush(TimeSpan.FromMilliseconds(200)).ShouldBeFalse();
        sent.IsCompleted.ShouldBeFalse();
        Execute(broker, "up 1").ShouldBe("broker 1 is up");
        Execute(broker, "up 2").ShouldBe("broker 2 is up");
        (await sent).Result.ShouldBe(SendResult.Sent);

        Execute(broker, "errors produce MESSAGE_TOO_LARGE").ShouldBe("the next 1 Produce requests fail with MessageTooLarge");
        (await producer.SendAsync(new TopicPartition("orders", 0), [2])).Result.ShouldBe(SendResult.Impossible);

        Execute(broker, "rtt 1 600000").ShouldBe("broker 1 responds after 600000 ms");
        Execute(broker, "rtt 2 600000");
        producer.Send(new TopicPartition("orders", 0), null, new byte[] { 3 }, [], 1, _ => { });
        producer.Flush(TimeSpan.FromMilliseconds(200)).ShouldBeFalse();
    }

    /// <summary>
    /// A client's ephemeral port can equal the port that it connects to, about once in 28,000 attempts. The client is then connected to itself, and the
    /// broker cannot bind its port again.
    /// </summary>
    [Fact]
    public void The_port_of_a_stopped_broker_stays_reserved()
    {
        using var broker = EmbeddedBroker.Start();
        var address = IPEndPoint.Parse(broker.BootstrapServers);
        broker.Down(1);
        Parallel.For(0, 20_000, new ParallelOptions { MaxDegreeOfParallelism = 4 }, _ =>
        {
            using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            Should.Throw<SocketException>(() => client.Connect(address)).SocketErrorCode.ShouldBe(SocketError.ConnectionRefused);
        });
        broker.Up(1);
        using var welcome = new TcpClient();
        welcome.Connect(address);
    }

    [Fact]
    public void Two_clusters_run_side_by_side_and_can_be_disposed_twice()
    {
        using var other = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["a"] = 2 });

        other.BootstrapServers.ShouldNotBe(fixture.Broker.BootstrapServers);
        other.Topics["a"].ShouldBe(2);
        other.Dispose();
        other.Dispose();
        Should.Throw<ObjectDisposedException>(() => other.Down(1));
    }

    private static string Execute(EmbeddedBroker broker, string line)
    {
        var output = new StringWriter();
        EmbeddedBrokerCommands.Execute(broker, line, output);
        return output.ToString().TrimEnd();
    }
}
