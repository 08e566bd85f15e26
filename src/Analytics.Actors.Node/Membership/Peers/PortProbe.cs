using System.Net.Security;
using System.Net.Sockets;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>
/// Checks whether a node's process responds on its cluster port. After the TLS handshake, both sides send several packets of full size, because a
/// tunnel can pass a handshake and drop everything larger. The packets contain only zeros, so the probing side needs no trusted certificate.
/// </summary>
internal sealed class PortProbe(NodeTls tls)
{
    public static readonly SslApplicationProtocol Protocol = new("analytics-probe");

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    // More than a jumbo frame, and less than a socket's buffer, so that both sides can write before they read.
    private const int ExchangedBytes = 10_000;

    private const int PatientAttempts = 3;

    private static readonly PortStatus TimedOut = new(PortState.Silent, $"the connection timed out after {Limit.TotalSeconds:0} s");

    private static readonly PortStatus OtherProcess =
        new(PortState.Closed, "another process listens on this port") { Remedy = "Check that this address leads to that node." };

    private static readonly PortStatus LargePacketsLost =
        new(PortState.Silent, "small packets arrive, but large packets do not") { Remedy = "Check the MTU of the path between the machines." };

    /// <summary>Creates a probe for a process that has no certificate as a cluster member.</summary>
    public static PortProbe WithoutIdentity() => new(new NodeTls(NodeCertificate.Create("probe"), (_, _) => Task.FromResult(false)));

    public static async Task ExchangeAsync(Stream stream, CancellationToken cancellation)
    {
        var bytes = new byte[ExchangedBytes];
        await stream.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        await stream.ReadExactlyAsync(bytes, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Repeats the probe of a silent port, for a caller whose verdict is final. On a busy machine, the first TLS handshake of a process can exceed the
    /// time limit.
    /// </summary>
    public async Task<PortStatus> RunPatientlyAsync(MemberEntry peer, CancellationToken cancellation)
    {
        var status = await RunAsync(peer, cancellation).ConfigureAwait(false);
        for (var attempt = 1; attempt < PatientAttempts && status.State == PortState.Silent; attempt++)
            status = await RunAsync(peer, cancellation).ConfigureAwait(false);
        return status;
    }

    /// <inheritdoc cref="ProbePort"/>
    public async Task<PortStatus> RunAsync(MemberEntry peer, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(Limit);
        var onTimeout = TimedOut;
        try
        {
            await using var stream = await tls.ConnectUntrustedAsync(ClusterSystem.AddressOf(peer.Address), [Protocol], limit.Token).ConfigureAwait(false);
            if (NodeTls.FingerprintOf(stream) != peer.Certificate) return OtherProcess;
            onTimeout = LargePacketsLost;
            await ExchangeAsync(stream, limit.Token).ConfigureAwait(false);
            return PortStatus.Open;
        }
        catch (Exception failure) when (NodeTls.IsConnectionError(failure))
        {
            cancellation.ThrowIfCancellationRequested();
            if (limit.IsCancellationRequested) return onTimeout;
            var isRefused = failure is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new PortStatus(isRefused ? PortState.Closed : PortState.Silent, ConnectionErrors.Describe(failure));
        }
    }
}
