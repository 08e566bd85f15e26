using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Simulation;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests the messages that carry the outcomes of several stations to the shard of their batch.</summary>
public class OutcomeGroupTests
{
    private const int Shards = 4, TooSmallForGroups = 1;

    private static readonly string[] Stations = [.. Enumerable.Range(0, 60).Select(number => $"S{number}")];

    [Fact]
    public void A_shard_sends_one_message_per_batch()
    {
        var (grouped, single) = (Run(_ => Result("""{"x":1}""")), Run(_ => Result("""{"x":1}"""), TooSmallForGroups));

        Sent(grouped).Count.ShouldBe(3 * (Shards - 1));
        Sent(single).Count.ShouldBeGreaterThan(3 * 30);
        Sent(single).ShouldAllBe(outcome => outcome.Others.IsEmpty);
        Uploads(grouped).ShouldBe(Uploads(single));
    }

    [Theory]
    [InlineData(300)]
    [InlineData(512 * 1024)]
    public void Groups_have_the_same_outcomes_and_uploads_as_single_messages(int envelopeBytesMax)
    {
        static CallOutcome Respond(SeenCall call) => (int.Parse(call.Station[1..], null) % 13) switch
        {
            0 => Error($"no value for {call.Station}"),
            1 => Nothing,
            _ => Result($$"""{"of":"{{call.Station}}","value":{{call.Input["value"]}}}"""),
        };
        var (grouped, single) = (Run(Respond, envelopeBytesMax), Run(Respond, TooSmallForGroups));

        Sent(grouped).Count.ShouldBeLessThan(Sent(single).Count);
        new BatchEnvelope { Outcomes = { Sent(grouped) } }.SingleOutcomes().ShouldBe(Sent(single), ignoreOrder: true);
        Uploads(grouped).ShouldBe(Uploads(single));
        Envelopes(grouped).Where(bytes => BatchEnvelope.Parser.ParseFrom(bytes).Outcomes.Count > 0).ShouldAllBe(bytes => bytes.Length <= envelopeBytesMax);
    }

    [Fact]
    public void The_bytes_of_a_group_are_pinned_and_equal_the_generated_encoding()
    {
        var batch = new PendingBatch("T:1:5", new SourcePartition("T", 2, 1), 5) { RecordMs = 9, WindowStartMs = 0, TraceParent = "p", IsReprocessed = true };
        var common = new CommonOutcome("m", batch, Outcome.Result, "r", 3, "v", 7);
        var groups = new OutcomeGroups(4, 1_000);
        groups.Begin(new TopicPartition("c", 0), common, new StationOutcome("A", "{}"u8.ToArray(), 6));
        groups.TryJoin(common, new StationOutcome("站", "{ }"u8.ToArray(), 300)).ShouldBeTrue();
        groups.TryJoin(common, new StationOutcome("C", default, 0)).ShouldBeTrue();
        groups.TryJoin(common with { Attempt = 1 }, new StationOutcome("D", default, 0)).ShouldBeFalse();
        List<byte[]> sent = [];

        groups.Take((_, envelope) => sent.Add(envelope));

        var expected = new BatchOutcome
        {
            Module = "m", BatchId = "T:1:5", Station = "A", Outcome = Outcome.Result, Result = ByteString.CopyFromUtf8("{}"), Reason = "r", Topic = "T",
            Incarnation = 2, Partition = 1, Offset = 5, Attempt = 3, WindowStartMs = 0, TookMs = 6, Kept = true, TraceParent = "p", Reprocessed = true,
            RecordMs = 9, PipelineVersion = 4, Version = "v", ForecastStartMs = 7,
            Others = ByteString.CopyFrom(Convert.FromHexString("AC02" + "03E7AB99" + "037B207D" + "00" + "0143" + "00")),
        };
        sent.ShouldHaveSingleItem().ShouldBe(new BatchEnvelope { Outcomes = { expected } }.ToByteArray());
    }

    [Fact]
    public void Malformed_outcomes_become_a_dead_letter_and_the_earlier_ones_are_applied()
    {
        var node = new CoreNode(OneModule());
        var manifest = new Manifest { BatchId = "METERS:0:9", Topic = Meters, Offset = 9, Modules = { "m" }, Stations = { "A", "B" } };
        var group = new BatchOutcome
        {
            Module = "m", BatchId = manifest.BatchId, Topic = Meters, Offset = 9, Outcome = Outcome.Result, Station = "A",
            Result = ByteString.CopyFromUtf8("{}"), Others = ByteString.CopyFrom([0, 1, (byte)'B', 2, .. "{}"u8, 0, 200]),
        };

        node.Receive(MessageChannel.Batches, new BatchEnvelope { Manifests = { manifest }, Outcomes = { group } });

        ((int)node.Upload("m")["station_count"]!).ShouldBe(2);
        node.DeadLetterReasons.ShouldBe(["bad-envelope"]);
    }

    [Fact]
    public void Arbitrary_bytes_are_either_consumed_or_left_untouched()
    {
        var random = TestSeed.Random(88);
        var taken = 0;
        for (var round = 0; round < 50_000; round++)
        {
            ReadOnlyMemory<byte> rest = random.GetItems<byte>([0, 1, 2, 3, 0x7F, 0x80, 0xFF], random.Next(24));
            var length = rest.Length;
            for (; StationOutcome.TryTake(ref rest, out var outcome); length = rest.Length, taken++)
                if (rest.Length + outcome.Result.Length + 3 > length) Assert.Fail($"round {round}");
            if (rest.Length != length) Assert.Fail($"round {round}");
        }

        taken.ShouldBeGreaterThan(1_000);
    }

    // All calls end before the next checkpoint, as they do under load.
    private static CoreNode Run(Func<SeenCall, CallOutcome> respond, int envelopeBytesMax = 512 * 1024)
    {
        var options = new CoreNodeOptions
        {
            Shards = Shards, CheckpointIdleMs = 1_000, Adjust = settings => settings with { EnvelopeBytesMax = envelopeBytesMax },
        };
        var node = new CoreNode(OneModule("\"retries\": 0, \"coalesce\": \"every\""), options).Module("m", call => respond(call));
        for (var value = 0; value < 3; value++)
        {
            node.Produce(Meters, Values(value, Stations));
            node.Advance(5_000);
        }

        return node;
    }

    private static IEnumerable<byte[]> Envelopes(CoreNode node) =>
        Enumerable.Range(0, Shards).SelectMany(shard => node.SentTo(MessageChannel.Batches, shard)).Select(entry => entry.Value);

    private static List<BatchOutcome> Sent(CoreNode node) => [.. Envelopes(node).SelectMany(bytes => BatchEnvelope.Parser.ParseFrom(bytes).Outcomes)];

    private static List<string> Uploads(CoreNode node)
    {
        node.Uploads("m").Count.ShouldBe(3);
        return [.. node.Logs("MODULE-OUTPUT-M").Select(entry => Encoding.UTF8.GetString(entry.Value))];
    }
}
