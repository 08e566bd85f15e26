using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Tests.Core.Windows;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// Checks that equivalent representations are read as equal, that different values stay different, and that ambiguous input is rejected with its
/// cause.
/// </summary>
public class SameMeaningTests
{
    private static readonly TopicConfiguration Object = DefaultTopics.All[DefaultTopics.Meter];
    private static readonly TopicConfiguration List = DefaultTopics.All[DefaultTopics.Param];
    private static readonly TopicConfiguration Member = DefaultTopics.All[DefaultTopics.Weather];

    [Theory]
    [InlineData("\"CP1   \"", "CP1")]
    [InlineData("\" CP1\"", "CP1")]
    [InlineData("\"CP1\\u0000\\u0000\"", "CP1")]
    [InlineData("\"CP1\\r\\n\"", "CP1")]
    [InlineData("\"CP1\u3000\"", "CP1")]
    [InlineData("\"CP 1\"", "CP 1")]
    [InlineData("1001.0", "1001")]
    [InlineData("-7.00", "-7")]
    [InlineData("\"1001.0\"", "1001.0")]
    [InlineData("\"01\"", "01")]
    [InlineData("1", "1")]
    [InlineData("{\"$numberLong\":\"1734000000000000001\"}", "1734000000000000001")]
    [InlineData("{ \"$numberDouble\" : \"1001.0\" }", "1001")]
    [InlineData("{\"$oid\":\"640000000000000000000001\"}", "640000000000000000000001")]
    [InlineData("{\"string\":\"1001.0\"}", "1001.0")]
    [InlineData("{\"long\":5}", "5")]
    [InlineData("{\"S\":\"CP1\"}", "CP1")]
    public void An_id_is_the_same_in_every_wrapper_and_distinct_ids_stay_distinct(string written, string id)
    {
        Split(Object, $$"""{"stationId":{{written}}}""").Events.ShouldHaveSingleItem().StationText.ShouldBe(id);
        if (written[0] == '"') Split(Object, """{"x":1}""", DefaultTopics.Bytes(written)).Events.ShouldHaveSingleItem().StationText.ShouldBe(id);
    }

    [Theory]
    [InlineData("1.734e18", "stationId: 1.734e18 is not a valid id: a number with an exponent may have lost digits. Send the id as a string.")]
    [InlineData("1734000000000000001.0",
        "stationId: 1734000000000000001.0 is not a valid id: a floating-point number of this length has lost digits. Send the id as a string.")]
    [InlineData("0.0",
        "stationId: 0.0 is not a valid id: 0 represents a missing id. If 0 is a real station, set \"allowZeroId\": true in the topic's declaration.")]
    [InlineData("\"CP\\u00011\"", "stationId: \"CP\\u00011\" is not a valid id: it contains control characters.")]
    [InlineData("\"CP\\ud83d\"", "stationId: \"CP\uFFFD\" is not a valid id: it contains a corrupted character.")]
    [InlineData("\"  \"", "stationId: \"  \" is not a valid id: it is empty.")]
    [InlineData("{\"id\":5}", "stationId: {\"id\":5} is not a valid id: it is an object.")]
    public void An_invalid_id_is_shown_with_its_cause(string written, string detail) =>
        Split(Object, $$"""{"stationId":{{written}}}""").Rejected.ShouldHaveSingleItem().Reason.ShouldBe(new Rejection("invalid-id", detail));

    [Fact]
    public void User_text_is_escaped_and_truncated_for_display()
    {
        JsonText.Display("a\tb\u001b[31m\u202ec\u2028d"u8).ShouldBe("a\\u0009b\\u001b[31m\\u202ec\\u2028d");
        JsonText.Display((byte[])[(byte)'a', 0xFF]).ShouldBe("a\uFFFD");
        JsonText.Display(Encoding.UTF8.GetBytes(new string('站', 10_000))).ShouldBe(new string('站', 64) + "...");
    }

    [Fact]
    public void The_key_names_the_station_if_the_value_does_not()
    {
        Describe(Object, """{"meterId":"M1","v":1}""", "S1").ShouldBe("S1 x1 |");
        Describe(Object, """{"stationId":null,"v":1}""", "S1").ShouldBe("S1 x1 |");
        Describe(Object, """{"stationId":"A"}""", "S1").ShouldBe("A x1 |");
        Describe(Object, """{"StationID":"A"}""", "S1").ShouldBe("A x1 |");
        Describe(Object, """{"stationId":"a\u0001b"}""", "S1").ShouldBe("| 0 invalid-id");
        Describe(List, """[{"v":1},{"stationId":"A"},{"v":2}]""", "S1").ShouldBe("S1 x2, A x1 |");
        Describe(Object, """{"v":1}""", "{\"stationId\":\"S1\"}").ShouldBe("S1 x1 |");
        // The value shows that the key is a meter id. If the topic is keyed by station, the key is still used as the station id.
        var other = Split(Object, """{"meterId":"M1","v":1}""", "M1"u8.ToArray()).Rejected.ShouldHaveSingleItem().Reason;
        (other.Code, other.Detail).ShouldSatisfyAllConditions(reason => reason.Code.ShouldBe("no-id"), reason => reason.Detail.ShouldContain("M1"));
        Describe(Object with { Keyed = true }, """{"meterId":"M1","v":1}""", "M1").ShouldBe("M1 x1 |");
        Split(Object, """{"v":1}""", "S1"u8.ToArray()).KeyStation.IsEmpty.ShouldBeFalse("it is only likely");
        Split(Object with { Keyed = true }, """{"v":1}""", "S1"u8.ToArray()).KeyStation.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_station_id_beside_a_list_applies_to_the_items_of_the_list()
    {
        Describe(Member, """{"stationId":"S1","weather":[{"v":1},{"v":2}]}""").ShouldBe("S1 x2 |");
        Describe(Member, """{"weather":[{"v":1},{"stationId":"A"}],"stationId":"S1"}""", "K").ShouldBe("S1 x1, A x1 |");
        Describe(Member, """{"weather":[{"v":1},{"StationID":"A"}],"stationId":"S1"}""").ShouldBe("S1 x1, A x1 |");
        Describe(Member, """{"StationID":"S1","weather":[{"v":1}]}""").ShouldBe("S1 x1 |");
        Describe(Member, """{"weather":[{"v":1}],"stationId":0}""").ShouldBe("| 0 no-id");
        Describe(Member with { StationPaths = ["head.id"] }, """{"weather":[{"v":1},{"head":{"id":"A"}}],"head":{"id":"S1"}}""").ShouldBe("S1 x1, A x1 |");
    }

    [Theory]
    [InlineData("North\\South", "North\\\\South")]
    [InlineData("it\\'s", "it's")]
    [InlineData("a\tb\n", "a\\u0009b\\u000a")]
    [InlineData("Parkhaus \\ud83d", "Parkhaus \uFFFD")]
    [InlineData("\\ud83d\\ude00\\ude00", "\\ud83d\\ude00\uFFFD")]
    [InlineData("\\u12", "\\\\u12")]
    public void An_invalid_character_in_a_string_affects_only_that_character(string text, string mended)
    {
        Items(Split(Object, $$"""{"stationId":"A","note":"{{text}}","v":1.50}""")).ShouldBe([$$"""{"stationId":"A","note":"{{mended}}","v":1.50}"""]);
        Describe(List, $$"""[{"stationId":"A"},{"note":"{{text}}","stationId":"B"}]""").ShouldBe("A x1, B x1 |");
    }

    [Fact]
    public void A_string_truncated_in_its_last_character_keeps_the_other_characters()
    {
        byte[] record = [.. "{\"stationId\":\"A\",\"note\":\"站"u8, .. "站"u8[..2], .. "\"}"u8];
        Items(SampleRecords.Split(Object, record)).ShouldBe(["{\"stationId\":\"A\",\"note\":\"站\uFFFD\"}"]);
    }

    [Fact]
    public void Concatenated_values_are_read_as_items()
    {
        const string a = """{"stationId":"A"}""", b = """{"stationId":"B"}""";
        foreach (var topic in new[] { Object, List })
        {
            Describe(topic, $"{a}\n{b}\r\n{a}\n").ShouldBe("A x2, B x1 |");
            Describe(topic, a + b).ShouldBe("A x1, B x1 |");
            Describe(topic, $"{a}\n{{\"stationId\":oops}}\n{b}").ShouldBe("A x1, B x1 | 1 not-json");
        }
    }

    [Fact]
    public void UTF16_is_decoded_and_a_trailing_NUL_is_removed()
    {
        const string record = """{"stationId":"站1","v":1}""";
        Items(Split(Object, record + "\0")).ShouldBe([record]);
        foreach (var encoding in new[] { Encoding.Unicode, Encoding.BigEndianUnicode })
        {
            Items(SampleRecords.Split(Object, encoding.GetBytes(record))).ShouldBe([record]);
            Items(SampleRecords.Split(Object, (byte[])[.. encoding.GetPreamble(), .. encoding.GetBytes(record)])).ShouldBe([record]);
        }
    }

    [Fact]
    public void A_Python_repr_is_parsed_and_a_Java_toString_is_rejected_with_its_cause()
    {
        Items(Split(Object, """{'stationId': 'A', 'note': "it's", 'x': 'a"b\xe9', 'on': True, 'off': False, 'alarm': None, 'v': [1.5, nan]}"""))
            .ShouldBe(["""{"stationId": "A", "note": "it's", "x": "a\"b\u00e9", "on": true, "off": false, "alarm": null, "v": [1.5, null]}"""]);
        foreach (var text in new[] { "Document{{stationId=S2, v=5.5}}", "{stationId=S2, v=5.5}", "Station(id=S2){stationId=S2}" })
            Split(Object, text).Rejected.ShouldHaveSingleItem().Reason.ShouldSatisfyAllConditions(
                reason => reason.Code.ShouldBe("not-supported"), reason => reason.Detail.ShouldContain("toString"));
    }

    [Fact]
    public void Typed_wrappers_are_unwrapped_where_a_type_is_expected()
    {
        var schema = new ValueSchema(FieldType.Object);
        schema.Add("v", FieldType.Number);
        schema.Add("list", FieldType.List, FieldType.Number);
        Meant("""{"v":{"$numberDecimal":"12.5"},"list":[{"double":1},{"N":"2"}],"any":{"long":5}}""", schema)
            .ShouldBe("""{"v":12.5,"list":[1,2],"any":{"long":5}}""");
        Meant("""{"v":{"value":12.5}}""", schema).ShouldBe("""{"v":{"value":12.5}}""");
        foreach (var time in new[] { """{"$date":1762297200000}""", """{"$date":"2025-11-04T23:00:00Z"}""", """{"$date":{"$numberLong":"1762297200000"}}""",
            """{"long":1762297200000}""" })
        {
            EventTime.TryRead(Encoding.UTF8.GetBytes(time), DefaultTopics.Zone, out var timeMs).ShouldBeTrue(time);
            timeMs.ShouldBe(1_762_297_200_000);
        }
    }

    private static string Meant(string json, ValueSchema schema) => Encoding.UTF8.GetString(LenientReader.Read(DefaultTopics.Bytes(json), schema)!.Value.Span);

    private static SplitRecord Split(TopicConfiguration topic, string record, ReadOnlyMemory<byte> key = default)
    {
        var split = new SplitRecord();
        RecordSplitter.Split(topic, DefaultTopics.Bytes(record), split, key: key);
        return split;
    }

    private static string Describe(TopicConfiguration topic, string record, string key = "") =>
        GoldenEnvelopeTests.Describe(Split(topic, record, DefaultTopics.Bytes(key)));

    private static IEnumerable<string> Items(SplitRecord split) => split.Items.Select(item => Encoding.UTF8.GetString(item.Span));
}
