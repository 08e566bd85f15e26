using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Logging;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// What every HTTP and gRPC handler may know about its node. The derived interfaces each add one subject, and a handler takes only those that
/// it needs. The server starts before the node, so all members can be used during startup.
/// </summary>
internal interface INodeInfo
{
    NodeOptions Options { get; }

    /// <inheritdoc cref="NodeHost.Pipeline"/>
    PipelineConfiguration Pipeline { get; }

    NodeObserver Observer { get; }

    /// <inheritdoc cref="NodeHost.StartedAt"/>
    DateTimeOffset StartedAt { get; }

    /// <inheritdoc cref="NodeContext.QueryTimeout"/>
    TimeSpan QueryTimeout(TimeSpan usual);

    /// <summary>Converts a station id that a user typed to the pipeline's letter case.</summary>
    string StationIdOf(string typed) => StationIds.InCase(typed, Pipeline.IdCase);
}

/// <summary>Read access to the shards: their state in memory, their positions and their rows in the store.</summary>
internal interface IShardAccess : INodeInfo
{
    /// <summary>Null during startup.</summary>
    ShardRouter? Shards { get; }

    /// <summary>Null during startup.</summary>
    ShardSettings? ShardSettings { get; }

    ReadProgress Progress { get; }
    StoredRows Stored { get; }

    Task<PendingCallStats> PendingCallsAsync();
}

/// <summary>Access to the code of the modules and to their running calls.</summary>
internal interface IModuleAccess : INodeInfo
{
    NodeModules Modules { get; }

    /// <summary>Null during startup and on a node without the role <c>shard</c>.</summary>
    ModulePool? Pool { get; }

    /// <inheritdoc cref="Pool"/>
    SupervisedPool? Calls { get; }

    /// <summary>Checks whether this node can load the module code that a pipeline file names.</summary>
    /// <param name="prepares">True if the pipeline is about to be applied. The node then keeps the loaded modules for that version.</param>
    /// <returns>The modules that cannot be loaded, with the reasons.</returns>
    Task<IReadOnlyList<CodeProblem>> CheckCodeAsync(string pipelineText, bool prepares = false);

    /// <summary>Reloads the code of a module from its file. Calls that begin afterwards run the new code.</summary>
    /// <returns>The reason for a failure, or null on success.</returns>
    Task<string?> ReloadModuleAsync(string module, string by);
}

/// <summary>Access to the cluster that the node belongs to.</summary>
internal interface IClusterAccess : INodeInfo
{
    /// <summary>Empty until the store is open.</summary>
    string StoreId { get; }

    /// <summary>Null until the store is open.</summary>
    ClusterRegistrar? Cluster { get; }

    /// <summary>Null until the store is open.</summary>
    ActivityArchive? Activity { get; }

    /// <summary>The members as this node sees them. The list is empty while this node is not a member.</summary>
    IReadOnlyList<MemberView> Members { get; }

    /// <inheritdoc cref="NodeHost.Leave"/>
    void Leave(string by);

    /// <inheritdoc cref="NodeConnections.DownAsync"/>
    Task<IReadOnlyList<ShardId>> DownAsync(string node, string by, CancellationToken cancellation);
}

/// <summary>Write access for operators.</summary>
internal interface IAdminAccess : INodeInfo
{
    /// <summary>Null during startup.</summary>
    AdminServices? Admin { get; }
}

/// <summary>Access to the past results of stations.</summary>
internal interface IHistoryAccess : INodeInfo
{
    /// <summary>Null during startup, and if no module of the pipeline keeps a history.</summary>
    IResultHistory? History { get; }
}

/// <summary>The facts from which the health of a node is derived.</summary>
internal interface INodeStatus : INodeInfo
{
    /// <inheritdoc cref="NodeHost.FailureReason"/>
    string? FailureReason { get; }

    /// <inheritdoc cref="NodeHost.WasReady"/>
    bool WasReady { get; }

    bool IsStopping { get; }

    /// <inheritdoc cref="NodeContext.Log"/>
    RecentLog Log { get; }

    /// <inheritdoc cref="NodeHost.IsReadyAsync"/>
    Task<bool> IsReadyAsync();

    NodeConditions ReadConditions();
}

/// <summary>A snapshot of the conditions that can impair a node.</summary>
internal sealed record NodeConditions
{
    /// <summary>How long no Kafka broker has responded, or null if they respond. A single missed request does not count once the node has been ready.</summary>
    public required TimeSpan? BrokersAwayFor { get; init; }

    /// <summary>The brokers for whose response a consumer or a producer has waited too long.</summary>
    public IReadOnlyList<string> SilentConnections { get; init; } = [];

    /// <summary>Why the node does not use brokers that respond, or null.</summary>
    public string? ForeignBrokers { get; init; }

    /// <summary>Describes another cluster that runs the same group with another database, or is null.</summary>
    public string? RivalCluster { get; init; }

    /// <summary>The partitions, topics and groups that ACLs keep this node from reading, with the broker's message.</summary>
    public required IReadOnlyDictionary<string, string> MissingRights { get; init; }

    /// <summary>The source topics that do not exist.</summary>
    public required IReadOnlyList<string> MissingSources { get; init; }

    /// <summary>The output topics that do not exist and cannot be created, with the reasons.</summary>
    public required IReadOnlyDictionary<string, string> MissingTopics { get; init; }

    /// <summary>The output topics whose replication factor is lower than that of a source topic.</summary>
    public required IReadOnlyList<string> TopicsWithFewReplicas { get; init; }

    /// <inheritdoc cref="Producing.OutputTopics.CompactionWarnings"/>
    public IReadOnlyList<string> CompactionWarnings { get; init; } = [];

    /// <summary>The partitions that do not accept outputs, with the reasons.</summary>
    public required IReadOnlyDictionary<TopicPartition, string> BlockedOutputs { get; init; }

    /// <summary>A failure that holds the outputs to all partitions, with its remedy and its age. Null if there is none.</summary>
    public (string Error, TimeSpan Age)? OutputFailure { get; init; }

    /// <summary>The enabled modules that name no code and have no built-in code on this node. They return no results.</summary>
    public required IReadOnlyList<string> ModulesWithoutCode { get; init; }

    /// <summary>Why the node is not a member of its cluster, or null if it is.</summary>
    public required string? MembershipProblem { get; init; }

    /// <inheritdoc cref="ClusterRegistrar.Obstacle"/>
    public string? JoinObstacle { get; init; }

    /// <summary>Describes another process with the same node id, or is null.</summary>
    public string? IdConflict { get; init; }

    /// <summary>The ports of other members that this node cannot connect to, and a clock that differs from the database's.</summary>
    public IReadOnlyList<string> MachineWarnings { get; init; } = [];

    /// <summary>Why the node leaves the shards to the other nodes, or null.</summary>
    public string? StandbyReason { get; init; }

    /// <summary>The configuration version that all shards of this node run; 0 during startup.</summary>
    public required long ConfigurationVersion { get; init; }

    /// <summary>Why the node does not run the newest configuration version, or null if it does or is about to.</summary>
    public required string? ConfigurationProblem { get; init; }

    /// <summary>The failures and the excessive lag of the result history.</summary>
    public IReadOnlyList<string> HistoryProblems { get; init; } = [];

    /// <summary>A risk in the database setup, or null if there is none.</summary>
    public string? StoreWarning { get; init; }
}
