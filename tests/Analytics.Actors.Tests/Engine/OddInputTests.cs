using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Checks that input that differs from its declaration is either read correctly or rejected with a reason.</summary>
public class OddInputTests
{
    private const string Module = """ "m": { "topics": ["T"] } """;
    private const string Grid = """ "time": "at", "period": "1h", "window": 3, "shape": { "kind": "grid", "keys": "g", "keysName": "g", "times": "at", "series": ["p"] } """;
    private const string Aligned = """ "shape": { "kind": "aligned", "keys": "g", "keysName": "g", "times": "at", "series": ["p"] } """;

    [Theory]
    [InlineData(48, 96, "append")]
    [InlineData(96, 48, "append")]
    [InlineData(48, 24, "replace")]
    [InlineData(96, 48, "merge")]
    [InlineData(48, 96, "merge")]
    public void The_division_of_the_day_follows_the_tariff(int declared, int sent, string mode)
    {
        var node = Run($$""" "mode": "{{mode}}", "shape": { "kind": "tariff", "prefix": "feeNo", "count": {{declared}} } """, Tariff(declared, "old"), Tariff(sent, "new"));
        node.Calls[^1].Input["feeNo"]!.AsArray().Select(code => (string)code!).ShouldBe(Enumerable.Repeat("new", sent));
        Warnings(node).ShouldBe(["tariff-positions"]);
    }

    [Fact]
    public void A_tariff_with_an_unknown_division_of_the_day_is_rejected() =>
        Run(""" "shape": { "kind": "tariff", "prefix": "feeNo", "count": 48 } """, Tariff(50, "x")).DeadLetterReasons.ShouldBe(["tariff-positions"]);

    [Theory]
    [InlineData(Grid, """ "g":["1",null,"3"],"p":[1,2,3] """)]
    [InlineData(Grid, """ "g":["1",NaN,"3"],"p":[1,3] """)]
    [InlineData(Aligned, """ "g":["1",null,"3"],"p":[1,2,3] """)]
    public void Only_the_gun_without_a_number_is_dropped(string topic, string fields)
    {
        var node = Run(topic, $$"""{"stationId":"A","at":"2025-11-13 09:00:00",{{fields}}}""");
        var input = node.Calls.ShouldHaveSingleItem().Input;
        (input["g"]!.ToJsonString(), input["p"]!.AsArray()[^1]!.ToJsonString()).ShouldBe(("""["1","3"]""", "[1,3]"));
        Warnings(node).ShouldBe(["null-key"]);
    }

    [Theory]
    [InlineData(""" "fields": ["v"] """, """{"stationId":"A","v":5,"v":5.0}""", true)]
    [InlineData(""" "fields": ["v"] """, """{"stationId":"A","v":5,"note":"a","note":"b"}""", true)]
    [InlineData(""" "fields": ["v"] """, """{"stationId":"A","v":5,"v":6}""", false)]
    [InlineData(""" "fields": ["v"] """, """{"stationId":"A","stationId":"B","v":5}""", false)]
    [InlineData(""" "window": 1 """, """{"stationId":"A","v":5,"v":5}""", true)]
    [InlineData(""" "window": 1 """, """{"stationId":"A","v":5,"note":"a","note":"b"}""", false)]
    [InlineData(""" "envelope": "all" """, """{"sent":1,"sent":2,"all":[{"stationId":"A","v":5,"v":5}]}""", true)]
    public void A_repeated_field_rejects_an_item_only_if_it_is_ambiguous(string topic, string record, bool isAccepted)
    {
        var node = Run(topic, record);
        node.DeadLetterReasons.ShouldBe(isAccepted ? [] : ["duplicate-key"]);
        node.Calls.Select(call => (double)call.Input["v"]!).ShouldBe(isAccepted ? [5.0] : []);
    }

    [Theory]
    [InlineData("upper", "DE*ABC")]
    [InlineData("lower", "de*abc")]
    public void A_pipeline_can_make_ids_case_insensitive(string idCase, string expected)
    {
        var node = new CoreNode($$"""{ "stationIdCase": "{{idCase}}", "topics": { "T": {} }, "modules": { {{Module}} } }""", new() { Shards = 4 });
        foreach (var id in (string[])["DE*ABC", "de*abc", "De*Abc"]) node.Produce("T", $$"""{"stationId":"{{id}}","v":1}""");
        node.Append(new("T", 0), "dE*abC"u8.ToArray(), """{"v":1}"""u8.ToArray(), null, node.NowMs);
        node.Run();
        node.Calls.Select(call => call.Station).ShouldBe(Enumerable.Repeat(expected, 4));
    }

    [Fact]
    public void A_trace_warns_about_ids_that_differ_in_case()
    {
        List<object> reasons = [];
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(""" "T": {} """, ""));
        var observer = new TraceObserver(pipeline, new Dictionary<string, IModule>(), new HashSet<string>(),
            line => reasons.AddRange(line.Where(field => field.Name == "reason").Select(field => field.Value)));
        var trace = new OfflineRunner(pipeline, observer, CoreNode.StartMs);
        trace.Record(new LogRecord(new("T", 0), 0, CoreNode.StartMs, """{"stationId":"ab"}"""u8.ToArray()));
        trace.Record(new LogRecord(new("T", 0), 1, CoreNode.StartMs, """{"stationId":"AB"}"""u8.ToArray()));
        reasons.ShouldBe(["id-case"]);
    }

    [Theory]
    [InlineData("""{"all" [1]}""", "expected ':', found '['. Context: {\"all\" <HERE>[1]}")]
    [InlineData("""{"a":1 "b":2}""", "at byte 7: expected ',' or '}', found '\"b\"'")]
    [InlineData("""{"all":[{"stationId":"A"},{"stationId":B2}]}""", "expected a value, found 'B2'. Context: {\"stationId\":<HERE>B2}")]
    [InlineData("""{"data":[],"all":5}""", "expects an object with the list 'all', but the record is an object with 'data' (a list), 'all' (a number)")]
    public void A_dead_letter_shows_what_was_expected_and_found(string record, string detail) =>
        ((string)Run(""" "envelope": "all" """, record).DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain(detail);

    [Theory]
    [InlineData(""" "mode": "append" """, """ "a":1,"b":2 """, """ "a":1,"c":2 """, true)]
    [InlineData(""" "mode": "replace" """, """ "a":1,"b":2 """, """ "a":1 """, true)]
    [InlineData(""" "mode": "device", "device": "a", "shape": { "kind": "devices", "member": "all" } """, """ "a":1,"b":2 """, """ "a":1,"c":2 """, true)]
    [InlineData(""" "mode": "replace", """ + Grid, """ "at":"2025-11-13 09:00:00","g":[1,2],"p":[5,6] """, """ "at":"2025-11-13 09:00:00","g":[1],"p":[7] """, true)]
    [InlineData(""" "mode": "replace", """ + Grid, """ "at":"2025-11-13 08:00:00","g":[1,2],"p":[5,6] """, """ "at":"2025-11-13 09:00:00","g":[1],"p":[7] """, false)]
    [InlineData(""" "mode": "append" """, """ "a":[1,2],"b":["]",[3]],"c":1 """, """ "a":[1,2],"b":["]",[3]],"d":1 """, true)]
    [InlineData(""" "mode": "append" """, """ "a":[],"b":[[1],{}],"c":1 """, """ "a":["]"],"b":[{}],"c":2 """, false)]
    [InlineData(""" "mode": "append", """ + Aligned, """ "g":[1,2],"p":[5,6] """, """ "g":[1,3],"p":[5,6] """, true)]
    [InlineData(""" "mode": "append", """ + Aligned, """ "g":[1,2],"p":[5,6] """, """ "g":[2,1],"p":[7,8] """, false)]
    [InlineData(""" "mode": "merge" """, """ "a":1,"b":2 """, """ "a":1 """, false)]
    [InlineData(""" "fields": ["a"] """, """ "a":1,"b":2 """, """ "a":1 """, false)]
    public void A_record_that_erases_data_is_reported_once(string topic, string first, string second, bool warns)
    {
        string[] records = [$$"""{"stationId":"A",{{first}}}""", $$"""{"stationId":"A",{{second}}}"""];
        Warnings(Run(topic, [.. records, .. records])).Count(kind => kind == "erased").ShouldBe(warns ? 1 : 0);
    }

    private static CoreNode Run(string topic, params string[] records)
    {
        var node = new CoreNode(SmallPipelines.Build($$""" "T": { {{topic}} } """, Module));
        foreach (var record in records) node.Produce("T", record);
        return node;
    }

    private static string Tariff(int positions, string code) =>
        new JsonObject(Enumerable.Range(1, positions).Select(number => KeyValuePair.Create($"feeNo{number}", (JsonNode?)code))) { ["stationId"] = "A" }.ToJsonString();

    private static IEnumerable<string> Warnings(CoreNode node) =>
        node.Events.OfType<WarningsRaised>().SelectMany(raised => raised.Warnings.Describe(raised.Station)).Select(warning => warning.Kind);
}
