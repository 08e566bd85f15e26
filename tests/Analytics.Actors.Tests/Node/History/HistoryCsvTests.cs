using System.Text.Json;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.Export;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests the columns and the escaping of <c>analytics history --csv</c>.</summary>
public class HistoryCsvTests
{
    private const string Header = "station_id,module,time,batch_id,revision,version,recomputed,window_start,forecast_start";
    private const string Leading = "S1,m,2025-11-13T02:13:20.000Z,T:0:1,1,,false,,2025-11-13T03:00:00.000Z";

    [Fact]
    public async Task Each_value_has_a_column_and_the_columns_of_a_list_stay_together()
    {
        var (output, error) = await WriteAsync("S1", """{"next":[1.5,-2],"ok":true}""", """{"next":[3,null,9007199254740993],"a":{"b":"x"},"a.b":"y"}""");
        output.ShouldBe($"""
            {Header},result.next[0],result.next[1],result.next[2],result.ok,result.a.b,result['a.b']
            {Leading},1.5,-2,,true,,
            {Leading},3,,9007199254740993,,x,y

            """);
        error.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("=1+1", "'=1+1")]
    [InlineData("+1", "'+1")]
    [InlineData("-1+2", "'-1+2")]
    [InlineData("@SUM(A1)", "'@SUM(A1)")]
    [InlineData(" =1", "' =1")]
    [InlineData("\t1", "\"'\t1\"")]
    [InlineData("a\r=1", "\"a\r'=1\"")]
    [InlineData("a;=1", "\"a;'=1\"")]
    [InlineData("a;b", "\"a;b\"")]
    [InlineData("Süd, \"2\"", "\"Süd, \"\"2\"\"\"")]
    [InlineData("-1.5", "-1.5")]
    [InlineData("0", "0")]
    public async Task Text_stays_text_in_ids_and_results(string text, string cell)
    {
        var (output, _) = await WriteAsync(text, JsonSerializer.Serialize(new { note = text }));
        output.ShouldBe($"{Header},result.note\n{cell}{Leading[2..]},{cell}\n");
    }

    [Theory]
    [InlineData("007")]
    [InlineData("12E3")]
    [InlineData("4403050000000000001")]
    public async Task An_id_that_a_spreadsheet_would_change_stays_exact_and_causes_a_warning(string id)
    {
        var (output, error) = await WriteAsync(id, "{}");
        output.ShouldBe($"{Header}\n{id}{Leading[2..]}\n");
        error.ShouldContain("pass --spreadsheet");
    }

    [Fact]
    public async Task For_a_spreadsheet_text_is_a_string_formula_and_numbers_stay_numbers()
    {
        var longText = new string('x', 256);
        var (output, error) = await WriteAsync(true, "007", JsonSerializer.Serialize(new { a = "1-2", b = "\"&A1&\"", c = 7, d = $"={longText}" }));
        output.ShouldStartWith($"\uFEFF{Header}", Case.Sensitive);
        var cells = CsvText.Rows([output], ',').Last().Values;
        cells[0].ShouldBe("=\"007\"");
        cells[^4..].ShouldBe(["=\"1-2\"", "=\"\"\"&A1&\"\"\"", "7", $"'={longText}"]);
        error.ShouldBeEmpty();
    }

    [Fact]
    public async Task Results_with_too_many_different_fields_are_written_as_JSON()
    {
        var (nested, warning) = await WriteAsync("S1", [.. Enumerable.Range(0, 2_001).Select(key => $$$"""{"by":{"{{{key}}}":1}}""")]);
        nested.ShouldStartWith($"{Header},result.by\n{Leading},\"{{\"\"0\"\":1}}\"\n");
        warning.ShouldContain("written as JSON");
        (await WriteAsync("S1", [.. Enumerable.Range(0, 2_001).Select(key => $$"""{"{{key}}":1}""")])).Output.ShouldStartWith($"{Header},result\n");
    }

    [Fact]
    public async Task An_empty_history_has_a_header() => (await WriteAsync("S1")).Output.ShouldBe($"{Header}\n");

    private static Task<(string Output, string Error)> WriteAsync(string station, params string[] results) => WriteAsync(false, station, results);

    private static async Task<(string Output, string Error)> WriteAsync(bool isForSpreadsheet, string station, params string[] results)
    {
        using StringWriter output = new(), error = new();
        await HistoryCsv.WriteAsync(station, [.. results.Select(result => ApiJson.Read<PastResultView>($$"""
            {"module":"m","time":1763000000000,"batch_id":"T:0:1","revision":1,"version":null,"recomputed":false,"window_start":null,
            "forecast_start":1763002800000,"result":{{result}}}
            """))], isForSpreadsheet, output, error);
        return (output.ToString(), error.ToString());
    }
}
