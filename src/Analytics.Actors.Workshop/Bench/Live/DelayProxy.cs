using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>Forwards a loopback port to a server, and adds a round-trip time.</summary>
internal sealed class DelayProxy : IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly DnsEndPoint server;
    private readonly TimeSpan oneWay;

    // All data has the same delay, so one queue is in the order of delivery. Empty data closes its socket.
    private readonly BlockingCollection<(long ReceivedAt, Socket To, byte[] Data)> inFlight = [];

    public DelayProxy(DnsEndPoint server, TimeSpan roundTrip)
    {
        this.server = server;
        oneWay = roundTrip / 2;
        listener.Start();
        _ = AcceptAsync();
        // The timers of the thread pool can be several milliseconds late.
        new Thread(Deliver) { IsBackground = true, Name = "delay" }.Start();
    }

    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;

    /// <summary>Stops forwarding. The clients must have closed their connections.</summary>
    public void Dispose()
    {
        listener.Dispose();
        inFlight.CompleteAdding();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true) _ = ConnectAsync(await listener.AcceptSocketAsync().ConfigureAwait(false));
        }
        catch (Exception stopped) when (stopped is SocketException or ObjectDisposedException)
        {
            // The proxy was disposed.
        }
    }

    private async Task ConnectAsync(Socket client)
    {
        client.NoDelay = true;
        var far = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await far.ConnectAsync(server).ConfigureAwait(false);
            await Task.WhenAll(ForwardAsync(client, far), ForwardAsync(far, client)).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is SocketException or InvalidOperationException)
        {
            // A side has reset its connection, or the proxy was disposed.
            client.Dispose();
            far.Dispose();
        }
    }

    private async Task ForwardAsync(Socket from, Socket to)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.ReceiveAsync(buffer).ConfigureAwait(false) is > 0 and var count) inFlight.Add((Stopwatch.GetTimestamp(), to, buffer[..count]));
        }
        finally
        {
            inFlight.Add((Stopwatch.GetTimestamp(), to, []));
        }
    }

    private static void Close(Socket socket)
    {
        using (socket) socket.Shutdown(SocketShutdown.Both);
    }

    private void Deliver()
    {
        foreach (var (receivedAt, to, data) in inFlight.GetConsumingEnumerable())
        {
            var remainingMs = (oneWay - Stopwatch.GetElapsedTime(receivedAt)).TotalMilliseconds;
            if (remainingMs > 0) Thread.Sleep((int)Math.Round(remainingMs));
            try
            {
                if (data.Length == 0) Close(to);
                else to.Send(data);
            }
            catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
            {
                // The sender notices the end of the connection from the other direction.
            }
        }
    }
}
