using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Node.Membership;

/// <summary>Secures every connection between nodes with mutual TLS. A peer is trusted if its certificate belongs to a node of the cluster.</summary>
/// <param name="isTrustedAsync">Returns whether the certificate with a given fingerprint belongs to a node of the cluster.</param>
internal sealed class NodeTls(X509Certificate2 certificate, Func<string, CancellationToken, Task<bool>> isTrustedAsync)
{
    // Created on first use, because building the certificate chain would delay the start of the node.
    private readonly Lazy<SslStreamCertificateContext> context = new(() => SslStreamCertificateContext.Create(certificate, null, offline: true));

    public static bool IsConnectionError(Exception failure) =>
        failure is IOException or SocketException or AuthenticationException or OperationCanceledException or ObjectDisposedException
        or InvalidOperationException;

    /// <summary>Returns the fingerprint of the certificate that the peer has presented.</summary>
    public static string FingerprintOf(SslStream stream)
    {
        using var other = new X509Certificate2(stream.RemoteCertificate!);
        return NodeCertificate.Fingerprint(other);
    }

    /// <summary>Connects to the cluster port of another node.</summary>
    public async Task<SslStream> ConnectAsync(Address remote, CancellationToken cancellation)
    {
        var stream = await ConnectUntrustedAsync(remote, protocols: null, cancellation).ConfigureAwait(false);
        return await RequireTrustAsync(stream, cancellation).ConfigureAwait(false);
    }

    /// <summary>Connects to a cluster port, whichever process listens on it.</summary>
    public async Task<SslStream> ConnectUntrustedAsync(Address remote, List<SslApplicationProtocol>? protocols, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(remote.Host, remote.Port!.Value, cancellation).ConfigureAwait(false);
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = remote.Host, ClientCertificateContext = context.Value, CertificateChainPolicy = Offline(), ApplicationProtocols = protocols,
            };
            return await SecureAsync(socket, stream => stream.AuthenticateAsClientAsync(options, cancellation)).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Performs the server's side of the handshake. The returned stream owns the socket.</summary>
    /// <returns>Null if the peer was a <see cref="PortProbe"/>, which has been served.</returns>
    public async Task<SslStream?> AcceptAsync(Socket socket, CancellationToken cancellation)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = context.Value, ClientCertificateRequired = true, CertificateChainPolicy = Offline(),
            ApplicationProtocols = [PortProbe.Protocol],
        };
        var stream = await SecureAsync(socket, secured => secured.AuthenticateAsServerAsync(options, cancellation)).ConfigureAwait(false);
        if (stream.NegotiatedApplicationProtocol != PortProbe.Protocol) return await RequireTrustAsync(stream, cancellation).ConfigureAwait(false);
        await using (stream.ConfigureAwait(false)) await PortProbe.ExchangeAsync(stream, cancellation).ConfigureAwait(false);
        return null;
    }

    // The fingerprint is checked after the handshake, which proves that the peer has the certificate's key.
    private static bool HasCertificate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) => certificate is not null;

    // A user's certificate may name a URL of its issuer. Downloading the issuer could take longer than the handshake timeout.
    private static X509ChainPolicy Offline() => new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };

    private static async Task<SslStream> SecureAsync(Socket socket, Func<SslStream, Task> handshake)
    {
        socket.NoDelay = true;
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true), leaveInnerStreamOpen: false, HasCertificate);
        try
        {
            await handshake(stream).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<SslStream> RequireTrustAsync(SslStream stream, CancellationToken cancellation)
    {
        try
        {
            return await isTrustedAsync(FingerprintOf(stream), cancellation).ConfigureAwait(false)
                ? stream
                : throw new AuthenticationException("The peer's certificate does not belong to any node of this cluster.");
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
