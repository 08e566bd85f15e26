using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Checks the headers <c>aa-warm</c> and <c>aa-recomputed</c> for each kind of topic and trigger, with the offline runner.</summary>
public class WarmRecordTests
{
    private const long StartMs = 1_763_000_040_000, Minute = 60_000;
    private const string Appended = """ "envelope": "object", "mode": "append", "window": 9, "fields": ["value"] """;
    private const string Sampled = """
        "time": "t", "period": "1min", "window": 8, "fill": "missing",
        "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [{ "from": "value", "kind": "gauge" }] }
        """;

    private static readonly RecordHeader Warm = new(Header.Warm, [.. "true"u8]);

    public static TheoryData<string, string> Triggers => new()
    {
        { Appended, "" },
        { Appended + """, "keyed": true""", """, "batch": "none" """ },
        { Appended, """, "batch": { "kind": "window", "length": "1min" }""" },
        { Appended, """, "trigger": { "interval": "10s" }""" },
        { Appended + """, "source": "T", "transform": "value" """, "" },
        { Appended + """, "station": { "lookup": "devices", "by": "stationId" }""", "" },
        { Sampled, "" },
        { Sampled + """, "triggers": true""", "" },
        { Sampled + """, "station": { "lookup": "devices", "by": "stationId" }""", "" },
        { """ "envelope": "object", "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" } """, "" },
        { Appended, """, "trigger": { "window": "1min" }""" },
    };

    [Theory]
    [MemberData(nameof(Triggers))]
    public void History_calls_nothing_and_the_next_live_record_gets_the_same_input_as_without_warming(string topic, string module)
    {
        var pipeline = $$"""
            { "timeZone": "Z", "lookups": { "devices": { "entries": { "S1": "SITE" } } }, "topics": { "T": { {{topic}} } },
              "modules": { "m": { "topics": ["T"]{{module}} }, "after": { "topics": [], "dependsOn": ["m"] } } }
            """;
        var (warmed, plain) = (new Run(pipeline), new Run(pipeline));
        for (var minute = 0; minute < 4; minute++)
        {
            warmed.Send("T", minute, Warm);
            plain.Send("T", minute);
        }

        // Idle timers and intervals come due between the records and after them.
        foreach (var run in new[] { warmed, plain }) run.Runner.AdvanceTo(StartMs + 7 * Minute);
        warmed.Calls.ShouldBeEmpty();
        warmed.Events.Where(happened => happened is Uploaded or DeadLettered or BatchOpened or WarningsRaised).ShouldBeEmpty();
        foreach (var run in new[] { warmed, plain })
        {
            run.Send("T", 7);
            run.Runner.Advance(90_000);
        }

        warmed.LastInput("m").ShouldBe(plain.LastInput("m"));
        warmed.Calls.ShouldContain(call => call.Module.Name == "after");
    }

    [Fact]
    public void A_warm_entry_for_a_closed_window_is_neither_late_nor_a_correction()
    {
        foreach (var late in new[] { "", """, "late": { "correct": "1h" }""" })
        {
            var run = new Run(Build($$""" "T": { {{Appended}} } """, $$""" "m": { "topics": ["T"], "trigger": { "window": "1min"{{late}} } } """));
            run.Send("T", 0);
            run.Runner.Advance(3 * Minute);
            run.Send("T", 0, Warm);
            run.Runner.Advance(3 * Minute);
            run.Calls.ShouldHaveSingleItem().Input.Span!.Value.Revision.ShouldBe(1);
            run.Events.OfType<DeadLettered>().ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_warm_record_of_a_global_topic_triggers_no_station()
    {
        var run = new Run(Build(
            $$""" "T": { {{Appended}} }, "G": { "scope": "global", "envelope": "object", "fields": ["t"], "triggers": true } """,
            """ "m": { "topics": ["T", "G"], "requires": "any", "batch": "none" } """));
        run.Send("T", 0);
        run.Send("G", 1, Warm);
        run.Calls.Count.ShouldBe(1);
        run.Send("T", 2);
        run.Calls[1].Input.Names.ShouldContain("t");
        run.Send("G", 3);
        run.Calls.Count.ShouldBe(3);
    }

    [Fact]
    public void Warm_OCPP_frames_call_no_module_of_any_view()
    {
        const string Pipeline = """
            { "topics": { "POWER": { "source": "T", "ocpp": "power" }, "SESSIONS": { "source": "T", "ocpp": "sessions" } },
              "modules": { "p": { "topics": ["POWER"] }, "s": { "topics": ["SESSIONS"] } } }
            """;
        var (warmed, plain) = (new Run(Pipeline), new Run(Pipeline));
        foreach (var (run, headers) in new (Run, RecordHeader[])[] { (warmed, [Warm]), (plain, []) })
        {
            string Time(int minute) => DateTimeOffset.FromUnixTimeMilliseconds(StartMs + minute * Minute).ToString("O");
            run.Send("T", 0, $$"""[2,"a","StartTransaction",{"connectorId":1,"idTag":"x","meterStart":0,"timestamp":"{{Time(0)}}"}]""", headers);
            run.Send("T", 0, """[3,"a",{"transactionId":5,"idTagInfo":{"status":"Accepted"}}]""", headers);
            run.Send("T", 40, $$"""[2,"b","StopTransaction",{"transactionId":5,"meterStop":9000,"timestamp":"{{Time(40)}}"}]""", headers);
            run.Runner.Advance(180 * Minute);
        }

        plain.Calls.Select(call => call.Module.Name).Distinct().ShouldBe(["p", "s"], ignoreOrder: true);
        warmed.Calls.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("TRUE", 0)]
    [InlineData("false", 1)]
    [InlineData("", 1)]
    public void Only_the_value_true_marks_a_record(string value, int calls)
    {
        var run = new Run(Build($$""" "T": { {{Appended}} } """, """ "m": { "topics": ["T"] } """));
        run.Send("T", 0, new RecordHeader(Header.Warm, Encoding.UTF8.GetBytes(value)));
        run.Calls.Count.ShouldBe(calls);
    }

    [Theory]
    [InlineData("", true, 1)]
    [InlineData(""", "recomputed": true""", false, 1)]
    [InlineData(""", "recomputed": false""", false, 2)]
    [InlineData(""", "note": { "recomputed": true }""", false, 2)]
    public void A_dependent_module_never_receives_a_recomputed_upload(string field, bool hasHeader, int calls)
    {
        var run = new Run(Build(
            $$""" "T": { {{Appended}} } """, """ "m": { "topics": ["T"], "enabled": false }, "after": { "topics": [], "dependsOn": ["m"] } """));
        string Upload(string more) => $$"""{"batch_id":"T:0:0","module":"m","stations":[{"station_id":"S1","x":1}]{{more}}}""";
        run.Send("MODULE-OUTPUT-M", 0, Upload(field), hasHeader ? [new RecordHeader(Header.Recomputed, [.. "true"u8])] : []);
        run.Send("MODULE-OUTPUT-M", 1, Upload(""), []);
        run.Calls.Count.ShouldBe(calls);
        run.Events.OfType<DeadLettered>().ShouldBeEmpty();
    }

    [Fact]
    public void A_field_named_recomputed_has_no_meaning_in_other_topics()
    {
        var run = new Run(Build($$""" "T": { {{Appended}} } """, """ "m": { "topics": ["T"] } """));
        run.Send("T", 0, """{"stationId":"S1","value":1,"recomputed":true}""", []);
        run.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void Warm_with_the_start_earliest_gives_a_warning() =>
        PipelineFiles.Valid(OneModule(topicOptions: """ "start": "earliest", "warm": "7d" """)).Warnings.ShouldHaveSingleItem().ToString()
            .ShouldContain("has no effect");

    private sealed class Run : IOfflineObserver
    {
        private long offset;

        public Run(string pipeline) => Runner = new OfflineRunner(PipelineFiles.Valid(pipeline), this, StartMs, shards: 1);

        public OfflineRunner Runner { get; }
        public List<ModuleCall> Calls { get; } = [];
        public List<ShardEvent> Events { get; } = [];

        public void Send(string topic, int minute, params RecordHeader[] headers) =>
            Send(topic, minute, $$"""{"stationId":"S1","gunNo":"1","t":{{StartMs + minute * Minute + 1_000}},"value":{{minute + 1}}}""", headers);

        public void Send(string topic, int minute, string value, RecordHeader[] headers)
        {
            var timeMs = StartMs + minute * Minute + 1_000;
            Runner.AdvanceTo(timeMs);
            Runner.Record(new LogRecord(new TopicPartition(topic, 0), offset++, timeMs, Encoding.UTF8.GetBytes(value), "S1"u8.ToArray()), headers);
        }

        public string LastInput(string module)
        {
            var input = Calls.Last(call => call.Module.Name == module).Input;
            return string.Join(';', input.Names.Select(name => $"{name}={JsonNode.Parse(input.GetJson(name).Span)!.ToJsonString()}"));
        }

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            Calls.Add(call);
            return new CallOutcome(CallOutcomeKind.Result, """{"x":1}"""u8.ToArray(), "");
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened) => Events.Add(happened);
    }
}
