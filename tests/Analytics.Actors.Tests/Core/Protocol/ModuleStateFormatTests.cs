using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Tests.Engine;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Core.Protocol;

/// <summary>Pins the stored bytes of private states, and of the versions and record times that uploads report. The expected bytes must never change.</summary>
public class ModuleStateFormatTests
{
    private const long TimeMs = 1_763_000_000_000;

    // TimeMs as a varint.
    private const string Time = "80BCF4D7A733";

    public static TheoryData<object, string> Messages => new()
    {
        { new StationState { StatesExpireMs = TimeMs }, "30" + Time },
        { new TriggerState { RecordMs = TimeMs, Batches = { new OpenBatch { RecordMs = TimeMs } } }, "1A0750" + Time + "78" + Time },
        {
            new BatchState { RecordMs = TimeMs, PipelineVersion = 0, Version = "a", Outcomes = { new BatchOutcomeState { Version = "" } } },
            "3A024200" + "78" + Time + "800100" + "8A010161"
        },
        { new BatchOutcome { RecordMs = TimeMs, PipelineVersion = 0, Version = "a" }, "8801" + Time + "900100" + "9A010161" },
    };

    [Theory]
    [MemberData(nameof(Messages), DisableDiscoveryEnumeration = true)]
    public void A_message_keeps_its_bytes(object sample, string hex)
    {
        var message = (IMessage)sample;
        Convert.ToHexString(message.ToByteArray()).ShouldBe(hex);
        message.Descriptor.Parser.ParseFrom(Convert.FromHexString(hex)).ShouldBe(message);
    }

    [Fact]
    public void The_row_of_a_private_state_keeps_its_kind_key_and_bytes()
    {
        var node = new CoreNode(SmallPipelines.OneModule()).Module("m", _ => CoreNode.Nothing with { State = """{"n":1}"""u8.ToArray() });
        node.Produce(SmallPipelines.Meters, SmallPipelines.Values(1, "S1"));
        var row = node.TakeOverAll().Single().Entities.Single(stored => stored.Key == "S1\u001f#state:m");
        (row.Kind, Convert.ToHexString(row.State!)).ShouldBe((EntityKind.Window, "0A077B226E223A317D" + "10" + Time));
    }
}
