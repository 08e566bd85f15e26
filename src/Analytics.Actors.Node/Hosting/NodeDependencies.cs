using Akka.Hosting;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>The dependencies of a node other than its options. Tests and the demo supply their own.</summary>
internal sealed record NodeDependencies
{
    /// <summary>Version 1 of the configuration where the store has none yet; else the store's counts.</summary>
    public required PipelineConfiguration Pipeline { get; init; }
    public required KafkaClientOptions Kafka { get; init; }

    public required CheckpointStore Store { get; init; }

    /// <summary>Modules by name; an enabled module that is not here answers nothing.</summary>
    public required IReadOnlyDictionary<string, IModule> Modules { get; init; }

    /// <summary>The same for a pipeline, where modules take something of it (code tables); null: <see cref="Modules"/> always.</summary>
    public Func<PipelineConfiguration, IReadOnlyDictionary<string, IModule>>? ModulesOf { get; init; }
    public required ILoggerFactory Logging { get; init; }
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The clock by which cluster membership decides that a node has lost the store, the brokers or its shards.</summary>
    public TimeProvider MembershipTime { get; init; } = TimeProvider.System;

    /// <summary>The clock by which <see cref="LoopWatchdog"/> decides that the shard loop hangs.</summary>
    public TimeProvider WatchdogTime { get; init; } = TimeProvider.System;

    /// <summary>How long no shard must have left the node before it moves shards between its executors.</summary>
    public TimeSpan RebalanceDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The minimum timeout for queries to the shard loop and to other nodes. Tests raise it because they share their machine.</summary>
    public TimeSpan MinQueryTimeout { get; init; }

    /// <summary>Adds to the actor system of the cluster: extensions, actors, settings of Akka's own.</summary>
    public Action<AkkaConfigurationBuilder>? Akka { get; init; }

    /// <summary>See <see cref="ShardSettings.ApplyTimes"/>.</summary>
    public Func<SourcePartition, EventOffset, int>? ApplyTimes { get; init; }

    /// <summary>If true, sources are read only up to the position of the most advanced shard. See <see cref="Resharder"/>.</summary>
    public bool AlignsShards { get; init; }
}
