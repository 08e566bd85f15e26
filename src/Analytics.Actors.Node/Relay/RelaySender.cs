using Analytics.Actors.Core.Relay;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// Keeps the outbound connection to one member open and writes the queued messages to it. A connection carries messages in one direction, so two
/// nodes that connect at the same time need not agree on which connection to keep.
/// </summary>
/// <param name="disconnected">Is called when messages may have been lost.</param>
/// <param name="compatibilityChanged">Is called when <see cref="IsCompatible"/> has changed.</param>
internal sealed class RelaySender(RelayContext context, string self, string peer, Action disconnected, Action compatibilityChanged)
{
    private const int FlushBytes = 128 << 10;

    private readonly RelayLimits limits = context.Limits;
    private readonly SendQueue queue = new(context.Limits.QueueBytesMax);
    private volatile bool isCompatible = true;
    private bool isInterruptionLogged, isOversizeLogged;

    /// <summary>False if the last handshake showed that the member splits records differently.</summary>
    public bool IsCompatible => isCompatible;

    public void Send(RelayMessage message) => queue.Add(message);

    /// <summary>Connects, and reconnects with backoff, until it is cancelled. Afterwards, the sender drops every message.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        var backoff = limits.BackoffMin;
        while (!stopping.IsCancellationRequested)
        {
            if (queue.Overflowed.IsCompleted && queue.Clear()) disconnected();
            var openFor = await ConnectAndSendAsync(stopping).ConfigureAwait(false);
            if ((queue.Clear() || openFor is not null) && !stopping.IsCancellationRequested) disconnected();
            if (IsStable(openFor)) backoff = limits.BackoffMin;
            await Task.Delay(isCompatible ? backoff : limits.MismatchPause, context.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            backoff = backoff * 2 < limits.BackoffMax ? backoff * 2 : limits.BackoffMax;
        }

        queue.Close();
    }

    /// <summary>Returns how long the connection was open, or null if its handshake did not succeed.</summary>
    private async Task<TimeSpan?> ConnectAndSendAsync(CancellationToken stopping)
    {
        long? openedAt = null;
        using var timeout = new CancellationTokenSource(limits.HandshakeTimeout, context.Time);
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(stopping, timeout.Token);
        try
        {
            var stream = await context.Transport.ConnectAsync(peer, closing.Token).ConfigureAwait(false);
            await using (stream.ConfigureAwait(false))
            {
                if (!await ShakeHandsAsync(stream, closing.Token).ConfigureAwait(false)) return null;
                timeout.CancelAfter(Timeout.InfiniteTimeSpan);
                openedAt = context.Time.GetTimestamp();
                context.Logger.RelayConnected(peer);
                await SendUntilClosedAsync(stream, timeout, closing).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is InvalidDataException || NodeTls.IsConnectionError(failure))
        {
            if (!stopping.IsCancellationRequested && (!isInterruptionLogged || IsStable(OpenFor())))
                context.Logger.RelayInterrupted(peer, timeout.IsCancellationRequested ? "The node did not respond in time." : failure.Message);
            isInterruptionLogged = true;
        }
        catch (Exception unexpected)
        {
            // The relay is only an optimization, so its failure must not stop the node.
            context.Logger.RelayFailed(peer, unexpected);
        }

        return OpenFor();

        TimeSpan? OpenFor() => openedAt is { } since ? context.Time.GetElapsedTime(since) : null;
    }

    // A connection that fails soon after its handshake counts as a failed attempt. Otherwise a persistent fault would fill the log.
    private bool IsStable(TimeSpan? openFor) => openFor >= limits.BackoffMax;

    private async Task<bool> ShakeHandsAsync(Stream stream, CancellationToken cancellation)
    {
        var own = new RelayHello(self, peer, context.Compatibility());
        await own.WriteAsync(stream, cancellation).ConfigureAwait(false);
        var other = await RelayHello.ReadAsync(new FrameReader(stream), cancellation).ConfigureAwait(false);
        if (other.From != peer || other.To != self) throw new InvalidDataException("Another node answered at this address.");
        var difference = RelayCompatibility.FindDifference(own.Compatibility, other.Compatibility);
        if (isCompatible != difference is null)
        {
            isCompatible = difference is null;
            if (difference is { } lines) context.Logger.RelayMismatch(lines.Own, peer, lines.Other);
            compatibilityChanged();
        }

        return isCompatible;
    }

    private async Task SendUntilClosedAsync(Stream stream, CancellationTokenSource timeout, CancellationTokenSource closing)
    {
        var (writing, watching) = (WriteAsync(stream, timeout, closing.Token), WatchAsync(stream, closing.Token));
        var first = await Task.WhenAny(writing, watching, queue.Overflowed).ConfigureAwait(false);
        await closing.CancelAsync().ConfigureAwait(false);
        // The queue has one reader, so the writer must have ended before the caller clears the queue.
        await Task.WhenAll(writing, watching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first.ConfigureAwait(false);
        throw new IOException($"The node does not read its messages, and more than {limits.QueueBytesMax} bytes are waiting.");
    }

    // The peer sends nothing after its hello. Reading detects a closed connection at once, even while there is nothing to write.
    private static async Task WatchAsync(Stream stream, CancellationToken cancellation)
    {
        var count = await stream.ReadAsync(new byte[1], cancellation).ConfigureAwait(false);
        throw new IOException(count == 0 ? "The node closed the connection." : "The node sent unexpected data.");
    }

    private async Task WriteAsync(Stream stream, CancellationTokenSource timeout, CancellationToken cancellation)
    {
        // If the socket takes every write at once, this loop would otherwise not return to its caller.
        await Task.Yield();
        using var frames = new FrameWriter();
        while (await queue.WaitAsync(cancellation).ConfigureAwait(false))
        {
            while (frames.Length < FlushBytes && queue.TryTake(out var message)) Encode(message, frames);
            var bytes = frames.Length;
            timeout.CancelAfter(limits.WriteTimeout);
            await frames.FlushAsync(stream, cancellation).ConfigureAwait(false);
            timeout.CancelAfter(Timeout.InfiniteTimeSpan);
            context.Metrics.Sent(bytes);
        }
    }

    private void Encode(RelayMessage message, FrameWriter frames)
    {
        try
        {
            frames.BeginFrame();
            RelayCodec.Write(message, frames);
        }
        finally
        {
            SendQueue.Release(message);
        }

        // The subscriber detects the gap and fetches this partition itself. Closing the connection would interrupt the other partitions too.
        if (frames.TryEndFrame(limits.FrameBytesMax) || isOversizeLogged) return;
        isOversizeLogged = true;
        context.Logger.RelayMessageTooLarge(peer, limits.FrameBytesMax);
    }
}
