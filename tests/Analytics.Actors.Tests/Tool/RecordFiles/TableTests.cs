using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests CSV and Parquet tables as records. A table is read correctly, or rejected with the place and the cause.</summary>
[Trait("Suite", "tools")]
public sealed class TableTests : IDisposable
{
    private const string Pipeline = """
        {
          "timeZone": "+01:00",
          "topics": {
            "POWER": {
              "envelope": "rows", "time": "at", "period": "1h", "window": 3,
              "shape": { "kind": "grid", "times": "at", "keys": "guns.gunNo", "series": ["guns.gunKw"], "rowSeries": ["kw"] }
            },
            "PARAM": { "envelope": "list", "fields": ["gunNum", "meterId", "tags", "open"] },
            "DAYS": { "scope": "global", "envelope": "days", "shape": { "kind": "columns", "list": "days" }, "fields": ["date", "isHoliday"] },
            "HEAT": { "source": "raw", "transform": "{stationId: value.site, t: value.measured, c: value.celsius}", "time": "t", "fields": ["c"] }
          },
          "modules": { "m": { "topics": ["POWER", "PARAM"], "requires": ["POWER"] } }
        }
        """;

    // 2024-01-13 01:00 in the pipeline's zone.
    private const long StartMs = 1_705_104_000_000;

    private static readonly string[] Expected =
    [
        """{"rows":[{"stationId":"12","at":"2024-01-02 01:00:00","kw":1.125}]}""",
        """{"rows":[{"stationId":"007","at":"2024-01-13 01:00:00","kw":1234.5}]}""",
    ];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("tables");

    public void Dispose() => folder.Delete(true);

    [Theory]
    [InlineData("stationId,at,kw\n007,2024-01-13 01:00:00,1234.5\n12,2024-01-02 01:00:00,1.125")]
    [InlineData("\uFEFFsep=;\r\nStation ID; AT ;KW\r\n=\"007\";13/01/2024 01:00;1.234,5\r\n;;\r\n12;02/01/2024 01:00;1,125\r\n")]
    [InlineData("Export, January\n\nstationId\tat\tkw\n007\t1/13/2024 1:00 AM\t1,234.5\nstationId\tat\tkw\n12\t1/2/2024 1:00 AM\t1.125\n")]
    [InlineData("\"Export of January\n\"Station\nID\";at;\"k\r\nW\"\n007;2024-01-13 01:00:00;1234,5\n12;2024-01-02 01:00:00;1,125")]
    [InlineData(",stationId,at,kw,\r0,007,2024-01-13 01:00:00,\"1 234,5\",\r1,12,2024-01-02 01:00:00,\"1,125\",\r")]
    public void Ways_to_save_a_table_give_the_same_records(string text)
    {
        foreach (var encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode])
        {
            var lines = Read(Write("table", encoding.GetBytes(encoding == Encoding.Unicode ? $"\uFEFF{text}" : text)));
            lines.Select(Value).ShouldBe(Expected);
            lines.Select(line => (line.Topic, line.Offset)).ShouldBe([("POWER", 0), ("POWER", 1)]);
            lines[1].TimestampMs.ShouldBe(StartMs);
        }

        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) gzip.Write(Encoding.UTF8.GetBytes(text));
        Read(Write("table.csv.gz", packed.ToArray())).Select(Value).ShouldBe(Expected);
        foreach (var lost in (int[])[1, 8, 12, 30])
            Should.Throw<BadArgumentsException>(() => Read(Write("cut.csv.gz", packed.ToArray()[..^lost]))).Message.ShouldContain("damaged or truncated");
    }

    [Theory]
    [InlineData("stationId,at,kw\n1,01/02/2024,1", "t.csv:2: column at: the date \"01/02/2024\" is ambiguous")]
    [InlineData("stationId,at,kw\n1,13/02/2024,1\n1,02/13/2024,1", "but \"02/13/2024\" in line 3 begins with the month")]
    [InlineData("stationId,at,kw\n1,13/02/24,1", "Its year has two digits. Pass --date-order")]
    [InlineData("stationId,at,kw\n1,45017.5,1", "day number of a spreadsheet")]
    [InlineData("stationId;at;kw\n1;2024-01-01;7\n1;2024-01-02;1.234", "t.csv:3: column kw: the number \"1.234\" can mean 1.234 or 1234")]
    [InlineData("stationId,at,kw\n1,2024-01-01,1,5", "t.csv:2: the row has 4 values, but the header in line 1 has 3")]
    [InlineData("stationId,at,kw\n1,2024-01-01,\"1\n2,2024-01-01,1\n", "t.csv:2: the row has a quote that is never closed")]
    [InlineData("stationId,at,kw\n1,2024-01-01,\"12", "t.csv:2: the row has a quote that is never closed")]
    [InlineData("stationId,\"at,kw\n1,2024-01-01,12\n", "t.csv:1: the row has a quote that is never closed")]
    [InlineData("stationId,x,at,kw\na,\"big,2024-01-01,1\nb,x,2024-01-01,2\nc,\"small,2024-01-01,3", "t.csv:2: the row has a quote that is still open")]
    [InlineData("stationId,at,kw\n4.40305E+15,2024-01-01,1", "the id 4.40305E+15 has been rounded")]
    [InlineData("stationId,at,kw,kw\n1,2024-01-01,1,2", "both set the field kw")]
    [InlineData("stationId,when,kw\n1,2024-01-01,1", "needs a column for the event time. Name that column at.")]
    [InlineData("stationId,at,power\n1,2024-01-01,1", "one of the topic's series: guns.gunKw, kw")]
    [InlineData("time,1,2\n2024-01-01,1,2", "pass --wide FIELD")]
    [InlineData("PK\u0003\u0004", "Save the sheet as CSV")]
    [InlineData("PAR1 truncated", "It may be truncated or damaged")]
    [InlineData("PARE\0\0\0\0\0\0\0\0\u0004\0\0\0PARE", "cannot read the Parquet file: it is encrypted")]
    public void An_unusable_table_is_rejected_with_the_cause(string text, string message) =>
        Should.Throw<BadArgumentsException>(() => Read(Write("t.csv", text))).Message.ShouldContain(message);

    [Fact]
    public void Options_settle_what_a_table_does_not_show()
    {
        var file = Write("t.csv", "stationId;at;kw\n1;01/02/24;1.234");
        Value(Read(file, new() { IsDayFirst = true, DecimalSeparator = ',' })[0]).ShouldContain("\"2024-02-01 00:00:00\",\"kw\":1234}");
        Value(Read(file, new() { IsDayFirst = false, DecimalSeparator = '.' })[0]).ShouldContain("\"2024-01-02 00:00:00\",\"kw\":1.234}");
        Read(Write("wide.csv", "Power\n,007,12\n2024-01-13 01:00:00,1234.5,\n2024-01-02 01:00:00,,1.125"), new() { WideField = "kw" })
            .Select(Value).ShouldBe(Expected);
    }

    [Fact]
    public void Rows_per_gun_become_one_item() =>
        Read(Write("t.csv", "stationId,at,gunNo,guns.gunKw\nA,2024-01-13,01,5\nB,2024-01-13,01,7\nA,2024-01-14,01,1\nA,2024-01-13,02,")).Select(Value).ShouldBe(
        [
            """{"rows":[{"stationId":"A","at":"2024-01-13","guns":{"gunNo":["01","02"],"gunKw":[5,null]}}]}""",
            """{"rows":[{"stationId":"B","at":"2024-01-13","guns":{"gunNo":["01"],"gunKw":[7]}}]}""",
            """{"rows":[{"stationId":"A","at":"2024-01-14","guns":{"gunNo":["01"],"gunKw":[1]}}]}""",
        ]);

    [Fact]
    public void Files_are_merged_by_time_and_tables_without_times_come_first()
    {
        using var input = RecordInput.Open(PipelineFiles.Valid(Pipeline),
        [
            Write("a.csv", "stationId,at,kw\nA,2024-01-13 03:00,3\nA,2024-01-13 01:00,1"),
            $"POWER={Write("b.jsonl", """{"rows":[{"stationId":"A","at":"2024-01-13 02:00","kw":2}]}""")}",
            Write("c.csv", "stationId,gunNum,meterId,tags,open\nA,4,0012,['x'],TRUE"),
            Write("d.csv", "date,isHoliday\n2024-01-13,0\n2024-01-14,1"),
            Write("e.csv", "site,measured,celsius\nA,2024-01-13 05:00,-2.5\nA,2024-01-13 04:00,1"),
        ], new FileSettings());
        var lines = input.Lines.ToList();
        lines.Select(line => (line.Topic, line.Offset, (line.TimestampMs - StartMs) / 3_600_000))
            .ShouldBe([("PARAM", 0, 0), ("DAYS", 0, 0), ("POWER", 0, 0), ("POWER", 1, 1), ("POWER", 2, 2), ("raw", 0, 3), ("raw", 1, 4)]);
        Value(lines[0]).ShouldBe("""[{"stationId":"A","gunNum":4,"meterId":"0012","tags":["x"],"open":true}]""");
        Value(lines[1]).ShouldBe("""{"days":[{"date":"2024-01-13","isHoliday":0},{"date":"2024-01-14","isHoliday":1}]}""");
        input.Progress().ShouldBe(1);
    }

    [Fact]
    public void A_mistyped_year_does_not_move_the_clock() =>
        Read(Write("t.csv", "stationId,at,kw\nA,2924-01-13 01:00,1\nA,2024-01-13 01:00,1")).Select(line => line.VirtualTimeMs).ShouldBe([StartMs, StartMs]);

    [Fact]
    public void Parquet_keeps_types_nulls_and_lists()
    {
        var lines = Read(ParquetInputTests.Fixture("power"));
        lines.Select(line => line.TimestampMs).ShouldBe([StartMs, StartMs + 3_600_000]);
        JsonNode.Parse(lines[0].Value)!["rows"]![0]!["kw"]!.GetValue<double>().ShouldBe(1.25);
        Value(lines[1]).ShouldBe("""{"rows":[{"stationId":"7","at":"2024-01-13 01:00:00Z","guns":{"gunNo":["01","02"],"gunKw":[0.1,null]}}]}""");
    }

    [Fact]
    public void Quotes_that_may_hide_rows_cause_one_warning()
    {
        using var error = new StringWriter();
        var file = Write("t.csv", "stationId,note,at,kw\na,\"two\nlines\",2024-01-13,1\nb,\",2024-01-13,2\nc,\",2024-01-13,3\n");
        Read(file, new() { Error = error }).Count.ShouldBe(2);
        error.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).ShouldHaveSingleItem().ShouldContain("t.csv:4: the row has a quoted value from line 4 to line 5");
    }

    [Theory]
    [InlineData("", "x", "line 2, column 1: the row is longer than the limit of 16 MB")]
    [InlineData("\"", "x\n", "t.csv:2: the row has a quote that is not closed within the limit of 16 MB")]
    public void A_row_beyond_the_limit_is_rejected_with_the_cause(string opening, string end, string message)
    {
        var text = $"stationId,at,kw\n1,2024-01-01,{opening}{string.Concat(Enumerable.Repeat(end.PadLeft(1024, 'x'), 17 * 1024))}";
        Should.Throw<BadArgumentsException>(() => Read(Write("t.csv", text))).Message.ShouldContain(message);
    }

    [Fact]
    public async Task Trace_ends_with_the_dead_letters_and_a_topic_can_allow_station_0()
    {
        var table = Write("t.csv", "stationId,at,kw\n0,2024-01-13 01:00,1\n1,2024-01-13 01:00,high\n1,,3\n1,2024-01-13 02:00,2");
        var run = await CommandRun.RunAsync("trace", "--records", table, "--pipeline", Write("p.json", Pipeline));
        run.Code.ShouldBe(0, run.Error);
        run.Error.ShouldContain("t.csv:3: column kw: \"high\" is not a number");
        run.Error.ShouldContain("Dead letters: 3");
        run.Error.ShouldContain("\"allowZeroId\": true");
        var allowing = Write("p.json", Pipeline.Replace("\"envelope\": \"rows\"", "\"allowZeroId\": true, \"envelope\": \"rows\"", StringComparison.Ordinal));
        run = await CommandRun.RunAsync("trace", "--records", table, "--pipeline", allowing);
        run.Error.ShouldContain("Dead letters: 2");
        run.Output.ShouldContain("\"event\":\"call\",\"module\":\"m\",\"station\":\"0\"");
    }

    [Fact]
    public async Task Modules_try_and_export_take_several_tables_and_the_table_options()
    {
        var pipeline = Write("p.json", Pipeline.Replace("\"m\": { ", "\"m\": { \"code\": \"python:tried:run\", ", StringComparison.Ordinal));
        folder.CreateSubdirectory("modules");
        Write("modules/tried.py", "def run(station_id, module_input):\n    return {'sum': module_input['gunNum'] + module_input['kw'][-1]}\n");
        string[] input =
        [
            "--records", Write("wide.csv", "time;A\n01/02/2024;1,5"), "--records", $"PARAM={Write("param.csv", "stationId,gunNum\nA,4")}",
            "--wide", "kw", "--date-order", "day-first", "--pipeline", pipeline,
        ];
        var tried = await CommandRun.RunAsync(["modules", "try", "m", "--json", .. input]);
        tried.Code.ShouldBe(0, tried.Error);
        ((double)JsonNode.Parse(tried.Output)!["result"]!["sum"]!).ShouldBe(5.5);
        var examples = Path.Combine(folder.FullName, "examples.jsonl");
        var exported = await CommandRun.RunAsync(["export", "--module", "m", "--out", examples, .. input]);
        exported.Code.ShouldBe(0, exported.Error);
        File.ReadAllLines(examples)[^1].ShouldContain("2024-02-01 00:00:00");
    }

    [Fact]
    public void A_damaged_table_is_read_or_rejected_with_a_message()
    {
        var random = TestSeed.Random(42);
        const string Pieces = ",;\t\"\n\r.-/[{ 0eé=";
        var (file, read) = (Path.Combine(folder.FullName, "t.csv"), 0);
        for (var round = 0; round < 400; round++)
        {
            var text = new StringBuilder("Title\nstationId,at,kw,gunNo,x.y\n007,13/01/2024 01:00,\"1,234.5\",01,[1]\n12,02/01/2024 01:00,1.125,02,3\n");
            for (var edits = random.Next(1, 4); edits > 0; edits--)
                text.Remove(random.Next(text.Length), 1).Insert(random.Next(text.Length), Pieces[random.Next(Pieces.Length)]);
            File.WriteAllText(file, text.ToString());
            try
            {
                foreach (var line in Read(file)) JsonNode.Parse(line.Value).ShouldNotBeNull(text.ToString());
                read++;
            }
            catch (BadArgumentsException refused)
            {
                refused.Message.ShouldContain("t.csv", customMessage: text.ToString());
            }
        }

        read.ShouldBeGreaterThan(20);
    }

    private static string Value(RecordedLine line) => Encoding.UTF8.GetString(line.Value!);

    [Theory]
    [InlineData("Summe,,3", 2, "\"Summe\" is skipped")]
    [InlineData("Total,2024-01-13,3", 3, "\"Total\" is read as data")]
    [InlineData("All sites,,3", 3, "\"All sites\" is read as data")]
    public void A_row_of_totals_does_not_become_a_station_without_a_warning(string row, int count, string warning)
    {
        List<string> warnings = [];
        var file = Write("t.csv", $"stationId,at,kw\nS1,2024-01-13 01:00,1\nS2,2024-01-13 01:00,2\n{row}");
        Read(file, new FileSettings { Warnings = warnings }).Count.ShouldBe(count);
        warnings.Count(text => text.Contains(warning, StringComparison.Ordinal)).ShouldBe(1);
    }

    private static List<RecordedLine> Read(string file, FileSettings? settings = null)
    {
        using var input = RecordInput.Open(PipelineFiles.Valid(Pipeline), [file], settings ?? new FileSettings());
        return [.. input.Lines];
    }

    private string Write(string name, string text) => Write(name, Encoding.UTF8.GetBytes(text));

    private string Write(string name, byte[] bytes)
    {
        var file = Path.Combine(folder.FullName, name);
        File.WriteAllBytes(file, bytes);
        return file;
    }
}
