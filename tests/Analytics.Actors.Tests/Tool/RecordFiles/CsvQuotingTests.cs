using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Node.Texts;
using CsvHelper;
using CsvRow = Analytics.Actors.Node.Texts.CsvRow;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests that valid CSV is read unchanged, and that stray quotes never merge rows without an error or a warning.</summary>
public sealed class CsvQuotingTests
{
    [Fact]
    public void Rows_that_a_CSV_library_writes_are_read_unchanged()
    {
        var random = TestSeed.Random(7);
        for (var round = 0; round < 500; round++)
        {
            var separator = ",;\t|"[random.Next(4)];
            var rows = Enumerable.Range(0, 5).Select(_ => Enumerable.Range(0, random.Next(4))
                .Select(_ => random.GetString("a \"\"\n,;\t|é", random.Next(6))).Append("x").ToArray()).ToList();
            using var text = new StringWriter();
            var format = new CsvWriterOptions { Separator = separator, Quoting = CsvQuoting.WhenNeededOrWhitespace, ValidateFieldCount = false };
            using (var writer = CsvWriter.Create(text, format))
            {
                foreach (var row in rows)
                {
                    foreach (var value in row) writer.WriteField(value);
                    writer.EndRecord();
                }
            }

            var lines = text.ToString().Split('\n').Select(line => $"{line}\n");
            CsvText.Rows(lines.Chunk(random.Next(1, 5)).Select(chunk => string.Concat(chunk)), separator).Select(row => row.Values)
                .ShouldBe(rows.Select(row => Array.ConvertAll(row, value => value.Trim())), text.ToString());
        }
    }

    [Fact]
    public void Stray_quotes_never_merge_rows_unnoticed()
    {
        var random = TestSeed.Random(8);
        var (rejected, doubted, kept) = (0, 0, 0);
        for (var round = 0; round < 2_000; round++)
        {
            var width = random.Next(2, 5);
            var text = string.Concat(Enumerable.Range(0, 5).Select(row =>
                $"{row},{string.Join(',', Enumerable.Range(1, width - 1).Select(_ => random.GetString("ab ", random.Next(3))))}\n"));
            for (var quotes = random.Next(1, 5); quotes > 0; quotes--) text = text.Insert(random.Next(text.Length), "\"");
            List<CsvRow> rows = [];
            var failure = Record.Exception(() => rows.AddRange(CsvText.Rows([text], ',')));
            failure?.ShouldBeOfType<NotReadableException>();
            // Readers of tables reject a row whose number of values differs from the header's.
            if (failure is not null || rows.Exists(row => row.Values.Length != width)) rejected++;
            else if (rows.Exists(row => row.MayHideRows)) doubted++;
            else
            {
                rows.Count.ShouldBe(5, text);
                kept++;
            }
        }

        Math.Min(rejected, Math.Min(doubted, kept)).ShouldBeGreaterThan(5);
    }

    [Theory]
    [InlineData("5\" cable,=\"007\"", "5\" cable|=\"007\"")]
    [InlineData(" \"a,b\" , \"Big\" station", "a,b|Big station")]
    [InlineData("5\" cable,\"two\nlines\" ,\"\"\"\"", "5\" cable|two\nlines|\"")]
    public void Quotes_that_cannot_merge_rows_are_accepted(string text, string values) =>
        string.Join('|', CsvText.Rows([text], ',').ShouldHaveSingleItem().Values).ShouldBe(values);

    [Fact]
    public void A_lookup_file_follows_the_same_rules()
    {
        Should.Throw<NotReadableException>(() => LookupCsv.Read("id,name,station\na,\"big,1\nb,x,2\nc,\"small,3").Count()).Line.ShouldBe(2);
        List<string> warnings = [];
        LookupCsv.Read("id,name,station\na,\",1\nb,\",2\n", warnings.Add).Count().ShouldBe(1);
        warnings.ShouldHaveSingleItem().ShouldContain("from line 2 to line 3");
    }
}
