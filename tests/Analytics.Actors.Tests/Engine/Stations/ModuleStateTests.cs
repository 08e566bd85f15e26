using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests the private state of modules: when it changes, what it survives, and when it is deleted.</summary>
public class ModuleStateTests
{
    private const long DayMs = 86_400_000;
    private const string Expiring = """ "ttl": "10min" """;

    private static readonly CoreNodeOptions Passivating = new() { Adjust = settings => settings with { PassivateAfterMs = 5_000 } };

    private static string StateOf(SeenCall call) => Encoding.UTF8.GetString(call.Call.Input.State.Span);

    private static CallOutcome With(CallOutcome outcome, string state) => outcome with { State = Encoding.UTF8.GetBytes(state) };

    private static CallOutcome? Count(SeenCall call) => CallOutcome.Of(ModuleResult.FromJson("""{"ok":true}"""u8.ToArray())
        .WithSerializedState(new Counter((call.Call.Input.DeserializeState<Counter>()?.Calls ?? 0) + 1)));

    private static IEnumerable<EntityState> StateRows(IEnumerable<EntityState> rows) =>
        rows.Where(row => row.Key.Contains("#state:", StringComparison.Ordinal));

    private static string NextState(CoreNode node, string station = "S1")
    {
        node.Produce(Meters, Values(0, station));
        return StateOf(node.Calls.Last(call => call.Module == "m" && call.Station == station));
    }

    [Fact]
    public void A_reset_repeats_the_running_call_with_an_empty_state_and_keeps_other_stations()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2"));
        foreach (var station in (string[])["S1", "S2"]) node.Complete("m", station, With(Result("{}"), """{"n":1000}"""));
        node.Produce(Meters, Values(2, "S1"));
        node.Send(new StationCommandIssued(1, new ShardId(0), node.Shard.Epoch, "S1", StationCommand.ResetState, "anna", "m"));
        node.Complete("m", "S1", With(Result("{}"), """{"n":1001}"""));
        StateOf(node.Calls[^1]).ShouldBe("");
        node.Complete("m", "S1", With(Result("{}"), """{"n":1}"""));
        (NextState(node), NextState(node, "S2")).ShouldBe(("""{"n":1}""", """{"n":1000}"""));
    }

    [Fact]
    public void A_queued_call_receives_the_state_of_the_call_before_it()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        for (var value = 1; value <= 4; value++) node.Produce(Meters, Values(value, "S1"));
        node.Complete("m", "S1", With(Result("{}"), """{"n":1}"""));
        node.Complete("m", "S1", With(Nothing, """{"n":2}"""));
        node.Complete("m", "S1", Result("{}"));
        node.Calls.Select(StateOf).ShouldBe(["", """{"n":1}""", """{"n":2}""", """{"n":2}"""]);
        NextState(node, "S2").ShouldBeEmpty();
    }

    [Fact]
    public void Errors_timeouts_late_returns_and_oversized_results_leave_the_state_unchanged()
    {
        const string First = """{"n":1}""", Wrong = """{"n":-1}""";
        var node = new CoreNode(OneModule(""" "retries": 1 """)).Hold("m");
        for (var value = 1; value <= 5; value++) node.Produce(Meters, Values(value, "S1"));
        node.Complete("m", "S1", With(Result("{}"), First));
        node.Complete("m", "S1", With(Error("first attempt"), Wrong));
        node.Advance(5_000);
        node.Complete("m", "S1", With(Error("last attempt"), Wrong));
        node.Complete("m", "S1", With(TimedOut, Wrong), releases: false);
        node.Send(new CallReturned(node.Calls[^1].Call.Id, With(Result("{}"), Wrong), true));
        node.Complete("m", "S1", With(Result($$"""{"a":"{{new string('x', node.Settings.RecordBytesMax)}}"}"""), Wrong));
        node.Calls.Select(StateOf).ShouldBe(["", First, First, First, First, First]);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Each_call_counts_once_wherever_the_process_crashes()
    {
        for (var step = 1; step <= 90; step++)
        {
            var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 2, CrashAtSteps = new HashSet<int> { step } }).Module("m", Count);
            for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1", "S2", "S3"));
            node.Advance(5_000);
            NextState(node).ShouldBe("""{"Calls":3}""", $"crash at step {step}");
        }
    }

    [Fact]
    public void The_state_survives_passivation_resharding_and_a_disabled_or_removed_module()
    {
        var stations = Enumerable.Range(1, 8).Select(number => $"S{number}").ToArray();
        var node = new CoreNode(OneModule(), Passivating).Module("m", Count);
        node.Produce(Meters, Values(1, stations));
        node.Advance(130_000);
        node.Shard.Stations.ShouldBeEmpty();
        node.Produce(Meters, Values(2, stations));
        node.Reshard(3).ShouldBeEmpty();
        foreach (var pipeline in new[] { OneModule(""" "enabled": false """), OneModule().Replace("\"m\"", "\"other\"", StringComparison.Ordinal) })
        {
            node.Restart(PipelineFiles.Valid(pipeline));
            node.Produce(Meters, Values(3, stations));
            node.Advance(130_000);
        }

        node.Restart(PipelineFiles.Valid(OneModule()));
        stations.Select(station => NextState(node, station)).ShouldAllBe(state => state == """{"Calls":2}""");
    }

    [Fact]
    public void Only_a_changed_state_is_written_and_an_empty_object_deletes_its_row()
    {
        var states = new Queue<string>(["{}", """{"n":1}""", """{"n":1}""", "", """{"n":2}""", " { } ", "{}"]);
        var node = new CoreNode(OneModule()).Module("m", _ => With(Result("{}"), states.Dequeue()));
        while (states.Count > 0) node.Produce(Meters, Values(states.Count, "S1"));
        StateRows(node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities)).Select(row => row.State is not null).ShouldBe([true, true, false]);
        StateOf(node.Calls[^1]).ShouldBeEmpty();
        node.Shard.Stations["S1"].States.ShouldBeNull();
    }

    [Fact]
    public void The_state_is_in_no_upload_dead_letter_or_input()
    {
        var node = new CoreNode(
                SmallPipelines.With(""" "m": { "topics": ["METERS"] }, "d": { "topics": [], "dependsOn": ["m"], "batch": "none", "retries": 0 } """))
            .Module("m", _ => With(Result("""{"a":1}"""), """{"secret":1}""")).Module("d", _ => With(Error("failed"), """{"secret":2}"""));
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.Where(call => call.Module == "d").Select(StateOf).ShouldBe(["", ""]);
        (node.Uploads("m").Count, node.DeadLetters.Count).ShouldBe((2, 2));
        string.Concat(node.Uploads("m").Concat(node.DeadLetters).Concat(node.Calls.Select(call => call.Input))).ShouldNotContain("secret");
    }

    [Theory]
    [InlineData("m")]
    [InlineData("renamed")]
    public void Forget_deletes_the_state_of_declared_and_removed_modules(string declared)
    {
        var node = new CoreNode(OneModule()).Module("m", Count);
        node.Produce(Meters, Values(1, "S1"));
        node.Restart(PipelineFiles.Valid(OneModule().Replace("\"m\"", $"\"{declared}\"", StringComparison.Ordinal)));
        node.Send(new StationCommandIssued(1, new ShardId(0), node.Shard.Epoch, "S1", StationCommand.Forget, "anna"));
        node.TakeOverAll().Single().Entities.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_state_outlives_the_windows_by_30_days(bool restarts)
    {
        var node = new CoreNode(OneModule(topicOptions: """ "ttl": "1d" """), Passivating).Module("m", Count);
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Advance(20 * DayMs);
        if (restarts) node.Restart();
        node.Advance(10 * DayMs);
        NextState(node, "S1").ShouldBe("""{"Calls":1}""");
        node.Advance(3 * DayMs);
        node.Shard.StationCount.ShouldBe(1);
        node.TakeOverAll().Single().Entities.Select(row => row.Key).ShouldBe(["S1", "S1\u001f#state:m"], ignoreOrder: true);
    }

    [Fact]
    public void A_station_that_has_only_a_state_is_not_called_by_its_interval()
    {
        var node = new CoreNode(OneModule(""" "trigger": { "interval": "47s" }, "onIncomplete": { "call": "1s" } """, Expiring)).Module("m", Count);
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_800_000);
        var calls = node.Calls.Count;
        calls.ShouldBeInRange(12, 15);
        node.Restart();
        node.Send(new StationCommandIssued(1, new ShardId(0), node.Shard.Epoch, "S1", StationCommand.Resume, "anna"));
        node.Advance(1_800_000);
        node.Calls.Count.ShouldBe(calls);
        node.Shard.StationCount.ShouldBe(1);
    }

    [Fact]
    public void The_state_of_a_removed_module_is_deleted_30_days_after_its_last_change()
    {
        var pipeline = OneModule(topicOptions: """ "ttl": "90d" """);
        var node = new CoreNode(pipeline, Passivating).Module("m", Count);
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(3 * DayMs);
        node.Produce(Meters, Values(1, "S2"));
        node.Restart(PipelineFiles.Valid(pipeline.Replace("\"m\"", "\"other\"", StringComparison.Ordinal)));
        node.Advance(28 * DayMs);
        StateRows(node.TakeOverAll().Single().Entities).Select(row => row.Key).ShouldBe(["S2\u001f#state:m"]);
    }

    [Theory]
    [InlineData("[1]", "the module state is not a JSON object")]
    [InlineData("""{"a":""", "the module state is not a JSON object: ")]
    [InlineData("{} {}", "the module state is not a JSON object: ")]
    [InlineData(" ", "the module state is not a JSON object")]
    [InlineData("""{"a":"\ud800"}""", "the module state contains a string with an unpaired surrogate")]
    public void An_invalid_state_fails_the_attempt(string state, string reason)
    {
        foreach (var result in new[] { ModuleResult.Nothing, ModuleResult.FromJson("{}"u8.ToArray()) })
        {
            var outcome = CallOutcome.Of(result.WithState(Encoding.UTF8.GetBytes(state)));
            (outcome.Kind, outcome.State.Length).ShouldBe((CallOutcomeKind.Error, 0));
            outcome.Reason.ShouldStartWith(reason);
        }
    }

    [Fact]
    public void A_state_above_the_limit_fails_the_attempt()
    {
        static CallOutcome OfSize(int bytes) =>
            CallOutcome.Of(ModuleResult.Nothing.WithState(Encoding.UTF8.GetBytes($$"""{"a":"{{new string('x', bytes - 8)}}"}""")));
        OfSize(ModuleResult.StateBytesMax).Kind.ShouldBe(CallOutcomeKind.Nothing);
        OfSize(ModuleResult.StateBytesMax + 1).Reason
            .ShouldBe("the module state is 262145 bytes, which exceeds the limit of 262144 bytes. Keep less data in it.");
    }

    private sealed record Counter(int Calls);
}
