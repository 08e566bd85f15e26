using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Node.Membership;

/// <summary>The Akka serializer that sends messages between shards as protobuf.</summary>
internal sealed class ShardSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string Name = "told";

    public static string Hocon { get; } = $$"""
        akka.actor {
          serializers.shards = "{{typeof(ShardSerializer).AssemblyQualifiedName}}"
          serialization-bindings."{{typeof(ShardMessage).AssemblyQualifiedName}}" = shards
        }
        # The buffer can be small because senders resend messages to a moving shard.
        akka.cluster.sharding.buffer-size = 1000
        """;

    public override int Identifier => 1_701;

    public override string Manifest(object o) => Name;

    public override byte[] ToBinary(object obj) => ((IMessage)obj).ToByteArray();

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == Name ? ShardMessage.Parser.ParseFrom(bytes) : throw new SerializationException($"Unknown shard message manifest '{manifest}'.");
}
