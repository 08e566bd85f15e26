using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Analytics.Actors.Core.Relay;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// The unsent messages for one node, bounded by the memory that they hold. Any thread may add messages, and one reader takes them. The queue
/// releases the run of every message that it drops.
/// </summary>
internal sealed class SendQueue(long bytesMax)
{
    private const int MessageBytes = 256;

    private readonly Channel<RelayMessage> messages = Channel.CreateUnbounded<RelayMessage>(new UnboundedChannelOptions { SingleReader = true });
    private volatile TaskCompletionSource overflow = NewSignal();
    private long bytes;

    /// <summary>Completes when the queue is full and has dropped a message. <see cref="Clear"/> resets it.</summary>
    public Task Overflowed => overflow.Task;

    public static void Release(RelayMessage message) => (message as StreamedRun)?.Run.Release();

    /// <summary>Adds a message without blocking. An empty queue takes a message of any size.</summary>
    public void Add(RelayMessage message)
    {
        var size = SizeOf(message);
        var total = Interlocked.Add(ref bytes, size);
        var fits = total <= bytesMax || total == size;
        if (fits && messages.Writer.TryWrite(message)) return;
        Interlocked.Add(ref bytes, -size);
        Release(message);
        if (!fits) overflow.TrySetResult();
    }

    /// <summary>Waits for a message. Returns false once the queue is closed.</summary>
    public ValueTask<bool> WaitAsync(CancellationToken cancellation) => messages.Reader.WaitToReadAsync(cancellation);

    /// <summary>Takes the next message. The caller must <see cref="Release"/> it.</summary>
    public bool TryTake([NotNullWhen(true)] out RelayMessage? message)
    {
        if (!messages.Reader.TryRead(out message)) return false;
        Interlocked.Add(ref bytes, -SizeOf(message));
        return true;
    }

    /// <summary>Drops all messages. Returns true if any message was lost since the last call.</summary>
    public bool Clear()
    {
        var isLost = overflow.Task.IsCompleted;
        if (isLost) overflow = NewSignal();
        for (; TryTake(out var message); isLost = true) Release(message);
        return isLost;
    }

    /// <summary>Drops all messages, including those that are added later.</summary>
    public void Close()
    {
        messages.Writer.TryComplete();
        Clear();
    }

    // A queued run keeps the records of all shards in memory, not only the part that will be sent.
    private static long SizeOf(RelayMessage message) => MessageBytes + message switch
    {
        StreamedRun streamed => streamed.Run.Weight,
        Demand demand => sizeof(long) * (demand.Active.Count + demand.Paused.Count),
        RelayStatus status => 3 * sizeof(long) * status.Streams.Count,
        _ => 0,
    };

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
