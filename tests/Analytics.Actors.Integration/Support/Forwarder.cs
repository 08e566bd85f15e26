using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// Forwards a TCP port from one host to another. The embedded broker listens only on 127.0.0.1 and advertises that address, so each host needs a
/// forwarder to make the address valid. A forwarder can add delay, hold back the traffic of one direction, or close and refuse all connections.
/// </summary>
internal sealed class Forwarder : IDisposable
{
    private const int ChunksMax = 64;

    private readonly HostNetwork? network;
    private readonly string? connectAt;
    private readonly Socket listener;
    private readonly CancellationTokenSource end = new();
    private readonly Lock gate = new();
    private readonly HashSet<Socket> open = [];
    private TaskCompletionSource requestsFlow = Flowing(), responsesFlow = Flowing();
    private volatile bool isCut;
    private long delayTicks;

    /// <param name="network">Null if both ends are on this process's own host.</param>
    /// <param name="listenAt">The host to listen on, or null for this process's own host.</param>
    /// <param name="connectAt">The host to connect from.</param>
    public Forwarder(HostNetwork? network, string? listenAt, IPEndPoint address, string? connectAt, IPEndPoint target)
    {
        (this.network, this.connectAt, Target) = (network, connectAt, target);
        listener = NewSocket(listenAt, address.AddressFamily);
        listener.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        listener.Bind(address);
        listener.Listen();
        _ = AcceptAsync();
    }

    /// <summary>Where new connections go.</summary>
    public IPEndPoint Target { get; set; }

    /// <summary>The added latency in each direction.</summary>
    public TimeSpan Delay
    {
        set => Volatile.Write(ref delayTicks, (long)(value.TotalSeconds * Stopwatch.Frequency));
    }

    /// <summary>True to hold back requests while responses still pass. The held requests are delivered when this is set to false.</summary>
    public bool HoldsRequests
    {
        set => Hold(ref requestsFlow, value);
    }

    /// <summary>True to hold back responses while requests still pass.</summary>
    public bool HoldsResponses
    {
        set => Hold(ref responsesFlow, value);
    }

    /// <summary>True to close all connections, and to close each new connection immediately.</summary>
    public bool IsCut
    {
        set
        {
            isCut = value;
            if (!value) return;
            lock (gate)
            {
                foreach (var socket in open) socket.Dispose();
                open.Clear();
            }
        }
    }

    public void Dispose()
    {
        end.Cancel();
        IsCut = true;
        listener.Dispose();
    }

    private Socket NewSocket(string? host, AddressFamily family) => network?.NewSocket(host, family)
        ?? new Socket(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    private static TaskCompletionSource Flowing()
    {
        var flow = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        flow.SetResult();
        return flow;
    }

    private static void Hold(ref TaskCompletionSource flow, bool value)
    {
        if (value && flow.Task.IsCompleted) Volatile.Write(ref flow, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        else if (!value) flow.TrySetResult();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true) _ = ConnectAsync(await listener.AcceptAsync(end.Token));
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException or SocketException)
        {
        }
    }

    private async Task ConnectAsync(Socket client)
    {
        client.NoDelay = true;
        using var server = NewSocket(connectAt, Target.AddressFamily);
        try
        {
            lock (gate)
            {
                open.Add(client);
                open.Add(server);
            }

            if (isCut) return;
            await server.ConnectAsync(Target, end.Token);
            await Task.WhenAll(CopyAsync(client, server, isRequests: true), CopyAsync(server, client, isRequests: false));
        }
        catch (Exception broken) when (broken is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // If one side disconnects, the other side is closed too.
        }
        finally
        {
            lock (gate)
            {
                open.Remove(client);
                open.Remove(server);
            }

            client.Dispose();
        }
    }

    private async Task CopyAsync(Socket from, Socket to, bool isRequests)
    {
        var chunks = Channel.CreateBounded<(byte[] Bytes, long At)>(ChunksMax);
        var writing = WriteAsync(chunks.Reader, to, isRequests);
        var buffer = new byte[65_536];
        try
        {
            while (await from.ReceiveAsync(buffer, end.Token) is var count and > 0)
                await chunks.Writer.WriteAsync((buffer[..count], Stopwatch.GetTimestamp()), end.Token);
            chunks.Writer.Complete();
            await writing;
            to.Shutdown(SocketShutdown.Send);
        }
        catch
        {
            // Closing both sockets also ends the copy in the other direction.
            from.Dispose();
            to.Dispose();
            throw;
        }
    }

    private async Task WriteAsync(ChannelReader<(byte[] Bytes, long At)> chunks, Socket to, bool isRequests)
    {
        await foreach (var (bytes, at) in chunks.ReadAllAsync(end.Token))
        {
            var wait = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), at + Volatile.Read(ref delayTicks));
            if (wait > TimeSpan.Zero)
            {
                using var far = new PeriodicTimer(wait);
                await far.WaitForNextTickAsync(end.Token);
            }

            await Volatile.Read(ref isRequests ? ref requestsFlow : ref responsesFlow).Task.WaitAsync(end.Token);
            await to.SendAsync(bytes, end.Token);
        }
    }
}
