using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine.Fetching;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests timers, items and intervals in backlogs, across restarts and across changes of the pipeline.</summary>
public sealed class EffectTests
{
    private const long Minute = JoinNode.Minute, Past = JoinNode.Past;

    private const string Pipeline = """
        { "topics": { "METERS": { "fields": ["kw"] }, "NOTES": { "from": ["m"], "fields": ["n"] } },
          "modules": { "m": { "topics": ["METERS"] }, "notes": { "topics": ["NOTES"] } } }
        """;

    private const string Sites = """
        { "topics": { "METERS": { "fields": ["kw"] }, "MODULE-OUTPUT-M": { "station": "site" } },
          "modules": { "m": { "topics": ["METERS"] }, "site": { "topics": ["MODULE-OUTPUT-M"] } } }
        """;

    [Fact]
    public void In_a_backlog_a_timeout_fires_only_in_the_gaps_between_records()
    {
        var node = JoinNode.Stopped(Pipeline, new CoreNodeOptions { RunLengthMax = 10 }).Module("m", Watchdog);
        foreach (var minute in (int[])[0, 4, 8, 20, 24]) Write(node, "S1", minute, Past + (minute * Minute));
        node.Restart();
        node.AdvanceWithEnds(60_000);
        node.Calls.Where(call => call.Module == "m").Select(call => (call.Call.Input.Cause.Timer, (call.Call.Input.Cause.TimeMs - Past) / Minute))
            .ShouldBe([(null, 0), (null, 4), (null, 8), ("silent", 13), (null, 20), (null, 24), ("silent", 29)]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_timer_fires_once_after_passivation_a_crash_and_resharding(int shards)
    {
        var node = new CoreNode(Pipeline, new CoreNodeOptions { Adjust = settings => settings with { PassivateAfterMs = 1_000 } }).Module("m", Watchdog);
        node.Produce("METERS", """{"stationId":"S1","kw":1}""");
        node.Advance(2 * Minute);
        node.Shard.Stations.ShouldNotContainKey("S1");
        if (shards > 1) node.Reshard(shards);
        node.Restart();
        node.Advance(3 * Minute - 1);
        node.Calls.Count.ShouldBe(1);
        node.Advance(60 * Minute);
        node.Calls.Select(call => $"{call.Module} {call.Station}").ShouldBe(["m S1", "m S1", "notes X"]);
    }

    [Fact]
    public void The_items_of_a_backlog_arrive_in_the_order_of_their_causes_although_the_calls_end_in_another()
    {
        var node = JoinNode.Stopped(Pipeline, new CoreNodeOptions { RunLengthMax = 10, Shards = 3 }).Hold("m");
        for (var number = 0; number < 9; number++) Write(node, $"S{number}", number, Past + (number * Minute));
        node.Restart();
        node.AdvanceWithEnds(1_000);
        for (var number = 8; number >= 0; number--)
        {
            node.Complete("m", $"S{number}", Sending(number));
            node.AdvanceWithEnds(300);
            if (number == 4) node.Restart();
            node.AdvanceWithEnds(300);
        }
        node.AdvanceWithEnds(10_000);
        node.Calls.Where(call => call.Module == "notes").Select(call => (int)call.Input["n"]!).ShouldBe(Enumerable.Range(0, 9));
    }

    [Fact]
    public void The_hanging_call_of_a_late_record_does_not_hold_the_live_items_of_other_keys()
    {
        var node = JoinNode.Stopped(Pipeline, new CoreNodeOptions()).Module("m", call => call.Station == "S1" ? null : Sending(1));
        node.Restart();
        node.AdvanceWithEnds(10_000);
        node.Produce("METERS", """{"stationId":"S1","kw":1}""", timestampMs: node.NowMs - 20_000);
        node.Produce("METERS", """{"stationId":"S2","kw":1}""");
        node.AdvanceWithEnds(200);
        node.Calls.Select(call => $"{call.Module} {call.Station}").ShouldBe(["m S1", "m S2", "notes X"]);
    }

    [Fact]
    public void The_second_call_of_a_rehearsal_is_that_of_the_pending_timer()
    {
        var node = new CoreNode(Pipeline).Module("m", Watchdog);
        node.Produce("METERS", """{"stationId":"S1","kw":1}""");
        node.Advance(Minute);
        var rows = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Reverse().DistinctBy(row => (row.Kind, row.Key)).ToList();
        var copy = new StationCopy(new StoredStation("S1", rows, []), node.Settings.Pipeline, ["METERS"], node.NowMs);
        var module = node.Settings.Pipeline.Modules["m"];
        (copy.InputOf(module)!.Cause.Topic, copy.InputOf(module)!.Cause.Timer).ShouldBe(("METERS", "silent"));
    }

    [Fact]
    public void An_erased_sender_leaves_the_list_of_its_site()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": {}, "NOTES": { "from": ["m"], "mode": "device", "device": "id", "shape": { "kind": "devices", "member": "all" } } },
              "modules": { "m": { "topics": ["METERS"] }, "site": { "topics": ["NOTES"] } } }
            """).Module("m", call => CoreNode.Nothing with
        {
            Effects = new CallEffects([], [new OutgoingItem("NOTES", "X", Encoding.UTF8.GetBytes($$"""{"id":"{{call.Station}}"}"""))], false),
        });
        foreach (var station in (string[])["S1", "S2"]) node.Produce("METERS", $$"""{"stationId":"{{station}}"}""");
        node.Restart();
        node.Send(new StationCommandIssued(1, node.Shard.Id, node.Shard.Epoch, "S1", StationCommand.Forget, "operator"));
        node.Advance(1_000);
        node.Calls[^1].Input["all"]!.ToJsonString().ShouldBe("""[{"id":"S2"}]""");
    }

    [Fact]
    public void An_interval_calls_only_keys_with_its_data_and_only_without_a_backlog()
    {
        var node = JoinNode.Stopped("""
            { "topics": { "METERS": { "fields": ["kw"] }, "OTHER": {} },
              "modules": { "m": { "topics": ["METERS"] }, "tick": { "topics": ["METERS"], "trigger": { "interval": "1s" } },
                  "other": { "topics": ["OTHER"] } } }
            """, new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 3 } }).Hold("m");
        for (var number = 0; number < 20; number++) Write(node, "S1", number, Past + (number * Minute));
        node.Write("OTHER", """{"stationId":"S2"}""");
        node.Restart();
        node.AdvanceWithEnds(10_000);
        node.Calls.ShouldNotContain(call => call.Module == "tick");

        while (node.WaitingCalls.Count > 0) node.Complete("m", "S1", CoreNode.Nothing);
        node.AdvanceWithEnds(10_000);
        node.Calls.Where(call => call.Module == "tick").Select(call => $"{call.Station} {call.Input["kw"]}").Distinct().ShouldBe(["S1 19"]);
    }

    [Fact]
    public void A_rekeyed_result_reaches_its_key_without_Kafka_and_one_without_a_key_is_a_dead_letter()
    {
        var node = new CoreNode(Sites).Module("m", call => CoreNode.Result(call.Station == "S1" ? """{"site":"X","kw":3}""" : """{"kw":4}"""));
        node.Produce("METERS", """{"stationId":"S1","kw":1}""");
        node.Produce("METERS", """{"stationId":"S2","kw":1}""");
        node.Settings.Pipeline.SourceTopics.Select(topic => topic.Name).ShouldBe(["METERS"]);
        node.Calls.Where(call => call.Module == "site").Select(call => $"{call.Station} {call.Input["kw"]}").ShouldBe(["X 3"]);
        (node.Uploads("m").Count, node.DeadLetters.Count).ShouldBe((2, 1));
    }

    [Theory]
    [InlineData("")]
    [InlineData(""" "external": false, """)]
    public void An_upgrade_keeps_a_rekeyed_output_in_Kafka_and_the_switch_needs_consent(string keys)
    {
        var text = Sites.Replace("\"station\"", $"{keys} \"station\"", StringComparison.Ordinal);
        var kept = PipelineFiles.ValidAsWritten(StoredPipelines.KeepInKafka(text, ["MODULE-OUTPUT-M"]));
        kept.SourceTopics.Select(topic => topic.Name).ShouldBe(["METERS", "MODULE-OUTPUT-M"]);
        ConfigurationPlan.Of(kept, PipelineFiles.ValidAsWritten(text)).Changes.ShouldContain(change => change.IsDestructive);
    }

    [Fact]
    public void Effects_fail_while_a_node_of_the_previous_release_may_read_the_store()
    {
        var node = new CoreNode(PipelineFiles.Valid(Pipeline).BeforeUpgrade()).Module("m", Watchdog);
        node.Produce("METERS", """{"stationId":"S1","kw":1}""");
        node.Advance(10 * Minute);
        node.Events.OfType<CallEnded>().First().Reason.ShouldContain("Finish the upgrade");
        node.Calls.ShouldNotContain(call => call.Call.Input.Cause.Timer != null);
    }

    [Theory]
    [InlineData(""" "from": ["m"] """, """ "METERS", "BACK" """, "items must not form a cycle: module \"m\" sends to \"BACK\"")]
    [InlineData(""" "from": ["m"], "triggers": false """, """ "METERS", "BACK" """, "")]
    [InlineData(""" "from": ["n"] """, """ "METERS" """, "unknown module \"n\"")]
    [InlineData(""" "from": ["m"], "envelope": "list" """, """ "METERS" """, "applies only to records from Kafka")]
    public void The_check_names_a_cycle_and_other_mistakes(string declaration, string topics, string error)
    {
        var check = PipelineFiles.Check($$"""{ "topics": { "METERS": {}, "BACK": { {{declaration}} } }, "modules": { "m": { "topics": [{{topics}}] } } }""");
        check.Error.ShouldContain(error);
        (check.ExitCode == 0).ShouldBe(error.Length == 0);
    }

    private static void Write(CoreNode node, string station, int kw, long timestampMs) =>
        node.Write("METERS", $$"""{"stationId":"{{station}}","kw":{{kw}}}""", timestampMs: timestampMs);

    private static OutgoingItem Note(int number) => new("NOTES", "X", Encoding.UTF8.GetBytes($$"""{"n":{{number}}}"""));

    private static CallOutcome Sending(int number) => CoreNode.Nothing with { Effects = new CallEffects([], [Note(number)], false) };

    // Sends a note after five minutes without a record.
    private static CallOutcome? Watchdog(SeenCall call) => CoreNode.Nothing with
    {
        Effects = call.Call.Input.Cause is { Timer: null, TimeMs: var timeMs }
            ? new CallEffects([new TimerChange("silent", timeMs + (5 * Minute))], [], false)
            : new CallEffects([], [Note(0)], false),
    };
}
