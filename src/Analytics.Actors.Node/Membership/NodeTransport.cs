using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;

namespace Analytics.Actors.Node.Membership;

/// <summary>The Akka.Remote transport between nodes: TCP with mutual TLS.</summary>
/// <remarks>
/// Akka's DotNetty transport shuts the actor system down when an outbound TLS handshake fails (akkadotnet/akka.net pull requests 7839 and 7939).
/// docs/architecture.md explains why a node must survive that failure.
/// </remarks>
internal sealed class NodeTransport : Transport
{
    private const int HandshakesMax = 256;

    private readonly TransportSetup own;
    private readonly TimeProvider time;
    private readonly TimeSpan handshakeTimeout;
    private readonly TcpListener listener;
    private readonly Address address;
    private readonly CancellationTokenSource stopping = new();
    private int handshakes;

    /// <summary>Akka creates the transport by its class name, with these arguments.</summary>
    public NodeTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = "tcp";
        own = system.Settings.Setup.Get<TransportSetup>().Value;
        time = TimeSetup.Of(system);
        handshakeTimeout = config.GetTimeSpan("tls-handshake-timeout");
        MaximumPayloadBytes = own.PayloadMax;
        listener = Bind(own.Host, own.Port);
        address = new Address(SchemeIdentifier, system.Name, own.FindPublicHost(), ((IPEndPoint)listener.LocalEndpoint).Port);
    }

    public static string Hocon { get; } = $$"""
        akka.remote {
          enabled-transports = ["akka.remote.nodes"]
          nodes {
            transport-class = "{{typeof(NodeTransport).AssemblyQualifiedName}}"
            transport-protocol = tcp
            applied-adapters = []
            tls-handshake-timeout = 3 s
          }
        }
        """;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var associations = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = AcceptAsync(associations.Task);
        return Task.FromResult((address, associations));
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        using var limit = Limit();
        try
        {
            return Link(await own.Tls.ConnectAsync(remoteAddress, limit.Token).ConfigureAwait(false), remoteAddress);
        }
        catch (Exception failure) when (NodeTls.IsConnectionError(failure))
        {
            throw new InvalidAssociationException($"Cannot connect to {remoteAddress}: {failure.Message}");
        }
    }

    public override async Task<bool> Shutdown()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        listener.Dispose();
        return true;
    }

    /// <summary>If several nodes run on one machine, the first takes the preferred port and the others take any free port.</summary>
    private static TcpListener Bind(string host, int port)
    {
        // For a host name, listen on all addresses, because a machine may resolve its own name to a loopback address.
        var listener = IPAddress.TryParse(host, out var given) ? new TcpListener(given, port) : TcpListener.Create(port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException taken) when (port != 0 && taken.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            listener.Dispose();
            return Bind(host, 0);
        }
    }

    private async Task AcceptAsync(Task<IAssociationEventListener> associations)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                _ = HandleInboundAsync(await listener.AcceptSocketAsync(stopping.Token).ConfigureAwait(false), associations);
            }
            catch (Exception failure) when (NodeTls.IsConnectionError(failure))
            {
                // No file descriptor is free, the peer has already closed the connection, or this node is stopping.
                await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(100), time, stopping.Token)).ConfigureAwait(false);
            }
        }
    }

    private async Task HandleInboundAsync(Socket socket, Task<IAssociationEventListener> associations)
    {
        using var limit = Limit();
        try
        {
            if (Interlocked.Increment(ref handshakes) > HandshakesMax) throw new IOException("Too many concurrent TLS handshakes.");
            var from = (IPEndPoint)socket.RemoteEndPoint!;
            if (await own.Tls.AcceptAsync(socket, limit.Token).ConfigureAwait(false) is not { } stream) return;
            var link = Link(stream, new Address(SchemeIdentifier, System.Name, from.Address.ToString(), from.Port));
            (await associations.ConfigureAwait(false)).Notify(new InboundAssociation(link));
        }
        catch (Exception failure) when (NodeTls.IsConnectionError(failure))
        {
            // A cluster member connects again, and any other peer is not allowed to connect.
            socket.Dispose();
        }
        finally
        {
            Interlocked.Decrement(ref handshakes);
        }
    }

    private CancellationTokenSource Limit()
    {
        var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        limit.CancelAfter(handshakeTimeout);
        return limit;
    }

    private NodeLink Link(Stream stream, Address remote) => new(stream, own.PayloadMax, address, remote, time, stopping.Token);
}
