using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// The Akka entity that represents ownership of one shard. It lives on the node that runs the shard. Starting it takes the shard over. Its hand-off
/// completes only after the shard is released, so the next owner starts from this owner's last commit.
/// </summary>
internal sealed class ShardEntity : ReceiveActor
{
    private readonly ShardId shard;
    private readonly IShardOwner owner;
    private bool isReleased;

    public ShardEntity(ShardId shard, IShardOwner owner, QuestionHandler answer)
    {
        this.shard = shard;
        this.owner = owner;
        Receive<HandOff>(_ => owner.ReleaseAsync(shard).PipeTo(Self, success: () => Released.Instance, failure: _ => PoisonPill.Instance));
        Receive<ShardMessage>(owner.Deliver);
        Receive<Question>(question => answer(question, Sender));
        Receive<Released>(_ =>
        {
            isReleased = true;
            Context.Stop(Self);
        });
    }

    protected override void PreStart() => owner.Assigned(shard);

    // Stopping without a release means that the node was removed from the cluster, the actor system terminated, or the release failed.
    protected override void PostStop()
    {
        if (!isReleased) owner.Lost(shard);
    }

    /// <summary>The message that Akka Cluster Sharding sends to the entity when its shard moves.</summary>
    public sealed record HandOff
    {
        public static readonly HandOff Instance = new();
    }

    private sealed record Released
    {
        public static readonly Released Instance = new();
    }
}

/// <summary>The message extractor that maps each shard to one entity with the same number. Akka's own messages carry their ids themselves.</summary>
internal sealed class ShardIdExtractor(int shards) : IMessageExtractor
{
    private readonly HashSet<string> ids = [.. Enumerable.Range(0, shards).Select(IdOf)];

    public static string IdOf(int shard) => shard.ToString(CultureInfo.InvariantCulture);

    public string? EntityId(object message) => message switch
    {
        ShardMessage shardMessage => IdOf(shardMessage.To),
        Question question => IdOf(question.Shard),
        _ => null,
    };

    public object? EntityMessage(object message) => message;

    public string? ShardId(object message) => EntityId(message);

    // An envelope can name any entity, such as a station. The region drops a message whose shard id is empty.
    public string ShardId(string entityId, object? messageHint = null) => ids.Contains(entityId) ? entityId : "";
}
