using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>
/// Writes the same charging in many formats and checks that the unchanged suggestion gives the same power. From 08:00 to 11:00, gun 1 draws 12 kW and
/// gun 2 draws 24 kW.
/// </summary>
[Trait("Suite", "tools")]
public class SuggestedTelemetryTests
{
    private const long StartMs = 1_762_243_200_000, MinuteMs = 60_000;
    private const string MeterValues =
        """{"connectorId":@gun,"transactionId":@tx,"meterValue":[{"timestamp":"@iso","sampledValue":[{"value":"@wh"}]}]}""";
    private static readonly double[] Expected = [12, 24, 12, 24, 12, 24];

    [Theory]
    [InlineData("""{"site_id":"S1","outlet":@gun,"ts":@ms,"meter":{"total_kwh":@kwh}}""")]
    [InlineData("""{"LocationCode":"S1","EvseNo":"@gun","ReadAt":"@iso","MeterValue":"@wh"}""")]
    [InlineData("""{"stationId":"S1","port":@gun,"time":"@local","zaehlerstand":@wh,"seq":@ms}""")]
    [InlineData("""{"depot":"S1","gunNo":@gun,"t":@seconds,"activePowerKW":@kw,"maxPowerKW":50}""")]
    [InlineData("""{"depot":"S1","gunNo":@gun,"t":"@seconds","power":@w}""")]
    [InlineData("""{"depot":"S1","gunNo":@gun,"t":@seconds,"power_l1_w":@third,"power_l2_w":@third,"power_l3_w":@third}""")]
    [InlineData("""{"chargerId":"S1","socket":@gun,"readings":[{"at":"@iso","energyWh":@wh}]}""")]
    [InlineData("""[{"chargerId":"S1","socket":@gun,"at":"@iso","energy":@kwh,"unit":"kWh"}]""")]
    [InlineData("""{"stationId":"S1","connectorId":@gun,"from":"@iso","to":"@next","kWh":@step}""")]
    [InlineData("""{"stationId":"S1","connectorId":@gun,"time":"@iso","energyKwh":@step}""")]
    [InlineData("""{"station":"S1","gun":@gun,"ts":@ms,"metric":"power","value":@w,"unit":"W"}""",
        """{"station":"S1","gun":@gun,"ts":@ms,"metric":"voltage","value":230,"unit":"V"}""")]
    [InlineData("""{"kind":"meter","siteId":"S1","ts":@ms,"data":{"gun":@gun,"wh":@wh}}""", """{"kind":"ping","siteId":"S1","ts":@ms,"data":{"rssi":-60}}""")]
    [InlineData("""{"charge_point_id":"S1","connector_id":@gun,"meter_value":[{"timestamp":"@iso","sampled_value":[{"value":"@kwh","unit":"kWh"}]}]}""")]
    [InlineData($$"""{"cp":"S1","message":[2,"@ms","MeterValues",{{MeterValues}}]}""")]
    [InlineData($$"""{"meta":{"chargeBoxId":"S1"},"action":"MeterValues","body":{{MeterValues}}}""",
        """{"meta":{"chargeBoxId":"S1"},"action":"MeterValues","body":{}}""")]
    public void Readings_become_power_per_gun(params string[] formats)
    {
        var run = new SuggestionRun([.. Readings(formats)]);
        run.Hours("outputPowerPerGunAvg").ShouldBe(Expected, run.Text);
        run.Suggested.Inputs.ShouldContain(preview => preview.Declaration == ShippedNames.Power && preview.Input.Station == "S1");
    }

    [Theory]
    [InlineData("""{"gun":@gun,"ts":@ms,"powerW":@w}""", "x-station-id")]
    [InlineData("""{"gun":@gun,"ts":@ms,"powerW":@w}""", null)]
    [InlineData(MeterValues, "ocpp.chargePointId")]
    [InlineData(MeterValues, null)]
    [InlineData($$"""[2,"@ms","MeterValues",{{MeterValues}}]""", "charger")]
    public void The_station_may_be_in_a_header_or_the_key(string format, string? header)
    {
        var run = new SuggestionRun([.. Readings([format]).Select(record => header is null
            ? record with { Key = "S1"u8.ToArray() }
            : record with { Headers = [new RecordHeader(header, "S1"u8.ToArray())] })]);
        run.Hours("outputPowerPerGunAvg").ShouldBe(Expected, run.Text);
        run.Suggested.Inputs[0].Input.Station.ShouldBe("S1");
    }

    [Theory]
    [InlineData("\"@quotedFrame\"")]
    [InlineData("""{"identity":"S1","direction":"@direction","raw":"@quotedFrame"}""")]
    [InlineData("""{"chargerId":"S1","messageType":@type,"uniqueId":"@id","action":"@action","payload":@payload}""")]
    [InlineData("""{"chargerId":"S1","messageId":"@id","data":@payload}""")]
    [InlineData("""{"chargerId":"S1","messageId":"@id","action":"@action","payload":"@quotedPayload"}""")]
    public void Ocpp_logs_give_sessions_with_the_id_from_the_result(string format)
    {
        List<RecordedLine> records = [];
        foreach (var gun in (int[])[1, 2])
        {
            Add(0, gun, "StartTransaction", 2, """{"connectorId":@gun,"idTag":"A","meterStart":@wh,"timestamp":"@iso"}""");
            Add(0, gun, "StartTransaction", 3, """{"transactionId":@tx,"idTagInfo":{"status":"Accepted"}}""");
        }

        foreach (var gun in (int[])[1, 2]) Add(180, gun, "StopTransaction", 2, """{"transactionId":@tx,"meterStop":@wh,"timestamp":"@iso"}""");
        var run = new SuggestionRun(records);
        run.Suggested.Names.ShouldBe(
            [ShippedNames.Power, ShippedNames.Orders, ShippedNames.Guns, ShippedNames.Errors, ShippedNames.Availability, ShippedNames.Attempts]);
        run.Orders.Select(order => $"{order["transactionSerialNo"]} {order["chargedEnergy"]}").ShouldBe(["501 36", "502 72"], ignoreOrder: true, run.Text);

        void Add(int minute, int gun, string action, int type, string payload)
        {
            var frame = type == 2 ? $"[2,\"@id\",\"{action}\",{payload}]" : $"[3,\"@id\",{payload}]";
            var text = Fill(format, ("@quotedFrame", Quote(frame)), ("@quotedPayload", Quote(payload)), ("@payload", payload), ("@action", action),
                ("@type", type), ("@direction", type == 2 ? "in" : "out"), ("@id", $"m{minute}-{gun}"));
            records.Add(Record(text, minute, gun) with { Key = "S1"u8.ToArray() });
        }

        static string Quote(string json) => json.Replace("\"", "\\\"", StringComparison.Ordinal);
    }

    [Fact]
    public void Gateway_events_in_kwh_are_joined_by_their_session()
    {
        const string Start = """{"type":"session.started","charger":"S1","at":"@iso","sessionId":"s@tx","outlet":@gun,"meterKwh":@kwh}""";
        const string Stop = """{"type":"session.ended","charger":"S1","at":"@iso","sessionId":"s@tx","meterKwh":@kwh}""";
        var run = new SuggestionRun([Record(Start, 0, 1), Record(Start, 0, 2), Record(Stop, 180, 1), Record(Stop, 180, 2)]);
        run.Hours("outputPowerPerGunAvg").ShouldBe(Expected, run.Text);
    }

    [Theory]
    [InlineData("""{"siteId":"S1","plug":@gun,"cdrId":@tx,"pluggedIn":1762243200,"pluggedOut":@seconds,"energy_wh":@total}""")]
    [InlineData("""{"siteId":"S1","plug":@gun,"orderNo":@tx,"startedAt":"2025-11-04T08:00:00Z","endedAt":"@iso","meterStart":700000,"meterStop":@wh}""")]
    public void Sessions_give_orders_in_kwh_and_power(string format)
    {
        var run = new SuggestionRun([Record(format, 180, 1), Record(format, 180, 2)]);
        run.Hours("outputPowerPerGunAvg").ShouldBe(Expected, run.Text);
        run.Orders.Select(order => $"{order["startChargeTime"]} {order["endChargeTime"]} {(double)order["chargedEnergy"]!}")
            .ShouldBe(["2025-11-04 08:00:00 2025-11-04 11:00:00 36", "2025-11-04 08:00:00 2025-11-04 11:00:00 72"], ignoreOrder: true, run.Text);
    }

    [Fact]
    public void Connector_0_is_a_gun_unless_it_is_the_sum_of_the_others()
    {
        const string Format = """{"stationId":"S1","connectorId":@gun,"ts":@ms,"kw":@kw}""";
        SuggestionRun With(int kw) =>
            new([.. Readings([Format, Fill(Format, ("@gun", 0), ("@kw", kw))]).DistinctBy(record => Convert.ToHexString(record.Value!))]);
        With(36).Hours("outputPowerPerGunAvg").ShouldBe(Expected);
        With(36).Hours("outputPowerPerStationAvg").ShouldBe([36, 36, 36]);
        With(7).Hours("outputPowerPerGunAvg", 1).ShouldBe([7, 12, 24], ignoreOrder: true);
        With(7).Text.ShouldContain("Uncertain: connectorId 0 is kept as a connector");
    }

    [Fact]
    public void Guns_with_the_same_number_are_distinguished_by_their_charger()
    {
        var run = new SuggestionRun([.. Readings(["""{"siteId":"S1","chargerId":"C@gun","connectorId":1,"ts":@ms,"kw":@kw}"""])]);
        run.Hours("outputPowerPerGunAvg").ShouldBe(Expected, run.Text);
    }

    [Fact]
    public void Custom_state_names_give_the_occupancy()
    {
        const string Format = """{"site":"S1","evse":"E@gun","changedAt":@ms,"state":"@state"}""";
        var run = new SuggestionRun(
            [.. new[] { (0, "FREE"), (30, "IN_USE"), (135, "FREE") }.Select(change => Record(Fill(Format, ("@state", change.Item2)), change.Item1, 1))]);
        run.Hours("occupancy", 3, "T", "occupancyTime").ShouldBe([0.5, 1, 0.25], run.Text);
    }

    [Theory]
    [InlineData("kWhDelivered", "kWh")]
    [InlineData("energyKWh", "kWh")]
    [InlineData("peakWh", "Wh")]
    [InlineData("totalMWh", "MWh")]
    public void A_unit_in_the_name_wins_over_the_size(string name, string unit) => FieldNameHints.Unit(name, 50_000_000).ShouldBe(unit);

    [Theory]
    [InlineData("pricePerKw")]
    [InlineData("cost_per_kwh")]
    [InlineData("kwhPrice")]
    [InlineData("currentPrice")]
    [InlineData("loadFactor")]
    [InlineData("kwhPerKm")]
    public void A_price_or_a_ratio_does_not_have_the_unit_in_its_name(string name) => FieldNameHints.Unit(name, 0.5).ShouldBeNull();

    [Fact]
    public void A_power_per_gun_keeps_its_unit() => FieldNameHints.Unit("powerPerGun", 50_000).ShouldStartWith("probably W");

    [Theory]
    [InlineData("reading", true)]
    [InlineData("electricityFee", false)]
    [InlineData("tariff", false)]
    public void A_rising_amount_of_money_is_no_energy_counter(string name, bool isCounter)
    {
        var records = from step in Enumerable.Range(0, 37) select Record($$"""{"site":"S1","gun":1,"ts":@ms,"{{name}}":{{step * step}}}""", step * 5, 1);

        SuggestedTopic.Of("T", [.. records], LocalClock.Utc).Names.Contains(ShippedNames.Power).ShouldBe(isCounter);
    }

    [Fact]
    public void A_name_that_is_taken_is_replaced_and_reported()
    {
        var suggested = SuggestedTopic.Of(
            "T", [.. Readings(["""{"site":"S1","gun":@gun,"ts":@ms,"kw":@kw}"""])], LocalClock.Utc, new() { Taken = [ShippedNames.Power, "T-POWER"] });
        suggested.Names.ShouldBe(["T-POWER-2"]);
        suggested.Text.ShouldContain($"The pipeline already declares {ShippedNames.Power}");
    }

    [Fact]
    public void Records_without_timestamps_have_a_preview()
    {
        var records = Readings(["""{"site":"S1","gun":@gun,"ts":@ms,"kw":@kw}"""]).Select(record => record with { TimestampMs = null });
        var input = SuggestedTopic.Of("T", [.. records], LocalClock.Utc).Inputs.ShouldHaveSingleItem().Input;
        input.GetElement("sendTime").GetRawText().ShouldContain("2025-11-04 10:00:00");
    }

    private static IEnumerable<RecordedLine> Readings(string[] formats) =>
        from step in Enumerable.Range(0, 37) from gun in (int[])[1, 2] from format in formats select Record(format, step * 5, gun);

    private static RecordedLine Record(string format, int minute, int gun)
    {
        var (ms, kw) = (StartMs + minute * MinuteMs, 12 * gun);
        var chargedWh = kw * 1000 * minute / 60;
        var text = Fill(format, ("@gun", gun), ("@tx", 500 + gun), ("@ms", ms), ("@seconds", ms / 1000), ("@iso", Time(ms, "yyyy-MM-dd'T'HH:mm:ss'Z'")),
            ("@next", Time(ms + 5 * MinuteMs, "yyyy-MM-dd'T'HH:mm:ss'Z'")), ("@local", Time(ms, "yyyy-MM-dd HH:mm:ss")), ("@kwh", 700 + chargedWh / 1000.0),
            ("@wh", 700_000 + chargedWh), ("@kw", kw), ("@w", kw * 1000), ("@third", kw * 1000 / 3), ("@step", gun), ("@total", chargedWh));
        return new RecordedLine(minute, "T", Encoding.UTF8.GetBytes(text)) { TimestampMs = ms + 1_000 };

        static string Time(long ms, string form) => DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString(form, CultureInfo.InvariantCulture);
    }

    private static string Fill(string format, params (string Name, object Value)[] values) =>
        values.Aggregate(format,
            (text, value) => text.Replace(value.Name, Convert.ToString(value.Value, CultureInfo.InvariantCulture), StringComparison.Ordinal));
}
