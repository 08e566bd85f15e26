using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>A server that accepts a TLS request as PostgreSQL does, and then stops responding.</summary>
internal sealed class SilentTls : IDisposable
{
    private const int TlsWanted = 80877103;

    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly List<Socket> clients = [];
    private int handshakes;

    public SilentTls()
    {
        listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;

    /// <summary>The number of clients that have started a TLS handshake.</summary>
    public int Handshakes => Volatile.Read(ref handshakes);

    public void Dispose()
    {
        listener.Dispose();
        lock (clients) clients.ForEach(client => client.Dispose());
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var client = await listener.AcceptSocketAsync();
                lock (clients) clients.Add(client);
                _ = RespondAsync(client);
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
        }
    }

    private async Task RespondAsync(Socket client)
    {
        try
        {
            await using var stream = new NetworkStream(client);
            var request = new byte[8];
            bool isTls;
            do
            {
                await stream.ReadExactlyAsync(request);
                isTls = BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(4)) == TlsWanted;
                // A client may request other encryption methods first.
                await stream.WriteAsync(isTls ? "S"u8.ToArray() : "N"u8.ToArray());
            }
            while (!isTls);
            Interlocked.Increment(ref handshakes);
            // Discard everything that the client sends.
            while (await stream.ReadAsync(request) > 0) continue;
        }
        catch (Exception ended) when (ended is IOException or ObjectDisposedException)
        {
        }
    }
}
