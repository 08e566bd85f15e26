using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Declares each stream of tests/inputs/telemetry, and compares the module inputs with its expected values. Single quotes stand for double quotes.</summary>
public sealed class TelemetryCaseTests
{
    private const string Avg = "'as': 'outputPowerPerGunAvg'", Max = "'as': 'outputPowerPerGunMax'";

    [Fact]
    public void Connector_0_is_a_series_of_the_station()
    {
        var run = new Case("01", $$"""
            'power': { 'source': 'CLOCK-ALIGNED', 'station': 'chargePointId', 'time': 'start', 'period': '1h', 'window': 8,
              'transform': 'value.connectorId > `0` && value || {chargePointId: value.chargePointId, start: value.start, total: value.intervalKwh}',
              'shape': { 'kind': 'grid', 'times': 'sendTime', 'keys': 'connectorId', 'keysName': 'gunNo',
                'series': [{ 'from': 'intervalKwh', {{Avg}}, 'kind': 'delta', 'aggregate': 'rate' }],
                'rowSeries': [{ 'from': 'total', 'kind': 'delta', 'aggregate': 'rate' }] } }
            """, ["power"]);

        run.CheckPower(run.Expected);
        run.CheckRow("total", "stationKw");
    }

    [Fact]
    public void Several_message_types_in_one_topic_give_sessions_and_statuses()
    {
        const string Head = "{charger: value.chargePointId, action: `~";
        var run = Case.Ocpp("02", "OCPP-EVENTS",
            $"value.eventType == `~started~` && {Head}StartTransaction~`, payload: "
            + "merge(value.payload, {meterStart: value.payload.meterStartWh, timestamp: value.timestamp})} "
            + $"|| value.eventType == `~stopped~` && {Head}StopTransaction~`, payload: "
            + "merge(value.payload, {meterStop: value.payload.meterStopWh, timestamp: value.timestamp})} "
            + $"|| value.eventType == `~status~` && {Head}StatusNotification~`, payload: "
            + "merge(value.payload, {timestamp: value.timestamp})}");

        run.CheckSessions();
        var status = run.Inputs("status").Last();
        Texts(status["gunNo"]).Zip(Texts(status["status"]![0]))
            .ShouldBe(run.Expected["statusAtEnd"]!.AsObject().Select(gun => (gun.Key, gun.Value!.ToString())));
    }

    [Fact]
    public void Sessions_under_other_names_become_orders_in_local_time()
    {
        foreach (var file in (string[])["records.jsonl", "records-iso.jsonl"])
        {
            var run = new Case("03", """
                'sessions': { 'source': 'ACN-SESSIONS', 'station': 'siteID', 'mode': 'second', 'window': 2,
                  'shape': { 'kind': 'orders', 'member': 'car_order' },
                  'fields': [{ 'from': 'sessionID', 'as': 'transactionSerialNo' }, { 'from': 'kWhDelivered', 'as': 'chargedEnergy' },
                    { 'from': 'connectionTime', 'as': 'startChargeTime', 'type': 'localTime' },
                    { 'from': 'disconnectTime', 'as': 'endChargeTime', 'type': 'localTime' }] }
                """, ["sessions"], zone: "America/Los_Angeles", file: file);

            var orders = ModuleInputs.Orders(run.Inputs("sessions"));
            orders.Count.ShouldBe((int)run.Expected["sessions"]!);
            foreach (var order in orders)
            {
                var start = TimeOf(order["startChargeTime"]);
                start.Hour.ShouldBe((int)run.Expected["startHourLocal"]!);
                (TimeOf(order["endChargeTime"]) - start).TotalHours.ShouldBe((double)run.Expected["hours"]!);
                ((double)order["chargedEnergy"]!).ShouldBe((double)run.Expected["kwh"]!);
            }
        }
    }

    [Fact]
    public void Energy_counters_give_the_power_of_each_hour()
    {
        var run = new Case("05", Grid("'source': 'METER-READINGS', 'time': 'timestamp'", "connectorId",
            $"{{ 'from': 'energyWh', {Avg}, 'kind': 'counter', 'aggregate': 'rate', 'scale': 0.001 }}"), ["power"]);

        run.CheckPower(run.Expected);
    }

    [Fact]
    public void Readings_within_an_hour_give_its_mean_and_peak()
    {
        const string Gauge = "'from': 'fields.power_w', 'kind': 'gauge', 'scale': 0.001";
        var run = new Case("06", Grid("'source': 'TELEMETRY', 'station': 'tags.site', 'time': 'timestamp'", "tags.gun",
            $"{{ {Gauge}, {Avg} }}, {{ {Gauge}, {Max}, 'aggregate': 'max' }}"), ["power"]);

        run.CheckPower(run.Expected);
        run.CheckCells(run.Expected, "outputPowerPerGunMax", "maxKwPerGun");
    }

    [Fact]
    public void Sessions_over_several_hours_are_spread()
    {
        var run = new Case("07", """
            'power': { 'source': 'SESSIONS', 'station': 'station', 'id': 'id', 'time': 'start', 'period': '1h', 'window': 8,
              'shape': { 'kind': 'grid', 'times': 'sendTime', 'rowSeries': [{ 'from': 'kwh', 'kind': 'delta', 'until': 'chargingEnd', 'aggregate': 'rate' }] } }
            """, ["power"]);

        run.CheckRow("kwh", "avgKw");
        run.CheckTotals("kwh");
    }

    [Fact]
    public void OCPP_2_transaction_events_give_power_and_sessions()
    {
        var run = Case.Ocpp("09", "TRANSACTION-EVENTS", "{charger: value.stationId, action: `~TransactionEvent~`, payload: value}");

        run.CheckPower(run.Expected);
        run.CheckSessions();
    }

    [Fact]
    public void Raw_OCPP_frames_give_power_and_sessions()
    {
        var run = Case.Ocpp("10", "OCPP-FRAMES", null);

        run.CheckPower(run.Expected);
        run.CheckSessions();
    }

    [Fact]
    public void Sampled_values_give_power()
    {
        var run = Case.Ocpp("11", "OCPP-METERVALUES", "{charger: value.chargePointId, action: `~MeterValues~`, payload: value}");

        run.CheckPower(run.Expected);
    }

    [Fact]
    public void A_lookup_finds_the_station_of_a_connector()
    {
        var topic = Grid("'source': 'CONNECTOR-POWER', 'station': { 'lookup': 'sites', 'by': 'ConnectorID' }, 'time': 'Hour'", "ConnectorID",
            $"{{ 'from': 'AvgKw', {Avg}, 'kind': 'gauge', 'maxGap': '1h' }}");
        var run = new Case("12", topic, ["power"], lookups: """
            'sites': { 'source': 'STATION-INFO', 'transform': 'value.EquipmentInfos[].ConnectorInfos[].{id: ConnectorID, station: $.value.StationID}' }
            """);

        foreach (var station in run.Expected["stations"]!.AsArray()) run.CheckPower(station!);
    }

    [Fact]
    public void Status_changes_give_the_occupancy()
    {
        var run = new Case("13", Grid("'source': 'STATUS', 'transform': 'value.connectorId > `0` && value', 'station': 'chargePointId', 'time': 'timestamp'",
            "connectorId", "{ 'from': 'status', 'kind': 'state', 'in': ['Charging'] }"), ["power"]);

        run.CheckCells(run.Expected, "status", "minutesChargingPerGun", factor: 60).Average().ShouldBe((double)run.Expected["occupancy"]!, 0.0001);
    }

    [Fact]
    public void Hourly_rows_under_other_names_give_a_forecast()
    {
        var run = new Case("16", """
            'power': { 'source': 'SITE-ENERGY', 'station': 'site', 'time': 'hour', 'mode': 'merge', 'period': '1h', 'window': 168,
              'shape': { 'kind': 'grid', 'times': 'sendTime', 'rowSeries': [{ 'from': 'energy_wh', 'as': 'outputPowerPerStationAvg', 'scale': 0.001 }] } }
            """, ["power"]);

        run.CheckTotals("outputPowerPerStationAvg");
        var forecast = new LoadPrediction().Call(run.Node.Calls[^1].Call.Input, CancellationToken.None).Element()!.Value;
        forecast.GetProperty("forecastTime")[0].GetString().ShouldBe(run.Expected["firstForecastHour"]!.ToString());
    }

    private static string Grid(string options, string keys, string series) => $$"""
        'power': { {{options}}, 'period': '1h', 'window': 8,
          'shape': { 'kind': 'grid', 'times': 'sendTime', 'keys': '{{keys}}', 'keysName': 'gunNo', 'series': [{{series}}] } }
        """;

    private static List<string> Texts(JsonNode? list) => [.. list!.AsArray().Select(value => value!.ToString())];

    private static DateTime TimeOf(JsonNode? text) => DateTime.Parse(text!.ToString(), CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal);

    // Runs the records of one case. Each declaration has a module of the same name. A tilde stands for a double quote within a transform.
    private sealed class Case
    {
        public Case(string number, string topics, string[] names, string lookups = "", string zone = "Z", string file = "records.jsonl")
        {
            var directory = Directory.GetDirectories(Repository.Input("telemetry"), number + "-*").Single();
            Expected = JsonNode.Parse(File.ReadAllText(Path.Combine(directory, "expected.json")))!;
            var records = File.ReadLines(Path.Combine(directory, file)).Select(line => JsonNode.Parse(line)!).ToList();
            var modules = string.Join(',', names.Select(name => $"'{name}': {{ 'topics': ['{name}'] }}"));
            var pipeline = $"{{ 'timeZone': '{zone}', 'lookups': {{ {lookups} }}, 'topics': {{ {topics} }}, 'modules': {{ {modules} }} }}";
            Node = new CoreNode(
                pipeline.Replace('\'', '"').Replace("~", "\\\"", StringComparison.Ordinal), new CoreNodeOptions { StartMs = (long)records[0]["timestamp"]! });
            foreach (var record in records)
            {
                var (timestampMs, key) = ((long)record["timestamp"]!, record["key"] is { } text ? Encoding.UTF8.GetBytes(text.ToString()) : null);
                Node.Advance(Math.Max(0, timestampMs - Node.NowMs));
                var value = Encoding.UTF8.GetBytes(record["value"]!.ToJsonString());
                Node.Append(new TopicPartition(record["topic"]!.ToString(), 0), key, value, null, timestampMs);
            }

            Node.Advance(65 * 60_000);
            Node.DeadLetters.Select(deadLetter => deadLetter.ToJsonString()).ShouldBeEmpty();
        }

        public CoreNode Node { get; }
        public JsonNode Expected { get; }

        public static Case Ocpp(string number, string source, string? transform)
        {
            string[] views = ["power", "sessions", "status"];
            var options = $"'source': '{source}'" + (transform is null ? "" : $", 'transform': '{transform}'");
            return new Case(number, string.Join(',', views.Select(view => $"'{view}': {{ {options}, 'ocpp': '{view}' }}")), views);
        }

        public IEnumerable<JsonObject> Inputs(string module, JsonNode? of = null) =>
            Node.Calls.Where(call => call.Module == module && call.Station == (of ?? Expected)["station"]!.ToString()).Select(call => call.Input);

        public void CheckPower(JsonNode station)
        {
            CheckCells(station, "outputPowerPerGunAvg", "avgKwPerGun");
            ModuleInputs.Cells([Inputs("power", station).Last()]).Values.Sum().ShouldBe((double)station["energyKwh"]!, 0.001);
        }

        public List<double> CheckCells(JsonNode station, string series, string field, double factor = 1)
        {
            var input = Inputs("power", station).Last();
            Texts(input["gunNo"]).ShouldBe(Texts(station["guns"]), ignoreOrder: true);
            var cells = ModuleInputs.Cells([input], series);
            var values = Texts(station["times"]).SelectMany(time => Texts(station["guns"]).Select(gun => cells[(time, gun)])).ToList();
            values.Select(value => value * factor).ShouldBe(station[field]!.AsArray().SelectMany(row => row!.AsArray()).Select(value => (double)value!), 0.001);
            return values;
        }

        public void CheckRow(string series, string field)
        {
            var input = Inputs("power").Last();
            Texts(Expected["times"]).Select(time => (double)input[series]![Texts(input["sendTime"]).IndexOf(time)]!)
                .ShouldBe(Expected[field]!.AsArray().Select(value => (double)value!), 0.001);
        }

        public void CheckTotals(string series)
        {
            var values = Inputs("power").Last()[series]!.AsArray().Select(value => (double?)value ?? 0).ToList();
            values.Sum().ShouldBe((double)Expected["energyKwh"]!, 0.001);
            values.Max().ShouldBe((double)Expected["peakKw"]!, 0.001);
        }

        public void CheckSessions() => ModuleInputs.Orders(Inputs("sessions"))
            .Select(order => Describe(order, "transactionSerialNo", "gunNo", "startChargeTime", "endChargeTime", "chargedEnergy"))
            .ShouldBe(Expected["sessions"]!.AsArray().Select(session => Describe(session!, "id", "gun", "start", "end", "kwh")));

        private static (string, string, DateTime, DateTime, double) Describe(JsonNode session, string id, string gun, string start, string end, string kwh) =>
            (session[id]!.ToString(), session[gun]!.ToString(), TimeOf(session[start]), TimeOf(session[end]), (double)session[kwh]!);
    }
}
