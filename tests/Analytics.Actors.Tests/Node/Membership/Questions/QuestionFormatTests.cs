using Analytics.Actors.Node.Membership.Questions;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Node.Membership.Questions;

/// <summary>Pins the bytes that nodes of different releases exchange.</summary>
public class QuestionFormatTests
{
    private static readonly ByteString Json = ByteString.CopyFromUtf8("{}");

    [Fact]
    public void Questions_and_answers_keep_their_bytes()
    {
        var snapshot = new SnapshotData
        {
            Station = "S", Node = "n", Paused = true, PendingCalls = 2,
            Windows = { ["T"] = new WindowData { Fields = Json, NewestMs = 3, Failure = "f" } },
            States = { ["m"] = Json },
            Outcomes = { ["m"] = new OutcomeData { Kind = OutcomeData.Types.Kind.Error, TimeMs = 4, Reason = "r", Result = Json } },
        };
        Check(new Question { Number = 1, Shard = 2, Station = "S", Module = "m", Canceled = true }, "question.v1", "080110021a015322016d2801");
        Check(new Answer { Number = 1, NotFound = true }, "answer.v1", "08011001");
        Check(new Answer { Input = new InputData { Input = Json, State = Json } }, "answer.v1", "22080a027b7d12027b7d");
        Check(new Answer { Refusal = new Refusal { Reason = "r", Overloaded = true } }, "answer.v1", "2a050a01721001");
        Check(new Answer { Snapshot = snapshot }, "answer.v1",
            "1a350a015312016e180120022a0e0a015412090a027b7d10031a016632070a016d12027b7d3a100a016d120b080210041a017222027b7d");
    }

    private static void Check(IMessage message, string manifest, string hex)
    {
        var serializer = new QuestionSerializer(null!);
        (serializer.Identifier, serializer.Manifest(message)).ShouldBe((1_703, manifest));
        Convert.ToHexStringLower(serializer.ToBinary(message)).ShouldBe(hex);
        serializer.FromBinary(Convert.FromHexString(hex), manifest).ShouldBe(message);
    }
}
