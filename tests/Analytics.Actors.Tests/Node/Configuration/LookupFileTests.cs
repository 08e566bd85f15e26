using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Authoring;

namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Tests how the CSV file of a lookup is read and added to the pipeline.</summary>
public sealed class LookupFileTests : IDisposable
{
    private const string Text = """
        {
          "lookups": { "sites": { "file": "sites.csv" /* 站 */, "hold": "1h" } }, // exported weekly
          "topics": { "POWER": { "station": { "lookup": "sites", "by": "charger" } } },
          "modules": {}
        }
        """;

    private readonly ConfigurationFolder folder = new();

    public LookupFileTests() => File.WriteAllText(PipelineFile, Text);

    private string PipelineFile => folder.In("pipeline.json");

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("id,station\n007,S1\nCP 2,站2\n")]
    [InlineData("\r\n Station ;Name;ID\r\nS1;\"a;b\";007\r\n;;\r\n\r\n站2;\"x\r\ny\";CP 2")]
    [InlineData("charger\tsite\n007\tS1\nCP 2\t站2\nCP3\t\n")]
    [InlineData("siteId,stationId\nS1,007\n站2,CP 2\n")]
    [InlineData("station,charger,\nS1,007,\n站2,CP 2,\n")]
    [InlineData("sep=|\r\nid|station\r\n007|S1\r\nCP 2|站2\r\n")]
    [InlineData("\"id\",\"a;b;c;d\",\"station\"\r\"007\",5\" plug, \"S1\"\r CP 2 ,,站2\r")]
    [InlineData("id,station\n=\"007\",S1\n\uFEFFid,station\n007,S1\nCP 2,站2\n")]
    public void Saved_forms_give_the_same_entries(string csv)
    {
        foreach (var encoding in (Encoding[])[new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            File.WriteAllText(folder.In("sites.csv"), csv, encoding);
            EntriesOf(InputFiles.Pipeline(PipelineFile)).ShouldBe(["007=S1", "CP 2=站2"]);
        }
    }

    [Theory]
    [InlineData("\n", "line 1", "is empty")]
    [InlineData("a,b,c\n1,2,3", "line 1", "must have the columns")]
    [InlineData("CP1,S1\nCP2,S2", "line 1", "looks like an entry")]
    [InlineData("id,station\n\nCP1,S1\nCP1,S2", "line 4", "line 3 assigns it to \"S1\"")]
    [InlineData("id,station\nCP1", "line 2", "has 1 values")]
    [InlineData("id,station\nCP1,S,1", "line 2", "has 3 values")]
    [InlineData("id,station\n,S1", "line 2", "no device id")]
    [InlineData("id;station\n4,40301E+11;S1", "line 2", "rounded")]
    [InlineData("id,station,note\nCP1,S1,\"open\nCP2,S2,\nCP3,S3,", "line 2", "never closed")]
    public void An_invalid_row_is_reported_with_file_and_line(string csv, string line, string rule)
    {
        File.WriteAllText(folder.In("sites.csv"), csv);
        var problem = ConfigurationFile.ReadPipeline(PipelineFile).Problems.ShouldHaveSingleItem();
        problem.ToString().ShouldStartWith(folder.In("sites.csv"));
        problem.Path.ShouldBe(line);
        problem.Rule.ShouldContain(rule);
    }

    [Fact]
    public void A_missing_file_is_reported_at_its_key() =>
        Should.Throw<BadArgumentsException>(() => InputFiles.PipelineText(PipelineFile)).Message.ShouldMatch("lookups.sites.file.*sites.csv was not found");

    [Fact]
    public void The_stored_text_needs_no_file_and_keeps_comments_and_lines()
    {
        File.WriteAllText(folder.In("sites.csv"), "id,station\n\"a\"\"\\b\",S1");
        var stored = InputFiles.PipelineText(PipelineFile);
        stored.ShouldBe(InputFiles.Pipeline(PipelineFile).Text);
        stored.Split('\n').Where((_, line) => line != 1).ShouldBe(Text.Split('\n').Where((_, line) => line != 1));
        EntriesOf(PipelineFiles.Valid(stored)).ShouldBe(["a\"\\b=S1"]);

        // A saved version restores its own entries, and says that it ignores the file.
        File.WriteAllText(PipelineFile, stored);
        File.WriteAllText(folder.In("sites.csv"), "id,station\nother,S2");
        var restored = InputFiles.Pipeline(PipelineFile);
        restored.Text.ShouldBe(stored);
        restored.Warnings.ShouldContain(warning => warning.Path == "lookups.sites.file");
    }

    [Fact]
    public void Adding_a_module_does_not_write_the_entries_into_the_file()
    {
        File.WriteAllText(folder.In("sites.csv"), "id,station\nCP1,S1");
        ModuleScaffold.Write("peak_of_site", ModuleLanguage.Python, PipelineFile);
        File.ReadAllText(PipelineFile).ShouldNotContain("entries");
        InputFiles.Pipeline(PipelineFile).Modules.Keys.ShouldBe(["peak_of_site"]);
    }

    [Fact]
    public void The_largest_table_fits_into_a_request_and_one_more_row_is_rejected()
    {
        File.WriteAllLines(folder.In("sites.csv"), Enumerable.Range(0, LookupFiles.EntriesMax).Select(row => $"{row:D36},{row:D14}").Prepend("id,station"));
        var pipeline = InputFiles.Pipeline(PipelineFile);
        EntriesOf(pipeline).Count.ShouldBe(LookupFiles.EntriesMax);
        System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(pipeline.Text).Length.ShouldBeLessThan(4_000_000);

        File.AppendAllText(folder.In("sites.csv"), "CP1,S1");
        var problem = ConfigurationFile.ReadPipeline(PipelineFile).Problems.ShouldHaveSingleItem();
        problem.Path.ShouldBe("line 40002");
        problem.Rule.ShouldContain("40,000 entries");
    }

    private static List<string> EntriesOf(PipelineConfiguration pipeline) =>
        [.. pipeline.Topics["POWER"].Lookup!.Entries!.Select(entry => $"{entry.Key}={entry.Value}")];
}
