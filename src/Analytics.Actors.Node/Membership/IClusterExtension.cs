using Akka.Actor;

namespace Analytics.Actors.Node.Membership;

/// <summary>A component that runs its own actors in the node's actor system. The node starts a new actor system whenever it rejoins its cluster.</summary>
internal interface IClusterExtension
{
    /// <summary>Called about once per second while the node is a member, after its shards have started. It must not block or throw.</summary>
    void Maintain(ActorSystem system);
}
