using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine.Batches;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Node.Tracing;

/// <summary>
/// Tests traces, which run recorded records through the production core and print each effect as a line. The same file gives the same output.
/// </summary>
public class TraceFileTests
{
    private const string Modules =
        """
        "m": { "topics": ["METERS", "PARAMS", "CALENDAR"], "requires": ["METERS", "PARAMS"] },
        "orders": { "topics": ["ORDERS"], "batch": "none" },
        "after": { "topics": [], "dependsOn": ["m"], "retries": 1 }
        """;

    private static readonly string EveryKind = Lines(
        Record(Calendar, 0, 1_000, """{"day":"Monday"}"""),
        Record(Params, 0, 1_000, """[{"stationId":"S1","capacity":5},{"stationId":"S2","capacity":6}]"""),
        Record(Meters, 0, 1_500, Values(1, "S1", "S2", "S3")),
        Record(Meters, 1, 1_600, """[{"stationId":"S1","value":2},{"value":3}]"""),
        $$"""{"topic":"METERS","partition":0,"offset":2,"timestamp":1700,"raw":"{{Convert.ToBase64String("not json"u8)}}"}""",
        Record(Orders, 0, 2_000, Order("S1", 1)),
        """{"advance":60000}""");

    [Fact]
    public void The_same_file_gives_the_same_bytes()
    {
        foreach (var shards in new[] { 1, 4, 16 }) Run(EveryKind, shards: shards).ShouldBe(Run(EveryKind, shards: shards));
        var pipeline = PipelineFiles.DefaultConfiguration();
        var records = Lines(
            Record("SCHEDULE-STATION-PARAM", 0, 1_763_000_000_000, """[{"stationId":"1001","gunNum":2}]"""),
            Record("SCHEDULE-STATION-REALTIME-DATA", 0, 1_763_000_000_100,
                """{"realTimeData":[{"stationId":"1001","sendTime":"2025-11-13 01:00:00","gunPower":{"gunNo":["01"],"outputPowerPerGunAvg":[5],"outputPowerPerGunMax":[6]}}]}"""),
            """{"advance":10000}""");
        var first = new StringWriter();
        var second = new StringWriter();
        var catalog = Analytics.Actors.Node.Modules.ModuleCatalog.WithBuiltIns(pipeline.CodeTables);
        var modules = catalog.Names.ToDictionary(name => name, name => catalog.Find(name)!);
        TraceFile.Run(pipeline, modules, "records", records, first);
        TraceFile.Run(pipeline, modules, "records", records, second);
        second.ToString().ShouldBe(first.ToString());
        first.ToString().ShouldContain("\"event\":\"upload\",\"topic\":\"MODULE-OUTPUT-LOAD_PREDICTION\"");
    }

    [Fact]
    public void Every_effect_is_written_as_a_line_with_its_event_type()
    {
        var lines = Events(Run(EveryKind, "after", _ => throw new InvalidOperationException("broken")));
        lines.Select(line => (string)line["event"]!).Distinct().Order().ShouldBe(["applied", "call", "dead-letter", "failed", "timer", "upload"]);

        lines.First(line => Is(line, "applied")).ToJsonString().ShouldBe("""{"event":"applied","station":"","topic":"CALENDAR"}""");
        lines.Count(line => Is(line, "applied") && (string)line["topic"]! == Meters).ShouldBe(4);
        lines.Count(line => Is(line, "applied") && (string)line["topic"]! == "MODULE-OUTPUT-M").ShouldBe(6);

        var call = lines.First(line => Is(line, "call"));
        ((string)call["module"]!, (string)call["station"]!, (string)call["batch"]!).ShouldBe(("m", "S1", "PARAMS:0:0"));
        ((string)call["input"]!["stationId"]!).ShouldBe("S1");
        ((int)call["input"]!["capacity"]!).ShouldBe(5);
        ((string)call["input"]!["day"]!).ShouldBe("Monday");
        lines.Count(line => Is(line, "call") && (string)line["module"]! == "after").ShouldBe(12, "six calls, each tried twice");

        var upload = lines.First(line => Is(line, "upload"));
        ((string)upload["topic"]!, (string)upload["key"]!).ShouldBe(("MODULE-OUTPUT-M", "PARAMS:0:0"));
        BatchTests.StationIds((JsonObject)upload["value"]!).ShouldBe(["S1", "S2"]);
        lines.Where(line => Is(line, "upload")).Select(line => (string)line["topic"]!)
            .ShouldBe(["MODULE-OUTPUT-M", "MODULE-OUTPUT-M", "MODULE-OUTPUT-M", "MODULE-OUTPUT-ORDERS"], ignoreOrder: true);

        lines.Where(line => Is(line, "dead-letter")).Select(line => $"{line["topic"]}:{line["partition"]}:{line["offset"]}:{line["index"]} {line["reason"]}")
            .ShouldBe(["METERS:1:1:1 no-id", "METERS:0:2:0 not-json"]);
        lines.Where(line => Is(line, "timer")).Select(line => (string)line["kind"]!).Distinct().Order().ShouldBe(["incomplete", "order-second", "retry"]);
        var timer = lines.First(line => Is(line, "timer") && (string)line["kind"]! == "order-second");
        ((string)timer["entity"]!, (long)timer["time"]!).ShouldBe(("S1", 3_000L));
    }

    [Fact]
    public void A_line_can_supply_a_call_outcome_and_a_missing_outcome_times_the_batch_out()
    {
        var text = Run(Lines(
            Record(Meters, 0, 1_000, Values(1, "S1", "S2", "S3", "S4")),
            """{"answer":{"module":"m","station":"S2","result":{"load":5}}}""",
            """{"answer":{"module":"m","station":"S1","result":null}}""",
            """{"answer":{"module":"m","station":"S3","error":"no"}}""",
            """{"advance":5000}""",
            """{"answer":{"module":"m","station":"S4","result":{"late":1}}}"""), pipeline: OneModule("\"retries\": 0"));
        var lines = Events(text);
        var upload = lines.First(line => Is(line, "upload"))["value"]!;
        upload["stations"]!.ToJsonString().ShouldBe("""[{"load":5,"station_id":"S2"}]""");
        BatchTests.Texts(upload["failed"]).ShouldBe(["S3"]);
        BatchTests.Texts(upload["missing"]).ShouldBe(["S1", "S4"]);
        ((double)upload["timestamp"]!).ShouldBe(6);
        lines.Single(line => Is(line, "timer")).ToJsonString().ShouldBe("""{"event":"timer","kind":"deadline","entity":"METERS:0:0","time":6000}""");
        var revision = lines.Last(line => Is(line, "upload"))["value"]!;
        ((int)revision["revision"]!).ShouldBe(2);
        revision["stations"]!.ToJsonString().ShouldBe("""[{"late":1,"station_id":"S4"}]""");
        lines.ShouldNotContain(line => Is(line, "dead-letter"));
    }

    [Fact]
    public void NaN_and_infinity_are_read_as_null_as_on_a_node()
    {
        foreach (var word in (string[])["NaN", "-Infinity", "nan", "inf"])
            Run(Record(Meters, 0, 1_000, $$"""[{"stationId":"S1","value":{{word}},"name":"NaN \" inf"}]"""))
                .ShouldBe(Run(Record(Meters, 0, 1_000, """[{"stationId":"S1","value":null,"name":"NaN \" inf"}]""")));
    }

    [Fact]
    public void An_empty_result_is_uploaded_with_only_its_station_id()
    {
        var upload = Events(Run(Record(Meters, 0, 1_000, Values(1, "S1")), pipeline: OneModule())).Single(line => Is(line, "upload"));
        upload["value"]!["stations"]!.ToJsonString().ShouldBe("""[{"station_id":"S1"}]""");
    }

    [Fact]
    public void An_exception_or_an_invalid_result_gives_an_error_outcome()
    {
        foreach (var call in new Func<ModuleInput, ModuleResult>[]
        {
            _ => throw new InvalidOperationException("broken"),
            _ => ModuleResult.FromJson("[1]"u8.ToArray()),
            _ => ModuleResult.FromJson("{\"a\":1}{"u8.ToArray()),
            _ => ModuleResult.FromJson("{\"\\ud800\":1}"u8.ToArray()),
            _ => ModuleResult.FromJson("{\"a\":\"\\udc00\"}"u8.ToArray()),
            _ => ModuleResult.FromJson("{'\u00ff':1}".Replace('\'', '"').Select(character => (byte)character).ToArray()),
        })
        {
            var text = Run(Lines(Record(Meters, 0, 1_000, Values(1, "S1")), """{"advance":10000}"""), "m", call,
                OneModule("\"batch\": \"none\", \"retries\": 0"));
            var deadLetter = Events(text).Single(line => Is(line, "dead-letter"));
            ((string)deadLetter["reason"]!).ShouldBe("call-failed");
        }
    }

    [Fact]
    public void Text_in_any_script_is_written_unescaped_and_lines_end_with_a_line_feed()
    {
        var text = Run(Record(Meters, 0, 1_000, """[{"stationId":"站点","value":"<é>"}]"""), pipeline: OneModule());
        text.ShouldContain("\"station\":\"站点\"");
        text.ShouldEndWith("\n");
        text.ShouldNotContain("\r");
    }

    [Theory]
    [InlineData("not json", "records.jsonl:2: invalid JSON")]
    [InlineData("[1]", "records.jsonl:2: expected a JSON object")]
    [InlineData("{}", "records.jsonl:2: \"topic\" must be a string")]
    [InlineData("""{"topic":"METERS","partition":-1,"offset":0,"timestamp":0,"value":1}""", "records.jsonl:2: \"partition\" must be a non-negative integer")]
    [InlineData("""{"topic":"METERS","partition":99999999999,"offset":0,"timestamp":0,"value":1}""", "records.jsonl:2: \"partition\" must be a non-negative integer")]
    [InlineData("""{"topic":"METERS","partition":0,"offset":1.5,"timestamp":0,"value":1}""", "records.jsonl:2: \"offset\" must be a non-negative integer")]
    [InlineData("""{"topic":"METERS","partition":0,"offset":1,"timestamp":"now","value":1}""", "records.jsonl:2: \"timestamp\" must be an integer")]
    [InlineData("""{"advance":1763000000000000000}""", "records.jsonl:2: \"advance\" must be at most 253402300799999 milliseconds")]
    [InlineData("""{"topic":"METERS","partition":0,"offset":1,"timestamp":0}""", "records.jsonl:2: a record needs exactly one of \"value\" (JSON) and \"raw\" (base64)")]
    [InlineData("""{"topic":"METERS","partition":0,"offset":1,"timestamp":0,"raw":"%"}""", "records.jsonl:2: \"raw\" must be a base64 string")]
    [InlineData("""{"topic":"METERS","partition":0,"offset":1,"timestamp":0,"value":1,"origin":5}""", "records.jsonl:2: \"origin\" must be a string")]
    [InlineData("""{"advance":-5}""", "records.jsonl:2: \"advance\" must be a non-negative integer")]
    [InlineData("""{"advance":9223372036854775807}""", "records.jsonl:2: \"advance\" must be at most 253402300799999 milliseconds")]
    [InlineData("""{"answer":5}""", "records.jsonl:2: \"answer\" must be an object")]
    [InlineData("""{"answer":{"module":"m"}}""", "records.jsonl:2: \"station\" must be a string")]
    [InlineData("""{"answer":{"module":"m","station":"S1"}}""", "records.jsonl:2: \"answer\" must contain \"result\" or \"error\"")]
    [InlineData("""{"answer":{"module":"m","station":"S1","result":[1]}}""", "records.jsonl:2: \"result\" must be an object or null")]
    [InlineData("""{"answer":{"module":"m","station":"S1","result":{"\ud800":1}}}""", "records.jsonl:2: the module result contains a string with an unpaired surrogate")]
    [InlineData("""{"answer":{"module":"m","station":"S9","result":{}}}""", "records.jsonl:2: module m has no pending call for station S9")]
    public void An_invalid_line_is_reported_with_its_location_and_cause(string line, string message)
    {
        var failure = Should.Throw<TraceInputException>(() => Run(Lines(Record(Meters, 0, 1_000, Values(1, "S1")), line), pipeline: OneModule()));
        failure.Message.ShouldStartWith(message);
    }

    [Theory]
    [InlineData("""{"stationId":"S1","value":5}""", "METERS")]
    [InlineData("""[{"stationId":"S1","capacity":5},{"stationId":"S2"}]""", "PARAMS")]
    public void The_topic_of_plain_values_is_inferred_if_it_is_unambiguous(string value, string topic)
    {
        var lines = Events(Run($"{value}\n{value}\n{{\"advance\":10}}\n"));
        lines.Where(line => Is(line, "applied")).Select(line => (string)line["topic"]!).Distinct().ShouldBe([topic]);
        lines.ShouldNotContain(line => Is(line, "dead-letter"));
    }

    [Fact]
    public void An_ambiguous_topic_must_be_specified()
    {
        const string value = """{"stationId":"S1","value":5,"capacity":5}""";
        Should.Throw<TraceInputException>(() => Run($"\n{value}")).Message.ShouldStartWith("records.jsonl:2: the record has no topic");
        Should.Throw<TraceInputException>(() => Run("""{"stationId":"S1"}""")).Message.ShouldContain("--topic TOPIC");
        Should.Throw<TraceInputException>(() => Run("""{"topic":"METERS","offset":1}""")).Message.ShouldStartWith("records.jsonl:1: a record needs exactly one of \"value\"");
        Events(Run(value, topic: Meters)).Select(line => (string?)line["topic"]).First().ShouldBe(Meters);
    }

    [Fact]
    public void A_record_without_a_timestamp_uses_its_event_time()
    {
        const string row = """{"stationId":"S1","value":5,"at":"2031-05-04 10:00:00"}""";
        var pipeline = Build("""
            "METERS": { "time": "at", "mode": "replace", "window": 2, "period": "1h", "shape": { "kind": "grid", "times": "at", "rowSeries": ["value"] } }
            """, """ "m": { "topics": ["METERS"] } """);
        Events(Run(row, pipeline: pipeline)).Where(line => Is(line, "applied")).ShouldNotBeEmpty();
        Events(Run(row, pipeline: pipeline)).ShouldNotContain(line => Is(line, "dead-letter"), "none of its rows is ahead of the clock");
    }

    [Fact]
    public void Blank_lines_and_an_empty_file_produce_no_output()
    {
        Run("\n  \n", pipeline: OneModule()).ShouldBe("");
        Run("", pipeline: OneModule()).ShouldBe("");
    }

    [Fact]
    public void Virtual_time_starts_at_the_first_record_and_never_goes_back()
    {
        var lines = Events(Run(Lines(
            Record(Orders, 0, 10_000, Order("S1", 1)),
            Record(Meters, 0, 3_000, Values(1, "S1")),
            """{"advance":1000}"""), pipeline: With(""" "m": { "topics": ["ORDERS"] }, "n": { "topics": ["METERS"] } """)));
        ((long)lines.Single(line => Is(line, "timer"))["time"]!).ShouldBe(11_000);
    }

    [Fact]
    public void A_topic_keyed_by_station_produces_the_same_effects_as_an_unkeyed_topic()
    {
        const string modules = """ "m": { "topics": ["METERS"] } """;
        var records = Lines(
            Record(Meters, 0, 1_500, Values(1, "S1", "S2", "S3")),
            Record(Meters, 1, 1_600, """[{"stationId":"S1","value":2},{"value":3}]"""),
            """{"advance":60000}""");
        string Traced(string keyed, int shards) =>
            Run(records, pipeline: Build($$""" "METERS": { "envelope": "list", "fields": ["value"], "keyed": {{keyed}} } """, modules), shards: shards);
        foreach (var shards in new[] { 1, 2, 4 })
        {
            var keyed = Events(Traced("true", shards)).Select(line => line.ToJsonString()).Order(StringComparer.Ordinal);
            keyed.ShouldBe(Events(Traced("false", shards)).Select(line => line.ToJsonString()).Order(StringComparer.Ordinal), $"{shards} shards");
        }
    }

    [Fact]
    public void A_module_without_code_returns_no_result()
    {
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(With(Modules)), new Dictionary<string, IModule>(), "records.jsonl", EveryKind, output);
        var lines = Events(output.ToString());
        lines.ShouldNotContain(line => Is(line, "upload"), "no result is invented");
        lines.First(line => Is(line, "nothing")).ToJsonString().ShouldBe("""{"event":"nothing","module":"m","station":"S1","reason":"no-code"}""");
        lines.Count(line => Is(line, "nothing")).ShouldBe(lines.Count(line => Is(line, "call")));
    }

    private static string Run(string input, string module = "m", Func<ModuleInput, ModuleResult>? call = null, string? pipeline = null, int shards = 1,
        string? topic = null)
    {
        // Modules that the test does not define return an empty object.
        var modules =
            ((string[])["m", "orders", "after"]).ToDictionary(name => name, IModule (name) => new FunctionModule(name, _ => ModuleResult.Write(_ => { })));
        if (call is not null) modules[module] = new FunctionModule(module, call);
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(pipeline ?? With(Modules)), modules, "records.jsonl", input, output, shards, topic);
        return output.ToString();
    }

    private static bool Is(JsonObject line, string kind) => (string)line["event"]! == kind;

    private static List<JsonObject> Events(string text) =>
        text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => (JsonObject)JsonNode.Parse(line)!).ToList();

    private static string Lines(params string[] lines) => string.Join('\n', lines);

    private static string Record(string topic, int offset, long timestampMs, string value) =>
        $$"""{"topic":"{{topic}}","partition":{{(topic == Meters ? offset : 0)}},"offset":{{offset}},"timestamp":{{timestampMs}},"value":{{value}}}""";
}
