using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Loads librdkafka and declares all direct calls into it. Direct calls and Confluent.Kafka must use the same copy of the library. The package
/// contains several builds; Confluent.Kafka takes the first one that loads, and this class follows that choice. <see cref="FileVariable"/> can name
/// another build, because the packaged build that loads without libsasl2.so.3 (as on Debian) does not support Kerberos.
/// </summary>
internal static unsafe partial class KafkaNative
{
    /// <summary>The environment variable that names a librdkafka file to use instead of the packaged builds.</summary>
    public const string FileVariable = "ANALYTICS_LIBRDKAFKA";

    private const string LibraryName = "librdkafka";

    // From version 2.4, threads do not spin while they wait for a timer, and fetching resumes promptly after the queue was full.
    private const int OldestVersion = 0x02040000;

    // The order matches Confluent.Kafka's. The last build is for musl systems, where no other build loads.
    private static readonly string[] Builds = [LibraryName, "centos8-librdkafka", "alpine-librdkafka"];

    private static readonly Lazy<IntPtr> Loaded = new(Load);

    /// <summary>
    /// Returns the native handle of a managed client, which Confluent.Kafka does not expose. The handle has the lifetime of the managed client. Throws
    /// <see cref="NotSupportedException"/> if the handle cannot be found.
    /// </summary>
    internal static SafeHandle ClientOf(Handle handle) =>
        typeof(Handle).GetProperty("LibrdkafkaHandle", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(handle) as SafeHandle
        ?? throw new NotSupportedException(
            $"Confluent.Kafka {typeof(Handle).Assembly.GetName().Version} is not supported: the property Handle.LibrdkafkaHandle is missing.");

    /// <summary>
    /// Loads librdkafka. Call this method before creating the first client; later calls do nothing. Throws <see cref="DllNotFoundException"/> if no library
    /// can be loaded or the configured library is too old.
    /// </summary>
    public static void Initialize() => _ = Loaded.Value;

    // The resolvers must be registered before the first native call from either assembly, including calls that bypass this project. This initializer never
    // fails; Initialize reports a missing library.
#pragma warning disable CA2255
    [ModuleInitializer]
    internal static void RegisterResolvers()
    {
        NativeLibrary.SetDllImportResolver(typeof(KafkaNative).Assembly, static (name, _, _) => name == LibraryName ? Loaded.Value : IntPtr.Zero);
        if (Named is { } file)
            NativeLibrary.SetDllImportResolver(typeof(Library).Assembly,
                (name, _, _) => name == LibraryName && NativeLibrary.TryLoad(file, out var handle) ? handle : IntPtr.Zero);
    }
#pragma warning restore CA2255

    private static string? Named => Environment.GetEnvironmentVariable(FileVariable) is { Length: > 0 } file ? file : null;

    private static IntPtr Load()
    {
        if (Named is { } file)
        {
            if (!NativeLibrary.TryLoad(file, out var named)) throw new DllNotFoundException($"Cannot load the library {file} set by {FileVariable}.");
            if (Library.Version < OldestVersion)
                throw new DllNotFoundException($"The library {file} set by {FileVariable} is librdkafka {Library.VersionString}. Use version 2.4 or later.");
            return named;
        }

        // Force Confluent.Kafka to load its build first.
        _ = Library.Version;
        foreach (var build in Builds)
        {
            if (NativeLibrary.TryLoad(build, typeof(Library).Assembly, null, out var handle)) return handle;
        }

        throw new DllNotFoundException(
            $"Cannot load librdkafka on this system ({RuntimeInformation.RuntimeIdentifier}). Set {FileVariable} to the path of a compatible build.");
    }

    // Clients and their configuration.
    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_version();

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_conf_new();

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_destroy(IntPtr configuration);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int rd_kafka_conf_set(IntPtr configuration, string name, string value, byte* error, nuint errorSize);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_set_opaque(IntPtr configuration, IntPtr opaque);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_set_log_cb(IntPtr configuration, delegate* unmanaged[Cdecl]<IntPtr, int, IntPtr, IntPtr, void> callback);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_set_socket_cb(IntPtr configuration, delegate* unmanaged[Cdecl]<int, int, int, IntPtr, int> callback);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_set_closesocket_cb(IntPtr configuration, delegate* unmanaged[Cdecl]<int, IntPtr, int> callback);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_conf(IntPtr client);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_conf_set_events(IntPtr configuration, int events);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_new(int type, IntPtr configuration, byte* error, nuint errorSize);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_destroy(IntPtr client);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int rd_kafka_oauthbearer_set_token(
        SafeHandle client, string token, long expiresMs, string principal, IntPtr extensions, nuint extensionCount, byte* error, nuint errorSize);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_opaque(IntPtr client);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_clusterid(IntPtr client, int timeoutMs);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_err2str(int error);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_mem_malloc(IntPtr client, nuint size);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_mem_free(IntPtr client, IntPtr pointer);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_metadata(IntPtr client, int allTopics, IntPtr topic, out ClusterMetadata* metadata, int timeoutMs);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_metadata_destroy(ClusterMetadata* metadata);

    // Queues and events.
    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_queue_new(IntPtr client);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_queue_get_main(IntPtr client);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_queue_get_consumer(IntPtr client);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial IntPtr rd_kafka_queue_get_partition(IntPtr client, string topic, int partition);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_queue_forward(IntPtr source, IntPtr destination);

    [LibraryImport(LibraryName)]
    internal static partial nuint rd_kafka_queue_length(IntPtr queue);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_DescribeConsumerGroups(IntPtr client, byte** groups, nuint count, IntPtr options, IntPtr queue);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial IntPtr rd_kafka_TopicCollection_of_topic_names(string[] topics, nuint count);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_TopicCollection_destroy(IntPtr topics);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_AdminOptions_new(IntPtr client, int operation);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_AdminOptions_set_request_timeout(IntPtr options, int timeoutMs, byte* error, nuint errorSize);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_AdminOptions_set_include_authorized_operations(IntPtr options, int isIncluded);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_AdminOptions_destroy(IntPtr options);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_DescribeTopics(IntPtr client, IntPtr topics, IntPtr options, IntPtr queue);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr* rd_kafka_DescribeTopics_result_topics(IntPtr result, out nuint count);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_TopicDescription_name(IntPtr topic);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_TopicDescription_error(IntPtr topic);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_TopicDescription_topic_id(IntPtr topic);

    [LibraryImport(LibraryName)]
    internal static partial AclOperation* rd_kafka_TopicDescription_authorized_operations(IntPtr topic, out nuint count);

    [LibraryImport(LibraryName)]
    internal static partial long rd_kafka_Uuid_most_significant_bits(IntPtr id);

    [LibraryImport(LibraryName)]
    internal static partial long rd_kafka_Uuid_least_significant_bits(IntPtr id);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_queue_destroy(IntPtr queue);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_queue_yield(IntPtr queue);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_queue_poll(IntPtr queue, int timeoutMs);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_event_type(IntPtr nativeEvent);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_event_error(IntPtr nativeEvent);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_event_error_string(IntPtr nativeEvent);

    [LibraryImport(LibraryName)]
    internal static partial nuint rd_kafka_event_message_array(IntPtr nativeEvent, Message** messages, nuint size);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_event_destroy(IntPtr nativeEvent);

    // Consuming.
    [LibraryImport(LibraryName)]
    internal static partial nint rd_kafka_consume_batch_queue(IntPtr queue, int timeoutMs, Message** messages, nint size);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_message_destroy(Message* message);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_message_errstr(Message* message);

    // This function and the next only read fields. They neither block nor call back, so the GC transition can be suppressed.
    [LibraryImport(LibraryName)]
    [SuppressGCTransition]
    internal static partial long rd_kafka_message_timestamp(Message* message, int* kind);

    [LibraryImport(LibraryName)]
    [SuppressGCTransition]
    internal static partial int rd_kafka_message_leader_epoch(Message* message);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_message_headers(Message* message, IntPtr* headers);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_header_get_last(IntPtr headers, byte* name, byte** value, nuint* length);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_header_get_all(IntPtr headers, nuint index, byte** name, byte** value, nuint* length);

    [LibraryImport(LibraryName)]
    internal static partial byte* rd_kafka_topic_name(IntPtr topic);

    // Producing.
    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial IntPtr rd_kafka_topic_new(IntPtr client, string name, IntPtr configuration);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_topic_destroy(IntPtr topic);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_produceva(IntPtr client, Argument* arguments, nuint count);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_error_code(IntPtr error);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_error_string(IntPtr error);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_error_destroy(IntPtr error);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_flush(IntPtr client, int timeoutMs);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_purge(IntPtr client, int flags);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_fatal_error(IntPtr client, byte* reason, nuint size);

    // Transactions. These functions return an error object, or null.
    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_init_transactions(IntPtr client, int timeoutMs);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_begin_transaction(IntPtr client);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_commit_transaction(IntPtr client, int timeoutMs);

    // A group's offsets.
    [LibraryImport(LibraryName)]
    internal static partial PartitionList* rd_kafka_topic_partition_list_new(int size);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial PartitionEntry* rd_kafka_topic_partition_list_add(PartitionList* list, string topic, int partition);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_topic_partition_list_destroy(PartitionList* list);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_topic_partition_set_leader_epoch(PartitionEntry* entry, int leaderEpoch);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_offsets_store(IntPtr client, PartitionList* offsets);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_commit_queue(IntPtr client, PartitionList* offsets, IntPtr queue, IntPtr callback, IntPtr opaque);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_committed(IntPtr client, PartitionList* offsets, int timeoutMs);

    // The mock cluster of the embedded broker.
    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_mock_cluster_new(IntPtr client, int brokers);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_mock_cluster_destroy(IntPtr cluster);

    [LibraryImport(LibraryName)]
    internal static partial IntPtr rd_kafka_mock_cluster_bootstraps(IntPtr cluster);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int rd_kafka_mock_topic_create(IntPtr cluster, string topic, int partitions, int replicationFactor);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int rd_kafka_mock_partition_set_leader(IntPtr cluster, string topic, int partition, int broker);

    [LibraryImport(LibraryName, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial void rd_kafka_mock_topic_set_error(IntPtr cluster, string topic, int error);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_mock_group_initial_rebalance_delay_ms(IntPtr cluster, int delayMs);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_mock_broker_set_down(IntPtr cluster, int broker);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_mock_broker_set_up(IntPtr cluster, int broker);

    [LibraryImport(LibraryName)]
    internal static partial int rd_kafka_mock_broker_set_rtt(IntPtr cluster, int broker, int milliseconds);

    [LibraryImport(LibraryName)]
    internal static partial void rd_kafka_mock_push_request_errors_array(IntPtr cluster, short api, nuint count, int* errors);

    // Structures from rdkafka.h. Most of their fields are assigned only by librdkafka.
#pragma warning disable CS0649
    /// <summary>Mirrors rd_kafka_message_t.</summary>
    internal struct Message
    {
        public int Error;
        public IntPtr Topic;
        public int Partition;
        public byte* Value;
        public nuint ValueLength;
        public byte* Key;
        public nuint KeyLength;
        public long Offset;
        public IntPtr Opaque;
    }

    /// <summary>Mirrors rd_kafka_vtype_t.</summary>
    internal enum ArgumentKind { Topic = 2, Partition, Value, Key, Opaque, Flags, Timestamp, Header }

    /// <summary>Mirrors rd_kafka_vu_t, which is one argument of a produce call.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 72)]
    internal struct Argument
    {
        [FieldOffset(0)] public ArgumentKind Kind;
        [FieldOffset(8)] public nint First;
        [FieldOffset(16)] public nint Second;
        [FieldOffset(24)] public nint Third;
    }

    /// <summary>Mirrors rd_kafka_topic_partition_t.</summary>
    internal struct PartitionEntry
    {
        public IntPtr Topic;
        public int Partition;
        public long Offset;
        public IntPtr Note;
        public nuint NoteSize;
        public IntPtr Opaque;
        public int Error;
        public IntPtr Private;
    }

    /// <summary>Mirrors rd_kafka_topic_partition_list_t.</summary>
    internal struct PartitionList
    {
        public int Count;
        public int Size;
        public PartitionEntry* Elements;
    }

    /// <summary>Mirrors the leading fields of rd_kafka_metadata_t.</summary>
    internal struct ClusterMetadata
    {
        public int BrokerCount;
        public IntPtr Brokers;
        public int TopicCount;
        public ClusterTopic* Topics;
    }

    /// <summary>Mirrors rd_kafka_metadata_topic_t.</summary>
    internal struct ClusterTopic
    {
        public IntPtr Name;
        public int PartitionCount;
        public IntPtr Partitions;
        public int Error;
    }
#pragma warning restore CS0649
}
