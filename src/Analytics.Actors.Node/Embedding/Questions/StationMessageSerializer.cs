using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Event;
using Akka.Serialization;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>
/// Serializes the messages of a <see cref="StationsActor"/> as JSON if the application's actor system is a cluster of its own. Akka's default serializer
/// would lose the content of each <see cref="JsonElement"/>.
/// </summary>
internal sealed class StationMessageSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public static readonly Type[] Types = [typeof(GetStation), typeof(StationSnapshot), typeof(StationNotFound)];

    private static readonly JsonSerializerOptions Deep = new() { MaxDepth = 256 };

    private readonly SnapshotChecks checks = new(problem => system.Log.Warning("ClientWarning: {0}.", problem));

    public override int Identifier => 1_704;

    public override string Manifest(object o) => o.GetType().Name;

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes(obj, Deep);

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var known = Array.Find(Types, type => type.Name == manifest) ?? throw new SerializationException($"Unknown station message manifest '{manifest}'.");
        var message = JsonSerializer.Deserialize(bytes, known, Deep)!;
        if (message is StationSnapshot snapshot) snapshot.Checks = checks;
        return message;
    }
}
