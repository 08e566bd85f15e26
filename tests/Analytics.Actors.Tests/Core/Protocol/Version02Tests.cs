using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Tests.Tidy;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Core.Protocol;

/// <summary>
/// Tests the formats that version 0.2 added to databases and topics: event-time windows, ended batches retained for late outcomes, additional rows of
/// large batches, and station rows. <see cref="FormatTests"/> does the same for version 0.1.
/// </summary>
public class Version02Tests
{
    private const long WindowMs = 1_763_000_000_000;
    private static readonly JsonObject Golden =
        (JsonObject)JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "tests", "Analytics.Actors.Tests", "Core", "Protocol", "v0.2.json")))!;

    private static readonly Dictionary<string, IMessage> Messages = new()
    {
        ["parts-envelope"] = new EventsEnvelope
        {
            Records =
            {
                new RecordEvents
                {
                    Topic = "METERS", Incarnation = 1, Partition = 2, Offset = 3, TimestampMs = WindowMs + 1, PreviousOffset = -1,
                    Batches = { new BatchReference { Module = "m", BatchId = "METERS:2:3" } },
                    Events =
                    {
                        new RecordEvent
                        {
                            Station = "S1", Items = { Text("""{"a":1}""") },
                            Batches = { new BatchReference { Module = "w", BatchId = "METERS:2025-11-13T02:13:20Z", WindowStartMs = WindowMs } },
                        },
                    },
                },
            },
        },
        ["batch-envelope-manifests"] = new BatchEnvelope
        {
            Manifests =
            {
                new Manifest
                {
                    Topic = "METERS", Incarnation = 1, Partition = 2, Offset = 3, PreviousOffset = 2,
                    Windows =
                    {
                        new WindowAddition { Module = "w", StartMs = WindowMs, NewestMs = WindowMs + 7, Stations = { "S1", "S2" } },
                        new WindowAddition { Module = "w", StartMs = 0, NewestMs = 1, Stations = { "S3" } },
                    },
                },
            },
        },
        ["batch-envelope-answers"] = new BatchEnvelope
        {
            Origin = "c0decafe0123.0.1.2",
            Outcomes =
            {
                new BatchOutcome
                {
                    Module = "w", BatchId = "METERS:2025-11-13T02:13:20Z", Station = "S1", Outcome = Outcome.Result, Result = Text("""{"x":1}"""),
                    Topic = "METERS", Partition = 2, Offset = 3, Attempt = 1, WindowStartMs = WindowMs,
                },
            },
        },
        ["shard-state"] = new ShardState
        {
            NextTrigger = 44, Stations = 7,
            WindowClocks = { new WindowClockState { Module = "w", Topic = "METERS", HighestMs = WindowMs + 9_000, ForgottenMs = WindowMs - 9_999 } },
        },
        ["station-state"] = new StationState
        {
            Triggers =
            {
                new TriggerState
                {
                    Id = 41, Module = "w", CapturedMs = WindowMs + 500,
                    Batches = { new OpenBatch { BatchId = "METERS:2025-11-13T02:13:20Z", Topic = "METERS", Partition = 2, Offset = 3,
                        WindowStartMs = WindowMs } },
                },
            },
            WakeMs = WindowMs + 60_000,
        },
        ["batch-state-window"] = new BatchState
        {
            Module = "w",
            Batch = new OpenBatch { BatchId = "METERS:2025-11-13T02:13:20Z", Topic = "METERS", Partition = 2, Offset = 3, WindowStartMs = WindowMs },
            ManifestSeen = true, OpenedMs = WindowMs + 100, DeadlineMs = WindowMs + 5_100, Expected = { "S1", "S2" }, Announced = { 3, 1 },
            Outcomes =
            {
                new BatchOutcomeState { Station = "S1", Outcome = 1, Result = Text("""{"x":1}"""), OutcomeCount = 2 },
                new BatchOutcomeState { Station = "S9", Outcome = 2, Reason = "early" },
            },
        },
        // An additional row with the third outcome of S1 and an outcome of S2.
        ["batch-state-window-tail"] = new BatchState
        {
            Module = "w",
            Batch = new OpenBatch { BatchId = "METERS:2025-11-13T02:13:20Z", Topic = "METERS", Partition = 2, Offset = 3, WindowStartMs = WindowMs },
            ManifestSeen = true, OpenedMs = WindowMs + 100, DeadlineMs = WindowMs + 6_000, Expected = { "S1", "S2" }, Announced = { 3, 1 },
            Outcomes =
            {
                new BatchOutcomeState { Station = "S1", Outcome = 1, Result = Text("""{"x":2}"""), OutcomeCount = 3 },
                new BatchOutcomeState { Station = "S2", Outcome = 3, Reason = "no" },
            },
        },
        ["batch-state-window-over"] = new BatchState
        {
            Module = "w",
            Batch = new OpenBatch { BatchId = "METERS:2025-11-13T02:13:20Z", Topic = "METERS", Partition = 2, Offset = 3, WindowStartMs = WindowMs },
            ManifestSeen = true, OpenedMs = WindowMs + 100, DeadlineMs = WindowMs + 6_000, Expected = { "S1" }, Announced = { 1 },
            Outcomes = { new BatchOutcomeState { Station = "S1", Outcome = 1, Uploaded = true } },
            EndedMs = WindowMs + 6_000, RetainedUntilMs = WindowMs + 606_000, Revision = 1, ExpectedCount = 1,
        },
        ["batch-state-over"] = new BatchState
        {
            Module = "m", Batch = new OpenBatch { BatchId = "METERS:2:3", Topic = "METERS", Partition = 2, Offset = 3 },
            ManifestSeen = true, OpenedMs = WindowMs, DeadlineMs = WindowMs + 5_000, Expected = { "S3", "S4" },
            Outcomes = { new BatchOutcomeState { Station = "S3", Outcome = 1, Result = Text("""{"x":3}""") } },
            EndedMs = WindowMs + 5_000, RetainedUntilMs = WindowMs + 605_000, Revision = 1, ExpectedCount = 4, RevisionDueMs = WindowMs + 7_000,
        },
    };

    public static TheoryData<string> Names => new(Messages.Keys);

    [Theory]
    [MemberData(nameof(Names))]
    public void A_message_of_version_02_is_read_with_its_content_and_written_back_identically(string name)
    {
        var read = Messages[name].Descriptor.Parser.ParseFrom(Bytes(name));
        read.ShouldBe(Messages[name]);
        Convert.ToHexString(read.ToByteArray()).ShouldBe(Hex(name));
    }

    [Fact]
    public void The_messages_and_the_golden_bytes_have_the_same_names() =>
        Golden["messages"]!.AsObject().Select(entry => entry.Key).ShouldBe(Messages.Keys, ignoreOrder: true);

    [Fact]
    public void A_window_of_version_02_resumes_from_its_saved_state()
    {
        var batch = BatchRows.Load(Bytes("batch-state-window"));
        batch.Opening.ShouldBe(new Analytics.Actors.Engine.Outputs.PendingBatch("METERS:2025-11-13T02:13:20Z", new SourcePartition("METERS", 0, 2), 3, WindowMs));
        (batch.IsOpen, batch.DueMs, batch.ExpectedCount, batch.ReportedCount).ShouldBe((true, WindowMs + 5_100, 2, 0));
        Convert.ToHexString(new BatchStateWriter().Write(batch, batch.Members.All)).ShouldBe(Hex("batch-state-window"));
    }

    [Fact]
    public void A_large_batch_of_version_02_is_restored_from_its_rows()
    {
        var head = new EntityState(EntityKind.Batch, Key("batch-key"), Bytes("batch-state-window"));
        var tail = new EntityState(EntityKind.Batch, Key("batch-tail-key"), Bytes("batch-state-window-tail"));
        BatchRows.DeltaKey(new BatchKey("w", "METERS:2025-11-13T02:13:20Z"), 0).ShouldBe(tail.Key);
        var batch = BatchRows.Load([tail, head]).ShouldHaveSingleItem();
        batch.ReportedCount.ShouldBe(2);
        batch.DueMs.ShouldBe(WindowMs + 6_000);
        batch.Expected.Select(member => $"{member.Station} {member.Outcome} {System.Text.Encoding.UTF8.GetString(member.Result.Span)}").ShouldBe(["S1 Result {\"x\":2}", "S2 Error "]);
    }

    [Theory]
    [InlineData("batch-state-over", WindowMs + 7_000, 4, 3)]
    [InlineData("batch-state-window-over", WindowMs + 606_000, 1, 1)]
    public void A_finished_batch_of_version_02_still_accepts_late_outcomes(string name, long dueMs, int expected, int reported)
    {
        var batch = BatchRows.Load(Bytes(name));
        (batch.IsFinished, batch.IsOpen, batch.Revision).ShouldBe((true, false, 1));
        (batch.DueMs, batch.ExpectedCount, batch.ReportedCount).ShouldBe((dueMs, expected, reported));
        Convert.ToHexString(new BatchStateWriter().Write(batch, batch.Members.All)).ShouldBe(Hex(name));
    }

    private static string Hex(string name) => (string)Golden["messages"]![name]!;

    private static byte[] Bytes(string name) => Convert.FromHexString(Hex(name));

    private static string Key(string name) => (string)Golden["texts"]![name]!;

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);
}
