using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// A node that has finished startup. <see cref="NodeStartup"/> creates all components before it returns this object.
/// A component is null only if the node does not have the role <c>shard</c>.
/// </summary>
internal sealed class RunningNode(CurrentSettings settings, NodeObserver observer, TimeProvider time)
{
    public ShardSettings Settings => settings.Value;

    /// <summary>Sends messages and queries to the shards of this node.</summary>
    public required ShardRouter Shards { get; init; }

    /// <summary>The client options that suit the brokers which startup has found.</summary>
    public required KafkaClientOptions Kafka { get; init; }

    public required ShardExecutors Executors { get; init; }
    public required LoopWatchdog Watchdog { get; init; }
    public required IOutputChannels Outputs { get; init; }
    public required SupervisedPool? Calls { get; init; }

    public ModulePool? Pool => Calls?.Pool;
    public required SourceReaders? Sources { get; init; }
    public required ReadProgress Progress { get; init; }
    public required ConfigurationWatcher ConfigurationWatcher { get; init; }
    public required AdminServices Admin { get; init; }
    public required NodeHistory History { get; init; }

    /// <summary>Faults when an executor or a consumer thread ends unexpectedly. The process should then exit.</summary>
    public required Task Failure { get; init; }

    /// <summary>Whether every source partition has been examined once. The partitions that can be read are then being read.</summary>
    public bool HasOpenedSources => Sources is { Opener.HasOpened: true };

    /// <summary>Whether all sources are open and all shards that are assigned to this node are running.</summary>
    public async Task<bool> AreShardsRunningAsync(TimeSpan timeout)
    {
        if (Sources is { Opener.HasOpened: false }) return false;
        try
        {
            return (await Shards.PhasesAsync().WaitAsync(timeout, time).ConfigureAwait(false)).All(slot => slot.Phase == ShardPhase.Running);
        }
        catch (Exception noResponse) when (noResponse is TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Samples the counters that the node publishes in the store. Returns null if an executor is busy for a second or has ended.</summary>
    public async Task<NodeStats?> SampleAsync()
    {
        try
        {
            var parts = await Shards
                .AskAll(core => (Running: core.Phases.Count(slot => slot.Phase == ShardPhase.Running), Applied: core.AppliedByTopic().Values.Sum()))
                .WaitAsync(TimeSpan.FromSeconds(1), time).ConfigureAwait(false);
            return new NodeStats(
                parts.Sum(part => part.Running), parts.Sum(part => part.Applied), Pool?.RunningCount ?? 0, ConfigurationWatcher.RunningVersion);
        }
        catch (Exception noResponse) when (noResponse is TimeoutException or OperationCanceledException)
        {
            return null;
        }
    }

    public async Task<PendingCallStats> PendingCallsAsync() => PendingCallStats.Of(
        await Shards.SelectAsync(PendingCallStats.Sample).ConfigureAwait(false), observer.LastHour, time.GetUtcNow().ToUnixTimeMilliseconds());
}

/// <summary>The components that read the source topics.</summary>
internal sealed record SourceReaders(SourceOpener Opener, SourceHub Hub);

/// <summary>The services that execute the commands of operators.</summary>
internal sealed record AdminServices(
    ConfigurationService Configurations, DeploymentService Deployments, PositionSetter Positions, DeadLetterService DeadLetters, StationService Stations,
    FailedCallService FailedCalls, FailedCallReport FailedCallReport);
