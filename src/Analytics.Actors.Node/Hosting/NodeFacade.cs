using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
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
/// Implements the interfaces of the HTTP and gRPC handlers on top of a host, and supplies the values that apply during startup.
/// </summary>
internal sealed class NodeFacade(NodeHost host) : IShardAccess, IModuleAccess, IClusterAccess, IAdminAccess, IHistoryAccess, INodeStatus
{
    private readonly NodeContext context = host.Context;

    public NodeOptions Options => host.Options;
    public PipelineConfiguration Pipeline => host.Pipeline;
    public NodeObserver Observer => context.Observer;
    public DateTimeOffset StartedAt => host.StartedAt;

    public ShardRouter? Shards => host.Running?.Shards;
    public ShardSettings? ShardSettings => host.Running?.Settings;
    public ReadProgress Progress => host.Running?.Progress ?? ReadProgress.None;
    public StoredRows Stored { get; } = new(host.Context.Dependencies.Store, () => host.Pipeline);

    public NodeModules Modules => context.Modules;
    public ModulePool? Pool => host.Running?.Pool;
    public SupervisedPool? Calls => host.Running?.Calls;

    public string StoreId => host.Connections?.Store.StoreId ?? "";
    public ClusterRegistrar? Cluster => host.Connections?.Registrar;
    public ActivityArchive? Activity => host.Connections?.Activity;
    public IReadOnlyList<MemberView> Members => host.Connections?.Membership.Members ?? [];

    public AdminServices? Admin => host.Running?.Admin;

    public IResultHistory? History => host.Running?.History is { IsEnabled: true } history ? history : null;

    public string? FailureReason => host.FailureReason;
    public bool WasReady => host.WasReady;
    public bool IsStopping => host.IsStopping;
    public RecentLog Log => context.Log;

    public TimeSpan QueryTimeout(TimeSpan usual) => context.QueryTimeout(usual);

    public async Task<PendingCallStats> PendingCallsAsync() =>
        host.Running is { } running ? await running.PendingCallsAsync().ConfigureAwait(false) : default;

    public async Task<IReadOnlyList<CodeProblem>> CheckCodeAsync(string pipelineText, bool prepares = false) =>
        !Options.Roles.Shard ? [] : (await Modules.CheckAsync(
            pipelineText, host.Connections is null ? Deployment.None : await context.Dependencies.Store.ReadDeploymentAsync(default).ConfigureAwait(false),
            prepares, default).ConfigureAwait(false)).Problems;

    public async Task<string?> ReloadModuleAsync(string module, string by) =>
        Calls is { } pool ? await Modules.ReloadAsync(module, by, pool).ConfigureAwait(false) : Options.Roles.Shard
            ? "the node is starting" : null;

    public void Leave(string by) => host.Leave(by);

    public Task<IReadOnlyList<ShardId>> DownAsync(string node, string by, CancellationToken cancellation) =>
        host.Connections?.DownAsync(node, by, cancellation)
        ?? throw new StoreUnavailableException("The node is still starting, or its store does not track cluster nodes.");

    public Task<bool> IsReadyAsync() => host.IsReadyAsync();

    public NodeConditions ReadConditions()
    {
        var connections = host.Connections;
        var running = host.Running;
        return new NodeConditions
        {
            BrokersAwayFor = connections?.Brokers.DownFor is { } away && (!WasReady || away >= BrokerStandby.MissedAfter)
                ? away : null,
            SilentConnections = connections?.Brokers.SilentConnections ?? [],
            ForeignBrokers = connections?.Guard.Problem,
            RivalCluster = connections?.Claims.Problem,
            MissingRights = connections?.Lookup.Denials.All ?? new Dictionary<string, string>(),
            MissingSources = running?.Sources?.Opener.Missing ?? [],
            MissingTopics = context.MissingTopics.All,
            TopicsWithFewReplicas = connections is null ? [] : context.OutputTopics.WithFewReplicas(Pipeline, connections.Lookup.Replicas),
            CompactionWarnings = context.OutputTopics.CompactionWarnings,
            OutputFailure = running?.Outputs.Failure,
            BlockedOutputs = running?.Outputs.Waiting ?? new Dictionary<TopicPartition, string>(),
            ModulesWithoutCode = Options.Roles.Shard ? Modules.WithoutCode(Pipeline) : [],
            MembershipProblem = connections?.Membership.Problem,
            JoinObstacle = connections?.Registrar.Obstacle,
            IdConflict = host.IdConflict ?? connections?.Registrar.RivalProblem,
            MachineWarnings = connections is null ? [] : [.. connections.Membership.PortWarnings.Append(connections.Registrar.ClockWarning).OfType<string>()],
            StandbyReason = connections?.Membership.StandbyReason,
            ConfigurationVersion = running?.ConfigurationWatcher.RunningVersion ?? 0,
            ConfigurationProblem = running?.ConfigurationWatcher.Problem,
            HistoryProblems = running?.History.Problems ?? [],
            StoreWarning = connections?.Store.Warning,
        };
    }
}
