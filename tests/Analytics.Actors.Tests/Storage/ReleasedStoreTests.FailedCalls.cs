using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Engine;

namespace Analytics.Actors.Tests.Storage;

// Checks the rows of schemas 18 and 19. Version 4 broke the modules "check" and "check_window", and the operator accepted their failures. Check 2 then
// failed for two stations. The release replayed "check" for CP2, and the dependent module "check_report" failed in that replay.
public sealed partial class ReleasedStoreTests
{
    private const string Check = "check", CheckReport = "check_report", CheckWindow = "check_window";

    public static TheoryData<string> WithFailedCalls =>
        [NinthStopped, NinthKilled, NinthStoppedOnServer, NinthKilledOnServer, TenthStopped, TenthKilled, TenthStoppedOnServer, TenthKilledOnServer];

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithFailedCalls))]
    public void Failed_calls_keep_their_inputs_and_their_private_state(string name)
    {
        using var released = new ReleasedStore(name, server);
        var node = Start(released, PipelineOf(released));
        string[] expected =
        [
            "check CP1 call-failed Open", "check_report CP1 call-skipped Open", "check_window CP1 call-failed Open",
            "check CP2 call-failed Replayed", "check_report CP2 call-failed Open", "check_window CP2 call-failed Open",
        ];
        node.FailedCalls.Select(stored => $"{stored.DeadLetter.Call!.Module} {stored.DeadLetter.Station} {stored.DeadLetter.Reason.Code} {stored.State}")
            .ShouldBe(expected, ignoreOrder: true);

        var failed = FailedCall(node, Check, "CP1");
        var input = InputOf(failed);
        ((int)input["number"]!).ShouldBe(2);
        input["sendTime"]!.AsArray().Count.ShouldBe(8);
        failed.ToInput().TryGetTimes("sendTime", out var times).ShouldBeTrue();
        times.Length.ShouldBe(8);
        ModuleInputs.Cells([input]).ShouldHaveSingleItem().ShouldBe(KeyValuePair.Create((Hours[0], "1"), 10.0));
        ((int)JsonNode.Parse(failed.ToCall().Input.State.Span)!["checks"]!).ShouldBe(1);
        // The stored input has the result of check 1. The output of the release's replay replaces it.
        ((int)InputOf(FailedCall(node, CheckReport, "CP2"))["checks"]!).ShouldBe(2);
        node.Close();
    }

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithFailedCalls))]
    public void Failed_and_skipped_calls_are_replayed_into_their_batches_with_unused_revisions(string name)
    {
        using var released = new ReleasedStore(name, server);
        var node = Start(released, PipelineOf(released));
        FailedCall(node, CheckReport, "CP1").InputObstacle.ShouldNotBeNull();

        // The release's replay has reserved the revisions up to 1,001,001, and each replay leaves 1,000 for recompute.
        ((int)Replay(Check)["revision"]!).ShouldBe(1_002_002);
        ((int)InputOf(FailedCall(node, CheckReport, "CP1"))["checks"]!).ShouldBe(7);
        Replay(CheckReport);
        Replay(CheckWindow);
        node.FailedCalls.Where(stored => stored.DeadLetter.Station == "CP1").ShouldAllBe(stored => stored.State == DeadLetterState.Replayed);
        node.Close();

        JsonObject Replay(string module)
        {
            var call = FailedCall(node, module, "CP1");
            call.FindObstacle(isNamed: false, withHandler: false, node.NowMs).ShouldBeNull();
            node.Send(new CallsReplayed(node.Shard.Epoch, module, [call.Complete(CoreNode.Result("""{"checks":7}"""))], "operator"));
            var upload = node.Upload(module);
            ((string?)upload["batch_id"]).ShouldBe(call.DeadLetter.Call!.Batch);
            return upload;
        }
    }

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithFailedCalls))]
    public async Task A_trial_keeps_its_accepted_failures(string name)
    {
        using var released = new ReleasedStore(name, server);
        var (group, shards) = released.Pins;
        await using var store = (CheckpointStore)released.Connect();
        await store.OpenAsync(group, shards, default);
        (await store.ReadTrialsAsync(default)).Single(trial => trial.Module == Check).Accepted.ShouldBe(["check:60896441", "check_window:60896441"]);
    }

    private static KeptCall FailedCall(CoreNode node, string module, string station)
    {
        var calls = node.FailedCalls;
        var found = calls.Single(stored => stored.DeadLetter.Call!.Module == module && stored.DeadLetter.Station == station);
        return new KeptCall(found.DeadLetter, calls.ToDictionary(stored => stored.Id), node.Settings.Pipeline);
    }

    private static JsonObject InputOf(KeptCall call) => JsonNode.Parse(call.ToCall().Input.ToJson())!.AsObject();
}
