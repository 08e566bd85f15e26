using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Analytics.Actors.Node.Membership;

/// <summary>Determines the address at which other nodes can reach this machine. IPv4 has precedence over IPv6.</summary>
internal static class LocalAddress
{
    /// <summary>
    /// Returns the local address that routes to the first remote host in the list. The network of the shared database and brokers is assumed to connect the
    /// nodes too. The fallback is the machine's first non-loopback address, and then loopback.
    /// </summary>
    /// <param name="shared">The hosts that all nodes connect to.</param>
    public static string Toward(IEnumerable<string> shared)
    {
        var routed = shared.Select(host => Choose(Resolve(host).Select(SourceToward).OfType<IPAddress>())).FirstOrDefault(address => address is not null);
        return (routed ?? Choose(OfInterfaces()) ?? IPAddress.Loopback).ToString();
    }

    /// <summary>Returns the best of a machine's addresses, or null if other machines can use none of them.</summary>
    public static IPAddress? Choose(IEnumerable<IPAddress> own) =>
        own.Where(IsRoutable).OrderBy(address => address.AddressFamily == AddressFamily.InterNetworkV6).FirstOrDefault();

    /// <summary>Returns whether the host is an IP address of this machine that other machines can use.</summary>
    public static bool IsUsable(string host) => IPAddress.TryParse(host, out var address) && IsRoutable(address) && OfInterfaces().Contains(address);

    /// <summary>Returns the host as a URL contains it, with an IPv6 address in brackets.</summary>
    public static string InUrl(string host) => host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('[') ? $"[{host}]" : host;

    private static bool IsRoutable(IPAddress address) => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal;

    private static IEnumerable<IPAddress> OfInterfaces() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(network => network.OperationalStatus != OperationalStatus.Down && network.NetworkInterfaceType != NetworkInterfaceType.Loopback)
        .OrderBy(network => network.OperationalStatus != OperationalStatus.Up)
        .SelectMany(network => network.GetIPProperties().UnicastAddresses).Select(unicast => unicast.Address);

    private static IPAddress[] Resolve(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host);
        }
        catch (Exception unknown) when (unknown is SocketException or ArgumentException)
        {
            return [];
        }
    }

    // Connecting a datagram socket sends nothing. It only makes the operating system select a route.
    private static IPAddress? SourceToward(IPAddress target)
    {
        const int AnyPort = 9;
        try
        {
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, AnyPort);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
