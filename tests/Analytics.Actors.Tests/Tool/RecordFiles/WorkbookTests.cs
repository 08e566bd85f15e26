using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Workbooks;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests merged cells, number formats, formulas and the limits of <c>.xlsx</c> files.</summary>
[Trait("Suite", "tools")]
public sealed class WorkbookTests : IDisposable
{
    private const string Header = "Station|Start|End|kWh";
    private const string Morning = "2024-01-13 08:00|2024-01-13 09:10";
    private const string Evening = "2024-01-13 18:00|2024-01-13 19:20";

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public void Distant_cells_add_no_rows_or_columns_between_them()
    {
        var file = Write(Rows("a|b", "1|2") + """<row r="1048576"><c r="XFC1048576"><v>3</v></c><c r="XFD1048576" s="0"/></row>""", merged: "A2:A1048576");
        Read(file).ShouldBe(["2: 1|2|", "1048576: 1||3"]);
    }

    [Fact]
    public void A_cell_has_a_limited_length()
    {
        Read(Write(Rows("a", new string('x', 40_000)))).ShouldHaveSingleItem().Length.ShouldBe(40_003);
        Refusal(Write(Rows("a", new string('x', 1_000_001)))).ShouldContain("exceeds the limit of 1,000,000 characters per cell");
        Refusal(Write($"<row spans=\"{new string('1', 11_000_000)}\"/>")).ShouldContain("exceeds the limit of 1,000,000 characters per cell");
    }

    [Fact]
    public void The_uncompressed_size_is_checked_before_anything_is_extracted()
    {
        const int SizeOffset = 24;
        var bytes = File.ReadAllBytes(Write(Rows("a", "1")));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(bytes.AsSpan().LastIndexOf("PK\u0001\u0002"u8) + SizeOffset), int.MaxValue);
        Refusal(files.Write("t.xlsx", bytes)).ShouldContain("the uncompressed workbook exceeds the limit of 1,024 MB");
    }

    [Fact]
    public void Shared_texts_and_wide_headers_cannot_multiply_the_work()
    {
        var rows = string.Concat(Enumerable.Repeat("""<row><c t="s"><v>0</v></c></row>""", 6_200));
        Refusal(Write(rows, strings: $"<si><t>{new string('x', 200_000)}</t></si>")).ShouldContain("exceed the limit of 1,073,741,824 characters");
        var header = $"<row>{string.Concat(Enumerable.Repeat("<c><v>1</v></c>", CellAddress.ColumnsMax))}</row>";
        Refusal(Write(header + rows, strings: "<si><t>x</t></si>")).ShouldContain("6,201 rows of 16,384 columns exceed the limit");
    }

    [Fact]
    public async Task A_merged_station_applies_to_its_rows()
    {
        var file = Write(Rows("Sessions", Header, $"North|{Morning}|7", $"|{Evening}|5", $"South|{Morning}|4", $"|{Evening}|2"), merged: "A1:D1 A3:A4 A5:A6");
        var run = await CommandRun.RunAsync("report", "--records", file);
        run.Output.ShouldContain("2 stations, 18.0 kWh in 4 sessions", customMessage: run.Error);
        run.Output.ShouldMatch("North .* 12.0");
    }

    [Fact]
    public async Task A_merged_energy_counts_once()
    {
        var file = Write(Rows($"{Header}|Tariff", $"North|{Morning}|7|day", "||||night", $"South|{Morning}|4|day"), merged: "A2:A3 B2:B3 C2:C3 D2:D3");
        var run = await CommandRun.RunAsync("report", "--records", file);
        run.Output.ShouldContain("11.0 kWh in 2 sessions", customMessage: run.Error);
        run.Output.ShouldMatch("merged-cells: .* D2 ..kWh.. is merged down to row 3, and counts only in the first");
    }

    [Theory]
    [InlineData(27, "45304.75", false, "2024-01-13 18:00:00")]
    [InlineData(36, "43842.75", true, "2024-01-13 18:00:00")]
    [InlineData(32, "0.75", false, "18:00:00")]
    [InlineData(50, "45304", false, "2024-01-13 00:00:00")]
    [InlineData(58, "45304", false, "2024-01-13 00:00:00")]
    [InlineData(81, "45304", false, "2024-01-13 00:00:00")]
    [InlineData(37, "45304", false, "45304")]
    public void The_built_in_formats_of_all_regions_give_times(int format, string number, bool countsFrom1904, string text)
    {
        var file = Write(Rows("a") + $"<row><c s=\"1\"><v>{number}</v></c></row>", format: format, properties: countsFrom1904 ? "<workbookPr date1904=\"1\"/>" : "");
        Read(file).ShouldBe([$"2: {text}"]);
    }

    [Theory]
    [InlineData("yyyy\"年\"m\"月\"d\"日\";@", "Time")]
    [InlineData("[$-409]h:mm:ss.000 AM/PM", "Time")]
    [InlineData("[hh]:mm", "Duration")]
    [InlineData("0.00 kWh", "Plain")]
    [InlineData("[Red]General\" days\"", "Plain")]
    public void A_format_code_shows_what_a_number_means(string code, string kind) => CellText.KindOf(code).ToString().ShouldBe(kind);

    [Fact]
    public void A_shared_text_consists_of_its_runs_without_the_phonetic_reading()
    {
        const string Strings = """<si/><si><r><rPr><b/></rPr><t xml:space="preserve">a </t></r><r><t>b_x0021_</t></r><rPh><t>c</t></rPh></si>""";
        Read(Write(Rows("a|b") + """<row><c t="s"><v>0</v></c><c t="s"><v>1</v></c></row>""", strings: Strings)).ShouldBe(["2: |a b!"]);
    }

    [Theory]
    [InlineData("<c><f>1+1</f></c>", "", 2)]
    [InlineData("<c><f>1+1</f><v/></c>", "", 2)]
    [InlineData("<c><f>1+1</f><v>0</v></c>", "<calcPr fullCalcOnLoad=\"1\"/>", 0)]
    public async Task A_formula_without_a_result_is_named(string cell, string properties, int code)
    {
        var rows = Rows(Header) + Rows($"North|{Morning}", $"North|{Evening}").Replace("</row>", $"{cell}</row>", StringComparison.Ordinal);
        var run = await CommandRun.RunAsync("report", "--records", Write(rows, properties: properties));
        run.Code.ShouldBe(code, run.Error);
        (run.Output + run.Error).ShouldMatch("the formula in D2 ..kWh.. has no saved result.* in this column: 2.");
    }

    [Fact]
    public void A_saved_result_may_be_empty_zero_or_an_error()
    {
        using var error = new StringWriter();
        const string Results = """<row><c t="str"><f>""</f><v></v></c><c><f>0</f><v>0</v></c></row><row><c t="e"><f>NA()</f><v>#N/A</v></c></row>""";
        Read(Write(Rows("a|b") + Results), error).ShouldBe(["2: |0"]);
        error.ToString().ShouldStartWith("Rows with only error values: 1, first at");
        Refusal(Write(Rows("#N/A|#REF!"))).ShouldContain("the sheet is empty");
    }

    [Fact]
    public void The_relationships_name_the_parts() => Read(Write(StrictParts())).ShouldBe(["2: North|2024-01-13 18:00:00|True|7531", "3: North||False|"]);

    [Fact]
    public void Another_sheet_does_not_replace_a_missing_sheet()
    {
        var parts = StrictParts();
        parts.Remove("data.xml");
        Refusal(Write(parts)).ShouldContain("the sheet \"Data\" is missing");
    }

    [Fact]
    public void A_document_type_definition_is_rejected()
    {
        var parts = StrictParts();
        parts["book/texts.xml"] = "<!DOCTYPE sst [<!ENTITY a 'North'>]><sst><si><t>&a;</t></si></sst>";
        Refusal(Write(parts)).ShouldContain("is damaged");
    }

    [Fact]
    public void A_damaged_digit_is_detected()
    {
        var bytes = File.ReadAllBytes(Write(StrictParts()));
        bytes[bytes.AsSpan().IndexOf("7531"u8)] = (byte)'9';
        Refusal(files.Write("t.xlsx", bytes)).ShouldMatch("is damaged.*checksum");
    }

    [Fact]
    public void A_damaged_digit_is_detected_in_a_part_that_is_shorter_than_declared()
    {
        // The size precedes the name by 22 bytes in the central directory. Its second byte counts 256.
        var bytes = File.ReadAllBytes(Write(StrictParts()));
        bytes[bytes.AsSpan().IndexOf("7531"u8)] = (byte)'9';
        bytes[bytes.AsSpan().LastIndexOf("data.xml"u8) - 22 + 1]++;
        Refusal(files.Write("t.xlsx", bytes)).ShouldContain("is damaged");
    }

    [Theory]
    [InlineData("2024-01-13T08:59:59.99999999999680", "2024-01-13 09:00:00")]
    [InlineData("08:59:59.99999999999680", "09:00:00")]
    [InlineData("2024-01-13T09:00:00Z", "2024-01-13T09:00:00Z")]
    public void An_iso_time_is_rounded_to_milliseconds(string value, string text) =>
        Read(Write(Rows("a") + $"<row><c t=\"d\"><v>{value}</v></c></row>")).ShouldBe([$"2: {text}"]);

    [Fact]
    public void A_text_may_have_escapes_comments_and_a_legacy_encoding()
    {
        var parts = StrictParts();
        parts["book/texts.xml"] = "<?xml version='1.0' encoding='GB2312'?><sst><si><t>a_x000d_b<!--c-->_x005F_x000D_</t></si></sst>";
        Read(Write(parts))[1].ShouldBe("3: a\rb_x000D_||False|");
    }

    [Fact]
    public void A_merged_text_counts_in_each_of_its_rows()
    {
        var rows = Rows(["a|b", $"{new string('x', 200_000)}|1", .. Enumerable.Repeat("|1", 6_000)]);
        using var file = InputFile.Open(Write(rows, merged: "A2:A9999"), null);
        var table = file.Table(FileFormat.Workbook, _ => false, new FileSettings());
        Should.Throw<BadArgumentsException>(() => table.Rows().Count()).Message.ShouldContain("exceed the limit of 1,073,741,824 characters");
    }

    // The checksum rejects damaged bytes before they are parsed, so this test damages the parts before it writes the archive.
    [Fact]
    public void Damaged_parts_give_rows_or_an_error_that_names_the_file()
    {
        string[] pieces =
            ["", "0", "-1", "2147483647", "1e308", "NaN", "XFD1048576", "A0", "A1:XFD9", "s", "d", "e", "[h]", "../..", "_xD800_", "#N/A", "<", "<v/>"];
        var runs = int.Parse(Environment.GetEnvironmentVariable("ANALYTICS_FUZZ") ?? "200", CultureInfo.InvariantCulture);
        var random = TestSeed.Random(3);
        var readCount = 0;
        for (var run = 0; run < runs; run++)
        {
            var parts = StrictParts();
            for (var edits = random.Next(1, 4); edits > 0; edits--)
            {
                var path = random.Next(2) == 0 ? "data.xml" : parts.Keys.ElementAt(random.Next(parts.Count));
                var values = Regex.Matches(parts[path], "(?<==')[^']*|(?<=>)[^<]*(?=<)");
                var value = values[random.Next(values.Count)];
                parts[path] = parts[path].Remove(value.Index, value.Length).Insert(value.Index, pieces[random.Next(pieces.Length)]);
            }

            var file = Write(parts);
            var failure = Record.Exception(() => Read(file));
            if (failure is null) readCount++;
            (failure is null || (failure is BadArgumentsException && failure.Message.Contains(file, StringComparison.Ordinal)))
                .ShouldBeTrue($"{failure}\n{string.Join('\n', parts)}");
        }

        readCount.ShouldBeGreaterThan(runs / 4);
    }

    // xlwt wrote this file with the built-in format 31.
    [Fact]
    public void An_xls_file_may_have_east_asian_dates_that_count_from_1904() =>
        Read(Repository.Input("tables", "east-asian-dates-1904.xls"))[0].ShouldBe("2: North|2024-01-13 08:30:00|2024-01-13 09:40:00|7.1250");

    private static string Rows(params string[] rows) => string.Concat(rows.Select(row =>
        $"<row>{string.Concat(row.Split('|').Select(cell => $"<c t=\"inlineStr\"><is><t>{cell}</t></is></c>"))}</row>"));

    private static string Refusal(string path) => Should.Throw<BadArgumentsException>(() => Read(path)).Message;

    private static List<string> Read(string path, TextWriter? error = null)
    {
        using var file = InputFile.Open(path, null);
        var table = file.Table(FileFormat.Workbook, _ => false, new FileSettings { Error = error ?? TextWriter.Null });
        return [.. table.Rows().Select(row => $"{row.Line}: {string.Join('|', row.Cells)}")];
    }

    // The parts have unusual names and the namespaces of Strict Open XML. The data is between a chart sheet and a longer hidden sheet.
    private static Dictionary<string, string> StrictParts()
    {
        const string Main = "xmlns='http://purl.oclc.org/ooxml/spreadsheetml/main'";
        const string Types = "http://purl.oclc.org/ooxml/officeDocument/relationships";
        return new()
        {
            ["_rels/.rels"] = $"<Relationships><Relationship Id='a' Type='{Types}/officeDocument' Target='book/main.xml'/></Relationships>",
            ["book/main.xml"] = $"""
                <workbook {Main} xmlns:r='{Types}'><sheets><sheet name='Chart' r:id='c'/><sheet name='Data' r:id='d'/>
                <sheet name='Old' state='hidden' r:id='h'/><sheet name='Module1' state='veryHidden' r:id=''/></sheets></workbook>
                """,
            ["book/_rels/main.xml.rels"] = $"""
                <Relationships><Relationship Id='c' Target='chart.xml'/><Relationship Id='d' Target='/data.xml'/><Relationship Id='h' Target='../old.xml'/>
                <Relationship Id='s' Type='{Types}/styles' Target='styles2.xml'/><Relationship Id='t' Type='{Types}/sharedStrings' Target='texts.xml'/>
                </Relationships>
                """,
            ["book/chart.xml"] = $"<chartsheet {Main}/>",
            ["book/styles2.xml"] = $"""
                <styleSheet {Main}><numFmts><numFmt numFmtId='164' formatCode='d.m.yyyy'/></numFmts><cellXfs><xf/><xf numFmtId='164'/></cellXfs></styleSheet>
                """,
            ["book/texts.xml"] = $"<sst {Main}><si><t>North</t></si></sst>",
            ["old.xml"] = $"<worksheet {Main}><sheetData>{Rows("1", "2", "3", "4")}</sheetData></worksheet>",
            ["data.xml"] = $"""
                <worksheet {Main}><sheetData>{Rows("a|b|c|d")}
                <row r='2'><c r='A2' t='s'><v>0</v></c><c s='1'><v>45304.75</v></c><c t='b'><v>1</v></c><c r='D2'><f>1+1</f><v>7531</v></c></row>
                <row><c r='C3' t='b'><v>0</v></c></row></sheetData><mergeCells><mergeCell ref='A2:A3'/></mergeCells></worksheet>
                """,
        };
    }

    private string Write(Dictionary<string, string> parts)
    {
        using var bytes = new MemoryStream();
        using (var archive = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            foreach (var (path, xml) in parts)
            {
                using var writer = new StreamWriter(archive.CreateEntry(path, CompressionLevel.NoCompression).Open());
                writer.Write(xml);
            }
        }

        return files.Write("t.xlsx", bytes.ToArray());
    }

    private string Write(string rows, string merged = "", string strings = "", int format = 0, string properties = "")
    {
        var ranges = merged.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(range => $"<mergeCell ref=\"{range}\"/>");
        return Write(new Dictionary<string, string>
        {
            ["xl/workbook.xml"] = $"""<workbook xmlns:r="urn:r">{properties}<sheets><sheet name="S" sheetId="1" r:id="r1"/></sheets></workbook>""",
            ["xl/_rels/workbook.xml.rels"] = """<Relationships><Relationship Id="r1" Target="/xl/sheet.xml"/></Relationships>""",
            ["xl/styles.xml"] = $"""<styleSheet><cellXfs><xf numFmtId="0"/><xf numFmtId="{format}"/></cellXfs></styleSheet>""",
            ["xl/sharedStrings.xml"] = $"<sst>{strings}</sst>",
            ["xl/sheet.xml"] = $"<worksheet><sheetData>{rows}</sheetData><mergeCells>{string.Concat(ranges)}</mergeCells></worksheet>",
        });
    }
}
