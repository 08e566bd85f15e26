using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Analytics.Actors.Node.Membership;

/// <summary>One connection between two nodes. Messages are length-prefixed, and queued messages are flushed together.</summary>
internal sealed class NodeLink : AssociationHandle
{
    // The writer flushes when this many bytes are buffered.
    private const int FlushBytes = 16 << 20;
    private const int LengthBytes = 4;
    private const long WaitingMax = 32 << 20;

    // This grace period lets a disassociation message be sent, without letting a hung peer block this node.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly Stream stream;
    private readonly int payloadMax;
    private readonly Channel<ByteString> outgoing = Channel.CreateUnbounded<ByteString>(
        new UnboundedChannelOptions { SingleReader = true });
    private readonly CancellationTokenSource closing;
    private long waiting;

    public NodeLink(
        Stream stream, int payloadMax, Address local, Address remote, TimeProvider time, CancellationToken stopping) : base(local, remote)
    {
        this.stream = stream;
        this.payloadMax = payloadMax;
        closing = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        _ = RunAsync(time);
    }

    /// <summary>Queues a message. Returns false under backpressure, in which case Akka retries.</summary>
    public override bool Write(ByteString payload)
    {
        if (Interlocked.Read(ref waiting) > WaitingMax || !outgoing.Writer.TryWrite(payload)) return false;
        Interlocked.Add(ref waiting, payload.Length);
        return true;
    }

    [Obsolete("Obsolete in Akka.NET. Use the overload that takes a reason and logs it.")]
    public override void Disassociate() => outgoing.Writer.TryComplete();

    private async Task RunAsync(TimeProvider time)
    {
        var sending = SendAsync();
        var receiving = ReceiveAsync();
        await Task.WhenAny(sending, receiving).ConfigureAwait(false);
        outgoing.Writer.TryComplete();
        await Task.WhenAny(sending, Task.Delay(DrainTimeout, time)).ConfigureAwait(false);
        await closing.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(sending, receiving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await stream.DisposeAsync().ConfigureAwait(false);
        closing.Dispose();
        (await ReadHandlerSource.Task.ConfigureAwait(false)).Notify(new Disassociated(DisassociateInfo.Unknown));
    }

    private async Task SendAsync()
    {
        var writer = PipeWriter.Create(stream, new StreamPipeWriterOptions(leaveOpen: true, minimumBufferSize: 16 << 10));
        while (await outgoing.Reader.WaitToReadAsync(closing.Token).ConfigureAwait(false))
        {
            while (writer.UnflushedBytes < FlushBytes && outgoing.Reader.TryRead(out var payload))
            {
                BinaryPrimitives.WriteInt32BigEndian(writer.GetSpan(LengthBytes), payload.Length);
                writer.Advance(LengthBytes);
                writer.Write(payload.Span);
                Interlocked.Add(ref waiting, -payload.Length);
            }

            await writer.FlushAsync(closing.Token).ConfigureAwait(false);
        }
    }

    private async Task ReceiveAsync()
    {
        var listener = await ReadHandlerSource.Task.WaitAsync(closing.Token).ConfigureAwait(false);
        var reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: 16 << 10, leaveOpen: true));
        while (true)
        {
            var read = await reader.ReadAsync(closing.Token).ConfigureAwait(false);
            var rest = read.Buffer;
            while (TryTake(ref rest, out var payload)) listener.Notify(new InboundPayload(payload));
            reader.AdvanceTo(rest.Start, rest.End);
            if (read.IsCompleted) return;
        }
    }

    private bool TryTake(ref ReadOnlySequence<byte> rest, out ByteString payload)
    {
        payload = ByteString.Empty;
        var reader = new SequenceReader<byte>(rest);
        if (!reader.TryReadBigEndian(out int length)) return false;
        if (length < 0 || length > payloadMax)
            throw new InvalidDataException($"Received a message with an invalid length of {length} bytes.");
        if (!reader.TryReadExact(length, out var bytes)) return false;
        payload = UnsafeByteOperations.UnsafeWrap(bytes.ToArray());
        rest = rest.Slice(reader.Position);
        return true;
    }
}
