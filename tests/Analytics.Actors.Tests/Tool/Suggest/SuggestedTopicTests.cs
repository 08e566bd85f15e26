using System.Globalization;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests suggested topic declarations. A suggestion must find the station id, the time and the window, and must state what is uncertain.</summary>
[Trait("Suite", "tools")]
public class SuggestedTopicTests
{
    // 11:00 in China.
    private const long StartMs = 1_762_225_200_000, MinuteMs = 60_000, HourMs = 60 * MinuteMs;
    private static readonly LocalClock China = LocalClock.Of(TimeSpan.FromHours(8));

    private static readonly Lazy<ILookup<string, RecordedLine>> Fleet = new(() =>
    {
        var fleet = new StationFleet(new FleetOptions { StartMs = StartMs, Stations = 40, BadRecordEveryMs = 20_000, RecordsPerSecond = 200 });
        return fleet.Next(StartMs + 2 * MinuteMs)
            .Select((record, number) => new RecordedLine(number, record.Topic, record.Value) { TimestampMs = record.TimestampMs })
            .ToLookup(record => record.Topic!);
    });

    public static TheoryData<string> OwnTopics => [.. ScheduleTopics.All];

    /// <summary>Compares the suggestions with the handwritten declarations of the default pipeline.</summary>
    [Theory, MemberData(nameof(OwnTopics))]
    public void Suggestions_for_the_default_topics_match_the_default_pipeline(string topic)
    {
        var (text, proposed, inputs) = Propose(topic, [.. Fleet.Value[topic].TakeLast(1_000)]);
        var declared = PipelineFiles.DefaultConfiguration().Topics[topic];
        // The shape constrains the mode, so the mode is not compared.
        (proposed.Scope, proposed.Shape, proposed.ShapeField).ShouldBe((declared.Scope, declared.Shape, declared.ShapeField), text);
        proposed.Envelope.ShouldBe(declared.Envelope, ignoreOrder: true, text);
        (proposed.Window, proposed.PeriodMs, proposed.DeviceField, proposed.ColumnsField).ShouldBe(
            (declared.Window, declared.PeriodMs, declared.DeviceField, declared.ColumnsField), text);
        if (declared.Scope == TopicScope.Station) declared.StationPaths.ShouldContain(proposed.StationPaths.ShouldHaveSingleItem());
        if (declared.TimeField is { } time) proposed.TimeField.ShouldBe(time);
        if (declared.Tariff is { } tariff) proposed.Tariff.ShouldBe(tariff with { Name = tariff.Prefix });
        if (declared.Grid is { } grid) Series(proposed.Grid!.KeyedSeries, proposed.Grid.RowSeries).ShouldBe(Series(grid.KeyedSeries, grid.RowSeries));
        if (declared.Aligned is { } aligned) (proposed.Aligned!.Keys, Series(proposed.Aligned.Series)).ShouldBe((aligned.Keys, Series(aligned.Series)));
        proposed.TimeZone.ShouldBeNull("it is the pipeline's");
        inputs.ShouldBe(declared.Scope == TopicScope.Station ? 3 : 0, text);

        static string Series(params IReadOnlyList<FieldSelection>[] series) => string.Join(' ', series.SelectMany(list => list).Select(field => field.Source));
    }

    [Fact]
    public void Meter_values_of_ocpp_become_the_power_view()
    {
        var (text, topic, inputs) = Propose("ocpp.MeterValues", 60, (number, atMs) => $$"""
            {"chargePointId":"CP{{number % 5}}","connectorId":{{number / 5 % 2 + 1}},"transactionId":{{number}},"meterValue":[{"timestamp":"{{Utc(atMs)}}",
            "sampledValue":[{"value":"{{number}}.5","context":"Sample.Periodic","measurand":"Power.Active.Import","unit":"W"},
            {"value":"225.1","measurand":"Voltage","phase":"L1-N","unit":"V"}]}]}
            """);
        (topic.Name, topic.Source, topic.Ocpp, inputs).ShouldBe((ShippedNames.Power, "ocpp.MeterValues", OcppView.Power, 3), text);
        topic.Transform.ShouldBe("{charger: value.chargePointId, action: 'MeterValues', payload: value}");
    }

    [Fact]
    public void OCPP_payloads_in_snake_case_become_the_power_view()
    {
        var (text, topic, inputs) = Propose("backend", 60, (number, atMs) => $$"""
            {"charge_point_id":"CP{{number % 5}}","connector_id":1,"meter_value":[{"timestamp":"{{Utc(atMs)}}","sampled_value":[{"value":"{{number}}"}]}]}
            """);
        (topic.Ocpp, inputs > 0).ShouldBe((OcppView.Power, true), text);
    }

    [Fact]
    public void A_station_id_that_appears_only_in_the_key_is_listed_as_a_candidate()
    {
        var records = Records("MeterValues", 20, (number, atMs) => $$"""{"connectorId":1,"meterValue":[{"timestamp":"{{Utc(atMs)}}"}]}""");
        var refusal = Should.Throw<BadArgumentsException>(
            () => Propose("MeterValues", [.. records.Select((record, number) => record with { Key = Encoding.UTF8.GetBytes($"CP{number % 4}") })]));
        refusal.Message.ShouldContain("Candidates: key (4 distinct), connectorId");
        refusal.Message.ShouldContain("\"station\": null");
    }

    [Fact]
    public void Cdrs_of_ocpi_are_sessions_of_a_location()
    {
        var (text, topic, _) = Propose("ocpi-cdrs", 60, (number, atMs) => $$"""
            {"country_code":"BE","party_id":"BEC","id":"{{number + 12_345}}",
            "start_date_time":"{{Utc(atMs - HourMs)}}","end_date_time":"{{Utc(atMs - MinuteMs)}}",
            "cdr_token":{"uid":"0123{{number}}","type":"RFID","contract_id":"DE8ACC{{number}}"},"auth_method":"WHITELIST",
            "cdr_location":{"id":"LOC{{number % 7}}","name":"Gent Zuid","address":"F.Rooseveltlaan 3A","city":"Gent",
            "postal_code":"{{number % 3}}000","country":"BEL",
            "coordinates":{"latitude":"3.729944","longitude":"51.047599"},"evse_uid":"3256","evse_id":"BE*BEC*E041503003","connector_id":"{{number % 2}}"},
            "currency":"EUR","charging_periods":[{"start_date_time":"{{Utc(atMs - HourMs)}}","dimensions":[{"type":"TIME","volume":1.973}]}],
            "total_cost":{"excl_vat":4.00,"incl_vat":4.40},"total_energy":15.342,"total_time":1.973,"last_updated":"{{Utc(atMs)}}"}
            """);
        topic.StationPaths.ShouldBe(["cdr_location.id"], text);
        (topic.TimeField, topic.Mode, topic.Shape).ShouldBe(("last_updated", UpdateMode.Second, ShapeKind.Orders), text);
    }

    [Fact]
    public void OCPI_tariffs_apply_from_their_start_dates()
    {
        var (text, topic, _) = Propose("ocpi-tariffs", 12, (number, atMs) => $$"""
            {"country_code":"DE","party_id":"ABC","location_id":"LOC{{number % 3}}","id":"T1","currency":"EUR",
            "start_date_time":"2025-{{number / 3 + 9}}-01T00:00:00Z",
            "elements":[{"price_components":[{"type":"ENERGY","price":0.3{{number}},"step_size":1}]}],"last_updated":"{{Utc(atMs)}}"}
            """);
        (topic.Shape, topic.Tariff?.Count, topic.Tariff?.From).ShouldBe((ShapeKind.Tariff, 0, "start_date_time"), text);
        topic.Fields.Select(field => field.Source).ShouldContain("elements", text);
    }

    [Fact]
    public void A_meter_serial_is_suggested_as_station_id_but_an_order_serial_is_not()
    {
        var (text, topic, _) = Propose("T", 60, (number, atMs) =>
            $$"""{"orderSerial":{{number / 2}},"meter":{"serial":"M{{number % 3}}"},"ts":{{atMs / 1000}},"powerKw":1.25}""");
        topic.StationPaths.ShouldBe(["meter.serial"], text);
    }

    [Theory]
    [InlineData("""{"schema":{"type":"struct"},"payload":EVENT}""", "Connect Debezium")]
    [InlineData("EVENT", "Debezium")]
    public void Database_change_events_are_unwrapped_into_station_rows(string around, string unwrap)
    {
        var (text, topic, _) = Propose("db.public.chargers", 60, (number, atMs) => around.Replace("EVENT", $$"""
            {"before":null,"after":{"id":{{number}},"station_id":{{number % 6 + 1000}},"status":"idle",
            "max_power":{{number % 4 * 50}},"updated_at":"{{Utc(atMs)}}"},
            "source":{"version":"2.3.7.Final","connector":"postgresql","name":"db","ts_ms":{{atMs}},"table":"chargers"},"op":"c","ts_ms":{{atMs}}}
            """, StringComparison.Ordinal));
        string.Join(' ', topic.Unwrap).ShouldBe(unwrap, text);
        (topic.StationPaths.Single(), topic.TimeField, topic.Mode).ShouldBe(("station_id", "updated_at", UpdateMode.Append), text);
    }

    [Theory]
    [InlineData(8, null)]
    [InlineData(0, "00:00:00")]
    [InlineData(-3, "-03:00:00")]
    public void The_time_zone_of_local_times_is_inferred_from_the_record_timestamps(int hours, string? zone)
    {
        var (text, topic, _) = Propose("T", 60, (number, atMs) =>
            $$"""{"stationId":"S{{number % 5}}","sendTime":"{{Utc(atMs + hours * HourMs - number * 100)[..19].Replace('T', ' ')}}","soc":{{number}}}""");
        topic.TimeZone?.Name.ShouldBe(zone, text);
        (topic.TimeZone is null).ShouldBe(zone is null, text);
    }

    [Fact]
    public void Rows_that_are_sent_after_their_hour_has_ended_are_recognized_as_UTC()
    {
        var records = Records("T", 20, (hour, _) => $$"""{"siteId":"S1","time":"{{Utc(StartMs + hour * HourMs)[..19]}}","powerKw":{{hour}}}""");
        var (text, topic, _) = Propose("T", [.. records.Select((record, hour) => record with { TimestampMs = StartMs + (hour + 1) * HourMs + 5_000 })]);
        topic.TimeZone.ShouldBe(LocalClock.Utc, text);
    }

    [Fact]
    public void Typed_values_and_nonstandard_JSON_are_parsed_as_a_topic_parses_them()
    {
        var (text, topic, _) = Propose("T", 40, (number, atMs) => number % 2 == 0
            ? $$"""{"stationId":{"$numberLong":"{{number % 4 + 100}}"},"power":{"$numberDecimal":"{{number}}.5"},"at":{"$date":{{atMs}} } }"""
            : $$"""{'stationId': '{{number % 4 + 100}}', 'power': {{number}}, 'at': '{{Utc(atMs)}}', 'on': True, 'fault': None}""");
        (topic.StationPaths.Single(), topic.TimeField, topic.Shape).ShouldBe(("stationId", "at", ShapeKind.Fields), text);
        topic.Fields.Select(field => (field.Source, field.Type)).ShouldBe(
            [("power", FieldType.Number), ("at", FieldType.Time), ("on", FieldType.Any)], ignoreOrder: true, text);
        text.ShouldContain("4 stations. The field is present in all 40 items");
    }

    /// <summary>Compares the suggestion for each stream in tests/inputs/cases with the pipeline beside the stream.</summary>
    [Fact]
    public void A_suggestion_whose_shape_differs_from_the_handwritten_pipeline_is_flagged_as_uncertain()
    {
        var (proposals, others) = (0, new List<string>());
        foreach (var folder in Directory.GetDirectories(Repository.Input("cases")))
        {
            var (file, pipeline) = (Path.Combine(folder, "records.jsonl"), Path.Combine(folder, "pipeline.json"));
            using var input = File.OpenRead(file);
            foreach (var records in new RecordedLines(file).Read(input).Where(record => record.IsRecord).GroupBy(record => record.Topic!).ToList())
            {
                if (PipelineFiles.Valid(File.ReadAllText(pipeline)).Topics.GetValueOrDefault(records.Key) is not { } declared) continue;
                var (text, proposed, _) = Propose(records.Key, [.. records]);
                proposals++;
                declared.StationPaths.ShouldContain(proposed.StationPaths.Single(), $"{folder}\n{text}");
                if (proposed.Shape != declared.Shape && !text.Contains("ncertain", StringComparison.Ordinal)) others.Add($"{folder}\n{text}");
            }
        }

        others.ShouldBeEmpty();
        proposals.ShouldBeGreaterThan(20);
    }

    [Fact]
    public void Hourly_rows_get_a_window_of_one_week()
    {
        var records = Records("T", 20, (hour, _) => $$"""{"siteId":"S{{hour % 2}}","time":"{{Utc(StartMs + hour / 2 * HourMs)}}","powerKw":{{hour}}}""");
        var (text, topic, _) = Propose("T", [.. records.Select((record, hour) => record with { TimestampMs = StartMs + hour / 2 * HourMs + 5_000 })]);
        (topic.Window, topic.StationPaths.Single()).ShouldBe((168, "siteId"), text);
    }

    [Fact]
    public void Guns_in_a_list_of_objects_become_grid_keys()
    {
        var (text, topic, _) = Propose("T", 20, (hour, _) => $$"""
            {"siteId":"S1","time":"{{Utc(StartMs + hour * HourMs)}}","guns":[{"gunNo":"01","powerKw":{{hour}}},{"gunNo":"02","powerKw":5}]}
            """);
        (topic.Shape, topic.Grid?.Keys, topic.Grid?.KeyedSeries.Single().Source).ShouldBe((ShapeKind.Grid, "gunNo", "powerKw"), text);
        topic.Transform.ShouldBe("value.guns[].merge({siteId: $.value.siteId, time: $.value.time}, @)");
    }

    [Theory]
    [InlineData("""{"sentBy":"O","depots":[{"name":"D1","at":"AT","temperature":4,"chargers":[{"guns":[{"nr":1,"kw":5}]}]}]}""")]
    [InlineData("""{"depotId":"D1","at":"AT","temperature":4,"chargers":[{"guns":[{"nr":1,"kw":5}]}]}""")]
    public void A_list_that_no_window_stores_is_named_in_a_comment(string value)
    {
        var (text, _, _) = Propose("T", 20, (hour, _) => value.Replace("AT", Utc(StartMs + hour * HourMs), StringComparison.Ordinal));
        text.ShouldMatch("// (Uncertain: no field contains a station id. If the entries of \"depots\" do, set \"envelope\"|The numeric grid omits chargers\\. )");
    }

    [Fact]
    public void Comments_report_rejected_records_and_uncertain_choices()
    {
        var (text, _, _) = Propose("T", 40, (number, _) => number % 10 == 3 ? """{"name":"x\u2028\n}"}"""
            : $$"""{"name":"x","unitNo":"U{{number % 3}}","value":{{(number % 2 == 0 ? "5" : "\"a\"")}}}""");
        text.ShouldContain("// This declaration accepts 36 of 40 sampled records; 4 with reason no-id");
        text.ShouldContain("3 stations. The field is present in 36 of 40 items (missing in 4). Uncertain: no field name suggests a station id");
        text.ShouldContain("\"value\" // uncertain: a number in some items and a string in others");
    }

    [Fact]
    public void Records_that_a_window_rejects_are_not_counted_as_accepted()
    {
        var (text, _, _) = Propose("T", 20, (hour, _) =>
            $$"""{"siteId":"S{{hour % 2}}","time":"{{Utc(StartMs + hour * HourMs)}}{{(hour % 10 == 8 ? " Uhr" : "")}}","state":"idle"}""");
        text.ShouldContain("// This declaration accepts 18 of 20 sampled records; 2 with reason bad-time");
    }

    [Fact]
    public void Partial_updates_are_detected()
    {
        var (text, _, _) = Propose("T", 40, (number, _) => $$"""{"stationId":"S{{number % 4}}","soc":{{number}}{{(number % 3 == 0 ? ",\"soh\":97" : "")}}}""");
        text.ShouldMatch("Some items are partial updates that contain only the changed fields");
    }

    [Fact]
    public void Implausible_magnitudes_are_reported()
    {
        var (text, topic, _) = Propose("T", 2, (record, _) => $$"""
            {"rows":[{{string.Join(',', Enumerable.Range(0, 24).Select(hour =>
                $$"""{"stationId":"S{{record}}","at":"2025-11-04 {{hour:00}}:00:00","power":{{(hour == 5 ? 65_535 : hour * 1000)}}}"""))}}]}
            """);
        (topic.Shape, topic.PeriodMs, topic.Grid!.RowSeries.Single().Source).ShouldBe((ShapeKind.Grid, HourMs, "power"), text);
        text.ShouldContain("power 0 to 65535, probably W, but the shipped modules expect kW, uncertain: the maximum may be a sentinel for \"no value\"");
    }

    [Theory]
    [InlineData("{a: }", "none of the 3 sampled records contains a JSON object. The first record was rejected: not-json")]
    [InlineData("[5]", "none of the 3 sampled records contains a JSON object. The first record was rejected: wrong-envelope")]
    public void The_error_names_the_cause_if_no_record_is_usable(string value, string expected) =>
        Should.Throw<BadArgumentsException>(() => Propose("T", 3, (_, _) => value)).Message.ShouldContain(expected);

    private static (string Text, TopicConfiguration Topic, int Inputs) Propose(string topic, int count, Func<int, long, string> value) =>
        Propose(topic, Records(topic, count, value));

    private static (string Text, TopicConfiguration Topic, int Inputs) Propose(string topic, IReadOnlyList<RecordedLine> records)
    {
        var proposed = SuggestedTopic.Of(topic, records, China);
        var name = proposed.Names.Contains(ShippedNames.Orders) ? ShippedNames.Orders : proposed.Names[0];
        var checkedText = $$"""{ "timeZone": "+08:00", "topics": {{{proposed.Text}} }, "modules": {} }""";
        PipelineFiles.Check(checkedText).ExitCode.ShouldBe(0, proposed.Text);
        return (proposed.Text, PipelineFiles.Valid(checkedText).Topics[name], proposed.Inputs.Count);
    }

    private static List<RecordedLine> Records(string topic, int count, Func<int, long, string> value) =>
        [.. Enumerable.Range(0, count).Select(number => new RecordedLine(number, topic, Encoding.UTF8.GetBytes(value(number, StartMs + number * 7_300L)))
        {
            TimestampMs = StartMs + number * 7_300L,
        })];

    private static string Utc(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
