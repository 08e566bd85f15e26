using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Analytics.Actors.Node.Membership;

/// <summary>Determines the address at which other nodes can reach this machine.</summary>
internal static class LocalAddress
{
    /// <summary>
    /// Returns the local address that routes to the first remote host in the list. The network of the shared database and brokers is assumed to connect the
    /// nodes too. The fallback is the machine's first non-loopback address, and then loopback.
    /// </summary>
    /// <param name="shared">The hosts that all nodes connect to.</param>
    public static string Toward(IEnumerable<string> shared)
    {
        foreach (var host in shared)
        {
            if (From(host) is { } address && !IPAddress.IsLoopback(address)) return address.ToString();
        }

        var own = NetworkInterface.GetAllNetworkInterfaces()
            .Where(network => network.OperationalStatus == OperationalStatus.Up && network.NetworkInterfaceType != NetworkInterfaceType.Loopback)
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .FirstOrDefault(address => address.Address.AddressFamily == AddressFamily.InterNetwork);
        return (own?.Address ?? IPAddress.Loopback).ToString();
    }

    // Connecting a datagram socket sends nothing. It only makes the operating system select a route.
    private static IPAddress? From(string host)
    {
        const int AnyPort = 9;
        try
        {
            var target = Dns.GetHostAddresses(host).FirstOrDefault(address => address.AddressFamily == AddressFamily.InterNetwork);
            if (target is null) return null;
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, AnyPort);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
