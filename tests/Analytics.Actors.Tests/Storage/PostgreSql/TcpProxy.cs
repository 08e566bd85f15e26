using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>
/// A loopback proxy that injects a fault into a connection when the client sends a given word. The fault first affects the data that contains the
/// word. All earlier data has been forwarded.
/// </summary>
internal sealed class TcpProxy : IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly int serverPort;
    private readonly List<Socket> sockets = [];
    private readonly Lock gate = new();
    private volatile Trap? trap;
    private volatile bool isRefusing;
    private int roundTrips;

    public TcpProxy(int serverPort)
    {
        this.serverPort = serverPort;
        listener.Start();
        _ = AcceptAsync();
    }

    public enum Fault
    {
        /// <summary>The connection is cut before the server receives the word.</summary>
        CutBefore,

        /// <summary>The server receives the word and responds, but the connection is cut and the response is lost.</summary>
        CutBeforeResponse,

        /// <summary>The server receives the word. After that, no responses arrive and no connections close, including new connections.</summary>
        Silence,
    }

    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;

    /// <summary>How often a client has continued to send after a response.</summary>
    public int RoundTrips => Volatile.Read(ref roundTrips);

    /// <summary>Injects the fault the next time that a client sends the word. The fault occurs once, but silence lasts until <see cref="Heal"/>.</summary>
    public void When(string word, Fault fault) => trap = new Trap(Encoding.ASCII.GetBytes(word), fault);

    /// <summary>Cuts the existing connections and lets new connections work normally.</summary>
    public void Heal()
    {
        trap = null;
        CutAll();
    }

    /// <summary>Cuts the existing connections and all later ones, as if the server had failed.</summary>
    public void Refuse()
    {
        isRefusing = true;
        CutAll();
    }

    public void Dispose()
    {
        listener.Stop();
        CutAll();
    }

    private void CutAll()
    {
        lock (gate)
        {
            foreach (var socket in sockets) socket.Dispose();
            sockets.Clear();
        }
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var client = await listener.AcceptSocketAsync();
                var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                client.NoDelay = true;
                lock (gate) sockets.AddRange([client, server]);
                if (isRefusing) CutAll();
                else if (trap is not { Fault: Fault.Silence, IsSprung: true }) _ = RunAsync(client, server);
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
        }
    }

    private async Task RunAsync(Socket client, Socket server)
    {
        var responses = new ResponseGate();
        var down = Task.CompletedTask;
        var bytes = new byte[65_536];
        try
        {
            await server.ConnectAsync(IPAddress.Loopback, serverPort);
            down = PumpAsync(server, client, responses);
            while (await client.ReceiveAsync(bytes) is > 0 and var count)
            {
                if (responses.IsLatest) Interlocked.Increment(ref roundTrips);
                responses.IsLatest = false;
                if (trap is { } set && bytes.AsSpan(0, count).IndexOf(set.Word) >= 0)
                {
                    if (set.Fault == Fault.CutBefore)
                    {
                        trap = null;
                        break;
                    }

                    responses.IsMuted = true;
                    set.IsSprung = true;
                    await server.SendAsync(bytes.AsMemory(0, count));
                    if (set.Fault == Fault.Silence) continue;
                    trap = null;
                    await responses.Responded.Task;
                    break;
                }

                await server.SendAsync(bytes.AsMemory(0, count));
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
        }
        finally
        {
            client.Dispose();
            server.Dispose();
        }

        await down;
    }

    private static async Task PumpAsync(Socket from, Socket to, ResponseGate responses)
    {
        var bytes = new byte[65_536];
        try
        {
            while (await from.ReceiveAsync(bytes) is > 0 and var count)
            {
                responses.IsLatest = true;
                if (responses.IsMuted) responses.Responded.TrySetResult();
                else await to.SendAsync(bytes.AsMemory(0, count));
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
        }
        finally
        {
            responses.Responded.TrySetResult();
            if (!responses.IsMuted) to.Dispose();
        }
    }

    private sealed class Trap(byte[] word, Fault fault)
    {
        public byte[] Word => word;
        public Fault Fault => fault;
        public bool IsSprung { get; set; }
    }

    private sealed class ResponseGate
    {
        public bool IsMuted { get; set; }

        /// <summary>True if the client has sent nothing since the last response.</summary>
        public bool IsLatest { get; set; }

        public TaskCompletionSource Responded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
