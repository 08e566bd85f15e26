using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka.Schemas;
using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Consumes messages in batches directly from librdkafka, because Confluent.Kafka allocates a dozen objects per message and copies each
/// message twice. Error callbacks run inside <see cref="Take"/>. Only <see cref="Wake"/> is thread-safe.
/// </summary>
internal sealed unsafe class MessageBatch : IDisposable
{
    public const int MessagesMax = 1_000;

    private const int TopicCharsMax = 256;

    private static readonly byte[] OriginHeader = Encoding.UTF8.GetBytes(Engine.Outputs.Header.Origin + '\0');
    private static readonly byte[] WarmHeader = Encoding.UTF8.GetBytes(Engine.Outputs.Header.Warm + '\0');
    private static readonly byte[] RecomputedHeader = Encoding.UTF8.GetBytes(Engine.Outputs.Header.Recomputed + '\0');
    private static readonly byte[] TraceHeader = Encoding.UTF8.GetBytes(Engine.Outputs.Header.TraceParent + '\0');
    private static readonly byte[] TraceStateHeader = Encoding.UTF8.GetBytes(Engine.Outputs.Header.TraceState + '\0');

    // The serializers of Confluent and Apicurio can put the schema id into these headers instead of in front of the bytes.
    private static readonly byte[] ValueSchemaHeader = [.. "__value_schema_id\0"u8], KeySchemaHeader = [.. "__key_schema_id\0"u8];
    private static readonly byte[] ValueContentHeader = [.. "apicurio.value.contentId\0"u8], KeyContentHeader = [.. "apicurio.key.contentId\0"u8];
    private static readonly byte[] GlobalIdHeader = [.. "apicurio.value.globalId\0"u8], MessageTypeHeader = [.. "apicurio.value.msgType\0"u8];

    private readonly Lock gate = new();
    private readonly IntPtr client;
    private readonly IntPtr queue;
    private readonly HashSet<string> topics = new(StringComparer.Ordinal);
    private readonly Message** messages;
    private int count;
    private bool isDisposed;

    /// <summary>Throws <see cref="NotSupportedException"/> if the managed and native clients are incompatible.</summary>
    public MessageBatch(Handle handle)
    {
        if (rd_kafka_version() != Confluent.Kafka.Library.Version)
            throw new NotSupportedException(
                $"Two librdkafka versions are loaded: {Confluent.Kafka.Library.VersionString} by Confluent.Kafka and 0x{rd_kafka_version():x8} by the node.");
        client = KafkaNative.ClientOf(handle).DangerousGetHandle();
        queue = rd_kafka_queue_get_consumer(client);
        messages = (Message**)NativeMemory.Alloc(MessagesMax, (nuint)sizeof(Message*));
    }

    /// <summary>The size of the keys and values of the last <see cref="Take"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of messages that wait in the consumer queue.</summary>
    public long Queued => (long)rd_kafka_queue_length(queue);

    /// <summary>Waits for a message, and takes it with those queued behind it. The messages of the previous call are freed.</summary>
    /// <param name="source">The queue to take from, or zero for the consumer queue.</param>
    public int Take(TimeSpan wait, IntPtr source = 0)
    {
        if (source == IntPtr.Zero) source = queue;
        Free();
        // A batch call waits until it has all requested messages, so wait for one message and then take the rest without waiting.
        var taken = rd_kafka_consume_batch_queue(source, (int)wait.TotalMilliseconds, messages, 1);
        if (taken == 1) taken += Math.Max(0, rd_kafka_consume_batch_queue(source, 0, messages + 1, MessagesMax - 1));
        count = (int)Math.Max(0, taken);
        Bytes = 0;
        for (var index = 0; index < count; index++)
        {
            if (messages[index]->Error == 0) Bytes += (long)messages[index]->ValueLength + (long)messages[index]->KeyLength;
        }

        return count;
    }

    /// <summary>Interrupts the current or next wait of <see cref="Take"/>. Any thread may call this method.</summary>
    public void Wake()
    {
        lock (gate)
        {
            if (!isDisposed) rd_kafka_queue_yield(queue);
        }
    }

    /// <summary>Returns the partition of a message. The topic is empty for an error without a partition.</summary>
    public TopicPartition PartitionOf(int index)
    {
        var message = messages[index];
        return new TopicPartition(message->Topic == IntPtr.Zero ? "" : TopicName(message->Topic), message->Partition);
    }

    /// <summary>
    /// Returns the offset of a message, or the offset that an error refers to. The result is negative for an error without an offset.
    /// </summary>
    public long OffsetOf(int index) => messages[index]->Offset;

    /// <summary>Returns the error at this index, or null if the message is a record.</summary>
    public Error? ErrorOf(int index)
    {
        var message = messages[index];
        if (message->Error == 0) return null;
        var code = (ErrorCode)message->Error;
        return new Error(code, Marshal.PtrToStringUTF8(rd_kafka_message_errstr(message)) ?? code.ToString(), code == ErrorCode.Local_Fatal);
    }

    /// <summary>Returns true for an end-of-partition event. The event's offset is the end of the log.</summary>
    public bool IsEnd(int index) => messages[index]->Error == (int)ErrorCode.Local_PartitionEOF;

    /// <summary>Returns the index after the consecutive records that share a partition with the first one.</summary>
    public int RunEnd(int from)
    {
        var topic = messages[from]->Topic;
        var partition = messages[from]->Partition;
        var to = from + 1;
        while (to < count && messages[to]->Error == 0 && messages[to]->Partition == partition && messages[to]->Topic == topic) to++;
        return to;
    }

    /// <summary>
    /// Returns true if the record at the last consumed offset has a different leader epoch. The log was then truncated and has grown again.
    /// </summary>
    public bool IsReplaced(int from, int to, AssignedPartition reading)
    {
        for (; from < to && messages[from]->Offset < reading.Next; from++)
        {
            if (messages[from]->Offset == reading.Next - 1 && reading.LeaderEpoch is { } read
                && rd_kafka_message_leader_epoch(messages[from]) != read)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Copies the records at or after the partition's position into one chunk, as many as fit but at least one, and advances the position.
    /// Advances <paramref name="from"/> to the first remaining message. Returns null if no record is left.
    /// </summary>
    public RecordRun? Read(ref int from, int to, AssignedPartition reading)
    {
        var next = reading.Next;
        // Skip records that were already delivered, or that were fetched before a seek.
        while (from < to && messages[from]->Offset < next) from++;
        var end = from;
        var bytes = 0L;
        for (; end < to; end++)
        {
            var size = (long)messages[end]->ValueLength + (long)messages[end]->KeyLength;
            if (end > from && (messages[end]->Offset <= messages[end - 1]->Offset || bytes + size > RecordChunk.PooledBytesMax)) break;
            bytes += size;
        }

        if (end == from) return null;
        reading.Next = messages[end - 1]->Offset + 1;
        reading.LeaderEpoch = rd_kafka_message_leader_epoch(messages[end - 1]);
        var run = new RecordRun(reading.Partition, checked((int)bytes), end - from);
        var wantsTraces = reading.Sink.WantsTraces;
        for (; from < end; from++)
        {
            Add(run, messages[from], wantsTraces);
            if (reading.Sink.WantsHeaders) (run.Headers ??= []).Add(HeadersOf(messages[from]));
            // Free the message while it is still in the CPU cache.
            rd_kafka_message_destroy(messages[from]);
            messages[from] = null;
        }

        return run;
    }

    /// <summary>Frees the messages and the queue. Call this method before closing the consumer. It is idempotent.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            if (isDisposed) return;
            isDisposed = true;
            Free();
            NativeMemory.Free(messages);
            rd_kafka_queue_destroy(queue);
        }
    }

    private void Free()
    {
        for (var index = 0; index < count; index++)
        {
            if (messages[index] != null) rd_kafka_message_destroy(messages[index]);
        }

        count = 0;
    }

    private static void Add(RecordRun run, Message* message, bool wantsTraces)
    {
        int kind;
        IntPtr headers;
        var hasHeaders = rd_kafka_message_headers(message, &headers) == 0;
        var timestamp = rd_kafka_message_timestamp(message, &kind);
        run.Add(
            message->Offset, kind == (int)TimestampType.NotAvailable ? -1 : timestamp,
            new ReadOnlySpan<byte>(message->Value, (int)message->ValueLength), message->Value != null,
            new ReadOnlySpan<byte>(message->Key, (int)message->KeyLength), message->Key != null,
            hasHeaders ? HeaderOf(headers, OriginHeader) : null, hasHeaders && wantsTraces ? TraceOf(headers) : null);
        if (!hasHeaders) return;
        var isWarm = Engine.Outputs.Header.IsTrue(BytesOf(headers, WarmHeader));
        var isRecomputed = Engine.Outputs.Header.IsTrue(BytesOf(headers, RecomputedHeader));
        if (isWarm || isRecomputed) run.MarkLast(isWarm, isRecomputed);
        var bytes = new ReadOnlySpan<byte>(message->Value, (int)message->ValueLength);
        var keyBytes = new ReadOnlySpan<byte>(message->Key, (int)message->KeyLength);
        var value = message->Value == null ? null : SchemaHeaders.Prefix(bytes, BytesOf(headers, ValueSchemaHeader), BytesOf(headers, ValueContentHeader));
        var key = keyBytes.IsEmpty ? null : SchemaHeaders.Prefix(keyBytes, BytesOf(headers, KeySchemaHeader), BytesOf(headers, KeyContentHeader));
        if (value is not null || key is not null) run.ReplaceLast(value, key);
        if (value is null && !bytes.IsEmpty && !SchemaDecoder.LooksLikeJson(bytes) && !BytesOf(headers, GlobalIdHeader).IsEmpty)
            run.RejectLast(SchemaHeaders.GlobalId);
        else if (value is not null && !BytesOf(headers, MessageTypeHeader).IsEmpty) run.RejectLast(SchemaHeaders.MessageType);
    }

    private static string? TraceOf(IntPtr headers) =>
        HeaderOf(headers, TraceHeader) is { } parent ? TraceText.Join(parent, HeaderOf(headers, TraceStateHeader)) : null;

    private static string? HeaderOf(IntPtr headers, byte[] header)
    {
        var bytes = BytesOf(headers, header);
        return Unsafe.IsNullRef(ref MemoryMarshal.GetReference(bytes)) ? null : Encoding.UTF8.GetString(bytes);
    }

    // Returns the last header with this name. A header without a value is treated as absent.
    private static ReadOnlySpan<byte> BytesOf(IntPtr headers, byte[] header)
    {
        byte* value;
        nuint length;
        fixed (byte* name = header)
        {
            return rd_kafka_header_get_last(headers, name, &value, &length) == 0 && value != null
                ? new ReadOnlySpan<byte>(value, (int)length) : default;
        }
    }

    private static List<RecordHeader> HeadersOf(Message* message)
    {
        List<RecordHeader> all = [];
        IntPtr headers;
        if (rd_kafka_message_headers(message, &headers) != 0) return all;
        byte* name, value;
        nuint length;
        while (rd_kafka_header_get_all(headers, (nuint)all.Count, &name, &value, &length) == 0)
        {
            all.Add(new RecordHeader(
                Encoding.UTF8.GetString(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(name)),
                value == null ? null : new ReadOnlySpan<byte>(value, (int)length).ToArray()));
        }

        return all;
    }

    // Topic names are cached, because every run of records needs one.
    private string TopicName(IntPtr topic)
    {
        var name = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(rd_kafka_topic_name(topic));
        Span<char> text = stackalloc char[TopicCharsMax];
        if (!Encoding.UTF8.TryGetChars(name, text, out var length)) return Encoding.UTF8.GetString(name);
        if (topics.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out var known)) return known;
        var found = text[..length].ToString();
        topics.Add(found);
        return found;
    }
}
