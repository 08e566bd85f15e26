using System.Net;
using System.Net.Sockets;

namespace Analytics.Actors.Integration.Support;

/// <summary>Finds loopback ports below the ephemeral range of Linux, so that no outgoing connection takes the port of a stopped server.</summary>
internal static class FreePorts
{
    /// <summary>Returns the first of this many consecutive free ports.</summary>
    public static int Find(int count)
    {
        while (true)
        {
            var first = Random.Shared.Next(20_000, 32_000 - count);
            if (Enumerable.Range(first, count).All(IsFree)) return first;
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
