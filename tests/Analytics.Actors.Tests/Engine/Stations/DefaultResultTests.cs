using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine;

/// <summary>A pipeline that declares only what is required gives a right result, no result, or an error.</summary>
public class DefaultResultTests
{
    private const long FirstMs = (StartMs / 3_600_000 - 24) * 3_600_000;

    private const string Registers = """
        { "timeZone": "Z", "modules": { "m": { "topics": ["T"] } }, "topics": { "T": { "time": "t", "period": "1h", "window": 4, "fill": "zero",
          "shape": { "kind": "grid", "times": "times", "keys": "gun", "series": [{ "from": "kwh", "kind": "counter" }] } } } }
        """;

    private const string Site = """
        { "timeZone": "Z", "lookups": { "sites": { "entries": { "A": "S", "B": "S" } } }, "modules": { "m": { "topics": ["ERRORS"] } }, "topics": {
          "ERRORS": { "source": "frames", "ocpp": "errors", "station": { "lookup": "sites", "by": "charger" } },
          "SESSIONS": { "source": "frames", "ocpp": "sessions"OPTIONS } } }
        """;

    [Fact]
    public void A_call_that_waits_for_a_topic_keeps_the_data_of_its_record()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"] } """));
        foreach (var value in (int[])[10, 20, 70]) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Calls.Take(3).Select(call => ((int)call.Input["value"]!, (int)call.Input["capacity"]!)).ShouldBe([(10, 5), (20, 5), (70, 5)]);
    }

    [Fact]
    public void A_call_that_waits_for_a_record_gets_the_result_of_that_record()
    {
        var node = Invoicing().Hold("cost");
        node.Produce(Params, Payment(1));
        foreach (var value in (int[])[10, 20]) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        foreach (var value in (int[])[10, 20]) node.Complete("cost", "S1", Result($$"""{"cost":{{value}}}"""));
        Invoices(node).ShouldBe([(10, 10), (10, 10), (20, 20)]);
    }

    [Fact]
    public void A_call_that_has_waited_for_a_topic_stays_ahead_of_newer_calls()
    {
        var node = Invoicing().Hold("cost");
        foreach (var value in (int[])[10, 20]) node.Produce(Meters, Values(value, "S1"));
        node.Complete("cost", "S1", Result("""{"cost":10}"""));
        node.Produce(Params, Payment(1));
        node.Complete("cost", "S1", Result("""{"cost":20}"""));
        Invoices(node).ShouldBe([(10, 10), (20, 20), (20, 20)]);
    }

    [Fact]
    public void Every_call_that_needs_a_failed_result_can_be_replayed()
    {
        var node = Invoicing().Module("cost", call => (int)call.Input["value"]! == 20 ? Error("away") : Result($$"""{"cost":{{call.Input["value"]}}}"""));
        node.Produce(Params, Payment(1));
        foreach (var value in (int[])[10, 20]) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        node.Produce(Params, Payment(2));
        node.Produce(Meters, Values(30, "S1"));
        Invoices(node).ShouldBe([(10, 10), (10, 10), (30, 30)]);
        node.FailedCalls.Select(stored => stored.DeadLetter.Reason.Code).ShouldBe(["call-failed", "call-skipped", "call-skipped"]);
    }

    [Fact]
    public void A_dependent_has_the_data_that_arrived_while_its_dependency_waited()
    {
        var node = new CoreNode(With("""
            "cost": { "topics": ["METERS", "PARAMS"] }, "invoice": { "topics": ["METERS"], "dependsOn": ["cost"] }
            """)).Hold("cost");
        node.Produce(Params, Payment(1));
        foreach (var value in (int[])[10, 20]) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        foreach (var value in (int[])[10, 10, 20]) node.Complete("cost", "S1", Result($$"""{"cost":{{value}}}"""));
        Invoices(node).ShouldBe([(10, 10), (10, 10), (20, 20)]);
    }

    [Fact]
    public void A_coalesced_call_keeps_the_result_that_has_requested_it()
    {
        var node = new CoreNode(With(""" "a": { "topics": ["METERS"] }, "b": { "topics": [], "dependsOn": ["a"], "coalesce": "latest" } """)).Hold("a");
        foreach (var value in (int[])[1, 2]) node.Produce(Meters, Values(value, "S1"));
        node.Complete("a", "S1", Result("""{"a":1}"""));
        node.Complete("a", "S1", Nothing);
        node.Calls.Where(call => call.Module == "b").Select(call => (int)call.Input["a"]!).ShouldBe([1]);
    }

    [Fact]
    public void Records_of_one_writer_are_deduplicated_for_each_partition()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { PartitionCounts = new Dictionary<string, int> { [Meters] = 2 } });
        foreach (var (partition, sequence) in ((int, int)[])[(0, 5), (1, 1), (1, 1)])
        {
            var origin = new Origin("5eed5eed5eed", new ShardId(0), partition, sequence).ToString();
            node.Append(new TopicPartition(Meters, partition), null, Encoding.UTF8.GetBytes(Values(sequence, "S1")), origin, node.NowMs);
            node.Run();
        }

        node.Calls.Select(call => (int)call.Input["value"]!).ShouldBe([5, 1]);
    }

    [Fact]
    public void A_forgotten_station_has_no_failed_dependency()
    {
        var node = Invoicing().Module("cost", _ => Error("away"));
        node.Produce(Meters, Values(1, "S1"));
        node.Send(new StationCommandIssued(1, node.Shard.Id, node.Shard.Epoch, "S1", StationCommand.Forget, "anna"));
        node.Produce(Params, Payment(1));
        node.Advance(3_000);
        node.Calls.Count(call => call.Module == "invoice").ShouldBe(1);
    }

    [Fact]
    public void An_interval_after_a_failed_dependency_is_skipped_without_a_dead_letter()
    {
        var node = new CoreNode(With("""
            "cost": { "topics": ["METERS"], "retries": 0 },
            "tick": { "topics": ["METERS"], "dependsOn": ["cost"], "requires": ["METERS"], "trigger": { "interval": "1s" } }
            """)).Module("cost", _ => Error("away"));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(10_000);
        node.Calls.ShouldNotContain(call => call.Module == "tick");
        node.FailedCalls.ShouldHaveSingleItem().DeadLetter.Reason.Code.ShouldBe("call-failed");
    }

    [Fact]
    public void Two_dependencies_on_one_topic_give_the_results_of_one_record()
    {
        var node = new CoreNode(With("""
            "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"] },
            "c": { "topics": ["PARAMS"], "dependsOn": ["a", "b"], "trigger": { "event": ["PARAMS"] } }
            """)).Module("b", call => Result($$"""{"b":{{call.Input["value"]}}}""")).Hold("a");
        node.Produce(Meters, Values(1, "S1"));
        node.Complete("a", "S1", Result("""{"a":1}"""));
        node.Produce(Meters, Values(2, "S1"));
        node.Produce(Params, Payment(1));
        node.Complete("a", "S1", Result("""{"a":2}"""));
        node.Calls.Where(call => call.Module == "c").Select(call => ((int)call.Input["a"]!, (int)call.Input["b"]!)).ShouldBe([(2, 2)]);
    }

    [Fact]
    public void Each_period_that_has_waited_for_a_slow_connector_gets_its_own_call()
    {
        var node = new CoreNode(Registers.Replace("\"1h\", \"window\": 4", "\"15min\", \"window\": 1", StringComparison.Ordinal));
        for (var minute = 1; minute < 185; minute += 5)
        {
            Read(node, "A", minute, minute);
            if (minute % 60 == 1) Read(node, "B", minute + 1, minute);
        }

        node.Advance(60_000);
        node.Calls.TakeLast(8).Select(call => Hours(call)[0]).ShouldBe(Enumerable.Repeat(30.0, 8));
        node.Calls.Count.ShouldBe(12);
    }

    [Fact]
    public void Items_that_their_own_record_evicts_become_dead_letters()
    {
        var node = new CoreNode(OneModule(topicOptions: """ "time": "at" """));
        node.Produce(Meters, $"[{Item(10, 2)},{Item(40, 3)},{Item(5, 3)}]");
        ((int)node.Calls.ShouldHaveSingleItem().Input["value"]!).ShouldBe(5);
        node.DeadLetters.Select(deadLetter => $"{deadLetter["reason"]} {deadLetter["index"]}").ShouldBe(["window-full 0", "window-full 1"]);

        static string Item(int value, int second) => $$"""{"stationId":"S1","value":{{value}},"at":"2025-11-13T02:00:0{{second}}Z"}""";
    }

    [Fact]
    public void An_hour_closes_when_every_connector_has_passed_it()
    {
        var node = new CoreNode(Registers);
        for (var minute = 0; minute <= 200; minute += 15)
        {
            Read(node, "A", minute, 100 + minute);
            Read(node, "B", minute + 1, 100 + minute);
        }

        node.Calls.Skip(1).Select(call => Hours(call)[^1]).ShouldBe([120, 120]);
    }

    [Fact]
    public void A_connector_that_was_offline_is_not_late_because_another_one_reported()
    {
        var node = new CoreNode(Registers.Replace("\"window\": 4", "\"window\": 4, \"lateness\": \"10min\"", StringComparison.Ordinal));
        Read(node, "B", 0, 0);
        for (var minute = 0; minute <= 195; minute += 15) Read(node, "A", minute, 0);
        for (var minute = 15; minute <= 255; minute += 15) Read(node, "B", minute, minute);
        Read(node, "A", 255, 0);
        node.DeadLetters.ShouldBeEmpty();
        Hours(node.Calls[^1]).ShouldBe([60, 60, 60, 60]);
    }

    [Theory]
    [InlineData("50000 50015 50030 4294967.295 50060", 60)]
    [InlineData("50000 0 0 50000 50000", 0)]
    [InlineData("50000 50015 4294967.295 0 50060", 60)]
    [InlineData("0 0 4294967.295 0 0", 0)]
    [InlineData("0.5 20 1 10 20", 39.5)]
    [InlineData("1000 9999 1030 1045 1060", 60)]
    [InlineData("0 0.5 12 0 3", 15)]
    [InlineData("50000 50015 15 30 50060", 60)]
    public void A_register_that_returns_to_its_level_counts_only_its_growth(string readings, double kwh)
    {
        var node = new CoreNode(Registers);
        var values = readings.Split(' ').Select(text => double.Parse(text, CultureInfo.InvariantCulture)).ToList();
        foreach (var (index, value) in values.Append(values[^1]).Index()) Read(node, "A", 15 * index, value);
        node.Calls.Select(call => Hours(call)[^1]).ShouldHaveSingleItem().ShouldBe(kwh, 1e-6);
    }

    [Fact]
    public void An_input_names_the_periods_that_were_filled()
    {
        var node = new CoreNode(Registers);
        for (var minute = 0; minute <= 75; minute += 15) Read(node, "A", minute, minute);
        node.Calls[^1].Input["_data_quality"]!["filled_ranges"]!.ToJsonString().ShouldBe("""{"T":[[0,3]]}""");
    }

    [Fact]
    public void Two_sessions_with_one_start_both_count_and_a_repeated_one_does_not()
    {
        var node = new CoreNode(Registers.Replace(""" "keys": "gun", "series": [{ "from": "kwh", "kind": "counter" }]""",
            """ "rowSeries": [{ "from": "kwh", "kind": "delta", "until": "end" }]""", StringComparison.Ordinal));
        foreach (var (start, end, kwh) in ((int, int, int)[])[(5, 20, 10), (5, 40, 30), (5, 20, 10), (70, 80, 1)])
            node.Produce("T", $$"""{"stationId":"S","t":{{Ms(start)}},"end":{{Ms(end)}},"kwh":{{kwh}}}""");
        ((double)node.Calls[^1].Input["kwh"]!.AsArray()[^1]!).ShouldBe(40, 1e-6);
    }

    [Fact]
    public void Samples_of_one_record_that_are_ahead_of_the_clock_do_not_merge_silently()
    {
        var node = new CoreNode(Registers.Replace("\"time\"", "\"envelope\": \"list\", \"time\"", StringComparison.Ordinal));
        var samples = Enumerable.Range(0, 2).Select(index => $$"""{"stationId":"S","gun":"A","t":{{StartMs + 90_000_000 + index}},"kwh":{{index}}}""");
        node.Produce("T", $"[{string.Join(',', samples)}]");
        node.DeadLetterReasons.ShouldBe(["time-ahead"]);
    }

    [Fact]
    public void The_recovery_of_a_charger_hides_no_error_of_another_charger_of_the_site()
    {
        var node = new CoreNode(Site.Replace("OPTIONS", "", StringComparison.Ordinal));
        Status("A", "GroundFailure").ShouldBe("""A ["GroundFailure"]""");
        Status("B", "HighTemperature").ShouldBe("""B ["GroundFailure","HighTemperature"]""");
        node.Restart();
        Status("B", "NoError").ShouldBe("""A ["GroundFailure"]""");
        Status("A", "NoError").ShouldBe("A []");

        string Status(string charger, string code)
        {
            var status = code == "NoError" ? "Available" : "Faulted";
            Frame(node, charger, $$"""[2,"{{node.Steps}}","StatusNotification",{"connectorId":1,"status":"{{status}}","errorCode":"{{code}}"}]""");
            return $"{node.Calls[^1].Input["errorHost"]} {node.Calls[^1].Input["terminalError"]!.ToJsonString()}";
        }
    }

    [Theory]
    [InlineData("""[2,"1","StartTransaction",{"connectorId":"x","idTag":"CARD7"}]""")]
    [InlineData("""[2,"1","StartTransaction",{"idTag" : "CARD7","connectorId":""")]
    [InlineData("""{"frame":"[2,\"1\",\"StartTransaction\",{\"connectorId\":[],\"idTag\":\"CARD7\"}]"}""")]
    [InlineData("""[2,"1","TransactionEvent",{"idToken":{"idToken":"CARD7","type":"ISO14443"}}]""")]
    public void A_dead_letter_has_the_tag_of_a_driver_only_if_a_view_includes_it(string frame)
    {
        foreach (var options in (string[])["", ", \"idTag\": true"])
        {
            var node = new CoreNode(Site.Replace("OPTIONS", options, StringComparison.Ordinal));
            Frame(node, "A", frame);
            node.DeadLetters.ShouldNotBeEmpty();
            var texts = node.DeadLetters.Select(letter => letter["detail"] + Encoding.UTF8.GetString(Convert.FromBase64String($"{letter["bytes"]}")));
            texts.Any(text => text.Contains("CARD7", StringComparison.Ordinal)).ShouldBe(options.Length > 0);
        }
    }

    [Theory]
    [InlineData("""{ "ocpp": "power", "source": "frames" }""", "", true)]
    [InlineData("{}", """, "trigger": { "window": "1d" }""", true)]
    [InlineData("{}", """, "trigger": { "window": "15min" }""", false)]
    public void A_pipeline_that_needs_a_time_zone_must_name_it(string topic, string module, bool isNeeded)
    {
        var text = $$"""{ "topics": { "T": {{topic}} }, "modules": { "m": { "topics": ["T"]{{module}} } } }""";
        ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "p").Problems.Select(problem => problem.Path).ShouldBe(isNeeded ? ["timeZone"] : []);
    }

    [Fact]
    public void A_time_without_an_offset_is_rejected_without_a_time_zone()
    {
        var node = new CoreNode(PipelineFiles.ValidAsWritten(OneModule(topicOptions: """ "time": "at" """)));
        node.Produce(Meters, """[{"stationId":"S1","value":1,"at":"2025-11-13 02:00:00"},{"stationId":"S2","value":2,"at":"2025-11-13T02:00:00Z"}]""");
        node.Calls.ShouldHaveSingleItem().Station.ShouldBe("S2");
        node.DeadLetterReasons.ShouldBe(["bad-time"]);
    }

    [Fact]
    public void A_stored_pipeline_gets_the_former_defaults_and_keeps_its_comments()
    {
        const string Stored = """{ /* ä */ "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "trigger": { "window": "1d", "late": "dead-letter" } } } }""";
        var migrated = PipelineFiles.ValidAsWritten(StoredPipelines.StateFormerDefaults(Stored));
        (migrated.TimeZone.Text, migrated.Modules["m"].Span!.CorrectionMs).ShouldBe(("+08:00", 86_400_000));
        migrated.Text.ShouldContain("/* ä */");
        StoredPipelines.StateFormerDefaults(migrated.Text).ShouldBe(migrated.Text);
    }

    [Theory]
    [InlineData("PARAMS", "", WarmHistory.Unlimited)]
    [InlineData("PARAMS", """, "warm": "0s" """, 0)]
    [InlineData("PARAMS", """, "start": "earliest" """, 0)]
    [InlineData("METERS", "", 0)]
    public void A_first_start_reads_the_history_that_the_windows_need(string topic, string options, long lengthMs)
    {
        var pipeline = PipelineFiles.Valid(Build($$""" "METERS": {}, "PARAMS": { "triggers": false{{options}} } """, """ "m": { "topics": ["METERS", "PARAMS"] } """));
        WarmHistory.Of(pipeline, pipeline.Topics[topic]).LengthMs.ShouldBe(lengthMs);
    }

    private static CoreNode Invoicing() =>
        new(With(""" "cost": { "topics": ["METERS"], "retries": 0 }, "invoice": { "topics": ["METERS", "PARAMS"], "dependsOn": ["cost"] } """));

    private static string Payment(int amount) => $$"""[{"stationId":"S1","capacity":{{amount}}}]""";

    private static IEnumerable<(int Session, int Cost)> Invoices(CoreNode node) =>
        node.Calls.Where(call => call.Module == "invoice").Select(call => ((int)call.Input["value"]!, (int)call.Input["cost"]!));

    private static long Ms(int minute) => FirstMs + (minute * 60_000L);

    private static void Read(CoreNode node, string gun, int minute, double kwh) =>
        node.Produce("T", new JsonObject { ["stationId"] = "S", ["gun"] = gun, ["t"] = Ms(minute), ["kwh"] = kwh }.ToJsonString());

    private static List<double> Hours(SeenCall call) => [.. call.Input["kwh"]!.AsArray().Select(row => Math.Round(row!.AsArray().Sum(kwh => (double)kwh!), 6))];

    private static void Frame(CoreNode node, string charger, string frame)
    {
        node.Append(new TopicPartition("frames", 0), Encoding.UTF8.GetBytes(charger), Encoding.UTF8.GetBytes(frame), null, node.NowMs);
        node.Advance(3_000);
    }
}
