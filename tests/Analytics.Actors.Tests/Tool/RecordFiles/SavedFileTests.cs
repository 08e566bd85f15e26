using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Workshop.Replay;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>
/// Tests files as editors, spreadsheets and shells save them. A file is read correctly or rejected with the location and the cause. No id is garbled.
/// </summary>
[Trait("Suite", "tools")]
public sealed class SavedFileTests : IDisposable
{
    private const string Pipeline = """
        {
          // a "remark"
          "topics": { "METER": { "envelope": "object", "fields": ["power", "name"] } },
          "modules": { "m": { "enabled": false, "topics": ["METER"] } }
        }
        """;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("saved");

    static SavedFileTests() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    public void Dispose() => folder.Delete(true);

    /// <summary>The file formats that need no option.</summary>
    public static TheoryData<string> CertainWays =>
        ["utf-8", "utf-8 bom", "utf-16 bom", "utf-16be bom", "utf-32 bom", "crlf", "cr", "joined", "joined bom"];

    [Theory, MemberData(nameof(CertainWays))]
    public async Task A_file_in_UTF8_or_with_a_byte_order_mark_is_read(string way)
    {
        var records = string.Join('\n', Record(0, "深圳站"), "", Record(1, "Münster"), Record(2, "Łódź"));
        (await Traced(Saved(records, way))).ShouldBe(["深圳站", "Münster", "Łódź"]);
        Write("pipeline.json", Saved(Pipeline, way));
        PipelineFiles.CheckFile(File("pipeline.json")).ExitCode.ShouldBe(0, way);
    }

    [Theory]
    [InlineData("gbk", "深圳站", 2)]
    [InlineData("gbk", "Lü 站", 2)]
    [InlineData("gb18030", "北京南站充电桩", 2)]
    [InlineData("windows-1252", "Münster", 2)]
    [InlineData("windows-1252", "Preis 5 €", 2)]
    [InlineData("windows-1251", "Москва", 2)]
    [InlineData("big5", "臺北", 2)]
    [InlineData("utf-16", "Zoë", 1)]
    [InlineData("utf-16be", "深圳站", 1)]
    public async Task Another_encoding_is_refused_with_its_location_unless_the_user_names_it(string encoding, string station, int line)
    {
        var bytes = Encoding.GetEncoding(encoding).GetBytes($"{Record(0, "S1")}\n{Record(1, station)}\n");
        var refused = await Trace(bytes);
        (refused.Code, refused.Output).ShouldBe((2, ""));
        refused.Error.ShouldMatch($@"records.jsonl line {line}, column \d+: the text is not UTF-8\..* pass its --encoding, such as ");
        (await Traced(bytes, "--encoding", encoding.ToUpperInvariant())).ShouldBe(["S1", station]);

        Write("pipeline.json", Encoding.GetEncoding(encoding).GetBytes(Pipeline.Replace("remark", station, StringComparison.Ordinal)));
        var check = PipelineFiles.CheckFile(File("pipeline.json"));
        check.ExitCode.ShouldBe(2);
        check.Error.ShouldMatch($@"pipeline.json: line {line}, column \d+: the text is not UTF-8\..* Save the file as UTF-8");
    }

    [Fact]
    public async Task A_byte_order_mark_takes_precedence_over_the_named_encoding() =>
        (await Traced(Saved(Record(0, "深圳站"), "utf-8 bom"), "--encoding", "gbk")).ShouldBe(["深圳站"]);

    [Theory]
    [InlineData("utf-8 bom")]
    [InlineData("utf-16 bom")]
    public async Task A_replacement_character_is_text(string encoding) =>
        (await Traced(Saved(Record(0, "S1").Replace("power", "p\uFFFD\": 0, \"power", StringComparison.Ordinal), encoding))).ShouldBe(["S1"]);

    [Fact]
    public async Task A_wrong_encoding_name_is_refused()
    {
        (await Trace("{}"u8.ToArray(), "--encoding", "klingon")).Error.ShouldContain("--encoding klingon: unknown encoding. Use a name such as utf-8, ");
        (await Trace(Saved(Record(0, "5 €"), "windows-1252"), "--encoding", "latin1")).Error.ShouldContain("the text is not ISO-8859-1");
        (await Trace(Saved(Record(0, "Zoë"), "windows-1252"), "--encoding", "gbk")).Error.ShouldContain("the text is not GB2312");
    }

    [Theory]
    [InlineData("utf-8 bom", "gbk")]
    [InlineData("utf-8", "utf-16 bom")]
    public async Task Files_of_two_encodings_that_were_joined_are_refused(string first, string second) =>
        (await Trace([.. Saved($"{Record(0, "深圳站")}\n", first), .. Saved($"{Record(1, "北京站")}\n", second)])).Error
            .ShouldMatch(@"line 2, column \d+: the text is not UTF-8");

    [Fact]
    public async Task A_truncated_or_binary_file_is_reported_as_such()
    {
        const string Cause = "The file has another encoding, is truncated, or is not a text file";
        (await Trace(Saved(Record(0, "深圳") + "\n{\"深", "utf-8")[..^1])).Error.ShouldContain($"line 2, column 3: the text is not UTF-8. {Cause}");
        (await Trace(Saved(Record(0, "深圳") + "\n{\"深", "utf-16 bom")[..^1])).Error.ShouldContain($"line 2, column 3: the text is not UTF-16. {Cause}");
        (await Trace([.. "{}\n"u8, 0, 1, 2])).Error.ShouldContain($"line 2, column 1: the text is not UTF-8. {Cause}");
        (await Trace(Convert.FromHexString("89504E470D0A1A0A0000000D49484452"))).Code.ShouldBe(2);
    }

    [Theory]
    [InlineData("A\nB")]
    [InlineData("[A, B]")]
    [InlineData("A B")]
    [InlineData("\uFEFFA\n\uFEFFB")]
    [InlineData("\t A \n\n\n \nB\n\n")]
    public async Task Records_may_be_lines_a_list_or_a_sequence(string form)
    {
        var text = string.Concat(form.Select(character => character is 'A' or 'B' ? Record(character - 'A', $"{character}") : $"{character}"));
        (await Traced(Encoding.UTF8.GetBytes(text))).ShouldBe(["A", "B"]);
    }

    [Theory]
    [InlineData("{“topic”: 1}", "contains typographic quotes")]
    [InlineData("{\"a\": 1，\"b\": 2}", "The character \"，\" (U+FF0C) is valid only in a string")]
    [InlineData("{\"a\": 1,\u00A0\"b\": 2}", "(U+00A0) is valid only in a string")]
    [InlineData("\u200B{}", "(U+200B) is valid only in a string")]
    [InlineData("{\"a\": 1,}", "trailing comma")]
    [InlineData(",{}", "records.jsonl:2: invalid JSON (column 1: ',' is an invalid start")]
    [InlineData("// a note", "records.jsonl:2: invalid JSON (column 1: '/' is an invalid start")]
    [InlineData("{\"topic”: 1}", "contains typographic quotes")]
    [InlineData("{'topic': 1}", "records.jsonl:2: invalid JSON (column 2: ''' is an invalid start")]
    [InlineData("{\"名\": x}", "records.jsonl:2: invalid JSON (column 7: 'x'")]
    public async Task A_syntax_error_is_reported_with_its_location(string line, string message) =>
        (await Trace(Encoding.UTF8.GetBytes($"{Record(0, "A")}\n{line}\n"))).Error.ShouldContain(message);

    [Fact]
    public async Task An_unterminated_record_is_reported_with_its_first_line() =>
        (await Trace(Encoding.UTF8.GetBytes($"{Record(0, "A")}\n{Record(1, "B")[..^1]}\n{Record(2, "C")}\n"))).Error.ShouldContain(
            "records.jsonl:2: invalid JSON (line 3, column 1: '{' is invalid after a value");

    [Theory]
    [InlineData("{ “topics”: {} }", "typographic quotes")]
    [InlineData("{\u00A0\"topics\": {} }", "U+00A0")]
    [InlineData("｛ \"topics\": {} ｝", "U+FF5B")]
    public void A_configuration_with_other_punctuation_is_refused_with_its_cause(string text, string cause) =>
        PipelineFiles.Check(text).Error.ShouldContain(cause);

    [Theory, MemberData(nameof(CertainWays))]
    public void A_nodes_configuration_is_read_as_it_was_saved(string way)
    {
        if (way.StartsWith("joined", StringComparison.Ordinal)) return;
        Write("node.json", Saved("""
            {
              // 节点
              "kafka": { "bootstrapServers": "a:9092" }, "pipeline": "pipeline.json", "group": "g", "store": { "path": "g.db" },
            }
            """, way));
        Write("pipeline.json", Saved(Pipeline, way));
        NodeConfiguration.Read(File("node.json"), new Dictionary<string, string>(), []).Problems.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("time,x\n2023-04-01 00:00:00,5\n2023-04-01 01:00:00,6\n", "utf-8")]
    [InlineData("time;x\r\n2023-04-01 00:00:00;5\r\n;\r\n2023-04-01 01:00:00;6\r\n", "utf-16 bom")]
    [InlineData("\"time\"\t\"x\"\n\"2023-04-01 00:00:00\"\t\"5\"\n\n2023-04-01 01:00:00\t6", "utf-8 bom")]
    [InlineData("time,x\r2023-04-01 00:00:00,5\r2023-04-01 01:00:00,6\r", "utf-8")]
    [InlineData("time,x\n2023-04-01 00:00:00,5\n\uFEFFtime,x\n2023-04-01 01:00:00,6\n,,,\n", "utf-8")]
    [InlineData("\n站,x\n2023-04-01 00:00:00,5\n2023-04-01 01:00:00,6\n", "utf-16 bom")]
    [InlineData("  \n,,\ntime;x;note\n2023-04-01 00:00:00;5;7\" screen\n,,,\n2023-04-01 01:00:00;6;\n", "utf-8")]
    [InlineData("sep=;\ntime;x\n2023-04-01 00:00:00;5\n2023-04-01 01:00:00;6\n", "utf-8")]
    public void Measurements_are_read_as_a_spreadsheet_saves_them(string text, string way)
    {
        Write("plain.csv", Saved(text, way));
        using (var packed = new GZipStream(System.IO.File.Create(File("packed.csv.gz")), CompressionMode.Compress)) packed.Write(Saved(text, way));
        foreach (var name in new[] { "plain.csv", "packed.csv.gz" })
        {
            var table = new DataSetTable(folder.FullName, name);
            table.Rows().Select(row => (table.Time(row[0]).Hour, row[table.Column("x")])).ShouldBe([(0, "5"), (1, "6")]);
        }
    }

    [Fact]
    public void Measurements_in_a_code_page_are_refused()
    {
        Write("plain.csv", Encoding.GetEncoding("gbk").GetBytes("time,x\n2023,深圳站\n"));
        Should.Throw<BadArgumentsException>(() => new DataSetTable(folder.FullName, "plain.csv")).Message.ShouldContain(
            "(line 2, column 6). Save the file as UTF-8. Cause: the text is not UTF-8");
    }

    private static string Record(int offset, string station) =>
        $$$"""{"topic": "METER", "partition": 0, "offset": {{{offset}}}, "timestamp": 1762250400000, "value": {"stationId": "{{{station}}}", "power": 1}}""";

    private string File(string name) => Path.Combine(folder.FullName, name);

    private void Write(string name, byte[] bytes) => System.IO.File.WriteAllBytes(File(name), bytes);

    private async Task<CommandRun> Trace(byte[] records, params string[] options)
    {
        Write("records.jsonl", records);
        Write("trace.json", Encoding.UTF8.GetBytes(Pipeline));
        return await CommandRun.RunAsync(["trace", "--records", File("records.jsonl"), "--pipeline", File("trace.json"), .. options]);
    }

    // Returns the stations whose records are applied.
    private async Task<IEnumerable<string>> Traced(byte[] records, params string[] options)
    {
        var run = await Trace(records, options);
        run.Error.ShouldBe("");
        run.Code.ShouldBe(0);
        return run.Lines.Select(line => JsonNode.Parse(line)!).Where(line => (string)line["event"]! == "applied" && (string)line["topic"]! == "METER")
            .Select(line => (string)line["station"]!);
    }

    private static byte[] Saved(string text, string way)
    {
        if (way == "crlf") return Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n"));
        if (way == "cr") return Encoding.UTF8.GetBytes(text.Replace('\n', '\r'));
        if (way.StartsWith("joined", StringComparison.Ordinal))
        {
            var parts = text.Split('\n', 2);
            var bom = way == "joined bom" ? "\uFEFF" : "";
            return Encoding.UTF8.GetBytes($"{bom}{parts[0]}\n\n{bom}{parts[1]}");
        }

        var encoding = Encoding.GetEncoding(way.Split(' ')[0]);
        return way.EndsWith("bom", StringComparison.Ordinal)
            ? [.. encoding.GetPreamble(), .. encoding.GetBytes(text)]
            : encoding.GetBytes(text);
    }
}
