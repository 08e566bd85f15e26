using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Analytics.Actors.Kafka.Connections;

/// <summary>What the kernel knows about one connection.</summary>
/// <param name="Peer">The broker's IP address and port.</param>
/// <param name="Received">The number of bytes that have arrived in order.</param>
/// <param name="Acknowledged">The number of sent bytes that the peer has acknowledged.</param>
internal readonly record struct TcpState(string Peer, long Received, long Acknowledged)
{
    public bool IsConnecting { get; init; }

    /// <summary>True if some sent bytes are not acknowledged yet.</summary>
    public bool IsSending { get; init; }

    /// <summary>
    /// True if a request was sent after the last received bytes, or if a response has a gap. The kernel cannot order events within one of its ticks. A request
    /// that has followed a response at once therefore counts only when the client sends another one.
    /// </summary>
    public bool AwaitsResponse { get; init; }

    /// <summary>The time since the peer's last acknowledgement if packets are in flight, and otherwise zero.</summary>
    public TimeSpan UnacknowledgedFor { get; init; }
}

/// <summary>The system calls for librdkafka's sockets. They take descriptors, because a .NET socket would register with the runtime's poller.</summary>
internal static unsafe partial class LinuxTcp
{
    private const string Library = "libc";

    // The constants of socket.h and tcp.h, which are equal on x64 and Arm64.
    private const int CloseOnExec = 0x80000, BothDirections = 2, FamilyIPv4 = 2;
    private const int SocketLevel = 1, KeepAlive = 9, MemoryInfo = 55, PeerName = 28;
    private const int TcpLevel = 6, KeepIdle = 4, KeepInterval = 5, TcpInfo = 11, UserTimeout = 18;
    private const byte SynSent = 2;
    private const int IPv4AddressBytes = 16, IPv6AddressBytes = 28;

    public static int Open(int domain, int type, int protocol) => socket(domain, type | CloseOnExec, protocol);

    public static int Close(int descriptor) => close(descriptor);

    public static void ShutDown(int descriptor) => _ = shutdown(descriptor, BothDirections);

    /// <summary>Enables keepalive probes, and limits the time for which data or a probe may stay unacknowledged.</summary>
    public static void DetectDeadPeer(int descriptor, TimeSpan idle, TimeSpan interval, TimeSpan limit)
    {
        Set(descriptor, SocketLevel, KeepAlive, 1);
        Set(descriptor, TcpLevel, KeepIdle, (int)idle.TotalSeconds);
        Set(descriptor, TcpLevel, KeepInterval, (int)interval.TotalSeconds);
        Set(descriptor, TcpLevel, UserTimeout, (int)limit.TotalMilliseconds);
    }

    /// <summary>Returns null if the socket has no peer, or if the kernel does not report enough.</summary>
    public static TcpState? Read(int descriptor)
    {
        if (PeerOf(descriptor) is not { } peer || !TryGet(descriptor, TcpLevel, TcpInfo, out Info info)) return null;
        // librdkafka reads all bytes that have arrived in order at once, so buffered bytes follow a gap.
        var hasGap = TryGet(descriptor, SocketLevel, MemoryInfo, out uint bufferedBytes) && bufferedBytes > 0;
        return new TcpState(peer, info.BytesReceived, info.BytesAcknowledged)
        {
            IsConnecting = info.State == SynSent,
            IsSending = info.UnacknowledgedPackets > 0 || info.UnsentBytes > 0,
            AwaitsResponse = hasGap || info.MsSinceDataSent < info.MsSinceDataReceived,
            UnacknowledgedFor = TimeSpan.FromMilliseconds(info.UnacknowledgedPackets > 0 ? info.MsSinceAcknowledgement : 0),
        };
    }

    // Unlike getpeername, this option also works while the socket is connecting. It refuses a buffer that is longer than the address.
    private static string? PeerOf(int descriptor)
    {
        var address = stackalloc byte[IPv6AddressBytes];
        foreach (var bytes in (ReadOnlySpan<int>)[IPv6AddressBytes, IPv4AddressBytes])
        {
            var length = bytes;
            if (getsockopt(descriptor, SocketLevel, PeerName, address, &length) != 0) continue;
            var found = new ReadOnlySpan<byte>(address, bytes);
            var host = BitConverter.ToUInt16(found) == FamilyIPv4 ? found[4..8] : found[8..24];
            return new IPEndPoint(new IPAddress(host), BinaryPrimitives.ReadUInt16BigEndian(found[2..])).ToString();
        }

        return null;
    }

    // Without an option, the connection still has librdkafka's timeout.
    private static void Set(int descriptor, int level, int name, int value) => _ = setsockopt(descriptor, level, name, &value, sizeof(int));

    private static bool TryGet<T>(int descriptor, int level, int name, out T value) where T : unmanaged
    {
        T read = default;
        var length = sizeof(T);
        var isRead = getsockopt(descriptor, level, name, &read, &length) == 0;
        value = read;
        return isRead && length == sizeof(T);
    }

    [LibraryImport(Library)]
    private static partial int socket(int domain, int type, int protocol);

    [LibraryImport(Library)]
    private static partial int close(int descriptor);

    [LibraryImport(Library)]
    private static partial int shutdown(int descriptor, int how);

    [LibraryImport(Library)]
    private static partial int setsockopt(int descriptor, int level, int name, void* value, int length);

    [LibraryImport(Library)]
    private static partial int getsockopt(int descriptor, int level, int name, void* value, int* length);

    /// <summary>The fields of struct tcp_info that are needed.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 152)]
    private struct Info
    {
        [FieldOffset(0)] public byte State;
        [FieldOffset(24)] public uint UnacknowledgedPackets;
        [FieldOffset(44)] public uint MsSinceDataSent;
        [FieldOffset(52)] public uint MsSinceDataReceived;
        [FieldOffset(56)] public uint MsSinceAcknowledgement;
        [FieldOffset(120)] public long BytesAcknowledged;
        [FieldOffset(128)] public long BytesReceived;
        [FieldOffset(144)] public uint UnsentBytes;
    }
}
