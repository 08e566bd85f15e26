using Akka.Hosting;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>The dependencies of a node other than its options. Tests and the demo supply their own.</summary>
internal sealed record NodeDependencies
{
    /// <summary>The pipeline that becomes configuration version 1 if the store has no version yet. Otherwise the stored version applies.</summary>
    public required PipelineConfiguration Pipeline { get; init; }
    public required KafkaClientOptions Kafka { get; init; }

    public required CheckpointStore Store { get; init; }

    /// <summary>The modules by name. An enabled module that is missing here produces no results.</summary>
    public required IReadOnlyDictionary<string, IModule> Modules { get; init; }

    /// <summary>A factory for modules that depend on the pipeline, such as on its code tables. If null, <see cref="Modules"/> is always used.</summary>
    public Func<PipelineConfiguration, IReadOnlyDictionary<string, IModule>>? ModulesOf { get; init; }
    public required ILoggerFactory Logging { get; init; }
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The clock by which cluster membership decides that a node has lost the store, the brokers or its shards.</summary>
    public TimeProvider MembershipTime { get; init; } = TimeProvider.System;

    /// <summary>The clock by which <see cref="LoopWatchdog"/> decides that the shard loop hangs.</summary>
    public TimeProvider WatchdogTime { get; init; } = TimeProvider.System;

    /// <summary>How long no shard must have left the node before it moves shards between its executors.</summary>
    public TimeSpan RebalanceDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>See <see cref="NodeSettings.ReloadLimitMs"/>.</summary>
    public TimeSpan ReloadLimit { get; init; } = TimeSpan.FromMilliseconds(NodeSettings.DefaultReloadLimitMs);

    /// <summary>The minimum timeout for queries to the shard loop and to other nodes. Tests raise it because they share their machine.</summary>
    public TimeSpan MinQueryTimeout { get; init; }

    /// <summary>The services of the application that embeds the node, or null.</summary>
    public ApplicationServices? Application { get; init; }

    /// <summary>A callback that adds extensions, actors or Akka settings to the cluster's actor system.</summary>
    public Action<AkkaConfigurationBuilder>? Akka { get; init; }

    /// <summary>If true, sources are read only up to the position of the most advanced shard. See <see cref="Resharder"/>.</summary>
    public bool AlignsShards { get; init; }
}
