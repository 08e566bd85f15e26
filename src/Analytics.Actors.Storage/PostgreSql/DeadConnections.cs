using System.Net.Sockets;
using System.Reflection;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Finds connections whose server is gone, such as after a failover or when a firewall has forgotten them. The evidence is that the server's host does not
/// acknowledge packets, which it does during a long statement too. Npgsql then sees a broken connection, and clears its pool.
/// </summary>
internal static class DeadConnections
{
    /// <summary>Shorter than the silence for which the cluster removes a node, so that a node can connect again in time.</summary>
    public static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    // TCP_INFO in tcp.h, and the offsets of its fields.
    private const int TcpLevel = 6, TcpInfo = 11, ProbesOffset = 3, UnacknowledgedOffset = 24, LastAckOffset = 56, InfoBytes = 60;

    private const BindingFlags Internal = BindingFlags.Instance | BindingFlags.NonPublic;

    // Npgsql does not expose its socket. With a version that lacks these members, only the command timeout ends a dead connection.
    private static readonly PropertyInfo? Connector = typeof(NpgsqlConnection).GetProperty("Connector", Internal);
    private static readonly FieldInfo? ConnectorSocket = Connector?.PropertyType.GetField("_socket", Internal);

    /// <summary>Enables TCP keepalive, unless the user has configured it. The probes also keep firewalls from forgetting an idle connection.</summary>
    public static void EnableKeepAlive(NpgsqlConnectionStringBuilder settings)
    {
        var hasLocalSocket = settings.Host!.Split(',', StringSplitOptions.TrimEntries).Any(host => host.StartsWith('/') || host.StartsWith('@'));
        if (hasLocalSocket || settings.TcpKeepAliveTime > 0) return;
        settings.TcpKeepAliveTime = 2;
        settings.TcpKeepAliveInterval = 1;
    }

    /// <summary>
    /// Returns whether a failure is a timeout. Npgsql clears its pool after every other network failure. After a timeout, it does so only if it may ask the
    /// server to cancel, which would mean waiting again.
    /// </summary>
    public static bool IsTimeout(Exception failure) => failure is TimeoutException || (failure.InnerException is { } inner && IsTimeout(inner));

    /// <summary>Ends the connection if it is dead, until the result is disposed.</summary>
    public static Guard Watch(NpgsqlConnection connection) => new(connection);

    internal static Socket? SocketOf(NpgsqlConnection connection) =>
        Connector?.GetValue(connection) is { } connector ? ConnectorSocket?.GetValue(connector) as Socket : null;

    // A server that reads slowly closes its window, and TCP probes it rarely. It acknowledges each probe, so only a second probe in a row is evidence.
    private static bool IsDead(Socket socket)
    {
        Span<byte> info = stackalloc byte[InfoBytes];
        if (socket.GetRawSocketOption(TcpLevel, TcpInfo, info) < InfoBytes) return false;
        var isUnanswered = info[ProbesOffset] > 1 || BitConverter.ToUInt32(info[UnacknowledgedOffset..]) > 0;
        return isUnanswered && BitConverter.ToUInt32(info[LastAckOffset..]) > DeadAfter.TotalMilliseconds;
    }

    /// <summary>Watches one connection during one operation.</summary>
    internal sealed class Guard : IDisposable
    {
        private readonly NpgsqlConnection connection;
        private readonly Timer? timer;
        private bool wasDead;

        public Guard(NpgsqlConnection connection)
        {
            this.connection = connection;
            if (OperatingSystem.IsLinux()) timer = new Timer(_ => Check(), null, CheckInterval, CheckInterval);
        }

        /// <summary>True if this guard has ended the connection.</summary>
        public bool HasEnded { get; private set; }

        public void Dispose() => timer?.Dispose();

        private void Check()
        {
            try
            {
                if (SocketOf(connection) is not { ProtocolType: ProtocolType.Tcp } socket) return;
                // One sample could fall between a packet and its acknowledgement.
                var isDead = IsDead(socket);
                HasEnded |= wasDead && isDead;
                wasDead = isDead;
                if (HasEnded) socket.Shutdown(SocketShutdown.Both);
            }
            catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
            {
                // The operation has failed or ended in the meantime.
            }
        }
    }
}
