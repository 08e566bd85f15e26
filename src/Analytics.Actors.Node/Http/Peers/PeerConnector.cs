using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Connects to the API of another node. A node advertises its API under its host name, which DNS may not know. The connection then uses the host of the
/// node's cluster address. TLS still verifies the host name.
/// </summary>
internal static class PeerConnector
{
    /// <summary>The option of a request that names the node to which it is sent.</summary>
    public static readonly HttpRequestOptionsKey<NodeEntry> Peer = new("peer");

    /// <summary>Names the peer, the address of its API, the error and the remedy.</summary>
    public static string Describe(NodeEntry peer, string error) =>
        $"Cannot reach the API of {peer.Node} at {peer.Address}: {error}. If the node is running, open this port between the machines, "
        + $"and check http.host and advertise on {peer.Node}. Shards do not need this port.";

    public static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, TimeSpan lookupLimit, CancellationToken cancellation)
    {
        context.InitialRequestMessage.Options.TryGetValue(Peer, out var peer);
        return await ConnectAsync(peer!, lookupLimit, cancellation).ConfigureAwait(false);
    }

    /// <param name="lookupLimit">The time after which a name counts as unknown, because a DNS server may not respond at all.</param>
    public static async Task<Stream> ConnectAsync(NodeEntry peer, TimeSpan lookupLimit, CancellationToken cancellation)
    {
        var api = new Uri(peer.Address);
        var addresses = await ResolveAsync(api.IdnHost, ClusterHostOf(peer), lookupLimit, cancellation).ConfigureAwait(false);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, api.Port, cancellation).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // A node that is between two incarnations has no cluster address.
    private static string ClusterHostOf(NodeEntry peer) =>
        peer.Member.Address.Length > 0 ? ClusterSystem.AddressOf(peer.Member.Address).Host : peer.Report.Machine;

    private static async Task<IPAddress[]> ResolveAsync(string host, string clusterHost, TimeSpan lookupLimit, CancellationToken cancellation)
    {
        var lookup = Dns.GetHostAddressesAsync(host, cancellation);
        if (!IPAddress.TryParse(clusterHost, out var fallback)) return await lookup.ConfigureAwait(false);
        try
        {
            return await lookup.WaitAsync(lookupLimit, cancellation).ConfigureAwait(false) is { Length: > 0 } found ? found : [fallback];
        }
        catch (Exception unknown) when (unknown is SocketException or TimeoutException)
        {
            return [fallback];
        }
    }
}
