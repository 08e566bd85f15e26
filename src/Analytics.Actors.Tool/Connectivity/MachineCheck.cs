using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tool.Connectivity;

/// <summary>Tests whether a node on this machine could reach its brokers, its database and the other nodes. It changes nothing.</summary>
internal static class MachineCheck
{
    /// <summary>The timeout for opening a connection.</summary>
    public static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(5);

    public static async Task<List<CheckLine>> RunAsync(NodeOptions options, TimeProvider time, CancellationToken cancellation)
    {
        var brokers = BrokerChecks.RunAsync(options.ToKafkaClientOptions(), cancellation);
        var database = DatabaseChecks.RunAsync(options, time, cancellation);
        var address = await CheckAddressAsync(options, cancellation).ConfigureAwait(false);
        return [.. await brokers.ConfigureAwait(false), address, .. await database.ConfigureAwait(false)];
    }

    /// <summary>Returns why a connection has failed, or null if it has succeeded.</summary>
    public static async Task<string?> TryAsync(Func<CancellationToken, Task> connect, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(ConnectLimit);
        try
        {
            await connect(limit.Token).ConfigureAwait(false);
            return null;
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return ConnectionErrors.Describe(failure);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"the connection timed out after {ConnectLimit.TotalSeconds:0} s";
        }
    }

    private static async Task<CheckLine> CheckAddressAsync(NodeOptions options, CancellationToken cancellation)
    {
        const string Check = "address";
        const string Remedy = "Set advertise or cluster.host to an address of this machine that the other nodes can reach.";
        var host = LocalAddress.InUrl(TransportSetup.ConfiguredHostOf(options) ?? TransportSetup.MachineOf(options));
        var endpoint = $"{host}:{options.Cluster.Port}";
        if (IPAddress.TryParse(options.Cluster.Host, out var listening) && !CanBind(listening))
            return CheckLine.Failed(Check, $"cluster.host is {listening}, which is not an address of this machine. {Remedy}");
        if (await TryAsync(token => Dns.GetHostAddressesAsync(host, token), cancellation).ConfigureAwait(false) is { } error)
            return CheckLine.Failed(Check, $"The node would advertise {endpoint}, but {error}. {Remedy}");
        var isLoopback = AccessOptions.IsLoopback(host.Trim('[', ']'));
        if (options.Store.Url is null) return CheckLine.Ok(Check, $"The node advertises {endpoint}.");
        if (isLoopback) return CheckLine.Warning(Check, $"The node advertises {endpoint}, so nodes on other machines cannot reach it. {Remedy}");
        if (AccessOptions.IsLoopback(options.Http.Host))
            return CheckLine.Warning(Check, $"The node advertises {endpoint}, but its API listens only on loopback. Set http.host and the tokens.");
        return CheckLine.Ok(Check, $"The node advertises {endpoint}.");
    }

    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
