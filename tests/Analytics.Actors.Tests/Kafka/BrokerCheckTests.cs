using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests the detection of what listens at a broker address, and the one-line message that explains why the address is unusable.</summary>
[Trait("Tier", "Component")]
public class BrokerCheckTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task One_of_several_brokers_is_enough() => await BrokerCheck.RequireOpenAsync($"127.0.0.1:1, {fixture.Broker.BootstrapServers}");

    [Fact]
    public async Task A_closed_port_is_reported_as_a_refused_connection() =>
        (await RefusalAsync("127.0.0.1:1")).ShouldBe("Cannot reach a broker at 127.0.0.1:1: the connection was refused.");

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_check_of_a_silent_server_times_out()
    {
        await using var listener = new Listener((stream, stop) => stream.CopyToAsync(Stream.Null, stop));
        (await RefusalAsync(listener.Address)).ShouldContain($"Cannot reach a broker at {listener.Address}: the server accepts the connection");
    }

    [Fact]
    public async Task A_server_with_another_protocol_is_not_a_broker()
    {
        await using var listener = new Listener(async (stream, stop) => await stream.WriteAsync("220 mail.example.org ESMTP\r\n"u8.ToArray(), stop));
        (await RefusalAsync(listener.Address)).ShouldContain("is not a Kafka broker");
    }

    [Fact]
    public async Task A_broker_that_requires_TLS_is_distinguished_from_one_that_requires_SASL()
    {
        using var key = RSA.Create(2048);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        await using var tls = new Listener(async (stream, stop) =>
        {
            await using var greeted = new SslStream(stream);
            await greeted.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = certificate }, stop);
        });
        (await RefusalAsync(tls.Address)).ShouldContain($"The broker at {tls.Address} requires TLS");

        await using var login = new Listener(async (stream, stop) =>
        {
            // Responds to the API versions request and disconnects at the next request, as a SASL listener does.
            await ReadRequestAsync(stream, stop);
            await stream.WriteAsync(new byte[] { 0, 0, 0, 4, 0, 0, 0, 1 }, stop);
            await ReadRequestAsync(stream, stop);
        });
        (await RefusalAsync($"127.0.0.1:1,{login.Address}")).ShouldContain($"The broker at {login.Address} requires SASL authentication");
    }

    [Theory]
    [InlineData("k1:9092", 1)]
    [InlineData("k1:9092, [::1]:9093,", 2)]
    [InlineData("k1", null)]
    [InlineData("k1:0", null)]
    [InlineData("k1:99999", null)]
    [InlineData(":9092", null)]
    [InlineData("http://k1:9092", null)]
    [InlineData(",", null)]
    public void Addresses_are_hosts_with_ports(string servers, int? count) => (BrokerCheck.Addresses(servers)?.Count).ShouldBe(count);

    private static async Task<string> RefusalAsync(string servers) =>
        (await Should.ThrowAsync<BrokerUnavailableException>(() => BrokerCheck.RequireOpenAsync(servers))).Message;

    private static async Task ReadRequestAsync(Stream stream, CancellationToken stop)
    {
        var length = new byte[4];
        await stream.ReadExactlyAsync(length, stop);
        await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(length)], stop);
    }

    /// <summary>A server that handles every connection in the same way and then closes it.</summary>
    private sealed class Listener : IAsyncDisposable
    {
        private readonly TcpListener listener = new(IPAddress.Loopback, 0);
        private readonly CancellationTokenSource stop = new();
        private readonly Task accepting;

        public Listener(Func<NetworkStream, CancellationToken, Task> handle)
        {
            listener.Start();
            accepting = AcceptAsync(handle);
        }

        public string Address => $"127.0.0.1:{((IPEndPoint)listener.LocalEndpoint).Port}";

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await accepting;
            listener.Dispose();
            stop.Dispose();
        }

        private async Task AcceptAsync(Func<NetworkStream, CancellationToken, Task> handle)
        {
            List<Task> connections = [];
            try
            {
                while (true) connections.Add(ServeAsync(await listener.AcceptTcpClientAsync(stop.Token), handle));
            }
            catch (OperationCanceledException)
            {
                await Task.WhenAll(connections);
            }
        }

        private async Task ServeAsync(TcpClient client, Func<NetworkStream, CancellationToken, Task> handle)
        {
            using (client)
            {
                try
                {
                    await handle(client.GetStream(), stop.Token);
                }
                catch (Exception ended) when (ended is IOException or OperationCanceledException or System.Security.Authentication.AuthenticationException)
                {
                    // The client has disconnected, or the test has ended.
                }
            }
        }
    }
}
