using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;

namespace Analytics.Actors.Node.Membership.Questions;

/// <summary>The Akka serializer that sends questions and answers as Protobuf.</summary>
internal sealed class QuestionSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string QuestionManifest = "question.v1", AnswerManifest = "answer.v1";

    public static string Hocon { get; } = $$"""
        akka.actor {
          serializers.questions = "{{typeof(QuestionSerializer).AssemblyQualifiedName}}"
          serialization-bindings."{{typeof(Question).AssemblyQualifiedName}}" = questions
          serialization-bindings."{{typeof(Answer).AssemblyQualifiedName}}" = questions
        }
        """;

    public override int Identifier => 1_703;

    public override string Manifest(object o) => o is Question ? QuestionManifest : AnswerManifest;

    public override byte[] ToBinary(object obj) => ((IMessage)obj).ToByteArray();

    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        QuestionManifest => Question.Parser.ParseFrom(bytes),
        AnswerManifest => Answer.Parser.ParseFrom(bytes),
        _ => throw new SerializationException($"Unknown question manifest '{manifest}'."),
    };
}
