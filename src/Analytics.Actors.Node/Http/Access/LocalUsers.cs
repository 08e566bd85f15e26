using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>Finds out whether a loopback connection comes from the node's own user or from root. The kernel lists the owner of every socket.</summary>
internal static partial class LocalUsers
{
    // The columns of proc_net_tcp(5).
    private const int LocalColumn = 1, RemoteColumn = 2, UserColumn = 7, InodeColumn = 9;

    // A table that changes while it is read can skip a row.
    private const int AttemptsMax = 3;

    private static readonly string[] Tables = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

    public static bool IsOwner(HttpContext context)
    {
        var items = context.Features.Get<IConnectionItemsFeature>()?.Items;
        if (items?.TryGetValue(typeof(LocalUsers), out var known) == true) return known is true;
        var isOwner = UserOf(context.Connection) is { } user && (user == 0 || user == geteuid());
        items?[typeof(LocalUsers)] = isOwner;
        return isOwner;
    }

    private static uint? UserOf(ConnectionInfo connection)
    {
        if (connection is not { RemoteIpAddress: { } client, LocalIpAddress: { } server }) return null;
        var from = TextsOf(client, connection.RemotePort);
        var to = TextsOf(server, connection.LocalPort);
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var rows = Tables.Where(File.Exists).SelectMany(File.ReadLines).Where(row => row.Contains(from[0][^5..], StringComparison.Ordinal));
            foreach (var columns in rows.Select(row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
            {
                // A socket that its process has closed has no inode, and appears to belong to root.
                var isClient = from.Contains(columns[LocalColumn]) && to.Contains(columns[RemoteColumn]) && columns[InodeColumn] != "0";
                if (isClient) return uint.Parse(columns[UserColumn], CultureInfo.InvariantCulture);
            }
        }

        return null;
    }

    // An IPv6 socket can connect to an IPv4 address.
    private static string[] TextsOf(IPAddress address, int port)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return [TextOf(plain, port), TextOf(plain.MapToIPv6(), port)];
    }

    private static string TextOf(IPAddress address, int port)
    {
        var words = MemoryMarshal.Cast<byte, uint>(address.GetAddressBytes()).ToArray();
        return FormattableString.Invariant($"{string.Concat(words.Select(word => word.ToString("X8", CultureInfo.InvariantCulture)))}:{port:X4}");
    }

    [LibraryImport("libc")]
    private static partial uint geteuid();
}
