using System.Text;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Tests.Core.Windows;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// Tests lenient parsing of real-world records. A record is read if its meaning is unambiguous. Otherwise the smallest possible part is rejected.
/// </summary>
public class LenientRecordTests
{
    private static readonly TopicConfiguration Object = DefaultTopics.All[DefaultTopics.Meter];
    private static readonly TopicConfiguration List = DefaultTopics.All[DefaultTopics.Param];
    private static readonly TopicConfiguration Member = DefaultTopics.All[DefaultTopics.Weather];

    [Theory]
    [InlineData("3.5", "3.5")]
    [InlineData("3,5", "3.5")]
    [InlineData("-3,5", "-3.5")]
    [InlineData("+7", "7")]
    [InlineData("007", "7")]
    [InlineData("0,234", "0.234")]
    [InlineData("1234,567", "1234.567")]
    [InlineData(",25", "0.25")]
    [InlineData("5.", "5")]
    [InlineData("10.00", "10.00")]
    [InlineData("1,234.5", "1234.5")]
    [InlineData("1.234,5", "1234.5")]
    [InlineData("1,234,567", "1234567")]
    [InlineData("1.234.567", "1234567")]
    [InlineData("1 234,5", "1234.5")]
    [InlineData("1\u00a0234", "1234")]
    [InlineData("1'234.5", "1234.5")]
    [InlineData("１２．５", "12.5")]
    [InlineData("−4", "-4")]
    [InlineData("1.5E-7", "1.5E-7")]
    [InlineData("9007199254740993", "9007199254740993")]
    [InlineData("12345678901234567890.123456789012345678", "12345678901234567890.123456789012345678")]
    [InlineData("1,234", null)]
    [InlineData("12,345", null)]
    [InlineData("1,23.5", null)]
    [InlineData("1.2.3", null)]
    [InlineData("1,2,3", null)]
    [InlineData("1 2", null)]
    [InlineData("3.5 kW", null)]
    [InlineData("0x10", null)]
    [InlineData("3e", null)]
    [InlineData("e5", null)]
    [InlineData(".", null)]
    [InlineData("+-1", null)]
    [InlineData("1,234.567,8", null)]
    public void A_string_is_read_as_a_number_only_if_it_is_unambiguous(string text, string? number)
    {
        var read = LenientNumber.Read(Encoding.UTF8.GetBytes(text));
        (read is null ? null : Encoding.ASCII.GetString(read)).ShouldBe(number);
        if (read is not null) JsonScanner.SkipValue(read, 0, 0).ShouldBe(read.Length, "it is JSON");
    }

    [Theory]
    [InlineData("NaN")]
    [InlineData("-Infinity")]
    [InlineData("Infinity")]
    [InlineData("nan")]
    [InlineData("+inf")]
    public void Non_finite_numbers_become_null_and_do_not_affect_other_items(string word)
    {
        var split = Split(List, $$"""[ {"stationId":"A","x": 1.50},{"stationId":"B","x":[{{word}},2 , {"y":{{word}}}]}, {"stationId":"C"}]""");
        Describe(split).ShouldBe("A x1, B x1, C x1 |");
        Items(split).ShouldBe(["""{"stationId":"A","x": 1.50}""", """{"stationId":"B","x":[null,2 , {"y":null}]}""", """{"stationId":"C"}"""]);
    }

    [Theory]
    [InlineData("""{"StationID":"A"}""")]
    [InlineData("""{"stationid":"A"}""")]
    [InlineData("""{" stationId ":"A"}""")]
    [InlineData("{\"\uFEFFstationId\":\"A\"}")]
    [InlineData("""{"STATION_ID":"A"}""")]
    [InlineData("""{"\u0053tationId":"A"}""")]
    [InlineData("""{"StationID":"B","station_id":"A"}""")]
    [InlineData("""{"StationID":"B","stationId":"A"}""")]
    public void A_field_is_found_in_another_spelling_if_the_declared_spelling_is_absent(string record) => Describe(Object, record).ShouldBe("A x1 |");

    [Fact]
    public void Two_alternative_spellings_of_a_field_are_ambiguous()
    {
        Describe(Object, """{"StationID":"A","stationid":"B"}""").ShouldBe("| 0 no-id");
        Describe(List, """[{"stationId":"A"},{"StationID":"B"},{"StationID":"A","stationid":"B"}]""").ShouldBe("A x1, B x1 | 2 no-id");
        Describe(Member, """{"Weather":[{"stationId":"A"}]}""").ShouldBe("A x1 |");
        Describe(Member, """{"Weather":[{"stationId":"A"}],"WEATHER":[{"stationId":"B"}]}""").ShouldBe("| 0 wrong-envelope");
    }

    [Fact]
    public void A_record_its_list_and_its_items_may_be_JSON_encoded_in_a_string()
    {
        const string item = """{"stationId":"A","x":"\"3\""}""";
        foreach (var times in new[] { 1, 2, 3 })
        {
            Items(Split(Object, Quoted(item, times))).ShouldBe([item]);
            Describe(List, Quoted($"[{item}]", times)).ShouldBe("A x1 |");
            Describe(Member, Quoted($$"""{"weather":{{Quoted($"[{item},{{\"stationId\":\"B\"}}]", times)}}}""", times)).ShouldBe("A x1, B x1 |");
            Items(Split(List, $$"""[{"stationId":"B"},{{Quoted(item, times)}}]""")).ShouldBe(["""{"stationId":"B"}""", item]);
        }

        Describe(List, """[{"stationId":"B"},"{\"stationId\":"]""").ShouldBe("B x1 | 1 item-not-object");
        Describe(Object with { StationPaths = ["head.id"] }, """{"head":"{\"id\":\"A\"}"}""").ShouldBe("A x1 |");
    }

    [Fact]
    public void One_object_may_stand_for_a_list_and_a_list_for_objects()
    {
        Describe(List, """{"stationId":"A"}""").ShouldBe("A x1 |");
        Describe(Member, """{"weather":{"stationId":"A"}}""").ShouldBe("A x1 |");
        Describe(Object, """[{"stationId":"A"}]""").ShouldBe("A x1 |");
        Describe(Object, """[{"stationId":"A"},{"x":1},{"stationId":"B"}]""").ShouldBe("A x1, B x1 | 1 no-id");
        // This could be a single item or a misspelled envelope.
        Describe(Member, """{"stationId":"A","weathr":[{"stationId":"B"}]}""").ShouldBe("| 0 wrong-envelope");
        Describe(List, "{}").ShouldBe("| 0 wrong-envelope");
    }

    [Theory]
    [InlineData("\uFEFF\uFEFF{0}")]
    [InlineData(" \uFEFF\n{0}")]
    [InlineData("{0} \uFEFF")]
    [InlineData("\u00a0{0}\u00a0")]
    public void Whitespace_and_byte_order_marks_around_a_value_are_ignored(string around) =>
        Items(Split(Object, around.Replace("{0}", """{"stationId":"A"}"""))).ShouldBe(["""{"stationId":"A"}"""]);

    [Theory]
    [InlineData("""{"stationId":"B",}""")]
    [InlineData("""{"stationId":"B","x":}""")]
    [InlineData("""{"stationId":"B","x":yes}""")]
    [InlineData("""{"stationId":"B,"x":1}""")]
    [InlineData("""{"stationId":"B","x":"1}""")]
    [InlineData("""{"stationId":"B","x":[1,2}""")]
    [InlineData("""{"stationId":"B" "x":1}""")]
    [InlineData("""{"stationId":"B","x":1}}""")]
    [InlineData("""{stationId:"B"}""")]
    [InlineData("""{'stationId':'B}""")]
    [InlineData("""{"stationId":"B","x":[{"a":1},{"a":2}],oops}""")]
    [InlineData("""{"stationId":"B",oops,"x":[{"a":1},{"a":2}]}""")]
    [InlineData("oops")]
    [InlineData("\"stationId\":\"B\"}")]
    public void Invalid_JSON_in_one_item_rejects_only_that_item(string bad)
    {
        const string a = """{"stationId":"A","x":"1"}""", c = """{"stationId":"C","x":"1"}""", d = """{"stationId":"D","x":[{"a":1}]}""";
        foreach (var (items, rest, place) in new[] { ($"{a},{bad},{c},{d}", "A x1, C x1, D x1", 1), ($"{bad},{c}", "C x1", 0),
            ($"{a},{c},{bad}", "A x1, C x1", 2) })
        {
            foreach (var (topic, record) in new[] { (List, $"[{items}]"), (Member, $$"""{"weather":[{{items}}]}"""),
                (Member, $$"""{"v":1, "weather": [ {{items}} ] , "w":{"z":2} }""") })
            {
                var split = Split(topic, record);
                Describe(split).ShouldBe($"{rest} | {place} not-json", record);
                split.Rejected[0].Form.ShouldBe(RejectedForm.Item);
                Encoding.UTF8.GetString(split.Rejected[0].Bytes.Span).Trim().ShouldBe(bad);
                split.Rejected[0].Reason.Detail.ShouldStartWith("The item is not valid JSON at byte ");
            }
        }
    }

    [Fact]
    public void An_unclosed_item_does_not_affect_the_next_item()
    {
        foreach (var open in new[] { """{"stationId":"B","x":[1,2""", """{"stationId":"B","x":[1,2]""", """{"stationId":"B","x":{"y":1""",
            """{"stationId":"B",""", """{"stationId":"B","x":[""" })
        {
            Describe(List, $$"""[{"stationId":"A"},{{open}},{"stationId":"C"}]""").ShouldBe("A x1, C x1 | 1 not-json", open);
            Describe(Member, $$"""{"weather":[{"stationId":"A"},{{open}},{"stationId":"C"}]}""").ShouldBe("A x1, C x1 | 1 not-json", open);
        }
    }

    [Fact]
    public void Extra_commas_are_ignored() => Describe(List, """[,{"stationId":"A"},, {"stationId":"B"} , ]""").ShouldBe("A x1, B x1 |");

    [Fact]
    public void A_truncated_record_yields_its_complete_items()
    {
        var whole = """{"weather":[{"stationId":"A","x":{"a":[1]}},{"stationId":"B","x":{"a":[1]}},{"stationId":"C","x":{"a":[1]}}]}""";
        var (second, third) =
            (whole.IndexOf("{\"stationId\":\"B\"", StringComparison.Ordinal), whole.IndexOf("{\"stationId\":\"C\"", StringComparison.Ordinal));
        for (var length = second - 1; length < whole.Length - 1; length++)
        {
            var split = Split(Member, whole[..length]);
            var events = length < third - 1 ? "A x1" : length < whole.Length - 2 ? "A x1, B x1" : "A x1, B x1, C x1";
            Describe(split).ShouldBe($"{events} | {split.Events.Count} not-json", whole[..length]);
        }
    }

    [Fact]
    public void Invalid_UTF8_rejects_only_its_item_even_if_another_item_is_invalid_JSON()
    {
        var record = Encoding.Latin1.GetBytes("""[{"stationId":"A"},{"stationId":"B","x":"é"},{"stationId":"C","x":NaN},{"stationId":"D",}]""");
        Describe(SampleRecords.Split(List, record)).ShouldBe("A x1, C x1 | 1 invalid-utf8, 3 not-json");
    }

    public static TheoryData<string> MalformedFragments =>
        ["""{"stationId":"B},""", """{"stationId":"B","x":[{""", "{\"a\":{\"a\":[", """{"stationId":{"a":"\q"},""", "[[{", "\",{\""];

    [Theory]
    [MemberData(nameof(MalformedFragments))]
    public void A_megabyte_of_malformed_items_yields_no_station_events(string fragment) => SplitRepeated(fragment).Events.ShouldBeEmpty();

    internal static SplitRecord SplitRepeated(string fragment) => Split(List, "[" + string.Concat(Enumerable.Repeat(fragment, 1_000_000 / fragment.Length)));

    private static string Quoted(string json, int times) => times == 0 ? json : Quoted(System.Text.Json.JsonSerializer.Serialize(json), times - 1);
    private static SplitRecord Split(TopicConfiguration topic, string record) => SampleRecords.Split(topic, DefaultTopics.Bytes(record));
    private static string Describe(SplitRecord split) => GoldenEnvelopeTests.Describe(split);
    private static string Describe(TopicConfiguration topic, string record) => Describe(Split(topic, record));
    private static IEnumerable<string> Items(SplitRecord split) => split.Items.Select(item => Encoding.UTF8.GetString(item.Span));
}
