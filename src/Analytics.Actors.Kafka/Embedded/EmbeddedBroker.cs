using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka.Embedded;

/// <summary>
/// An in-process Kafka cluster for demos and tests, based on librdkafka's mock cluster. It listens on real TCP ports of 127.0.0.1. It holds all data
/// in memory and retains only the latest 5 MB of each partition. Auto-created topics get <see cref="MockCluster.DefaultPartitions"/> partitions.
/// Thread-safe.
/// </summary>
internal sealed class EmbeddedBroker : IDisposable
{
    public const int BrokersMax = 3;

    private static readonly TimeSpan WakeInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock gate = new();
    private readonly Dictionary<string, int> topics = [];

    // Reserves the ports of stopped brokers. Otherwise a connecting client could get the port as its ephemeral port, and the broker could not restart.
    private readonly Dictionary<int, Socket> heldPorts = [];
    private readonly IntPtr client;
    private readonly IntPtr cluster;
    private GCHandle logger;
    private bool disposed;

    private EmbeddedBroker(int brokers, ClientLog? log)
    {
        KafkaNative.Initialize();
        BrokerCount = brokers;
        logger = GCHandle.Alloc(new ClientLogger("broker", log));
        try
        {
            client = NativeClient.New(logger, new Dictionary<string, string>
            {
                ["client.id"] = "embedded-broker",
                // The broker must accept requests of any size. The clients enforce the size limits.
                ["receive.message.max.bytes"] = "1000000000",
            });
            cluster = rd_kafka_mock_cluster_new(client, brokers);
            if (cluster == IntPtr.Zero) throw new InvalidOperationException("Cannot start the embedded broker. Check that the process can open sockets.");
            BootstrapServers = NativeClient.Text(rd_kafka_mock_cluster_bootstraps(cluster));
        }
        catch
        {
            if (client != IntPtr.Zero) rd_kafka_destroy(client);
            logger.Free();
            throw;
        }
    }

    /// <summary>The number of brokers. Broker ids start at 1.</summary>
    public int BrokerCount { get; }

    /// <summary>The addresses of all brokers, as comma-separated host:port pairs.</summary>
    public string BootstrapServers { get; } = "";

    /// <summary>The partition count of each topic that <see cref="CreateTopic"/> created.</summary>
    public IReadOnlyDictionary<string, int> Topics
    {
        get
        {
            lock (gate) return new Dictionary<string, int>(topics);
        }
    }

    /// <param name="brokers">The number of brokers, from 1 to 3.</param>
    /// <param name="topics">The topics to create at startup, with their partition counts.</param>
    /// <param name="log">Receives the cluster's log. Null discards the log.</param>
    public static EmbeddedBroker Start(int brokers = 1, IReadOnlyDictionary<string, int>? topics = null, ClientLog? log = null)
    {
        if (brokers is < 1 or > BrokersMax)
            throw new ArgumentOutOfRangeException(nameof(brokers), brokers, $"The number of brokers must be from 1 to {BrokersMax}.");
        var broker = new EmbeddedBroker(brokers, log);
        try
        {
            foreach (var (topic, partitions) in topics ?? new Dictionary<string, int>()) broker.CreateTopic(topic, partitions);
            return broker;
        }
        catch
        {
            broker.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Creates a topic that is replicated on every broker. Leaders are assigned round-robin, and each topic starts one broker after the previous topic. An
    /// existing topic must have the given partition count.
    /// </summary>
    public void CreateTopic(string name, int partitions)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            if (topics.TryGetValue(name, out var existing))
            {
                if (existing == partitions) return;
                throw new InvalidOperationException($"Topic {name} already exists with {existing} partitions, not {partitions}.");
            }

            using var waking = KeepAwake();
            Check(rd_kafka_mock_topic_create(cluster, name, partitions, BrokerCount), $"create topic {name} with {partitions} partitions");
            // By default, leaders are assigned at random, and one broker may lead all partitions.
            for (var partition = 0; BrokerCount > 1 && partition < partitions; partition++)
            {
                var leader = 1 + (topics.Count + partition) % BrokerCount;
                Check(rd_kafka_mock_partition_set_leader(cluster, name, partition, leader), $"make broker {leader} the leader of {name}[{partition}]");
            }

            topics[name] = partitions;
        }
    }

    /// <summary>
    /// Returns this error to clients that request the topic, until it is set to <see cref="BrokerError.None"/>. Use
    /// <see cref="BrokerError.UnknownTopicOrPartition"/> to simulate a missing topic, because an embedded broker auto-creates every requested topic.
    /// </summary>
    public void SetTopicError(string topic, BrokerError error)
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            rd_kafka_mock_topic_set_error(cluster, topic, (int)error);
        }
    }

    /// <summary>Lets a new consumer group form at once. By default, it waits three seconds for further members.</summary>
    public void FormGroupsAtOnce()
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            rd_kafka_mock_group_initial_rebalance_delay_ms(cluster, 0);
        }
    }

    /// <summary>Stops a broker. Its connections are closed, and new connections are refused.</summary>
    public void Down(int broker)
    {
        OnBroker(broker, cluster => rd_kafka_mock_broker_set_down(cluster, broker), "take down");
        lock (gate)
        {
            if (disposed || heldPorts.ContainsKey(broker)) return;
            var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            port.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            port.Bind(IPEndPoint.Parse(BootstrapServers.Split(',')[broker - 1]));
            heldPorts.Add(broker, port);
        }
    }

    public void Up(int broker)
    {
        OnBroker(broker, cluster => rd_kafka_mock_broker_set_up(cluster, broker), "bring up");
        lock (gate)
        {
            if (heldPorts.Remove(broker, out var port)) port.Dispose();
        }
    }

    /// <summary>Delays every response of a broker.</summary>
    public void SetRoundTrip(int broker, int milliseconds)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(milliseconds);
        OnBroker(broker, cluster => rd_kafka_mock_broker_set_rtt(cluster, broker, milliseconds), "set the round-trip time of");
    }

    /// <summary>Makes the next requests of this API fail, with one error per request in the given order.</summary>
    public unsafe void PushErrors(KafkaApi api, params ReadOnlySpan<BrokerError> errors)
    {
        var codes = new int[errors.Length];
        for (var i = 0; i < errors.Length; i++) codes[i] = (int)errors[i];
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            fixed (int* first = codes) rd_kafka_mock_push_request_errors_array(cluster, (short)api, (nuint)codes.Length, first);
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            if (disposed) return;
            disposed = true;
            using var waking = KeepAwake();
            rd_kafka_mock_cluster_destroy(cluster);
            rd_kafka_destroy(client);
            logger.Free();
            foreach (var port in heldPorts.Values) port.Dispose();
        }
    }

    private void OnBroker(int broker, Func<IntPtr, int> command, string what)
    {
        if (broker < 1 || broker > BrokerCount)
            throw new ArgumentOutOfRangeException(nameof(broker), broker, $"The broker number must be from 1 to {BrokerCount}.");
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            using var waking = KeepAwake();
            Check(command(cluster), $"{what} broker {broker}");
        }
    }

    // The cluster's thread can miss the wake-up for a command. It then sleeps until one of its ports has activity, which blocks the caller.
    private Timer KeepAwake() => new(_ =>
    {
        foreach (var address in BootstrapServers.Split(',').Select(IPEndPoint.Parse))
        {
            try
            {
                using var connection = new TcpClient();
                connection.Connect(address);
            }
            catch (SocketException)
            {
                // This broker is down.
            }
        }
    }, null, WakeInterval, WakeInterval);

    private static void Check(int error, string what)
    {
        if (error != 0) throw new InvalidOperationException($"The embedded broker cannot {what}: {NativeClient.ErrorText(error)}");
    }
}
