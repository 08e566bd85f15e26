using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tests.Node.Tracing;

/// <summary>Tests how <c>send</c> interprets its input. A value is never mistaken for a recorded record, or the reverse.</summary>
public class RecordedLinesTests
{
    private static List<RecordedLine> Read(byte[] input, string? topic = "T", RecordedForm form = RecordedForm.ByForm) =>
        [.. new RecordedLines("in", topic, form, isSent: true).Read(new Slow(input))];

    private static List<RecordedLine> Read(string input, string? topic = "T", RecordedForm form = RecordedForm.ByForm) =>
        Read(Encoding.UTF8.GetBytes(input), topic, form);

    private static string Refusal(string input, string? topic = "T", RecordedForm form = RecordedForm.ByForm) =>
        Should.Throw<BadArgumentsException>(() => Read(input, topic, form)).Message;

    private static string[] Values(IEnumerable<RecordedLine> records) => [.. records.Select(record => Encoding.UTF8.GetString(record.Value!))];

    [Theory]
    [InlineData("""{"value": 5, "timestamp": 1762225200000}""")]
    [InlineData("""{"key": "S1", "value": {"a": 1}}""")]
    [InlineData("""{"topic": "T", "value": 5, "unit": "kW"}""")]
    [InlineData("""{"topic": "T", "offset": 5}""")]
    [InlineData("""{"topic": 7, "value": 5}""")]
    [InlineData("""{"topic": "T", "value": 5, "raw": "AA=="}""")]
    [InlineData("""[{"topic": "T", "value": 5}]""")]
    [InlineData("""{"sleep": 5}""")]
    public void A_value_that_only_resembles_a_recorded_record_is_read_as_a_plain_value(string value)
    {
        var record = Read(value).ShouldHaveSingleItem();
        Encoding.UTF8.GetString(record.Value!).ShouldBe(value);
        (record.Topic, record.Key, record.TimestampMs).ShouldBe(("T", null, null));
    }

    [Fact]
    public void A_very_deep_line_is_refused_with_its_cause() =>
        Should.Throw<Exception>(() => Read($$"""{"topic": "T", "value": {{new string('[', 400_000)}}{{new string(']', 400_000)}}}"""))
            .Message.ShouldContain("in:1: the value is nested too deeply");

    [Fact]
    public void Recorded_records_are_parsed_into_their_fields()
    {
        var records = Read("""
            {"topic": "A", "partition": 3, "offset": 9, "timestamp": -1, "key": "S1", "value": {"x":  1.0}}
            {"topic": "B", "ago": 500, "raw": "AP8="}
            {"sleep": 20}
            {"advance": 1000}
            """, topic: null);
        records.Select(record => record.IsRecord).ShouldBe([true, true, false, false]);
        (records[0].Topic, records[0].Partition, records[0].Offset, records[0].TimestampMs, records[0].Line).ShouldBe(("A", 3, 9L, -1L, 1L));
        records[0].Key.ShouldBe("S1"u8.ToArray());
        Encoding.UTF8.GetString(records[0].Value!).ShouldBe("""{"x":  1.0}""", "byte for byte");
        (records[1].Topic, records[1].AgoMs, records[1].Key).ShouldBe(("B", 500L, null));
        records[1].Value.ShouldBe([0, 255]);
        (records[2].PauseMs, records[3].AdvanceMs).ShouldBe((20L, 1000L));
    }

    [Fact]
    public void Values_may_span_lines_and_are_read_unchanged()
    {
        const string pretty = "{\n  \"stationId\": \"充电站\",\n  \"n\": 1e2\n}";
        var records = Read($"\uFEFF{{\"a\":1}}\r\n\n{pretty}\n[1,\n2] 7\n\"text\"");
        Values(records).ShouldBe(["{\"a\":1}", pretty, "[1,\n2]", "7", "\"text\""]);
        records.Select(record => record.Line).ShouldBe([1, 3, 7, 8, 9]);
        var large = $"{{\"a\":\"{new string('x', 200_000)}\"}}";
        Values(Read($"{large}\n{large}")).ShouldBe([large, large]);
    }

    [Fact]
    public void The_lines_format_accepts_any_content()
    {
        Values(Read("{\"a\": NaN}\r\n\nnot json\n{\"topic\":\"X\",\"value\":1}", form: RecordedForm.Lines))
            .ShouldBe(["{\"a\": NaN}", "not json", "{\"topic\":\"X\",\"value\":1}"]);
        Read([0x7B, 0xB3, 0xE4, 0x0A, 0x31], form: RecordedForm.Lines).Select(record => record.Value!.Length).ShouldBe([3, 1]);
    }

    [Fact]
    public void An_option_overrides_the_format_detection()
    {
        const string line = """{"topic":"T","value":1}""";
        Values(Read(line, form: RecordedForm.Values)).ShouldBe([line]);
        Values(Read(line)).ShouldBe(["1"]);
        Read("""{"value":1}""", form: RecordedForm.Records).ShouldHaveSingleItem().Topic.ShouldBe("T");
        Read("""{"topic":"U","value":1}""", form: RecordedForm.Records).ShouldHaveSingleItem().Topic.ShouldBe("U");
    }

    [Fact]
    public void Ambiguous_input_is_rejected()
    {
        Refusal("""{"topic":"meter","value":1}""").ShouldStartWith("in:1: this line looks like a recorded record of topic meter, but TOPIC is T");
        Refusal("{\"a\":1}\n{\"topic\":\"T\",\"value\":1}").ShouldStartWith("in:2: this line is a recorded record, but earlier lines are plain values");
        Refusal("{\"topic\":\"T\",\"value\":1}\n{\"a\":1}").ShouldStartWith("in:2: \"a\" is not a field of a recorded record");
    }

    [Fact]
    public void An_error_reports_its_line_and_a_remedy()
    {
        Refusal("{\"a\":1}\n{\"a\":NaN}")
            .ShouldSatisfyAllConditions(message => message.ShouldStartWith("in:2: invalid JSON (column 6: "), message => message.ShouldContain("--as lines"));
        Refusal("{\"a\":1}\n{\"a\":\n").ShouldContain("in:");
        Refusal("1\n\n{\"a\":1,\n\"b\" 2}").ShouldStartWith("in:3: invalid JSON (line 4, column 5: ");
        Should.Throw<BadArgumentsException>(() => Read([0x22, 0xB3, 0xE4, 0x22])).Message.ShouldContain("in:1: the text is not UTF-8");
        Should.Throw<BadArgumentsException>(() => Read(Encoding.Unicode.GetPreamble().Concat(Encoding.Unicode.GetBytes("{}")).ToArray())).Message.ShouldContain(
            "UTF-16");
        Refusal("""{"topic":"T","raw":"?"}""").ShouldContain("base64");
        Refusal("""{"topic":"T","value":1,"partition":-1}""").ShouldContain("\"partition\" must be a non-negative integer");
    }

    private const string Value = """{"stationId": "充电站", "power": 5}""";

    /// <summary>The same record in the output formats of common Kafka tools.</summary>
    public static TheoryData<string> Saved => new(
        """{"topic": "T", "partition": 1, "offset": 5, "timestamp": 1762300800000, "key": "k:1", "value": VALUE}""",
        """{"topic":"T","partition":1,"offset":5,"tstype":"create","ts":1762300800000,"broker":0,"headers":["a","b"],"key":"k:1","payload":TEXT}""",
        """{"topic":"T","partition":1,"offset":5,"tstype":"create","ts":1762300800000,"broker":0,"key":"k:1","payload":VALUE,"value_schema_id":7}""",
        "CreateTime:1762300800000\tPartition:1\tOffset:5\tNO_HEADERS\tk:1\tVALUE",
        "CreateTime:1762300800000\tPartition:1\tOffset:5\ta:b,c:d\tk:1\tVALUE",
        """{ "Value": TEXT, "Offset": 5, "Key": "k:1", "Partition": 1, "Headers": {}, "Timestamp": "2025-11-05T00:00:00.000Z" }""",
        """[{ "Value": TEXT, "Offset": 5, "Key": "k:1", "Partition": 1, "Headers": {}, "Timestamp": "2025-11-05T00:00:00.000Z" }]""");

    [Theory, MemberData(nameof(Saved))]
    public void A_record_is_read_identically_from_the_format_of_every_tool(string form)
    {
        var line = form.Replace("VALUE", Value, StringComparison.Ordinal)
            .Replace("TEXT", $"\"{Value.Replace("\"", "\\\"", StringComparison.Ordinal)}\"", StringComparison.Ordinal);
        foreach (var isSent in new[] { false, true })
        {
            foreach (var text in new[] { line, $"\uFEFF{line}\r\n\r\n", $"\n\n{line}\n" })
            {
                var record = new RecordedLines("in", "T", isSent: isSent).Read(new MemoryStream(Encoding.UTF8.GetBytes(text))).ToList().ShouldHaveSingleItem();
                (record.Topic, record.Partition, record.Offset, record.TimestampMs).ShouldBe(("T", 1, 5L, 1762300800000L));
                (Encoding.UTF8.GetString(record.Key!), Encoding.UTF8.GetString(record.Value!)).ShouldBe(("k:1", Value));
                record.Line.ShouldBe(text[0] == '\n' ? 3 : 1);
            }
        }
    }

    [Theory]
    [InlineData("""{"topic":"T","headers":{"tenant":"a","aa-origin":"o"},"value":1}""")]
    [InlineData("""{"topic":"T","origin":"o","headers":["tenant","a"],"value":1}""")]
    [InlineData("""{"topic":"T","offset":5,"headers":["aa-origin","o","tenant","a"],"payload":"1"}""")]
    [InlineData("""{"Value":"1","Offset":5,"Partition":1,"Headers":{"aa-origin":["o"],"tenant":["a"]},"Timestamp":1762300800000}""")]
    public void Headers_are_read_from_the_format_of_every_tool(string line)
    {
        var record = Read(line).ShouldHaveSingleItem();
        record.Origin.ShouldBe("o");
        record.Headers.Select(header => (header.Name, Encoding.UTF8.GetString(header.Value!))).ShouldBe([("tenant", "a")]);
        Refusal("""{"topic":"T","headers":["a"],"value":1}""").ShouldBe("in:1: \"headers\" must be an object, or an array of alternating names and values");
    }

    [Fact]
    public void A_tombstone_is_recognized_in_the_format_of_every_tool()
    {
        Read("""{"topic": "T", "key": "k", "value": null}""").ShouldHaveSingleItem().Value.ShouldBeNull();
        Read("""{"topic": "T", "partition": 0, "offset": 1, "key": "k", "payload": null}""").ShouldHaveSingleItem().Value.ShouldBeNull();
        Read("CreateTime:5\tk\tnull").ShouldHaveSingleItem().Value.ShouldBeNull();
    }

    [Fact]
    public void An_ambiguous_console_consumer_line_is_rejected()
    {
        Refusal($"CreateTime:5\tk:1\t{Value}").ShouldBe($"in:1: {ConsoleLine.Uncertain}");
        Refusal($"CreateTime:5\tk\t{Value}\nnot one").ShouldStartWith("in:2: invalid JSON");
        Read($"Option --property is deprecated.\nCreateTime:5\tk\t{Value}").ShouldHaveSingleItem().TimestampMs.ShouldBe(5);
        Refusal("Processed a total of 3 messages").ShouldStartWith("in:1: invalid JSON");
    }

    [Fact]
    public void A_newest_first_list_from_a_web_console_is_read_oldest_first() =>
        new RecordedLines("in").Read(new MemoryStream("""
            [
              {"Value": "2", "Offset": 6, "Partition": 0, "Timestamp": 1762300800001},
              {"Value": "1", "Offset": 5, "Partition": 0, "Timestamp": 1762300800000}
            ]
            """u8.ToArray())).Select(record => (record.Offset, record.Line)).ShouldBe([(5L, 3L), (6L, 2L)]);

    /// <summary>A stream that returns a few bytes at a time, as a pipe does.</summary>
    private sealed class Slow(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, Math.Min(count, Length < 1_000 ? 3 : 7_000));
    }
}
