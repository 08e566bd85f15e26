using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Kafka.Connections;
using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// A producer that calls librdkafka directly. It accepts spans, which Confluent.Kafka would first copy into arrays, and it receives
/// delivery reports in batches. Every accepted message gets exactly one delivery report, even if the producer is disposed.
/// </summary>
internal sealed unsafe class NativeProducer : IDisposable
{
    private const int ReportsAtOnce = 1_000;

    // Constants from rdkafka.h: event types, purge flags, and the flag that copies a message's bytes.
    private const int DeliveryEvent = 0x1;
    private const int ErrorEvent = 0x8;
    private const int PurgeAll = 0x1 | 0x2;
    private const int CopyFlag = 0x2;
    private const int HeadersOnStack = 8;

    private readonly Client client;
    private readonly IntPtr queue;
    private readonly ClientLogger logger;
    private readonly Action<ErrorCode, long, object> report;
    private readonly Thread thread;
    private readonly ConcurrentDictionary<string, IntPtr> topics = new(StringComparer.Ordinal);
    private long inFlight;
    private int isDisposed;
    private volatile bool isEnding;

    /// <param name="report">Is called once per accepted message on the producer's thread, with the error, the offset and the
    /// sender.</param>
    public NativeProducer(IReadOnlyDictionary<string, string> configuration, KafkaClientOptions options, ClientLogger logger,
        Action<ErrorCode, long, object> report)
    {
        KafkaNative.Initialize();
        this.logger = logger;
        this.report = report;
        client = new Client(configuration, logger, topics);
        client.Tracking = options.Connections?.Track(BrokerSockets.IdOf(client), logger.Client);
        options.Tokens?.Attach(client, logger);
        queue = rd_kafka_queue_get_main(client.Pointer);
        thread = new Thread(Run) { IsBackground = true, Name = $"kafka-{logger.Client}" };
        thread.Start();
    }

    /// <summary>The number of messages without a delivery report.</summary>
    public int InFlightCount => (int)Interlocked.Read(ref inFlight);

    /// <summary>Enqueues a message. Its bytes are copied before this method returns.</summary>
    /// <param name="sender">An object that is passed back with the delivery report.</param>
    /// <returns>The reason for the rejection, or <see cref="ErrorCode.NoError"/> if the message was accepted.</returns>
    public ErrorCode Produce(
        TopicPartition destination, ReadOnlySpan<byte> key, bool hasKey, ReadOnlySpan<byte> value, bool hasValue,
        ReadOnlySpan<RecordHeader> headers,
        long timestampMs, object sender)
    {
        var bytes = 0;
        for (var index = 0; index < headers.Length; index++)
            bytes += Encoding.UTF8.GetMaxByteCount(headers[index].Name.Length) + 1 + (headers[index].Value?.Length ?? 0);
        var text = bytes <= 512 ? stackalloc byte[512] : new byte[bytes];
        var arguments = headers.Length <= HeadersOnStack ? stackalloc Argument[7 + HeadersOnStack] : new Argument[7 + headers.Length];
        // An empty value needs a non-null pointer, because it differs from a null value.
        byte nothing = 0;
        // Count the message before the disposal check, because Dispose waits for all counted messages.
        Interlocked.Increment(ref inFlight);
        var isAccepted = false;
        try
        {
            using var used = Use();
            arguments[0] = new Argument { Kind = ArgumentKind.Topic, First = TopicOf(destination.Topic) };
            arguments[1] = new Argument { Kind = ArgumentKind.Partition, First = destination.Partition };
            arguments[2] = new Argument { Kind = ArgumentKind.Flags, First = CopyFlag };
            arguments[3] = new Argument { Kind = ArgumentKind.Timestamp, First = (nint)timestampMs };
            fixed (byte* keyBytes = key, valueBytes = value, headerBytes = text)
            fixed (Argument* first = arguments)
            {
                arguments[4] =
                    new Argument { Kind = ArgumentKind.Value, First = (nint)(!hasValue ? null : value.IsEmpty ? &nothing : valueBytes), Second = value.Length };
                arguments[5] =
                    new Argument { Kind = ArgumentKind.Key, First = (nint)(!hasKey ? null : key.IsEmpty ? &nothing : keyBytes), Second = key.Length };
                var written = 0;
                for (var index = 0; index < headers.Length; index++)
                {
                    var name = headers[index].Name;
                    var content = headers[index].Value;
                    var begin = headerBytes + written;
                    written += Encoding.UTF8.GetBytes(name, text[written..]);
                    text[written++] = 0;
                    arguments[7 + index] = new Argument
                    {
                        Kind = ArgumentKind.Header,
                        First = (nint)begin,
                        Second = content is null ? 0 : (nint)(headerBytes + written),
                        Third = content?.Length ?? 0,
                    };
                    content.CopyTo(text[written..]);
                    written += content?.Length ?? 0;
                }

                var receiver = GCHandle.Alloc(sender);
                arguments[6] = new Argument { Kind = ArgumentKind.Opaque, First = GCHandle.ToIntPtr(receiver) };
                var refusal = rd_kafka_produceva(client.Pointer, first, (nuint)(7 + headers.Length));
                isAccepted = refusal == IntPtr.Zero;
                if (isAccepted) return ErrorCode.NoError;
                receiver.Free();
                var code = (ErrorCode)rd_kafka_error_code(refusal);
                rd_kafka_error_destroy(refusal);
                return code;
            }
        }
        finally
        {
            if (!isAccepted) Interlocked.Decrement(ref inFlight);
        }
    }

    /// <summary>
    /// Prefetches a topic's partition leaders. Otherwise, the first message for the topic waits for librdkafka's metadata timer.
    /// </summary>
    public void FetchMetadata(string topic, TimeSpan limit)
    {
        using var used = Use();
        var error = rd_kafka_metadata(client.Pointer, 0, TopicOf(topic), out var found, (int)limit.TotalMilliseconds);
        if (error == 0) rd_kafka_metadata_destroy(found);
        else logger.Information($"The partition leaders of topic {topic} are not known yet: {NativeClient.ErrorText(error)}");
    }

    /// <summary>Returns the client's fatal error, or <see cref="ErrorCode.NoError"/> if there is none.</summary>
    public ErrorCode FatalError() => With(0, static (_, pointer) => (ErrorCode)rd_kafka_fatal_error(pointer, null, 0));

    /// <summary>Calls a function with the native client. Delivery reports may do so during disposal.</summary>
    public T With<TState, T>(TState state, Func<TState, IntPtr, T> call)
    {
        using var used = new ClientReference(client);
        return call(state, client.Pointer);
    }

    /// <summary>Calls a function of the transactional API with the native client. Returns its error, or null.</summary>
    public Error? Transact(Func<IntPtr, IntPtr> call)
    {
        using var used = Use();
        var failure = call(client.Pointer);
        if (failure == IntPtr.Zero) return null;
        var error = new Error((ErrorCode)rd_kafka_error_code(failure), NativeClient.Text(rd_kafka_error_string(failure)));
        rd_kafka_error_destroy(failure);
        return error;
    }

    /// <summary>Waits up to the limit for all delivery reports. Returns true if every message has its report.</summary>
    public bool Flush(TimeSpan limit)
    {
        if (isDisposed != 0) return InFlightCount == 0;
        using var used = Use();
        // librdkafka may finish flushing before the handler has processed every report.
        return rd_kafka_flush(client.Pointer, (int)limit.TotalMilliseconds) == 0 && SpinWait.SpinUntil(() => InFlightCount == 0, limit);
    }

    /// <summary>Stops immediately. Messages in flight are purged and receive their reports before this method returns.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref isDisposed, 1) != 0) return;
        isEnding = true;
        rd_kafka_queue_yield(queue);
        if (Thread.CurrentThread != thread) thread.Join();
        else Drain();
        rd_kafka_queue_destroy(queue);
        // A concurrent Produce call keeps the native client alive until it returns.
        client.Dispose();
    }

    private ClientReference Use()
    {
        ObjectDisposedException.ThrowIf(isDisposed != 0, this);
        return new ClientReference(client);
    }

    private IntPtr TopicOf(string name)
    {
        if (topics.TryGetValue(name, out var known)) return known;
        // librdkafka returns the same reference-counted handle for the same name.
        var topic = rd_kafka_topic_new(client.Pointer, name, IntPtr.Zero);
        if (topic == IntPtr.Zero) throw new ArgumentException($"\"{name}\" is not a valid topic name.", nameof(name));
        if (topics.TryAdd(name, topic)) return topic;
        rd_kafka_topic_destroy(topic);
        return topics[name];
    }

    private void Run()
    {
        while (!isEnding) Serve(-1);
        Drain();
    }

    private void Drain()
    {
        while (InFlightCount > 0)
        {
            _ = rd_kafka_purge(client.Pointer, PurgeAll);
            Serve(100);
        }
    }

    private void Serve(int waitMs)
    {
        var nativeEvent = rd_kafka_queue_poll(queue, waitMs);
        if (nativeEvent == IntPtr.Zero) return;
        try
        {
            if (rd_kafka_event_type(nativeEvent) == DeliveryEvent) Report(nativeEvent);
            else if (rd_kafka_event_type(nativeEvent) == ErrorEvent) OnError(nativeEvent);
        }
        finally
        {
            rd_kafka_event_destroy(nativeEvent);
        }
    }

    private void Report(IntPtr nativeEvent)
    {
        var messages = stackalloc Message*[ReportsAtOnce];
        while (rd_kafka_event_message_array(nativeEvent, messages, ReportsAtOnce) is var count and > 0)
        {
            for (nuint index = 0; index < count; index++)
            {
                var receiver = GCHandle.FromIntPtr(messages[index]->Opaque);
                var sender = receiver.Target!;
                receiver.Free();
                try
                {
                    report((ErrorCode)messages[index]->Error, messages[index]->Offset, sender);
                }
                catch (Exception failure)
                {
                    logger.Error($"The delivery report handler failed: {failure}");
                }

                Interlocked.Decrement(ref inFlight);
            }
        }
    }

    private void OnError(IntPtr nativeEvent)
    {
        var code = (ErrorCode)rd_kafka_event_error(nativeEvent);
        var text = NativeClient.Text(rd_kafka_event_error_string(nativeEvent));
        if (code != ErrorCode.Local_Fatal)
        {
            logger.Warning(text);
            return;
        }

        var reason = stackalloc byte[512];
        code = (ErrorCode)rd_kafka_fatal_error(client.Pointer, reason, 512);
        logger.Warning($"The producer stopped after a fatal error ({code}): {NativeClient.Text((IntPtr)reason)}");
        // librdkafka itself fails only the messages that a broker thread encounters, so purge the rest.
        _ = rd_kafka_purge(client.Pointer, PurgeAll);
    }

    /// <summary>
    /// The reference-counted handle of the native client. The client is destroyed when its last user releases the handle.
    /// </summary>
    private sealed class Client : SafeHandle
    {
        private readonly ConcurrentDictionary<string, IntPtr> topics;
        private GCHandle log;

        public Client(IReadOnlyDictionary<string, string> configuration, ClientLogger logger,
            ConcurrentDictionary<string, IntPtr> topics) : base(IntPtr.Zero,
            true)
        {
            this.topics = topics;
            log = GCHandle.Alloc(logger);
            try
            {
                SetHandle(NativeClient.New(log, configuration, DeliveryEvent | ErrorEvent));
            }
            catch
            {
                log.Free();
                throw;
            }
        }

        public override bool IsInvalid => handle == IntPtr.Zero;

        public IntPtr Pointer => handle;

        public IDisposable? Tracking { get; set; }

        protected override bool ReleaseHandle()
        {
            Tracking?.Dispose();
            foreach (var topic in topics.Values) rd_kafka_topic_destroy(topic);
            rd_kafka_destroy(handle);
            log.Free();
            return true;
        }
    }

    private readonly ref struct ClientReference
    {
        private readonly Client client;

        public ClientReference(Client client)
        {
            var isHeld = false;
            client.DangerousAddRef(ref isHeld);
            this.client = client;
        }

        public void Dispose() => client.DangerousRelease();
    }
}
