using System.Text.Json.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Engine.Handlers;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.Handlers.HandlerRig;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests the headers by which a consumer tells a whole batch from a fragment.</summary>
public class RevisionHeaderTests
{
    private const string Standard = """ "batch": { "deadline": "10s" }""", Custom = """ "batch": { "deadline": "10s", "handler": true }""";

    [Theory]
    [InlineData(Standard)]
    [InlineData(Custom)]
    public void A_batch_is_complete_when_every_station_has_a_result_an_error_or_no_result(string batch)
    {
        var node = Start(batch);
        node.Produce(Meters, Values(1, "A", "failing", "silent"));
        Headers(node).ShouldBe(["1 true"]);
    }

    [Theory]
    [InlineData(Standard)]
    [InlineData(Custom)]
    public void Only_the_revision_with_the_last_outcome_completes_a_batch(string batch)
    {
        var node = Start(batch);
        node.Produce(Meters, Values(1, "A", "silent", "slow-1", "slow-2"));
        node.Advance(10_000);
        node.Complete("m", "slow-1", Result("{}"));
        node.Advance(1_000);
        node.Complete("m", "slow-2", Error("no"));
        Headers(node).ShouldBe(["1 false", "2 false", "3 true"]);
    }

    [Fact]
    public void A_batch_that_ends_at_a_share_of_its_stations_is_not_complete()
    {
        var node = Start(""" "batch": { "completeAt": 0.5 }""");
        node.Produce(Meters, Values(1, "A", "slow"));
        Headers(node).ShouldBe(["1 false"]);
    }

    [Theory]
    [InlineData("silent", "1 true")]
    [InlineData("slow", "1 false")]
    public void A_payload_keeps_its_headers_across_a_crash_and_a_replay(string other, string expected)
    {
        var node = Start(Custom).Hold(Handler);
        node.Produce(Meters, Values(1, "A", other));
        node.Advance(10_000);
        node.Complete(Handler, First, Error("no"));
        node.Replay();
        node.Module(Handler, _ => Result("{}")).Recover(OneModule($"{Custom}, \"retries\": 9"));
        node.Advance(1_000);
        Headers(node).ShouldBe([expected]);
    }

    [Theory]
    [InlineData("[]", true)]
    [InlineData("[\"S2\"]", false)]
    public void A_call_that_an_earlier_release_stored_is_complete_only_without_missing_stations(string missing, bool isComplete)
    {
        var state = new HandlerCallState
        {
            Module = "m", Batch = new OpenBatch { BatchId = First }, Revision = 2, Upload = ByteString.CopyFromUtf8($$"""{"missing":{{missing}}}"""),
        };
        new HandlerCall("", state, 0).ReadRevision().ShouldBe(new BatchRevision(2, isComplete));
    }

    [Fact]
    public void The_value_of_a_standard_upload_has_no_flag()
    {
        var node = Start(Standard);
        node.Produce(Meters, Values(1, "A"));
        JsonNode.Parse(node.Logs(Output).Single().Value)!.AsObject().ContainsKey("complete").ShouldBeFalse();
    }

    private static CoreNode Start(string batch) => new CoreNode(OneModule($"{batch}, \"retries\": 0")).Module(Handler, _ => Result("{}"))
        .Module("m", call => call.Station switch { "A" => Result("{}"), "failing" => Error("no"), "silent" => Nothing, _ => null });

    private static List<string> Headers(CoreNode node) => [.. node.Logs(Output).Select(entry => $"{Of(entry, "aa-revision")} {Of(entry, "aa-complete")}")];

    private static string Of(LogEntry entry, string name) => entry.Headers.Single(header => header.Key == name).Value;
}
