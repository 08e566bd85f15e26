using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Logging;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>The components of a node that need no connection. They exist from the creation of the host, so a starting node can log and report health.</summary>
internal sealed class NodeContext
{
    private volatile PipelineConfiguration pipeline;

    public NodeContext(NodeOptions options, NodeDependencies dependencies)
    {
        Options = options;
        Dependencies = dependencies;
        pipeline = dependencies.Pipeline;
        Log = new RecentLog(dependencies.Time);
        dependencies.Logging.AddProvider(Log);
        Logger = dependencies.Logging.CreateLogger("Analytics.Actors.Node");
        Observer = new NodeObserver(Logger, dependencies.Pipeline, dependencies.Time, options.NodeId);
        Archives = new CodeCache(options.Code.Deploy, new StoredArchives(dependencies.Store), dependencies.Time);
        var loader = new ModuleLoader(options.Code, options.WorkersOf, Logger, Observer.Warn, dependencies.Time)
        {
            Archives = Archives, Probes = true, Services = new ModuleServices(dependencies.Logging, Application: dependencies.Application),
        };
        Modules = new NodeModules(loader, Archives, dependencies, Logger);
        var kafkaLogger = dependencies.Logging.CreateLogger("Analytics.Actors.Kafka");
        KafkaLog = kafkaLogger.ForwardKafkaEntry;
        Kafka = dependencies.Kafka with { Cluster = Cluster, Connections = new ConnectionWatch(dependencies.MembershipTime, dependencies.Kafka.ExpectedDelay) };
        OutputTopics = new OutputTopics(options.Group, Kafka, KafkaLog, Observer.Warn);
        MissingTopics = new MissingTopics(Observer, Logger, dependencies.Time);
    }

    public NodeOptions Options { get; }
    public NodeDependencies Dependencies { get; }

    /// <summary>The pipeline that the node runs. Until the stored configuration has been read, this is the pipeline of the file.</summary>
    public PipelineConfiguration Pipeline => pipeline;

    /// <summary>The Kafka cluster of the store, once the node has been admitted to its brokers.</summary>
    public ExpectedCluster Cluster { get; } = new();

    /// <summary>The options for all Kafka clients of the node. They refuse the brokers of other clusters.</summary>
    public KafkaClientOptions Kafka { get; }

    /// <summary>The most recent log lines.</summary>
    public RecentLog Log { get; }

    public ILogger Logger { get; }
    public ClientLog KafkaLog { get; }
    public NodeObserver Observer { get; }
    public CodeCache Archives { get; }
    public NodeModules Modules { get; }
    public OutputTopics OutputTopics { get; }
    public MissingTopics MissingTopics { get; }

    public void UsePipeline(PipelineConfiguration next)
    {
        Observer.Use(next);
        pipeline = next;
    }

    /// <summary>Returns the timeout for a query to the shard loop or to another node: <paramref name="usual"/>, unless a longer minimum is set.</summary>
    public TimeSpan QueryTimeout(TimeSpan usual) => usual > Dependencies.MinQueryTimeout ? usual : Dependencies.MinQueryTimeout;
}
