using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Storage;
using Google.Protobuf;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.Handlers.HandlerRig;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Handlers;

/// <summary>Tests that pending handler calls survive crashes, graceful stops, pipeline changes and resharding.</summary>
public class HandlerRecoveryTests
{
    [Fact]
    public void A_crash_at_any_step_leaves_one_upload_per_batch()
    {
        var steps = Run(0).Steps;
        for (var step = 1; step <= steps; step++)
        {
            Run(step).Uploads("m").Select(upload => $"{upload["batch_id"]}/{upload["results"]!.AsArray().Count}")
                .ShouldBe(["METERS:0:0/3", "METERS:0:1/1"], ignoreOrder: true, $"step {step}");
        }

        static CoreNode Run(int crash)
        {
            var node = new CoreNode(Handled(), new CoreNodeOptions { Shards = 2, CrashAtSteps = new HashSet<int> { crash } }).Module(Handler, Echo);
            node.Produce(Meters, Values(1, "A", "B", "C"));
            node.Produce(Meters, Values(2, "A"));
            node.Advance(5_000);
            return node;
        }
    }

    [Fact]
    public void The_handler_is_called_only_after_its_input_is_committed()
    {
        var node = new CoreNode(Handled(), new CoreNodeOptions { CheckpointIdleMs = 1_000 });
        var rows = 0;
        node.Module(Handler, call =>
        {
            rows = node.HandlerRows().Count;
            return Echo(call);
        });
        node.Produce(Meters, Values(1, "A", "B"));
        node.Advance(100);
        rows.ShouldBeGreaterThan(0);
        node.Uploads("m").Count.ShouldBe(1, "the call does not wait for the checkpoint interval");
    }

    [Fact]
    public void A_call_that_crashes_the_process_runs_alone_once_and_then_leaves_a_dead_letter()
    {
        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A"));
        node.Recover();
        node.Recover();
        node.Produce(Meters, Values(2, "B"));
        node.Calls.ShouldNotContain(call => call.Station == "B", "the last attempt runs alone");
        node.Module(Handler, Echo).Recover();
        node.HandlerCalls().Where(call => call.Station == First).Select(call => call.Call.Id.Attempt).ShouldBe([1, 2, 3]);
        node.FindDeadLetter().DeadLetter.Reason.Detail.ShouldEndWith("the process terminated 3 times during this call");
        ((string)node.Upload("m")["batch_id"]!).ShouldBe("METERS:0:1");
    }

    [Fact]
    public void A_graceful_stop_waits_for_the_call_and_does_not_count_an_interrupted_attempt()
    {
        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A"));
        node.Send(new StopRequested());
        node.Advance(4_000);
        node.Core.Phases.ShouldNotBeEmpty();
        node.Advance(2_000);
        node.Core.Phases.ShouldBeEmpty();
        node.Module(Handler, Echo).Recover();
        node.HandlerCalls().Select(call => call.Call.Id.Attempt).ShouldBe([1, 1]);
        node.Uploads("m").Count.ShouldBe(1);
    }

    [Fact]
    public void Retries_do_not_write_the_results_again()
    {
        var node = new CoreNode(Handled()).Module(Handler, _ => Error("no"));
        node.Produce(Meters, Values(1, "A"));
        node.Advance(60_000);
        node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Count(row => row is { Kind: EntityKind.HandlerCall, State.Length: > 10 }).ShouldBe(1);
        node.HandlerRows().ShouldBeEmpty();
    }

    [Fact]
    public void Without_the_handler_pending_calls_become_standard_uploads_in_order()
    {
        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A", "B"));
        node.Produce(Meters, Values(2, "A"));
        node.Write(Meters, Values(3, "A"));
        node.Recover(OneModule());
        node.Uploads("m").Select(upload => $"{upload["batch_id"]}/{upload["station_count"]}").ShouldBe(["METERS:0:0/2", "METERS:0:1/1", "METERS:0:2/1"]);
        node.HandlerRows().ShouldBeEmpty();
    }

    [Fact]
    public void Without_the_module_pending_calls_become_dead_letters_that_can_be_replayed_later()
    {
        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A", "B"));
        node.Recover(With(""" "other": { "topics": ["METERS"] } """));
        node.FindDeadLetter().DeadLetter.Reason.Detail.ShouldEndWith("the module was removed or disabled");
        node.Module(Handler, Echo).Recover(Handled());
        node.Replay();
        node.Upload("m")["results"]!.AsArray().Count.ShouldBe(2);
    }

    [Fact]
    public void A_handler_that_is_added_receives_the_batches_that_were_open()
    {
        var node = new CoreNode(OneModule()).Module("m", call => call.Station == "B" ? null : Result("{}")).Module(Handler, Echo);
        node.Produce(Meters, Values(1, "A", "B"));
        node.Module("m", _ => Result("{}")).Recover(Handled());
        node.Upload("m")["results"]!.AsArray().Count.ShouldBe(2);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void Pending_calls_and_their_attempts_survive_resharding_in_a_database(int shards)
    {
        using var file = new DatabaseFile();
        var options = new CoreNodeOptions { Shards = 3, OpenStore = () => new SqliteCheckpointStore(file.Path, TestTimeouts.Sqlite) };
        var node = new CoreNode(Handled("\"retries\": 20"), options).Module(Handler, _ => Error("no"));
        for (var number = 0; number < 12; number++) node.Produce(Meters, number % 2 == 0 ? Values(number, "A") : Values(number, "A", "B"));
        node.Reshard(shards).ShouldBeEmpty();
        node.Module(Handler, Echo).Advance(60_000);
        var offsets = node.Uploads("m").Select(upload => int.Parse(((string)upload["batch_id"]!)["METERS:0:".Length..], null)).ToList();
        offsets.ShouldBe(Enumerable.Range(0, 12), ignoreOrder: true);
        offsets.Where(offset => offset % 2 == 0).ShouldBeInOrder("the batches of one station keep their order");
        node.HandlerCalls().ShouldContain(call => call.Call.Id.Attempt > 1);
        node.Close();
    }

    [Fact]
    public void The_stored_form_of_a_pending_call_is_pinned()
    {
        const string Upload = """{"batch_id":"T:0:7","module":"m","stations":[{"station_id":"A"}],"expected_count":1,"failed":[],"missing":[],"revision":2}""";
        byte[] stored =
        [
            .. Convert.FromHexString("0A016D10091A0E0A05543A303A37120154280738012002" + "2A7A"), .. Encoding.UTF8.GetBytes(Upload),
            .. Convert.FromHexString("30053A017442014F4A01415203302D3158016001"),
        ];
        new HandlerCallState
        {
            Module = "m", Sequence = 9, Batch = new OpenBatch { BatchId = "T:0:7", Topic = "T", Offset = 7, Home = true }, Revision = 2,
            Upload = ByteString.CopyFromUtf8(Upload), CreatedMs = 5, TraceParents = { "t" }, OutputTopic = "O", Station = "A", ReplayOf = "0-1",
            ExpectedCount = 1, ReportedCount = 1,
        }.ToByteArray().ShouldBe(stored);
        var afterCrash = new CallRegister(new CoreNode(Handled()).Shard.Outputs, writeAheadCheckpoints: 1);
        var call = new HandlerRows(hasStore: true).Load(
            [new EntityState((EntityKind)5, "0.9\u001fattempts", [0x08, 2, 0x10, 1]), new EntityState((EntityKind)5, "0.9", stored)], afterCrash)
            .ShouldHaveSingleItem();
        (call.Trigger.Attempts, call.Trigger.Failures, call.ToInput().GetElement("results").GetRawText()).ShouldBe((2, 1, """[{"station_id":"A"}]"""));

        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A"));
        node.HandlerRows().Select(row => ((int)row.Kind, row.Key)).ShouldBe([(5, "0.2"), (5, "0.2\u001fattempts")]);
    }
}
