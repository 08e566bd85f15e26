using System.Buffers.Text;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// An Apache Kafka cluster on the loopback interface, started from the jars of a <see cref="RealKafka"/> distribution. Configuration and data
/// are in a temporary folder, so a test can kill a broker and restart it on its data. The brokers stop when the object is disposed or the
/// test process exits.
/// </summary>
internal sealed class KafkaServer : IAsyncDisposable
{
    private const int PortChoicesMax = 5;

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(300);

    private readonly TestFolder folder = new();
    private readonly RealKafka distribution;
    private readonly IReadOnlyList<string> settings;
    private readonly bool hasUsers;
    private readonly string? alias;
    private readonly JavaProcess?[] brokers;
    private readonly int firstPort;
    private JavaProcess? zooKeeper;

    private KafkaServer(RealKafka distribution, int brokers, IReadOnlyList<string> settings, bool hasUsers, string? alias)
    {
        this.alias = alias;
        (this.distribution, this.brokers, this.settings, this.hasUsers) = (distribution, new JavaProcess?[brokers], settings, hasUsers);
        firstPort = FreePorts.Find(2 * brokers + 2);

        // The command line of every server names a file in this folder. The janitor finds the processes by that name.
        Janitor.WatchFolder(folder.Path);
    }

    /// <summary>The addresses of all brokers. Clients that connect here are super users.</summary>
    public string Bootstrap => string.Join(',', Ids.Select(ClientAddress));

    /// <summary>
    /// The SASL_PLAINTEXT listener of the first broker. ACLs apply to clients that connect here. The PLAIN user "node" has the password "node".
    /// </summary>
    public string UsersBootstrap => hasUsers ? Address(2 * brokers.Length) : throw new InvalidOperationException("This Kafka was started without users.");

    /// <summary>The port of the first broker's listener that advertises the alias.</summary>
    public int AliasPort => firstPort + (2 * brokers.Length) + 1;

    // The prefix keeps the id from starting with a hyphen, which the tool would read as an option.
    public string ClusterId { get; private set; } = Base64Url.EncodeToString([0, .. Guid.NewGuid().ToByteArray()[1..]]);

    private IEnumerable<int> Ids => Enumerable.Range(1, brokers.Length);

    // A cluster with ZooKeeper has no controller listeners, so ZooKeeper uses the first controller port.
    private int ZooKeeperPort => firstPort + brokers.Length;

    /// <param name="distribution">The default is <see cref="RealKafka.Current"/>.</param>
    /// <param name="settings">Broker settings as name=value. They override the defaults of this class.</param>
    /// <param name="hasUsers">Whether to add <see cref="UsersBootstrap"/> and an authorizer.</param>
    /// <param name="alias">An address that the listener at <see cref="AliasPort"/> advertises, like a DNS name that can move to other brokers.</param>
    public static async Task<KafkaServer> StartAsync(
        RealKafka? distribution = null, int brokers = 1, IReadOnlyList<string>? settings = null, bool hasUsers = false, string? alias = null,
        string? clusterId = null)
    {
        for (var choice = 1; ; choice++)
        {
            var kafka = new KafkaServer(distribution ?? RealKafka.Current, brokers, settings ?? [], hasUsers, alias);
            kafka.ClusterId = clusterId ?? kafka.ClusterId;
            try
            {
                await kafka.StartClusterAsync();
                return kafka;
            }
            catch (PortInUseException) when (choice < PortChoicesMax)
            {
                // Kafka cannot inherit a bound socket, so another process can take a port before the broker binds it.
                await kafka.DisposeAsync();
            }
            catch
            {
                await kafka.DisposeAsync();
                throw;
            }
        }
    }

    /// <summary>Sends SIGKILL, so the broker loses the data that it has not passed to the operating system.</summary>
    /// <param name="broker">The broker id, starting at 1.</param>
    public Task KillAsync(int broker = 1) => brokers[broker - 1]!.KillAsync();

    /// <summary>Restarts a killed broker on its data and its ports.</summary>
    /// <remarks>Its timeout allows no repeat of the test, because it can replace a failed assertion in a finally block.</remarks>
    public Task RestartAsync(int broker = 1) => Wait.UntilAsync(
        async () =>
        {
            await brokers[broker - 1]!.DisposeAsync();
            var process = Launch(broker);
            await Wait.UntilAsync(() => process.HasExited || HasStarted(process), StartLimit, () => $"broker {broker} starts; {State()}");
            if (!process.HasExited) return true;

            // A broker exits while ZooKeeper still holds the session of its killed predecessor, or while a search for free ports holds its port.
            var failure = await FailureAsync(process);
            return failure is PortInUseException || process.Logged("NodeExists") ? false : throw failure;
        },
        StartLimit, () => $"broker {broker} restarts; {State()}");

    /// <summary>The last log lines of each broker, for the message of a failed test.</summary>
    public string State() => string.Join('\n', Ids.Select(id => $"broker {id}: {brokers[id - 1]?.LastLines(10)}"));

    public async ValueTask DisposeAsync()
    {
        // The data is discarded, so a graceful shutdown would only cost time.
        foreach (var process in brokers.Append(zooKeeper).OfType<JavaProcess>()) await process.DisposeAsync();
        folder.Dispose();
    }

    private async Task StartClusterAsync()
    {
        WriteLogConfiguration();
        foreach (var id in Ids) await File.WriteAllLinesAsync(ConfigurationOf(id), BrokerSettings(id));
        await (distribution.UsesKRaft ? FormatStorageAsync() : StartZooKeeperAsync());

        // KRaft brokers need a quorum to start, so all brokers are launched before the wait.
        var launched = Ids.Select(Launch).ToList();
        await Wait.UntilAsync(() => launched.Exists(process => process.HasExited) || launched.TrueForAll(HasStarted), StartLimit, () => $"Kafka starts; {State()}")
            .AsSetupAsync();
        if (launched.Find(process => process.HasExited) is { } failed) throw await FailureAsync(failed);
    }

    private Task FormatStorageAsync()
    {
        return Task.WhenAll(Ids.Select(async id =>
        {
            await using var tool = Java("kafka.tools.StorageTool", "format", "--cluster-id", ClusterId, "--config", ConfigurationOf(id));
            if (await tool.ExitAsync().EventuallyAsync(() => $"the storage of broker {id} is formatted", StartLimit) != 0) throw await FailureAsync(tool);
        }));
    }

    private async Task StartZooKeeperAsync()
    {
        var file = folder.File("zookeeper.properties");
        await File.WriteAllLinesAsync(file,
            [$"dataDir={folder.File("zookeeper")}", "clientPortAddress=127.0.0.1", $"clientPort={ZooKeeperPort}", "tickTime=1000", "admin.enableServer=false"]);
        zooKeeper = Java("org.apache.zookeeper.server.ZooKeeperServerMain", file);
        await Wait.UntilAsync(
            () => zooKeeper.HasExited || zooKeeper.Logged("binding to port"), StartLimit, () => $"ZooKeeper starts; {zooKeeper.LastLines(20)}")
            .AsSetupAsync();
        if (zooKeeper.HasExited) throw await FailureAsync(zooKeeper);
    }

    private JavaProcess Launch(int id) => brokers[id - 1] = Java("kafka.Kafka", ConfigurationOf(id));

    // The servers run for a minute or two, so optimizing JIT compilation would cost more CPU time than it saves.
    private JavaProcess Java(params IReadOnlyList<string> program) => new(
    [
        "-Xmx256m", "-XX:TieredStopAtLevel=1", "-Dzookeeper.jmx.log4j.disable=true",
        UsesLog4j2 ? $"-Dlog4j2.configurationFile={LogConfiguration}" : $"-Dlog4j.configuration=file:{LogConfiguration}",
        "-cp", distribution.ClassPath, .. program,
    ]);

    private IEnumerable<string> BrokerSettings(int id)
    {
        var replicas = Math.Min(brokers.Length, 3);
        var listeners = $"PLAINTEXT://{ClientAddress(id)}{(hasUsers && id == 1 ? $",USERS://{UsersBootstrap}" : "")}";
        var hasAlias = alias is not null && id == 1;
        var advertised = hasAlias ? $"{listeners},ALIAS://{alias}" : listeners;
        if (hasAlias) listeners += $",ALIAS://127.0.0.1:{AliasPort}";
        List<string> all =
        [
            $"log.dirs={folder.File($"broker-{id}")}",
            $"advertised.listeners={advertised}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,ALIAS:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "inter.broker.listener.name=PLAINTEXT",
            $"default.replication.factor={replicas}",
            "group.initial.rebalance.delay.ms=0",
            $"offsets.topic.replication.factor={replicas}",
            "offsets.topic.num.partitions=4",
            $"transaction.state.log.replication.factor={replicas}",
            $"transaction.state.log.min.isr={replicas / 2 + 1}",
            "transaction.state.log.num.partitions=4",

            // The default buffer of the log cleaner would take half of the heap.
            "log.cleaner.dedupe.buffer.size=8388608",
        ];

        // The session timeouts are shorter than in production, so that the cluster notices a killed broker sooner.
        all.AddRange(distribution.UsesKRaft
            ?
            [
                $"node.id={id}", "process.roles=broker,controller", $"listeners={listeners},CONTROLLER://{ControllerAddress(id)}",
                "controller.listener.names=CONTROLLER", $"controller.quorum.voters={string.Join(',', Ids.Select(voter => $"{voter}@{ControllerAddress(voter)}"))}",
                "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=1000",
            ]
            :
            [
                $"broker.id={id}", $"listeners={listeners}", $"zookeeper.connect=127.0.0.1:{ZooKeeperPort}",
                "zookeeper.session.timeout.ms=6000", "zookeeper.connection.timeout.ms=60000",
            ]);
        if (hasUsers)
        {
            all.AddRange(
            [
                $"authorizer.class.name={Authorizer}", "super.users=User:ANONYMOUS;User:admin", "sasl.enabled.mechanisms=PLAIN",
                "listener.name.users.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_node=\"node\";",
            ]);
        }

        // In a properties file, the last value of a name wins.
        return all.Concat(settings);
    }

    private string Authorizer => distribution.UsesKRaft ? "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        : distribution.Version >= new Version(2, 4) ? "kafka.security.authorizer.AclAuthorizer"
        : "kafka.security.auth.SimpleAclAuthorizer";

    private bool UsesLog4j2 => distribution.Version.Major >= 4;

    private string LogConfiguration => folder.File("log.properties");

    // The servers log warnings. Only the loggers that announce a completed start also log at INFO.
    private void WriteLogConfiguration()
    {
        const string Pattern = "%d{HH:mm:ss.SSS} %p %c{1}: %m%n";
        string[] announcers = ["kafka.server.KafkaRaftServer", "kafka.server.KafkaServer", "org.apache.zookeeper.server.NIOServerCnxnFactory"];
        string[] lines = UsesLog4j2
            ?
            [
                "appender.out.type=Console", "appender.out.name=out", "appender.out.layout.type=PatternLayout", $"appender.out.layout.pattern={Pattern}",
                "rootLogger.level=WARN", "rootLogger.appenderRef.out.ref=out",
                .. announcers.SelectMany((name, index) => new[] { $"logger.start{index}.name={name}", $"logger.start{index}.level=INFO" }),
            ]
            :
            [
                "log4j.appender.out=org.apache.log4j.ConsoleAppender", "log4j.appender.out.layout=org.apache.log4j.PatternLayout",
                $"log4j.appender.out.layout.ConversionPattern={Pattern}", "log4j.rootLogger=WARN, out",
                .. announcers.Select(name => $"log4j.logger.{name}=INFO"),
            ];
        File.WriteAllLines(LogConfiguration, lines);
    }

    // A KRaft broker logs "Kafka Server started". A broker with ZooKeeper logs "[KafkaServer id=1] started".
    private bool HasStarted(JavaProcess broker) =>
        broker.Logged(distribution.UsesKRaft ? "Kafka Server started" : $"[KafkaServer id={Array.IndexOf(brokers, broker) + 1}] started");

    private static async Task<Exception> FailureAsync(JavaProcess process)
    {
        var message = $"Java exited with {await process.ExitAsync()}:\n{process.LastLines(40)}";
        return process.Logged("Address already in use") ? new PortInUseException(message) : new InvalidOperationException(message);
    }

    private string ConfigurationOf(int id) => folder.File($"broker-{id}.properties");

    private string ClientAddress(int id) => Address(id - 1);

    private string ControllerAddress(int id) => Address(brokers.Length + id - 1);

    private string Address(int index) => $"127.0.0.1:{firstPort + index}";

    private sealed class PortInUseException(string message) : InvalidOperationException(message);
}
