using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka.Connections;

/// <summary>An open socket of a Kafka client.</summary>
/// <param name="Client">Identifies the client. See <see cref="BrokerSockets.IdOf"/>.</param>
/// <param name="Id">Distinguishes sockets that get the same descriptor.</param>
internal sealed record BrokerSocket(IntPtr Client, int Descriptor, long Id);

/// <summary>
/// Creates and closes the sockets of all Kafka clients, so that Linux ends a connection whose peer has stopped acknowledging packets. librdkafka has only
/// socket.timeout.ms, which cannot tell a dead connection from a slow broker or a large record, and therefore stays at 60 s.
/// </summary>
internal static unsafe class BrokerSockets
{
    /// <summary>The time without any acknowledgement after which a connection ends, whether it is connecting, in use or idle.</summary>
    public static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(10);

    // The probes also keep firewalls from forgetting an idle connection.
    private static readonly TimeSpan KeepAliveAfter = TimeSpan.FromSeconds(4), KeepAliveInterval = TimeSpan.FromSeconds(2);

    private static readonly Lock Gate = new();
    private static readonly Dictionary<int, BrokerSocket> Open = [];
    private static long lastId;

    /// <summary>Makes the client that is created from this configuration use these sockets. The configuration needs a unique opaque pointer.</summary>
    public static void Configure(IntPtr configuration)
    {
        if (!OperatingSystem.IsLinux()) return;
        rd_kafka_conf_set_closesocket_cb(configuration, &OnClose);
        rd_kafka_conf_set_socket_cb(configuration, &OnOpen);
    }

    /// <summary>
    /// Makes a client of Confluent.Kafka use these sockets. That library hides the configuration until it has created the client, so this method changes the
    /// client's copy, which librdkafka reads for each connection. A connection that precedes the change has only librdkafka's timeout. That is normally the
    /// connection to a bootstrap server, which librdkafka closes when it has discovered the brokers.
    /// </summary>
    public static void Install(Handle managed)
    {
        var client = ClientOf(managed).DangerousGetHandle();
        rd_kafka_conf_set_opaque(rd_kafka_conf(client), client);
        Configure(rd_kafka_conf(client));
    }

    /// <summary>Returns the value that identifies a client in <see cref="BrokerSocket.Client"/> until the client is destroyed.</summary>
    public static IntPtr IdOf(SafeHandle client) => rd_kafka_opaque(client.DangerousGetHandle());

    /// <summary>Returns the state of each connected or connecting socket of the selected clients.</summary>
    public static List<(BrokerSocket Socket, TcpState State)> Read(Func<IntPtr, bool> isSelected)
    {
        List<(BrokerSocket, TcpState)> states = [];
        lock (Gate)
        {
            foreach (var socket in Open.Values.Where(socket => isSelected(socket.Client)))
            {
                if (LinuxTcp.Read(socket.Descriptor) is { } state) states.Add((socket, state));
            }
        }

        return states;
    }

    /// <summary>Ends a connection. Its client connects again and repeats its requests.</summary>
    public static void End(BrokerSocket socket)
    {
        lock (Gate)
        {
            if (Open.GetValueOrDefault(socket.Descriptor) == socket) LinuxTcp.ShutDown(socket.Descriptor);
        }
    }

    // The callbacks run on librdkafka's threads, and must not throw.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnOpen(int domain, int type, int protocol, IntPtr client)
    {
        var descriptor = LinuxTcp.Open(domain, type, protocol);
        if (descriptor < 0) return descriptor;
        LinuxTcp.DetectDeadPeer(descriptor, KeepAliveAfter, KeepAliveInterval, DeadAfter);
        lock (Gate) Open[descriptor] = new BrokerSocket(client, descriptor, ++lastId);
        return descriptor;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnClose(int descriptor, IntPtr client)
    {
        lock (Gate) Open.Remove(descriptor);
        return LinuxTcp.Close(descriptor);
    }
}
