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

    /// <summary>The file formats whose encoding can be detected with certainty.</summary>
    public static TheoryData<string> CertainWays =>
        ["utf-8", "utf-8 bom", "utf-16 bom", "utf-16be bom", "utf-16", "utf-16be", "utf-32 bom", "gb18030 bom", "crlf", "cr", "joined", "joined bom"];

    [Theory, MemberData(nameof(CertainWays))]
    public async Task A_file_with_an_unambiguous_encoding_is_read(string way)
    {
        var records = string.Join('\n', Record(0, "深圳站"), "", Record(1, "Münster"), Record(2, "Łódź"));
        (await Traced(Saved(records, way))).ShouldBe(["深圳站", "Münster", "Łódź"]);
        Write("pipeline.json", Saved(Pipeline, way));
        PipelineFiles.CheckFile(File("pipeline.json")).ExitCode.ShouldBe(0, way);
    }

    [Theory]
    [InlineData("gbk", "深圳站", "GBK")]
    [InlineData("gbk", "站", "GBK")]
    [InlineData("gbk", "圳", "GBK")]
    [InlineData("gbk", "Lü 站", "GBK")]
    [InlineData("gb18030", "北京南站充电桩", "GBK")]
    [InlineData("windows-1252", "Münster", "Windows-1252")]
    [InlineData("windows-1252", "Évian-les-Bains", "Windows-1252")]
    [InlineData("windows-1252", "Preis 5 €", "Windows-1252")]
    public async Task An_ambiguous_encoding_is_rejected_with_its_location_and_a_guess_unless_the_user_names_it(string encoding, string station, string likely)
    {
        var bytes = Encoding.GetEncoding(encoding).GetBytes($"{Record(0, "S1")}\n{Record(1, station)}\n");
        var refused = await Trace(bytes);
        refused.Code.ShouldBe(2);
        refused.Output.ShouldBe("");
        refused.Error.ShouldContain("records.jsonl line 2, column ");
        refused.Error.ShouldContain(likely);
        refused.Error.ShouldContain("iconv -f ");
        (await Traced(bytes, "--encoding", encoding)).ShouldBe(["S1", station]);
        Write("pipeline.json", Encoding.GetEncoding(encoding).GetBytes(Pipeline.Replace("remark", station, StringComparison.Ordinal)));
        var check = PipelineFiles.CheckFile(File("pipeline.json"));
        check.ExitCode.ShouldBe(2);
        check.Error.ShouldContain("pipeline.json: line 2, column ");
        check.Error.ShouldContain(likely);
    }

    [Theory]
    [InlineData("gbk")]
    [InlineData("GB2312")]
    [InlineData("gb-18030")]
    [InlineData("cp936")]
    [InlineData("936")]
    public async Task Common_spellings_of_encoding_names_are_accepted(string name) =>
        (await Traced(Encoding.GetEncoding("gbk").GetBytes(Record(0, "深圳站")), "--encoding", name)).ShouldBe(["深圳站"]);

    [Theory]
    [InlineData("windows-1252", "Zoë", "latin1")]
    [InlineData("windows-1252", "Zoë", "ISO-8859-1")]
    [InlineData("windows-1252", "“5 €”", "cp1252")]
    [InlineData("windows-1251", "Москва", "cp1251")]
    [InlineData("big5", "臺北", "Big5")]
    [InlineData("utf-16", "深圳站", "UTF-16")]
    [InlineData("utf-8", "深圳站", "utf8")]
    [InlineData("utf-8", "վ", "utf-8")]
    public async Task Any_code_page_can_be_named(string encoding, string station, string name) =>
        (await Traced(Encoding.GetEncoding(encoding).GetBytes(Record(0, station)), "--encoding", name)).ShouldBe([station]);

    [Fact]
    public async Task A_wrong_encoding_name_is_detected()
    {
        (await Trace("{}"u8.ToArray(), "--encoding", "klingon")).Error.ShouldContain("--encoding klingon: unknown encoding. Use utf-8, ");
        (await Trace(Encoding.UTF8.GetBytes(Record(0, "深圳站")), "--encoding", "gbk")).Error.ShouldContain("the text is UTF-8, not");
        (await Trace(Encoding.UTF8.GetBytes(Record(0, "Münster")), "--encoding", "latin1")).Error.ShouldContain("the text is UTF-8, not");
    }

    [Theory]
    [InlineData("gbk", "utf-8", "line 2, column")]
    [InlineData("utf-16 bom", "utf-8", "line 2, column 1")]
    [InlineData("utf-8", "utf-16 bom", "line 2, column 1")]
    public async Task Files_of_two_encodings_that_were_joined_are_refused(string first, string second, string place)
    {
        var (a, b) = ($"{Record(0, "深圳站")}\n", $"{Record(1, "北京站")}\n");
        var error = (await Trace(
            [.. Saved(first == "gbk" ? b.Replace("北京站", "S2", StringComparison.Ordinal) : a, first == "gbk" ? "utf-8" : first),
                .. first == "gbk" ? Encoding.GetEncoding("gbk").GetBytes(a) : Saved(b, second)])).Error;
        error.ShouldContain(place);
        error.ShouldContain(first == "gbk" ? "GBK" : "before you concatenate them");
    }

    [Fact]
    public async Task A_truncated_or_binary_file_is_reported_as_such()
    {
        (await Trace(Encoding.UTF8.GetBytes(Record(0, "深圳") + "\n{\"深")[..^1])).Error.ShouldContain("line 2, column 3: the file is truncated in the middle of a character");
        (await Trace([.. "{}\n"u8, 0, 1, 2])).Error.ShouldContain("line 2, column 1: found a NUL byte");
        (await Trace(Convert.FromHexString("89504E470D0A1A0A0000000D49484452"))).Code.ShouldBe(2);
    }

    /// <summary>Templates of hand-edited files. Each contains the METER records of stations A and B.</summary>
    public static TheoryData<string> Edited => new(
        "A\nB", "A,\nB,", "[A, B]", "[\nA,\nB,\n]\n", "A B", "\uFEFFA\n\uFEFFB", "A\u2028B", "A\u2029\u0085B", "\u00A0A\u3000\n\u2003B",
        "\t A \n\n\n \u200B\nB\n\n",
        "A\n,,\nB", "\u202AA\u202C\nB", "C\nD", "E\nF", "G\nH", "// 2 “records\nA\n/* {\n */ B // b");

    [Theory, MemberData(nameof(Edited))]
    public async Task Records_are_read_as_people_edit_and_paste_them(string form)
    {
        var (a, b) = (Record(0, "A"), Record(1, "B"));
        var text = string.Concat(form.Select(character => character switch
        {
            'A' => a,
            'B' => b,
            'C' => a.Replace('"', '“').Replace("“:", "”:", StringComparison.Ordinal),
            'D' => b.Replace(",", ",\u00A0", StringComparison.Ordinal),
            'E' => a.Replace(",", "，", StringComparison.Ordinal).Replace(":", "：", StringComparison.Ordinal),
            'F' => b.Replace("}", ",}", StringComparison.Ordinal),
            'G' => JsonNode.Parse(a)!.ToJsonString(new() { WriteIndented = true }),
            'H' => b.Replace("}", "\u3000,\n}", StringComparison.Ordinal),
            _ => character.ToString(),
        }));
        (await Traced(Encoding.UTF8.GetBytes(text))).ShouldBe(["A", "B"]);
    }

    [Theory]
    [InlineData("{“topic\": 1}", "records.jsonl:2: column 2: the string starts with the typographic quote “, and its end is ambiguous")]
    [InlineData("{“topic”: “a “b” c”}", "records.jsonl:2: column 11: the string starts with the typographic quote “")]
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
    [InlineData("{ “topics”： { “T”： {} }， “modules”: { “m”: { “topics”: [“T”], }, }, }")]
    [InlineData("\uFEFF\uFEFF{\u00A0\"topics\": { \"T\":\u3000{} },\u2028 \"modules\": { \"m\": { \"topics\": [\"T\"] } } // “so\u2029\n}")]
    [InlineData("｛ \"topics\": { \"T\": {} }, /* ，“ \u2028 */ \"modules\": { \"m\": { \"topics\": ［\"T\"］ } } ｝")]
    public void A_configuration_may_contain_typographic_and_full_width_punctuation(string text) =>
        PipelineFiles.Check(text).ExitCode.ShouldBe(0, PipelineFiles.Check(text).Error);

    [Fact]
    public void Strings_keep_their_quotes_and_whitespace()
    {
        const string text = "{\"a\": \"“ ”，\u3000\uFEFF\\\"：\", \"b\": [1,]}";
        Analytics.Actors.Node.Texts.JsonNormalizer.Normalize(text).ShouldBe(text);
        Analytics.Actors.Node.Texts.JsonNormalizer.Normalize(text, isSequence: true).ShouldBe(text.Replace("[1,]", "[1 ]", StringComparison.Ordinal));
    }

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
    [InlineData("\n站,x\n2023-04-01 00:00:00,5\n2023-04-01 01:00:00,6\n", "utf-16")]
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
            "(line 2, column 6). Save the file as UTF-8. Cause: the text is not UTF-8 and appears to be GBK");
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
            ? [.. way.StartsWith("gb", StringComparison.Ordinal) ? [0x84, 0x31, 0x95, 0x33] : encoding.GetPreamble(), .. encoding.GetBytes(text)]
            : encoding.GetBytes(text);
    }
}
