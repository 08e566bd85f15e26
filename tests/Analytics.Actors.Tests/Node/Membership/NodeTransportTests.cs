using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Peers;
using Analytics.Actors.Tests.Node.Http.Access;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Tests which peers may connect to a node as cluster members, and how other peers are rejected.</summary>
[Trait("Tier", "Component")]
public class NodeTransportTests
{
    [Fact]
    public async Task A_peer_with_an_unregistered_certificate_is_rejected_and_logged_once()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        using var certificate = NodeCertificate.Create("stranger");
        for (var time = 0; time < 2; time++)
        {
            using var connection = new TcpClient();
            await connection.ConnectAsync(one.Address.Host, one.Address.Port!.Value);
            await using var stream = new SslStream(connection.GetStream(), false, (_, _, _, _) => true);
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = "node",
                    ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true) });
            await EndOf(stream);
        }

        (await one.Log.WaitFor("StrangerRefused")).ShouldContain(NodeCertificate.Fingerprint(certificate));
        one.Log.Of("StrangerRefused").Count.ShouldBe(1);
        await members.StartAsync("two");
        await members.AwaitShared("one", "two");
    }

    [Fact]
    public async Task A_server_with_an_unregistered_certificate_is_rejected()
    {
        using var certificate = NodeCertificate.Create("one");
        await using var members = new Members();
        await using var strangers = new Members();
        var one = await members.StartAsync("one", certificate: certificate);
        var stranger = await strangers.StartAsync("stranger");
        var client = new NodeTls(certificate, one.Registrar.IsTrustedAsync);

        await using var trusted = await client.ConnectAsync(one.Address, default);
        var failure = await Should.ThrowAsync<AuthenticationException>(() => client.ConnectAsync(stranger.Address, default));
        failure.Message.ShouldContain("does not belong to any node of this cluster");
    }

    [Fact]
    public async Task A_probe_tells_a_running_process_from_a_closed_port_without_a_trusted_certificate()
    {
        await using var members = new Members();
        var one = await members.StartAsync("one");
        var entry = one.Registrar.Member;
        var probe = PortProbe.WithoutIdentity();

        await Waiting.UntilAsync(async () => (await probe.RunAsync(entry, default)).IsOpen, () => Task.FromResult("the port is open"));
        await Waiting.UntilAsync(
            async () => await probe.RunAsync(entry with { Certificate = "other" }, default) is { State: PortState.Closed, Error: "another process listens on this port" },
            () => Task.FromResult("the port has another certificate"));
        one.Log.Of("StrangerRefused").ShouldBeEmpty();

        await one.KillAsync();
        await Waiting.UntilAsync(async () => (await probe.RunAsync(entry, default)).State == PortState.Closed, () => Task.FromResult("the port is closed"));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_frozen_process_is_silent_and_not_closed()
    {
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        var entry = MemberEntry.None with { Address = $"akka.tcp://analytics@{frozen.LocalEndpoint}#1" };
        (await PortProbe.WithoutIdentity().RunAsync(entry, default)).ShouldBe(new PortStatus(PortState.Silent, "the connection timed out after 3 s"));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_patient_probe_finds_a_process_that_was_too_busy_for_the_first_handshake()
    {
        using var certificate = NodeCertificate.Create("busy");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var entry = MemberEntry.None with
        {
            Address = $"akka.tcp://analytics@{listener.LocalEndpoint}#1", Certificate = NodeCertificate.Fingerprint(certificate),
        };
        var probing = PortProbe.WithoutIdentity().RunPatientlyAsync(entry, default);

        using var ignored = await listener.AcceptSocketAsync();
        using var served = await listener.AcceptSocketAsync().EventuallyAsync();
        await new NodeTls(certificate, (_, _) => Task.FromResult(false)).AcceptAsync(served, default);

        (await probing).ShouldBe(PortStatus.Open);
    }

    [Fact]
    public async Task A_request_for_an_unknown_protocol_is_declined_without_harm()
    {
        using var certificate = NodeCertificate.Create("two");
        await using var members = new Members();
        var one = await members.StartAsync("one");
        await members.StartAsync("two", certificate: certificate);
        using (var connection = new TcpClient())
        {
            await connection.ConnectAsync(one.Address.Host, one.Address.Port!.Value);
            await using var stream = new SslStream(connection.GetStream(), false, (_, _, _, _) => true);
            await Should.ThrowAsync<AuthenticationException>(() => stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "node",
                ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
                ApplicationProtocols = [new SslApplicationProtocol("analytics-relay")],
            }));
        }

        await members.AwaitShared("one", "two");
        one.Log.Of("StrangerRefused").ShouldBeEmpty();
    }

    /// <summary>A firewall may drop such a request, which would then exceed the handshake timeout.</summary>
    [Fact]
    public async Task The_issuer_of_a_certificate_is_never_fetched_from_the_network()
    {
        var folder = Directory.CreateTempSubdirectory("analytics-issuer-");
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using (var authority = new TestAuthority(folder.FullName) { FoundAt = $"http://{silent.LocalEndpoint}/ca.cer" })
        {
            using var first = authority.Client("one");
            using var second = authority.Client("two");
            await using var members = new Members();
            await members.StartAsync("one", certificate: first);
            await members.StartAsync("two", certificate: second);
            await members.AwaitShared("one", "two");
        }

        silent.Pending().ShouldBeFalse();
        folder.Delete(recursive: true);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Members_reach_each_other_by_IPv6_too()
    {
        await using var members = new Members();
        await members.StartAsync("one", host: "[::1]");
        await members.StartAsync("two", host: "[::1]");
        await members.AwaitShared("one", "two");
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("\u0016\u0003\u0001\u00ff\u00ff")]
    [InlineData("")]
    [Trait("Tier", "Gate")]
    public async Task A_peer_with_another_protocol_is_disconnected_and_does_not_affect_the_cluster(string payload)
    {
        await using var members = new Members();
        // An incomplete handshake ends only by this timeout. If the timeout hits the second member, Akka connects again.
        var one = await members.StartAsync("one", settings: "akka.remote.nodes.tls-handshake-timeout = 3 s");
        using var connection = new TcpClient();
        await connection.ConnectAsync(one.Address.Host, one.Address.Port!.Value);
        await connection.GetStream().WriteAsync(System.Text.Encoding.Latin1.GetBytes(payload));
        await EndOf(connection.GetStream());
        await members.StartAsync("two");
        await members.AwaitShared("one", "two");
    }

    // Waits until the peer closes the connection with a TLS alert, an end of stream or a reset.
    private static async Task EndOf(Stream stream)
    {
        try
        {
            while (await stream.ReadAsync(new byte[100]).AsTask().EventuallyAsync() > 0)
            {
            }
        }
        catch (IOException)
        {
        }
    }
}
