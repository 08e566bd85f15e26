using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Evaluation;
using Analytics.Actors.Tool.Export;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Checks that no CSV output has a formula from its input, whichever separator a spreadsheet uses.</summary>
public sealed partial class CsvFormulaTests : IDisposable
{
    private static readonly string[] Texts =
        ["x;=2+2;y", "x;+2+2", "x;-2+2", "x;@2+2", "x; =2+2", "x;\"=2+2", "x;;=2+2", "x\t=2+2", "x\n=2+2", "x\r=2+2", "x\r\n=2+2", ";=2+2", "\n=2+2"];

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_report_has_no_formula_after_a_separator(bool isForSpreadsheet)
    {
        var log = new ReportLog().Boot("A").Start("A", 1, 1, 0);
        foreach (var (index, text) in Texts.Index()) log.Status("A", 2 + 2 * index, "Faulted", text).Status("A", 3 + 2 * index, "Charging");
        string[] arguments = ["report", "--records", files.Write("a.log", log.Stop("A", 40, 1, 1_000).Lines), "--out", files.PathOf("out/")];
        var run = await CommandRun.RunAsync(isForSpreadsheet ? [.. arguments, "--spreadsheet"] : arguments);
        run.Code.ShouldBe(0, run.Error);
        ShouldBeGuarded(await File.ReadAllTextAsync(files.PathOf("out/outages.csv")));
        ShouldBeGuarded(await File.ReadAllTextAsync(files.PathOf("out/sessions.csv")));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [InlineData(false, 2_001)]
    public async Task The_history_has_no_formula_in_values_in_column_names_or_in_JSON(bool isForSpreadsheet, int listLength)
    {
        var result = JsonSerializer.Serialize(new { texts = Texts.ToDictionary(text => text), list = new int[listLength] });
        var entry = ApiJson.Read<PastResultView>($$"""
            {"module":"m","time":0,"batch_id":"x;=2+2","revision":1,"version":null,"recomputed":false,"window_start":null,"forecast_start":null,
            "result":{{result}}}
            """);
        using var output = new StringWriter();
        await HistoryCsv.WriteAsync("x;=2+2", [entry], isForSpreadsheet, output, TextWriter.Null);
        ShouldBeGuarded(output.ToString());
    }

    [Fact]
    public void The_forecast_file_has_no_formula_after_a_separator()
    {
        using var rows = new CsvRows(files.PathOf("forecasts.csv"));
        foreach (var text in Texts) rows.Write(["module", "station"], ["m", text]);
        rows.Complete(CancellationToken.None);
        ShouldBeGuarded(File.ReadAllText(files.PathOf("forecasts.csv")));
    }

    private static void ShouldBeGuarded(string csv)
    {
        csv.ShouldContain("x;'=2+2");
        csv.Split(';', '\t', '\r', '\n').Where(cell => Formula().IsMatch(cell)).ShouldBeEmpty();
    }

    [GeneratedRegex("""^[ "]*[=+@-]2""")]
    private static partial Regex Formula();
}
