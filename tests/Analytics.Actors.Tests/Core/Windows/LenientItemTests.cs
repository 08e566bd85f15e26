using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>
/// Tests lenient parsing of items. A value with a declared type is converted to that type, and other values reach the module as they were sent.
/// </summary>
public class LenientItemTests
{
    private const long NowMs = 1_763_000_000_000;
    private const string Time = "\"sendTime\":\"2025-11-13 02:00:00\"";
    private static readonly TopicConfiguration Realtime = DefaultTopics.All[DefaultTopics.Realtime] with { Window = 1 };

    [Theory]
    [InlineData("\"3.5\"", "3.5")]
    [InlineData("\"3,5\"", "3.5")]
    [InlineData("\" 7 \"", "7")]
    [InlineData("\"1.234,5\"", "1234.5")]
    [InlineData("\"9007199254740993\"", "9007199254740993")]
    [InlineData("\"1.0\"", "1.0")]
    [InlineData("10", "10")]
    [InlineData("\"\"", "null")]
    [InlineData("\"null\"", "null")]
    [InlineData("\"None\"", "null")]
    [InlineData("\"--\"", "null")]
    [InlineData("\"-\"", "null")]
    [InlineData("\"N/A\"", "null")]
    [InlineData("\"NaN\"", "null")]
    [InlineData("NaN", "null")]
    public void A_number_field_accepts_numbers_in_any_common_notation(string written, string expected)
    {
        var window = Applied(DefaultTopics.All[DefaultTopics.Meter], $$"""{"meterId":"12","meterPower":{{written}}}""");
        Json(window).ShouldBe($$"""{"meterId":"12","meterPower":{{expected}},"rmeterLimitPower":null}""");
    }

    [Fact]
    public void A_field_without_a_declared_type_stays_as_it_was_sent() =>
        Json(Applied(DefaultTopics.All[DefaultTopics.Weather], """{"stationId":"S1","seasonTomorrow":"3,5","weatherSituationTomorrow":"--"}"""))
            .ShouldBe("""{"stationId":"S1","seasonTomorrow":"3,5","weatherSituationTomorrow":"--"}""");

    [Theory]
    [InlineData("SeasonTomorrow")]
    [InlineData("seasontomorrow")]
    [InlineData(" seasonTomorrow")]
    [InlineData("\uFEFFseasonTomorrow")]
    public void A_field_is_found_in_another_spelling(string name)
    {
        var topic = DefaultTopics.All[DefaultTopics.Weather];
        Json(Applied(topic, $$"""{"{{name}}":"winter"}""")).ShouldBe("""{"seasonTomorrow":"winter"}""");
        Json(Applied(topic, $$"""{"{{name}}":"winter","seasonTomorrow":"summer"}""")).ShouldBe("""{"seasonTomorrow":"summer"}""");
    }

    [Theory]
    [InlineData("""{"gunNo":["01","02"],"outputPowerPerGunAvg":["30","41,5"]}""")]
    [InlineData("""{"GunNo":["01","02"],"OUTPUTPOWERPERGUNAVG":[30,41.5]}""")]
    [InlineData(""" "{\"gunNo\":[\"01\",\"02\"],\"outputPowerPerGunAvg\":[30,41.5]}" """)]
    [InlineData(""" "\"{\\\"gunNo\\\":[\\\"01\\\",\\\"02\\\"],\\\"outputPowerPerGunAvg\\\":[30,41.5]}\"" """)]
    [InlineData("""{"gunNo":"[\"01\",\"02\"]","outputPowerPerGunAvg":"[30,41.5]"}""")]
    [InlineData("""[{"gunNo":["01","02"],"outputPowerPerGunAvg":[30,41.5]}]""")]
    [InlineData("""[{"gunNo":"01","outputPowerPerGunAvg":30,"state":"on"},{"outputPowerPerGunAvg":"41,5","gunNo":"02"}]""")]
    public void Variant_encodings_of_a_row_are_normalized(string gunPower)
    {
        foreach (var name in new[] { "gunPower", "GunPower", "gunpower " })
        {
            var window = Applied(Realtime, $$"""{{{Time}},"{{name}}":{{gunPower}},"outputPowerPerStationAvg":"7,5"}""");
            Text(window, "gunNo").ShouldBe("""["01","02"]""");
            Text(window, "outputPowerPerGunAvg").ShouldBe("[[30,41.5]]");
            Text(window, "outputPowerPerStationAvg").ShouldBe("[7.5]");
        }
    }

    [Fact]
    public void One_gun_may_come_without_lists()
    {
        Text(Applied(Realtime, $$"""{{{Time}},"gunPower":{"gunNo":"01","outputPowerPerGunAvg":30} }"""), "outputPowerPerGunAvg").ShouldBe("[[30]]");
        Json(Applied(DefaultTopics.All[DefaultTopics.Gun], """{"gunNo":"01","hostCode":"H1","status":"空闲"}"""))
            .ShouldBe("""{"sendTime":[""],"gunNo":["01"],"hostCode":[["H1"]],"status":[["空闲"]]}""");
    }

    [Theory]
    [InlineData("null")]
    [InlineData("\"\"")]
    [InlineData("\"--\"")]
    [InlineData("\"{\\\"gunNo\\\":\"")]
    [InlineData("{}")]
    [InlineData("5")]
    [InlineData("""{"gunNo":["01"],"power":[1]}""")]
    public void A_row_without_values_leaves_the_window_unchanged(string gunPower)
    {
        var window = Applied(Realtime, $$"""{{{Time}},"gunPower":{"gunNo":["01"],"outputPowerPerGunAvg":[30]} }""");
        var (before, version) = (window.Save(), window.Version);
        foreach (var row in new[] { $$"""{{{Time}},"gunPower":{{gunPower}}}""", $$"""{{{Time}},"gunPowr":{"gunNo":["01"],"outputPowerPerGunAvg":[1]} }""" })
        {
            var change = window.Apply([DefaultTopics.Bytes(row)], NowMs, NowMs);
            change.Changed.ShouldBeFalse(row);
            change.Rejected.Single().Reason.Code.ShouldBeOneOf("no-values", "wrong-type");
            Encoding.UTF8.GetString(change.Rejected.Single().Bytes.Span).ShouldBe(row, "the dead letter has what came");
        }

        window.Save().ShouldBe(before);
        window.Version.ShouldBe(version);
    }

    [Fact]
    public void A_tariff_without_any_fee_keeps_the_existing_tariff()
    {
        var window = Applied(DefaultTopics.All[DefaultTopics.Price], """{"stationId":"S1","feeNo1":"01"}""");
        var before = window.Save();
        window.Apply([DefaultTopics.Bytes("""{"stationId":"S1","feNo1":"02"}""")], NowMs, NowMs).Rejected.Single().Reason.Code.ShouldBe("no-values");
        window.Save().ShouldBe(before);
        window.Apply([DefaultTopics.Bytes("""{"stationId":"S1","FEENO1":"02"}""")], NowMs, NowMs).Rejected.ShouldBeEmpty();
        Text(window, "car_price").ShouldContain("\"02\"");
    }

    [Fact]
    public void Nested_fields_are_found_in_an_object_that_is_encoded_as_a_string()
    {
        var topic = DefaultTopics.All[DefaultTopics.Weather] with { Fields = [new("head.temperature", "temperature"), new("note", "note")] };
        foreach (var head in new[] { """{"temperature":"5"}""", """ "{\"temperature\":\"5\"}" """, """{"Temperature":"5"}""" })
            Json(Applied(topic, $$"""{"note":"x","head":{{head}}}""")).ShouldBe("""{"temperature":"5","note":"x"}""");
        Json(Applied(topic, """{"note":"{","head":"{"}""")).ShouldBe("""{"note":"{"}""");
    }

    [Fact]
    public void Variant_encodings_of_devices_and_calendar_days_are_normalized()
    {
        Json(Applied(DefaultTopics.All[DefaultTopics.Acdc], """{"HostCode":"H1","acPower":"1,5"}"""))
            .ShouldBe("""{"device_host_acdc":[{"hostCode":"H1","acPower":1.5}]}""");
        Json(Applied(DefaultTopics.All[DefaultTopics.Calendar], """{"Calendar":"[{\"Date\":\"2025-01-01\",\"isHoliday\":1}]"}"""))
            .ShouldBe("""{"date":["2025-01-01"],"isHoliday":[1],"isWeekend":[0]}""");
    }

    private static TopicWindow Applied(TopicConfiguration topic, string item)
    {
        var window = DefaultTopics.Window(topic);
        window.Apply([DefaultTopics.Bytes(item)], NowMs, NowMs).Rejected.Select(rejected => rejected.Reason.ToString()).ShouldBeEmpty();
        return window;
    }

    private static string Text(TopicWindow window, string name) => Encoding.UTF8.GetString(window.Shape()!.GetJson(name).Span);

    private static string Json(TopicWindow window) => Encoding.UTF8.GetString(window.Shape()!.ToJsonObject());
}
