using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// The Akka.Remote transport between nodes: TCP with mutual TLS.
/// </summary>
/// <remarks>
/// Akka's DotNetty transport shuts the actor system down when an outbound TLS handshake fails (akkadotnet/akka.net pull requests 7839 and 7939).
/// README.md in this folder explains why a node must survive that failure.
/// </remarks>
internal sealed class NodeTransport : Transport
{
    private const int HandshakesMax = 256;

    private readonly TransportSetup own;
    private readonly TimeProvider time;
    private readonly TimeSpan handshakeTimeout;
    private readonly SslStreamCertificateContext shown;
    private readonly TcpListener listener;
    private readonly Address address;
    private readonly CancellationTokenSource stopping = new();
    private int handshakes;

    /// <summary>Akka makes it by its class name, with these arguments.</summary>
    public NodeTransport(ActorSystem system, Config config)
    {
        System = system;
        Config = config;
        SchemeIdentifier = "tcp";
        own = system.Settings.Setup.Get<TransportSetup>().Value;
        time = TimeSetup.Of(system);
        handshakeTimeout = config.GetTimeSpan("tls-handshake-timeout");
        shown = SslStreamCertificateContext.Create(own.Certificate, null, offline: true);
        MaximumPayloadBytes = own.PayloadMax;
        listener = Bind(own.Host, own.Port);
        address = new Address(SchemeIdentifier, system.Name, own.PublicHost, ((IPEndPoint)listener.LocalEndpoint).Port);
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
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(remoteAddress.Host, remoteAddress.Port!.Value, limit.Token).ConfigureAwait(false);
            var options =
                new SslClientAuthenticationOptions { TargetHost = remoteAddress.Host, ClientCertificateContext = shown, CertificateChainPolicy = Offline() };
            return await SecureAsync(socket, remoteAddress, stream => stream.AuthenticateAsClientAsync(options, limit.Token), limit.Token)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (IsConnectionError(failure))
        {
            socket.Dispose();
            throw new InvalidAssociationException($"Cannot connect to {remoteAddress}: {failure.Message}");
        }
    }

    public override async Task<bool> Shutdown()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        listener.Dispose();
        return true;
    }

    /// <summary>Several nodes on one machine: the first has the port that is usual, the others take what is free.</summary>
    private static TcpListener Bind(string host, int port)
    {
        // Of a name, on all: a machine may know its own as an address of the loopback.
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

    // Whose it is counts, and that is looked up once TLS has shown that the other side has its key.
    private static bool HasCertificate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) => certificate is not null;

    // A certificate of the user's own may say where its issuer is to be found: to look there would take longer than a handshake may.
    private static X509ChainPolicy Offline() => new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };

    private static bool IsConnectionError(Exception failure) =>
        failure is IOException or SocketException or AuthenticationException or OperationCanceledException or ObjectDisposedException
        or InvalidOperationException;

    private async Task AcceptAsync(Task<IAssociationEventListener> associations)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                _ = HandleInboundAsync(await listener.AcceptSocketAsync(stopping.Token).ConfigureAwait(false), associations);
            }
            catch (Exception failure) when (IsConnectionError(failure))
            {
                // No descriptor is free, or the other side was gone at once; or this node ends.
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
            var options =
                new SslServerAuthenticationOptions { ServerCertificateContext = shown, ClientCertificateRequired = true, CertificateChainPolicy = Offline() };
            var link = await SecureAsync(socket, new Address(SchemeIdentifier, System.Name, from.Address.ToString(), from.Port),
                stream => stream.AuthenticateAsServerAsync(options, limit.Token), limit.Token).ConfigureAwait(false);
            (await associations.ConfigureAwait(false)).Notify(new InboundAssociation(link));
        }
        catch (Exception failure) when (IsConnectionError(failure))
        {
            // Whoever it was tries again, or has no business here.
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

    private async Task<NodeLink> SecureAsync(Socket socket, Address remote, Func<SslStream, Task> handshake, CancellationToken limit)
    {
        socket.NoDelay = true;
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true), leaveInnerStreamOpen: false, HasCertificate);
        await handshake(stream).ConfigureAwait(false);
        using var other = new X509Certificate2(stream.RemoteCertificate!);
        if (!await own.IsTrustedAsync(NodeCertificate.Fingerprint(other), limit).ConfigureAwait(false))
            throw new AuthenticationException("The peer's certificate does not belong to any node of this cluster.");
        return new NodeLink(stream, own.PayloadMax, address, remote, time, stopping.Token);
    }
}

/// <summary>Passes the transport the values that Akka's configuration cannot hold.</summary>
/// <param name="host">The address to listen on.</param>
/// <param name="publicHost">The address that is advertised to other nodes.</param>
/// <param name="port">The preferred port. If it is in use, any free port is taken.</param>
/// <param name="recordBytesMax">The maximum record size, which also bounds messages between shards.</param>
/// <param name="knowsAsync">Returns whether the certificate with a given fingerprint belongs to a node of the cluster.</param>
internal sealed class TransportSetup(
    string host, string publicHost, int port, X509Certificate2 certificate, int recordBytesMax, Func<string, CancellationToken, Task<bool>> knowsAsync) : Setup
{
    /// <summary>All IPv4 and IPv6 addresses of the machine.</summary>
    public const string AnyAddress = "*";

    /// <summary>As the node's options say; where they do not, others find it by the network that leads to the database and the brokers.</summary>
    public static TransportSetup Of(NodeOptions options, Func<string, CancellationToken, Task<bool>> knowsAsync)
    {
        // A SQLite file is on one machine, and so is its cluster.
        var isAlone = options.Store.Url is null;
        var host = options.Cluster.Host ?? (isAlone ? "127.0.0.1" : AnyAddress);
        var publicHost = options.Cluster.Host
            ?? (isAlone ? host : NodeRoles.HostOf(options.Advertise) ?? LocalAddress.Toward([.. options.Store.Hosts, .. options.Kafka.Hosts]));
        var certificate = options.Cluster is { Certificate: { } file, Key: { } key } ? NodeCertificate.Load(file, key) : NodeCertificate.Create(options.NodeId);
        return new TransportSetup(host, publicHost, options.Cluster.Port, certificate, options.MaxRecordBytes, knowsAsync);
    }

    public string Host => host;

    public string PublicHost => publicHost;

    public int Port => port;

    public X509Certificate2 Certificate => certificate;

    /// <summary>The largest message of Akka's, with what it puts around ours.</summary>
    public int PayloadMax => recordBytesMax + (64 << 10);

    public Func<string, CancellationToken, Task<bool>> IsTrustedAsync => knowsAsync;
}
