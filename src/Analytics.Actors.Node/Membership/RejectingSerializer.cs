using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Replaces Akka's fallback serializer and rejects every message that has no serializer of its own. The fallback would write type names and
/// instantiate any type that an incoming message names.
/// </summary>
internal sealed class RejectingSerializer : Serializer
{
    // Akka passes the settings of the serializer that this class replaces.
    public RejectingSerializer(ExtendedActorSystem system, Config settings) : base(system) => _ = settings;

    public override int Identifier => 1_700;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) =>
        throw new SerializationException($"{obj.GetType()} cannot be sent between nodes because it has no registered serializer.");

    public override object FromBinary(byte[] bytes, Type type) =>
        throw new SerializationException("Another node sent a message whose type has no registered serializer.");
}
