using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Analytics.Actors.Node.Http.Engine;

/// <summary>
/// Serves HTTP/1 and HTTP/2 on one port without TLS. Kestrel allows only one protocol on such a port, because there is no negotiation. A connection
/// that starts with the HTTP/2 preface is therefore handed to a second, in-process endpoint. The client's address is preserved.
/// </summary>
internal sealed class SharedPort : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    // Every HTTP/2 connection starts with these bytes, and no HTTP/1 request does.
    private static readonly byte[] Preface = "PRI * HTTP/2.0"u8.ToArray();

    private readonly Channel<ConnectionContext> handedOver = Channel.CreateUnbounded<ConnectionContext>();

    /// <summary>The in-process endpoint for HTTP/2.</summary>
    public EndPoint Inside { get; } = new InsideEndPoint();

    /// <summary>Configures the port to serve both protocols.</summary>
    public void Use(ListenOptions port)
    {
        port.Protocols = HttpProtocols.Http1;
        port.Use(next => async connection =>
        {
            if (!await IsHttp2Async(connection.Transport.Input).ConfigureAwait(false))
            {
                await next(connection).ConfigureAwait(false);
                return;
            }

            await using var handed = new ForwardedConnection(connection);
            await handedOver.Writer.WriteAsync(handed).ConfigureAwait(false);
            await handed.Ended.ConfigureAwait(false);
        });
    }

    public bool CanBind(EndPoint endpoint) => ReferenceEquals(endpoint, Inside);

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(new Listener(endpoint, handedOver));

    // The inspected bytes are not consumed, so the next handler reads them again.
    private static async Task<bool> IsHttp2Async(PipeReader input)
    {
        while (true)
        {
            var read = await input.ReadAsync().ConfigureAwait(false);
            var length = (int)Math.Min(read.Buffer.Length, Preface.Length);
            var isSoFar = read.Buffer.Slice(0, length).ToArray().AsSpan().SequenceEqual(Preface.AsSpan(0, length));
            var isKnown = !isSoFar || length == Preface.Length || read.IsCompleted;
            input.AdvanceTo(read.Buffer.Start, isKnown ? read.Buffer.Start : read.Buffer.End);
            if (isKnown) return isSoFar && length == Preface.Length;
        }
    }

    private sealed class InsideEndPoint : EndPoint
    {
        public override string ToString() => "http2";
    }

    private sealed class Listener(EndPoint endpoint, Channel<ConnectionContext> connections) : IConnectionListener
    {
        public EndPoint EndPoint => endpoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                return await connections.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (Exception over) when (over is ChannelClosedException or OperationCanceledException)
            {
                return null;
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            connections.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }

    /// <summary>Wraps a connection with a separate feature collection, because each of the two endpoints stores its own features.</summary>
    private sealed class ForwardedConnection(ConnectionContext connection) : ConnectionContext
    {
        private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>A task that completes when the HTTP/2 endpoint disposes the connection.</summary>
        public Task Ended => ended.Task;

        public override string ConnectionId { get => connection.ConnectionId; set => connection.ConnectionId = value; }
        public override IFeatureCollection Features { get; } = new FeatureCollection(connection.Features);
        public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();
        public override IDuplexPipe Transport { get => connection.Transport; set => connection.Transport = value; }
        public override EndPoint? LocalEndPoint { get => connection.LocalEndPoint; set => connection.LocalEndPoint = value; }
        public override EndPoint? RemoteEndPoint { get => connection.RemoteEndPoint; set => connection.RemoteEndPoint = value; }
        public override CancellationToken ConnectionClosed { get => connection.ConnectionClosed; set => connection.ConnectionClosed = value; }

        public override void Abort(ConnectionAbortedException abortReason) => connection.Abort(abortReason);

        public override ValueTask DisposeAsync()
        {
            ended.TrySetResult();
            return ValueTask.CompletedTask;
        }
    }
}
