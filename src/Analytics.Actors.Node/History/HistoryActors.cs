using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.History;

/// <summary>Starts the history's actors in an actor system that is already running.</summary>
internal static class HistoryActors
{
    private const string TypeName = "history";

    // The node's own shards need short intervals for a fast failover. For the history, they would only wake an idle node.
    private const string Sharding = """
        retry-interval = 1 s
        rebalance-interval = 10 s
        buffer-size = 10000
        """;

    /// <summary>Starts the shard region, or a proxy on a node without the role <c>shard</c>. This does not access the database.</summary>
    public static Task<IActorRef> StartRegionAsync(ActorSystem system, HistoryJournal journal, bool hasShards)
    {
        journal.Install(system);
        var sharding = ClusterSharding.Get(system);
        if (!hasShards) return sharding.StartProxyAsync(TypeName, ClusterSystem.ShardRole, new HistoryExtractor());
        var config = ConfigurationFactory.ParseString(Sharding).WithFallback(system.Settings.Config.GetConfig("akka.cluster.sharding"));
        var settings = ClusterShardingSettings.Create(config, system.Settings.Config.GetConfig(config.GetString("coordinator-singleton")));
        return sharding.StartAsync(
            TypeName, journal.EntityProps, settings.WithRole(ClusterSystem.ShardRole), new HistoryExtractor(),
            ShardAllocationStrategy.LeastShardAllocationStrategy(HistoryExtractor.Shards, 1), StopHistory.Instance);
    }

    /// <summary>Takes part in the cluster singleton that selects the feeder, which is the oldest node with the role <c>shard</c>.</summary>
    /// <param name="onChange">Receives true when this node becomes the feeder, and false when it stops being the feeder.</param>
    public static void StartFeederElection(ActorSystem system, Action<bool> onChange) => system.ActorOf(
        ClusterSingletonManager.Props(
            Props.Create<Feeder>(onChange), PoisonPill.Instance, ClusterSingletonManagerSettings.Create(system).WithRole(ClusterSystem.ShardRole)),
        "analytics-history-feeder");

    /// <summary>The singleton. It does no work itself, so a slow journal cannot delay its hand-over.</summary>
    private sealed class Feeder(Action<bool> onChange) : UntypedActor
    {
        protected override void PreStart() => onChange(true);

        protected override void PostStop() => onChange(false);

        protected override void OnReceive(object message) => Unhandled(message);
    }
}
