using System.Net;
using System.Net.Sockets;

namespace Analytics.Actors.Kafka.Embedded;

/// <summary>
/// A TCP proxy on a fixed port for an embedded broker, whose own ports change at every start. Clients bootstrap through the proxy and then
/// connect to the brokers directly.
/// </summary>
internal sealed class BootstrapProxy : IDisposable
{
    private readonly TcpListener listener;
    private readonly IPEndPoint broker;
    private readonly CancellationTokenSource ended = new();

    private BootstrapProxy(TcpListener listener, IPEndPoint broker)
    {
        this.listener = listener;
        this.broker = broker;
        _ = AcceptAsync();
    }

    /// <summary>The proxy's address as host:port.</summary>
    public string Address => listener.LocalEndpoint.ToString()!;

    /// <param name="port">The port to listen on, or 0 for any free port.</param>
    /// <param name="bootstrapServers">The addresses of the embedded broker. The proxy uses the first one.</param>
    /// <returns>Null if the port is in use.</returns>
    public static BootstrapProxy? Open(int port, string bootstrapServers)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }

        return new BootstrapProxy(listener, IPEndPoint.Parse(bootstrapServers.Split(',')[0]));
    }

    public void Dispose()
    {
        ended.Cancel();
        listener.Dispose();
        ended.Dispose();
    }

    private async Task AcceptAsync()
    {
        var cancellation = ended.Token;
        try
        {
            while (true) _ = ForwardAsync(await listener.AcceptTcpClientAsync(cancellation).ConfigureAwait(false), cancellation);
        }
        catch (Exception end) when (end is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The listener has been closed.
        }
    }

    private async Task ForwardAsync(TcpClient client, CancellationToken cancellation)
    {
        using (client)
        using (var upstream = new TcpClient())
        {
            try
            {
                await upstream.ConnectAsync(broker, cancellation).ConfigureAwait(false);
                var clientStream = client.GetStream();
                var brokerStream = upstream.GetStream();
                // When either side closes its connection, both are closed.
                await Task.WhenAny(
                    clientStream.CopyToAsync(brokerStream, cancellation), brokerStream.CopyToAsync(clientStream, cancellation))
                    .ConfigureAwait(false);
            }
            catch (Exception end) when (end is OperationCanceledException or IOException or SocketException)
            {
                // The client sees a closed connection, as it would after any broker failure.
            }
        }
    }
}
