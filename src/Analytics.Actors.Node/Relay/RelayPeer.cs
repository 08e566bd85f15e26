using Analytics.Actors.Core.Relay;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Relay;

/// <summary>The connections with one member for as long as it can relay: the outbound connection, and at most one inbound connection.</summary>
internal sealed class RelayPeer : IAsyncDisposable
{
    private readonly RelayContext context;
    private readonly IRelayListener listener;
    private readonly string name;
    private readonly Lock gate = new();
    private readonly CancellationTokenSource stopping = new();
    private readonly Task sending;
    private Task receiving = Task.CompletedTask;
    private TaskCompletionSource? replaced;
    private bool isDisposed;

    public RelayPeer(RelayContext context, IRelayListener listener, string self, string name, Action compatibilityChanged)
    {
        (this.context, this.listener, this.name) = (context, listener, name);
        Sender = new RelaySender(context, self, name, () => listener.Disconnected(name), compatibilityChanged);
        sending = Task.Run(() => Sender.RunAsync(stopping.Token));
    }

    public RelaySender Sender { get; }

    /// <summary>
    /// Delivers the messages of an inbound connection until it ends. It replaces the previous connection, whose end this node may not have noticed.
    /// The caller closes the stream afterwards.
    /// </summary>
    public Task ReceiveAsync(FrameReader frames)
    {
        lock (gate)
        {
            if (isDisposed) return Task.CompletedTask;
            replaced?.SetResult();
            replaced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return receiving = ReceiveAfterAsync(receiving, frames, replaced.Task);
        }
    }

    /// <summary>Closes both connections and releases the unsent runs. The listener is not called afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (gate) isDisposed = true;
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(sending, receiving).ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task ReceiveAfterAsync(Task previous, FrameReader frames, Task next)
    {
        // Yielding leaves the caller's lock. Waiting keeps the previous connection's messages and its end ahead of the new messages.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        var delivering = Task.Run(() => DeliverAsync(frames, closing.Token));
        await Task.WhenAny(delivering, next).ConfigureAwait(false);
        await closing.CancelAsync().ConfigureAwait(false);
        await delivering.ConfigureAwait(false);
        if (!stopping.IsCancellationRequested) listener.Disconnected(name);
    }

    private async Task DeliverAsync(FrameReader frames, CancellationToken cancellation)
    {
        try
        {
            while (await ReadAsync(frames, cancellation).ConfigureAwait(false) is { } message) listener.Received(name, message);
        }
        catch (Exception unexpected)
        {
            context.Logger.RelayFailed(name, unexpected);
        }
    }

    /// <summary>Returns the next message, or null if the connection has ended or must be closed.</summary>
    private async ValueTask<RelayMessage?> ReadAsync(FrameReader frames, CancellationToken cancellation)
    {
        try
        {
            var (bytes, chunk) = await frames.ReadAsync(context.Limits.FrameBytesMax, cancellation).ConfigureAwait(false);
            context.Metrics.Received(FrameWriter.HeaderBytes + bytes.Length);
            return RelayCodec.Read(bytes, chunk);
        }
        catch (InvalidDataException invalid)
        {
            context.Logger.RelayDataInvalid(name, invalid.Message);
            return null;
        }
        catch (Exception failure) when (NodeTls.IsConnectionError(failure))
        {
            // The sending node logs the cause and reconnects.
            return null;
        }
    }
}
