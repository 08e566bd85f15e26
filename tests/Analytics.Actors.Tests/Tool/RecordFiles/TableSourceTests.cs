using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles;
using Apache.Arrow;
using Apache.Arrow.Types;
using ParquetSharp.Arrow;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests workbooks, folders of Parquet files, JSON documents, the choice of the separator, and rows in the repeated hour of autumn.</summary>
public sealed class TableSourceTests : IDisposable
{
    private const string Sessions = """
        { "timeZone": "Z", "modules": {}, "topics": { "S": {
          "transform": "value.data.rows[] || value", "time": "start", "period": "1h", "window": 2,
          "shape": { "kind": "grid", "times": "hour", "rowSeries": [{ "from": "kwh", "kind": "delta", "until": "end" }] } } } }
        """;

    private static readonly string Hourly = Repository.Input("tables", "12-repeated-autumn-hour", "pipeline.json");

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public void A_workbook_gives_the_values_of_its_largest_sheet()
    {
        using var error = new StringWriter();
        var file = files.Write("book", Workbook());
        Rows(file, new FileSettings { Error = error }).ShouldBe(
            ["id|day|at|length|kwh", "4: 007|2024-01-13 00:00:00|08:30:00|36:00:00|1.2340", "5: 12|2024-01-13 18:00:00|||8"]);
        error.ToString().ShouldContain("only the largest sheet is read, \"Data\". To read one of the others, pass --sheet: \"Notes\".");
        Rows(file, new FileSettings { Sheet = "notes" }).ShouldBe(["Read me"]);
        Should.Throw<BadArgumentsException>(() => Rows(file, new FileSettings { Sheet = "x" })).Message.ShouldContain("Its sheets are \"Notes\", \"Data\"");
    }

    [Fact]
    [Trait("Suite", "tools")]
    public void A_damaged_workbook_is_read_or_rejected_with_a_message()
    {
        var (random, rejected) = (TestSeed.Random(53), 0);
        for (var round = 0; round < 300; round++)
        {
            var bytes = Workbook();
            for (var edits = random.Next(1, 4); edits > 0; edits--) bytes[random.Next(4, bytes.Length)] = (byte)"<>\"/09Ar \0"[random.Next(10)];
            try
            {
                Rows(files.Write("t.xlsx", bytes), new FileSettings()).ShouldNotBeEmpty();
            }
            catch (BadArgumentsException refused)
            {
                refused.Message.ShouldContain("t.xlsx");
                rejected++;
            }
        }

        rejected.ShouldBeInRange(20, 299);
    }

    [Theory]
    [InlineData("v2.parquet")]
    [InlineData("load")]
    public async Task The_files_and_folders_of_DuckDB_give_all_examples(string name)
    {
        var run = await CommandRun.RunAsync(
            "export", "--module", "m", "--records", Repository.Input("tables", "14-duckdb-v2-and-partitions", name), "--out", "-", "--pipeline", Hourly);
        run.Lines.Select(line => (string?)JsonNode.Parse(line)!["station"]).ShouldBe(Enumerable.Repeat("S1", 24), run.Error);
    }

    [Fact]
    public void Folder_names_give_columns_and_other_files_are_skipped()
    {
        foreach (var part in (string[])["stationId=007/day=1", "stationId=a%2Fb", "stationId=__HIVE_DEFAULT_PARTITION__", "_temporary"])
            WriteZoned(Path.Combine(Directory.CreateDirectory(files.PathOf($"load/{part}")).FullName, "part-0"));
        files.Write("load/README.txt", ["About the data"]);
        using var error = new StringWriter();
        Rows(files.PathOf("load"), new FileSettings { Error = error }).ShouldBe(
            ["time|stationId|day", "1: 2025-01-10 22:00:00Z|007|1", "2: 2025-01-10 22:00:00Z||", "3: 2025-01-10 22:00:00Z|a/b|"]);
        error.ToString().ShouldContain("skipped: 1, such as README.txt");
        using (var file = InputFile.Open(files.PathOf("load"), null))
            file.Table(FileFormat.Parquet, _ => false, new FileSettings()).FindZone()!.Text.ShouldBe("Europe/Berlin");

        Directory.CreateDirectory(files.PathOf("load/_delta_log"));
        Should.Throw<BadArgumentsException>(() => InputFile.Open(files.PathOf("load"), null)).Message.ShouldContain("include deleted rows");
        Should.Throw<BadArgumentsException>(() => InputFile.Open(files.PathOf("load/_delta_log"), null)).Message.ShouldContain("without Parquet files");
    }

    [Theory]
    [InlineData("a,b,c\n1,x; y; z,2\n3,x; y,4\n5,x; y,6", null, "a|b|c")]
    [InlineData("a;b, c\n1;2,5\n3;4,5", null, "a|b, c")]
    [InlineData("a;b, c\n1;2,5\n3;4,5", ',', "a;b|c")]
    [InlineData("Export, January\na;b\n1;2,5\n3;4,5", null, "a|b")]
    [InlineData("a;b\n1;2,5;\n3;4,5;", null, "a|b")]
    [InlineData("a;b;\n1;2,5\n3;4,5", null, "a|b|")]
    [InlineData("a,b,,\n1,2,,note\n3,4,,", null, "a|b||")]
    public void The_separator_must_also_split_the_header(string text, char? separator, string header) =>
        Rows(files.Write("t.csv", [text]), new FileSettings { Separator = separator })[0].ShouldBe(header);

    [Fact]
    public void A_sum_below_the_table_does_not_change_the_separator() =>
        Should.Throw<BadArgumentsException>(() => Rows(files.Write("t.csv", ["a;b;c", "1;x;2,5", "3;y;10,0", "Summe;12,5"]), new FileSettings()))
            .Message.ShouldContain("t.csv:4: the row has 2 values, but the header in line 1 has 3");

    [Fact]
    public void A_given_separator_makes_a_text_file_a_table()
    {
        var file = files.Write("t.txt", ["\"stationId\"~time~kw", "A~2025-01-01~1"]);
        using var input = RecordInput.Open(PipelineFiles.Valid(File.ReadAllText(Hourly)), [file], new FileSettings { Separator = '~' });
        input.Lines.ShouldHaveSingleItem().Key.ShouldBe("A"u8.ToArray());
    }

    [Fact]
    public void The_repeated_hour_is_that_of_the_declaration()
    {
        var pipeline = File.ReadAllText(Hourly).Replace("Europe/Berlin", "Z", StringComparison.Ordinal)
            .Replace("\"time\": \"time\",", "\"time\": \"time\", \"transform\": \"value\", \"timeZone\": \"Europe/Berlin\",", StringComparison.Ordinal);
        Read(pipeline, Autumn("A 01:00,A 02:00,A 02:00,A 03:00")).Select(record => record.TimestampMs % 86_400_000 / 3_600_000).ShouldBe([23, 0, 1, 2]);
    }

    [Fact]
    public void A_document_is_divided_by_its_list_of_sessions_or_reported()
    {
        const string Early = """{"stationId": "A", "start": "2024-01-13 08:00", "end": "2024-01-13 09:00", "kwh": 1}""";
        const string Late = """{"stationId": "A", "start": "2024-01-15 10:00", "end": "2024-01-15 11:00", "kwh": 2}""";
        using var error = new StringWriter();
        Read(Sessions, files.Write("a.json", [Page(Early), Page($"{Early},{Late}")]), error).Count.ShouldBe(3);
        error.ToString().ShouldBeEmpty();
        var nested = Sessions.Replace("value.data.rows[]", "value.sites[].data.rows[]", StringComparison.Ordinal);
        Read(nested, files.Write("b.json", ["""{"sites": [""" + Page($"{Early},{Late}") + "]}"]), error).Count.ShouldBe(1);
        error.ToString().ShouldContain("b.json:1: one record holds the sessions of more than a day");

        static string Page(string rows) => """{"links": [{}, {}, {}], "data": {"rows": [""" + rows + "]}}";
    }

    [Fact]
    public void A_value_in_a_column_without_a_name_is_reported()
    {
        using var error = new StringWriter();
        Rows(files.Write("t.csv", ["id,kw,", "A,1,", "B,2,5", "C,3,"]), new FileSettings { Error = error }).Count.ShouldBe(4);
        error.ToString().ShouldContain("t.csv:3: values in columns without a name are ignored");
    }

    [Fact]
    public void A_Delta_table_below_the_folder_is_rejected()
    {
        Directory.CreateDirectory(files.PathOf("lake/load/_delta_log"));
        WriteZoned(files.PathOf("lake/load/part-0.parquet"));
        Should.Throw<BadArgumentsException>(() => Rows(files.PathOf("lake"), new FileSettings())).Message.ShouldContain("include deleted rows");
    }

    [Fact]
    public void A_short_page_is_divided_by_the_same_list_as_the_first_page()
    {
        const string Early = """{"stationId": "A", "start": "2024-01-13 08:00", "end": "2024-01-13 09:00", "kwh": 1}""";
        const string Late = """{"stationId": "A", "start": "2024-01-13 10:00", "end": "2024-01-13 11:00", "kwh": 2}""";
        var file = files.Write("pages.json",
            ["""{"data": {"rows": [""" + Early + "," + Late + "]}}", """{"links": [{}, {}, {}], "data": {"rows": [""" + Late + "]}}"]);
        Read(Sessions, file).Count.ShouldBe(3);
    }

    [Theory]
    [InlineData("A 00:00,A 01:00,A 02:00,A 02:00,A 03:00,A 04:00", "[1,2,3,4,5,6]")]
    [InlineData("A 04:00,A 03:00,A 02:00,A 02:00,A 01:00,A 00:00", "[6,5,4,3,2,1]")]
    [InlineData("B 02:00,B 02:00,A 01:00,B 01:00,A 02:00,A 02:00,A 03:00,A 04:00", "[null,3,5,6,7,8]")]
    public async Task The_order_of_the_rows_decides_which_autumn_hour_is_meant(string rows, string expected)
    {
        var run = await CommandRun.RunAsync("export", "--module", "m", "--records", Autumn(rows), "--out", "-", "--pipeline", Hourly);
        JsonNode.Parse(run.Lines[^1])!["input"]!["kw"]!.ToJsonString().ShouldBe(expected, run.Error);
    }

    [Theory]
    [InlineData("A 01:30,A 02:00,A 02:30,A 02:00,A 02:30,A 03:00", "2 3 4 5 6 7")]
    [InlineData("A 01:30,A 02:00,A 02:00,A 02:30,A 02:30,A 03:00", "2 3 5 4 6 7")]
    [InlineData("A 01:30,A 02:40,A 02:10,A 02:50,A 03:00", "2 3 4 5 6")]
    public void Rows_within_the_repeated_hour_are_ordered_by_their_instants(string rows, string lines)
    {
        var pipeline = File.ReadAllText(Hourly).Replace("\"time\": \"time\",", "\"time\": \"time\", \"transform\": \"value\",", StringComparison.Ordinal);
        var records = Read(pipeline, Autumn(rows));
        string.Join(' ', records.Select(record => record.Line)).ShouldBe(lines);
        records.Select(record => record.TimestampMs).ShouldBeUnique();
    }

    [Fact]
    public void A_document_of_sessions_is_replayed_session_by_session()
    {
        var records = Read(Sessions, files.Write("a.json",
        [
            """{"data": {"tags": [{}], "rows": [""", """{"stationId": "A", "start": "2024-01-13 08:00", "end": "2024-01-13 12:00", "kwh": 1},""",
            """{"stationId": "A", "start": "2024-01-13 09:00", "end": "2024-01-13 10:00", "kwh": 2}]}, "page": 1}""",
        ]));
        records.Select(record => (record.Line, record.TimestampMs % 86_400_000 / 3_600_000)).ShouldBe([(3, 10), (2, 12)]);
        Encoding.UTF8.GetString(records[1].Value!).ShouldBe(
            """{"data": {"tags": [{}], "rows": [{"stationId": "A", "start": "2024-01-13 08:00", "end": "2024-01-13 12:00", "kwh": 1}]}, "page": 1}""");
        Read(Sessions, files.Write("b.json", ["""{"stationId": "A", "start": "2024-01-13 08:00", "kwh": 1, "periods": [{"n": 1}, {"n": 2}]}"""])).Count.ShouldBe(1);
    }

    [Fact]
    public void An_implausible_year_is_an_error_or_a_warning()
    {
        Should.Throw<BadArgumentsException>(() => Read(File.ReadAllText(Hourly), files.Write("t.csv", ["stationId,time,kw", "A,0018-03-13 08:00:00,1"])))
            .Message.ShouldMatch("t.csv:2: column time: .*year 0018 is implausible");
        using var error = new StringWriter();
        Read(File.ReadAllText(Hourly), files.Write("t.csv", ["stationId,time,kw", "A,2018-03-13,1", "A,0001-01-01,1", "A,1918-03-13,1"]), error);
        error.ToString().ShouldMatch("t.csv:4: column time: .*year 1918 is implausible");
    }

    private string Autumn(string rows) =>
        files.Write("t.csv", rows.Split(',').Select((row, index) => $"{row[0]},2025-10-26{row[1..]},{index + 1}").Prepend("stationId,time,kw"));

    private static List<RecordedLine> Read(string pipeline, string file, TextWriter? error = null)
    {
        using var input = RecordInput.Open(PipelineFiles.Valid(pipeline), [file], new FileSettings { Error = error ?? TextWriter.Null });
        return [.. input.Lines];
    }

    private static List<string> Rows(string path, FileSettings settings)
    {
        using var file = InputFile.Open(path, null);
        var table = file.Table(file.Format(settings.Separator), _ => false, settings);
        return [string.Join('|', table.Columns.Select(column => column.Name)), .. table.Rows().Select(row => $"{row.Line}: {string.Join('|', row.Cells)}")];
    }

    private static void WriteZoned(string path)
    {
        var type = new TimestampType(TimeUnit.Millisecond, "Europe/Berlin");
        var schema = new Schema([new Field("time", type, nullable: false)], null);
        using var builder = new ArrowWriterPropertiesBuilder();
        using var properties = builder.StoreSchema().Build();
        using var writer = new FileWriter(path, schema, arrowProperties: properties);
        using var batch = new RecordBatch(schema, [new TimestampArray.Builder(type).Append(new DateTimeOffset(2025, 1, 10, 22, 0, 0, TimeSpan.Zero)).Build()], 1);
        writer.WriteRecordBatch(batch);
        writer.Close();
    }

    // The styles 1 to 3 are Excel's built-in formats for a date, a time of day and a duration.
    internal static byte[] Workbook(object[][]? data = null, object[][]? notes = null, string first = "Notes", string second = "Data")
    {
        const string Main = "xmlns=\"http://schemas.openxmlformats.org/spreadsheetml/2006/main\"";
        const string Relations = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
        using var bytes = new MemoryStream();
        using (var archive = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            Add("xl/workbook.xml", $"""
                <workbook {Main} xmlns:r="{Relations}"><sheets>
                <sheet name="{first}" sheetId="1" r:id="r1"/><sheet name="{second}" sheetId="2" r:id="r2"/></sheets></workbook>
                """);
            Add("xl/_rels/workbook.xml.rels", $"""
                <Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
                <Relationship Id="r1" Type="{Relations}/worksheet" Target="worksheets/sheet1.xml"/>
                <Relationship Id="r2" Type="{Relations}/worksheet" Target="worksheets/sheet2.xml"/>
                <Relationship Id="r3" Type="{Relations}/styles" Target="styles.xml"/></Relationships>
                """);
            Add("xl/styles.xml", $"""<styleSheet {Main}><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="20"/><xf numFmtId="46"/></cellXfs></styleSheet>""");
            Add("xl/worksheets/sheet1.xml", Sheet(notes ?? [["Read me"]]));
            Add("xl/worksheets/sheet2.xml", Sheet(data ??
                [["Export"], [], ["id", "day", "at", "length", "kwh"], ["007", (1, 45304.0), (2, 8.5 / 24), (3, 1.5), (0, 1.234)], [(0, 12.0), (1, 45304.75), "", "", (0, 8.0)]]));

            void Add(string name, string xml)
            {
                using var writer = new StreamWriter(archive.CreateEntry(name, CompressionLevel.NoCompression).Open());
                writer.Write(xml);
            }
        }

        return bytes.ToArray();

        static string Sheet(object[][] rows) => $"<worksheet {Main}><sheetData>"
            + string.Concat(rows.Select((cells, row) => $"<row r=\"{row + 1}\">{string.Concat(cells.Select((cell, column) => Cell($"{(char)('A' + column)}{row + 1}", cell)))}</row>"))
            + "</sheetData></worksheet>";

        static string Cell(string place, object cell) => cell is (int style, double number)
            ? string.Create(CultureInfo.InvariantCulture, $"<c r=\"{place}\" s=\"{style}\"><v>{number}</v></c>")
            : $"<c r=\"{place}\" t=\"inlineStr\"><is><t>{cell}</t></is></c>";
    }
}
