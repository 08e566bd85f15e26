using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Engine.Stations.Tables;

namespace Analytics.Actors.Tests.Engine.Outputs;

/// <summary>Checks <c>"uploadFormat": "rows"</c>.</summary>
public class ResultRowTests
{
    private const string Output = "MODULE-OUTPUT-M";
    private const string Columns = """, "columns": { "kw": "number", "guns": "integer", "at": "time", "plan": "json", "ok": "boolean", "note": "text" }""";

    [Fact]
    public void Each_result_is_a_flat_record_with_the_key_of_its_station()
    {
        var node = Run("", """{"kw":11.0,"plan":[1],"station_id":"other"}""");
        node.Logs(Output).Select(record => Encoding.UTF8.GetString(record.Key!)).Order().ShouldBe(["S1", "S2"]);
        Value(First(node)).ShouldBe("""{"station_id":"S1","record_time":"2025-11-13T02:13:20.000Z","kw":11.0,"plan":[1]}""");
        Single(First(node)).ShouldBe(JsonNode.Parse(Value(First(Run(null, """{"kw":11.0,"plan":[1]}""")))!)!.AsObject().OrderBy(field => field.Key)
            .Select(field => $"{field.Key}={field.Value?.ToJsonString()}"));
    }

    [Fact]
    public void A_result_keeps_its_own_field_with_the_name_of_an_added_column() =>
        Single(First(Run("", """{"record_time":5}"""))).ShouldContain("""output={"record_time":5}""");

    [Fact]
    public void Declared_columns_give_the_schema_of_Kafka_Connect()
    {
        var record = First(Run(Columns, """{"kw":11,"guns":2.0,"at":"2025-11-04T03:00:00Z","plan":{"a":[1]},"ok":true,"other":1}"""));
        var value = JsonNode.Parse(record.Value)!;
        value["payload"]!.ToJsonString().ShouldBe(JsonNode.Parse("""
            {"station_id":"S1","record_time":1763000000000,"kw":11.0,"guns":2,"at":1762225200000,"plan":"{\"a\":[1]}","ok":true,"note":null}
            """)!.ToJsonString());
        value["schema"]!["fields"]!.AsArray().Select(field => $"{field!["field"]} {field["type"]}")
            .ShouldBe(["station_id string", "record_time int64", "kw double", "guns int64", "at int64", "plan string", "ok boolean", "note string"]);
        Single(record).ShouldContain("""output={"kw":11.0,"guns":2,"at":"2025-11-04T03:00:00Z","plan":{"a":[1]},"ok":true,"note":null}""");
    }

    [Theory]
    [InlineData("""{"kw":"high"}""")]
    [InlineData("""{"guns":2.5}""")]
    [InlineData("""{"at":"soon"}""")]
    public void A_value_of_another_type_becomes_a_dead_letter(string result)
    {
        var node = Run(Columns, result);
        node.Logs(Output).ShouldBeEmpty();
        node.DeadLetterReasons.ShouldBe([DeadLetter.BadRow, DeadLetter.BadRow]);
    }

    [Theory]
    [InlineData(""" "m": { "topics": ["T"], "uploadFormat": "rows", "batch": "record" } """, "batch")]
    [InlineData(""" "m": { "topics": ["T"], "columns": { "kw": "number" } } """, "applies only")]
    [InlineData(""" "m": { "topics": ["T"], "uploadFormat": "rows", "columns": { "station_id": "text" } } """, "node adds")]
    public void Keys_that_contradict_rows_are_rejected(string module, string problem)
    {
        var text = Encoding.UTF8.GetBytes($$"""{ "topics": { "T": {} }, "modules": { {{module}} } }""");
        global::Analytics.Actors.Charging.ChargingPipeline.Read(text, "pipeline").Problems.ShouldHaveSingleItem().ToString().ShouldContain(problem);
    }

    [Fact]
    public void The_same_columns_are_no_change_of_the_pipeline()
    {
        const string Modules = $$""" "modules": { "m": { "topics": ["T"], "uploadFormat": "rows" {{Columns}} } } """;
        ConfigurationPlan.Of(TableRig.PipelineOf("", Modules), TableRig.PipelineOf("", Modules)).Changes.ShouldBeEmpty();
    }

    /// <param name="keys">Null for single results.</param>
    private static CoreNode Run(string? keys, string result)
    {
        var format = keys is null ? """ "batch": "none" """ : $""" "uploadFormat": "rows" {keys}""";
        var node = new TableRig(""" "envelope": "list" """, $$""" "modules": { "m": { "topics": ["T"], {{format}} } } """).Node;
        node.Module("m", _ => CoreNode.Result(result)).Produce("T", """[{"stationId":"S1"},{"stationId":"S2"}]""");
        return node;
    }

    private static CoreNode.LogEntry First(CoreNode node) => node.Logs(Output).Single(record => record.Key is [_, (byte)'1']);

    private static string Value(CoreNode.LogEntry record) => Encoding.UTF8.GetString(record.Value);

    private static IEnumerable<string> Single(CoreNode.LogEntry record) =>
        JsonNode.Parse(ResultRows.ToSingle(record.Value, record.Headers.Single(header => header.Key == Header.Row).Value).Span)!.AsObject()
            .OrderBy(field => field.Key).Select(field => $"{field.Key}={field.Value?.ToJsonString()}");
}
