using Akka.Actor;
using Akka.Cluster.Tools.Singleton;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.History;

/// <summary>The cluster singleton that selects the feeder of the history, which is the oldest node with the role <c>shard</c>.</summary>
internal static class FeederElection
{
    /// <param name="onChange">Receives true when this node becomes the feeder, and false when it stops being the feeder.</param>
    public static void Join(ActorSystem system, Action<bool> onChange) => system.ActorOf(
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
