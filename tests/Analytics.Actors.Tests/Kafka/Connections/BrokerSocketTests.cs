using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Kafka.Embedded;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Tests.Kafka.Connections;

/// <summary>Checks the assumptions about librdkafka's sockets and the kernel's view of them.</summary>
[Trait("Tier", "Component")]
public class BrokerSocketTests
{
    private const int TcpLevel = 6, UserTimeout = 18;

    [Fact]
    public async Task A_client_gets_sockets_with_a_timeout_and_connects_again_when_one_is_ended()
    {
        using var broker = EmbeddedBroker.Start(topics: new Dictionary<string, int> { ["T"] = 1 });
        var configuration = KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers).ForReader("test", "group");
        var consumer = ClientConversions.NewConsumer(configuration, null, new ClientLogger("test", null));
        var client = BrokerSockets.IdOf(KafkaNative.ClientOf(consumer.Handle));
        using (consumer)
        {
            var first = await AwaitResponseAsync(after: 0);
            using (var socket = new Socket(new SafeSocketHandle(first.Descriptor, ownsHandle: false)))
            {
                var limit = new byte[sizeof(int)];
                socket.GetRawSocketOption(TcpLevel, UserTimeout, limit);
                BitConverter.ToInt32(limit).ShouldBe(10_000);
                socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive).ShouldBe(1);
            }

            var open = BrokerSockets.Read(id => id == client).ConvertAll(found => found.Socket);
            open.ForEach(BrokerSockets.End);
            await AwaitResponseAsync(after: open.Max(socket => socket.Id));
        }

        async Task<BrokerSocket> AwaitResponseAsync(long after)
        {
            BrokerSocket? used = null;
            await Waiting.UntilAsync(
                () =>
                {
                    Record.Exception(() => consumer.QueryWatermarkOffsets(new TopicPartition("T", 0).ToClient(), TimeSpan.FromSeconds(1)));
                    used = BrokerSockets.Read(id => id == client).LastOrDefault(found => found.Socket.Id > after && found.State.Received > 0).Socket;
                    return Task.FromResult(used is not null);
                },
                () => Task.FromResult("the client gets a response on a new socket"));
            return used!;
        }
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task The_kernel_reports_a_request_without_a_response(string host)
    {
        using var listener = new TcpListener(IPAddress.Parse(host), 0);
        listener.Start();
        using var client = new Socket(listener.LocalEndpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        using var server = await listener.AcceptSocketAsync();
        TcpState State() => LinuxTcp.Read((int)client.Handle).ShouldNotBeNull();

        // The kernel's times are too coarse to order a request and a response that follow each other at once.
        await Waiting.UntilAsync(async () => await client.SendAsync(new byte[1]) == 1 && State().AwaitsResponse, () => Task.FromResult($"{State()}"));
        (State().Peer, State().Received, State().IsConnecting).ShouldBe(($"{listener.LocalEndpoint}", 0, false));

        await server.SendAsync(new byte[7]);
        await new NetworkStream(client).ReadExactlyAsync(new byte[7]);
        (State().Received, State().AwaitsResponse).ShouldBe((7, false));
    }

    [Theory]
    [InlineData("5000", "5000")]
    [InlineData("60000", null)]
    public void A_transactional_producer_keeps_a_socket_timeout_that_librdkafka_allows(string given, string? kept)
    {
        var options = new KafkaClientOptions { BootstrapServers = "kafka:9092", Common = new Dictionary<string, string> { ["socket.timeout.ms"] = given } };
        options.ForTransactions("producer", "id", 1_000).GetValueOrDefault("socket.timeout.ms").ShouldBe(kept);
    }
}
