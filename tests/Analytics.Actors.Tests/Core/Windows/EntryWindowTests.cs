using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests entry windows and device windows, and their shapes.</summary>
public class EntryWindowTests
{
    private const long NowMs = 1_763_000_000_000;
    private static readonly TopicConfiguration Meter = DefaultTopics.All[DefaultTopics.Meter];

    [Fact]
    public void The_newest_entries_stay_in_order_of_arrival()
    {
        var window = DefaultTopics.Window(Meter with { Window = 3 });
        for (var i = 0; i < 5; i++) window.Apply([Power(i)], NowMs - i, NowMs).Changed.ShouldBeTrue();
        WindowState.Parser.ParseFrom(window.Save()).Entries.Entries.Select(entry => NowMs - entry.TimeMs).ShouldBe([2L, 3, 4]);
        window.NewestTimeMs.ShouldBe(NowMs - 2);
        Json(window).ShouldBe("""{"meterId":[null,null,null],"meterPower":[2,3,4],"rmeterLimitPower":[null,null,null]}""");
    }

    [Fact]
    public void A_window_above_one_is_a_list_from_its_first_entry()
    {
        var window = DefaultTopics.Window(Meter with { Window = 3, Absent = AbsentFields.Omit });
        window.Apply([Power(7)], NowMs, NowMs);
        Json(window).ShouldBe("""{"meterPower":[7]}""");
        var padded = DefaultTopics.Window(Meter with { Window = 3, Absent = AbsentFields.Omit, Pad = true, Fill = FillStrategy.Forward });
        padded.Apply([Power(7)], NowMs, NowMs);
        Json(padded).ShouldBe("""{"meterPower":[7,7,7]}""");
    }

    [Fact]
    public void Padding_is_filled_by_the_times_of_the_entries()
    {
        var window = DefaultTopics.Window(Meter with { Window = 5, Absent = AbsentFields.Omit, Pad = true, Fill = FillStrategy.Linear });
        window.Apply([Power(0)], NowMs - 10_000, NowMs);
        window.Apply([Power("null")], NowMs - 9_000, NowMs);
        window.Apply([Power(10)], NowMs, NowMs);
        Json(window).ShouldBe("""{"meterPower":[0,0,0,1,10]}""");
    }

    [Fact]
    public void Without_selected_fields_all_fields_become_lists()
    {
        var window = DefaultTopics.Window(Meter with { Fields = [], Window = 2 });
        window.Apply(DefaultTopics.Items("""{"a":1}""", """{"b":2,"a":3}"""), NowMs, NowMs);
        Json(window).ShouldBe("""{"a":[1,3],"b":[null,2]}""");
    }

    /// <summary>Covers partial updates, and events whose fields vary by nature.</summary>
    [Theory]
    [InlineData("""{"stationId":"S1","gridCapacity":200,"gunNum":8}""", """{"stationId":"S1","gunNum":10}""", "gridCapacity")]
    [InlineData("""{"stationId":"S1","soc":79,"soh":97,"state":"idle"}""", """{"stationId":"S1","soc":80}""", "soh, state")]
    [InlineData("""{"stationId":"S1","gridCapacity":200,"gunNum":8}""", """{"stationId":"S1","gunNum":8}""", null)]
    [InlineData("""{"stationId":"S1","alarmId":7,"text":"too hot","level":2}""", """{"stationId":"S1","alarmId":8}""", null)]
    [InlineData("""{"connectorId":1,"status":"Faulted","errorCode":"Other","info":"x","vendorErrorCode":"17"}""", """{"connectorId":1,"status":"Available","errorCode":"NoError"}""", null)]
    [InlineData("""{"event":"started","idTag":"a","meterStart":7}""", """{"event":"stopped","meterStop":9}""", null)]
    [InlineData("""{"power":12.5,"energy":100.25,"soc":80}""", """{"power":0,"energy":101}""", null)]
    public void An_item_that_looks_like_a_partial_update_raises_a_warning(string before, string item, string? gone)
    {
        var append = Meter with { Fields = [], Absent = AbsentFields.Omit };
        foreach (var (topic, device) in new[] { (append, ""), (DefaultTopics.OfReference(DefaultTopics.Storage), ",\"storageCode\":\"B1\"") })
        {
            var window = DefaultTopics.Window(topic);
            foreach (var one in new[] { before, item }) window.Apply(DefaultTopics.Items(one[..^1] + device + "}"), NowMs, NowMs);
            var warnings = window.Context.Times.TakeWarnings();
            warnings.LostFields.ShouldBe(gone);
            if (gone is not null) warnings.Describe("S1").Single().What.ShouldContain("merge");
        }
    }

    [Fact]
    public void Absent_fields_are_omitted_or_null()
    {
        var window = DefaultTopics.Window(DefaultTopics.Param);
        window.Apply(DefaultTopics.Items("""{"stationId":"S1","gunNum":null,"gridCapacity":630.0,"x":1}"""), NowMs, NowMs);
        Json(window).ShouldBe("""{"stationId":"S1","gunNum":null,"gridCapacity":630.0}""");
        var meter = DefaultTopics.Window(Meter);
        meter.Apply(DefaultTopics.Items("{}"), NowMs, NowMs);
        Json(meter).ShouldBe("""{"meterId":null,"meterPower":null,"rmeterLimitPower":null}""");
    }

    [Fact]
    public void Numbers_and_nested_values_stay_as_they_are_written()
    {
        var topic = Meter with { Fields = [new("a.b", "x"), new("n", "n"), new("missing.too", "y") { Default = "5" }] };
        var window = DefaultTopics.Window(topic);
        window.Apply(DefaultTopics.Items("""{"n":12345678901234567890,"a":{"c":1,"b":[1.50]}}"""), NowMs, NowMs);
        Json(window).ShouldBe("""{"x":[1.50],"n":12345678901234567890,"y":5}""");
    }

    [Fact]
    public void A_declared_type_is_checked_and_null_always_allowed()
    {
        var window = DefaultTopics.Window(Meter);
        var change = window.Apply(DefaultTopics.Items("""{"meterPower":"twelve"}""", """{"meterPower":null}""", """{"meterPower":{}}""", "7"), NowMs, NowMs);
        change.Rejected.Select(item => (item.Index, item.Reason.Code)).ShouldBe([(0, "wrong-type"), (2, "wrong-type"), (3, "item-not-object")]);
        change.Rejected[0].Reason.Detail.ShouldStartWith("meterPower is a string, but a number is expected. Value: \"");
        change.Changed.ShouldBeTrue();
    }

    [Theory]
    [InlineData(FieldType.Text, "\"a\"", "1")]
    [InlineData(FieldType.Number, "1.5", "\"1 or 2\"")]
    [InlineData(FieldType.Boolean, "false", "0")]
    [InlineData(FieldType.List, "[]", "{}")]
    [InlineData(FieldType.Object, "{}", "[]")]
    internal void Every_field_type_accepts_only_values_of_that_type(FieldType type, string right, string wrong)
    {
        var window = DefaultTopics.Window(Meter with { Fields = [new("v", "v") { Type = type }] });
        window.Apply([DefaultTopics.Bytes($$"""{"v":{{right}}}""")], NowMs, NowMs).Rejected.ShouldBeEmpty();
        window.Apply([DefaultTopics.Bytes($$"""{"v":{{wrong}}}""")], NowMs, NowMs).Rejected.Single().Reason.Code.ShouldBe("wrong-type");
    }

    [Fact]
    public void Entries_expire_individually_and_future_timestamps_count_as_now()
    {
        var window = DefaultTopics.Window(Meter with { Window = 3, TtlMs = 1000 });
        window.Apply([Power(1)], NowMs - 900, NowMs);
        window.Apply([Power(2)], NowMs + 1_000_000, NowMs);
        window.NewestTimeMs.ShouldBe(NowMs);
        var version = window.Version;
        window.Expire(NowMs + 100).ShouldBeFalse();
        window.Version.ShouldBe(version);
        window.Expire(NowMs + 101).ShouldBeTrue();
        Json(window).ShouldBe("""{"meterId":[null],"meterPower":[2],"rmeterLimitPower":[null]}""");
        window.Expire(NowMs + 1001).ShouldBeTrue();
        window.IsEmpty.ShouldBeTrue();
        window.Shape().ShouldBeNull();
        window.SizeBytes.ShouldBe(0);
    }

    [Fact]
    public void In_replace_mode_the_items_of_an_event_become_the_new_window()
    {
        var window = DefaultTopics.Window(Meter with { Mode = UpdateMode.Replace, Window = 5, Absent = AbsentFields.Omit });
        window.Apply([Power(1), Power(2)], NowMs, NowMs);
        window.Apply([DefaultTopics.Bytes("5")], NowMs, NowMs).Changed.ShouldBeFalse();
        Json(window).ShouldBe("""{"meterPower":[1,2]}""");
        window.Apply([Power(3), DefaultTopics.Bytes("5"), Power(4)], NowMs, NowMs);
        Json(window).ShouldBe("""{"meterPower":[3,4]}""");
    }

    [Fact]
    public void A_window_holds_its_own_copy_of_an_item()
    {
        var bytes = Encoding.UTF8.GetBytes("""{"meterPower":1}""");
        var window = DefaultTopics.Window(Meter);
        window.Apply([bytes], NowMs, NowMs);
        Array.Fill(bytes, (byte)'x');
        Json(window).ShouldContain("\"meterPower\":1");
    }

    [Fact]
    public void Guns_are_aligned_and_missing_values_use_the_earlier_then_the_later_then_the_default_value()
    {
        var window = DefaultTopics.Window(DefaultTopics.All[DefaultTopics.Gun] with { Mode = UpdateMode.Append, Window = 3, TtlMs = null });
        window.Apply(DefaultTopics.Items(
            """{"sendTime":"2025-11-04 01:00:00","gunNo":["02"],"hostCode":["H1"],"status":[null]}""",
            """{"gunNo":["01",3],"hostCode":["H2","H3"]}""",
            """{"sendTime":1762198800,"gunNo":["02","01"],"status":["busy","idle"]}"""), NowMs, NowMs).Rejected.ShouldBeEmpty();
        Json(window).ShouldBe(
            """{"sendTime":["2025-11-04 01:00:00",1762198800,""],"gunNo":["02","01",3],"hostCode":[["H1","H2","H3"],["H1","H2","H3"],["H1","H2","H3"]],"status":[["busy","idle","unknown"],["busy","idle","unknown"],["busy","idle","unknown"]]}""");
    }

    [Fact]
    public void Guns_that_are_reported_separately_merge_by_their_own_newest_values()
    {
        var window = DefaultTopics.Window(DefaultTopics.Gun);
        Apply("""{"sendTime":"2025-11-13 10:10:00","gunNo":["02","01"],"hostCode":["H1","H1"],"status":["idle","busy"]}""").ShouldBeTrue();
        Json(window).ShouldBe("""{"sendTime":["2025-11-13 10:10:00"],"gunNo":["01","02"],"hostCode":[["H1","H1"]],"status":[["busy","idle"]]}""");
        Apply("""{"sendTime":"2025-11-13 10:11:00","gunNo":"02","status":"busy"}""").ShouldBeTrue();
        Apply("""{"sendTime":"2025-11-13 10:10:30","gunNo":"01","status":"idle"}""").ShouldBeTrue();
        // An entry older than the gun's current value and an empty entry change nothing.
        Apply("""{"sendTime":"2025-11-13 10:10:20","gunNo":"01","status":"broken"}""").ShouldBeFalse();
        Apply("""{"sendTime":"2025-11-13 10:12:00","gunNo":[]}""").ShouldBeFalse();
        const string Known = """{"sendTime":["2025-11-13 10:11:00"],"gunNo":["01","02"],"hostCode":[["H1","H1"]],"status":[["idle","busy"]]}""";
        Json(window).ShouldBe(Known);
        Json(TopicWindows.Load(window.Topic, DefaultTopics.Zone, window.Save())).ShouldBe(Known);

        Apply("""{"sendTime":"2025-11-13 10:12:00","gunNo":["01","02"],"hostCode":["H1","H2"],"status":["busy","idle"]}""").ShouldBeTrue();
        window.SizeBytes.ShouldBeLessThan(200, "what newer entries say is not kept");

        bool Apply(string item) => window.Apply(DefaultTopics.Items(item), NowMs, NowMs).Changed;
    }

    [Theory]
    [InlineData("""{"gunNo":"01,02","status":"idle"}""", "wrong-type")]
    [InlineData("""{"gunNo":["01","02"],"status":"idle"}""", "wrong-type")]
    [InlineData("""{"stationId":"S1","gunno1":["01"]}""", "no-values")]
    [InlineData("""{"gunNo":["01"],"status":["idle","busy"]}""", "wrong-type")]
    [InlineData("""{"gunNo":[1.5],"status":["idle"]}""", "wrong-type")]
    [InlineData("""{"status":["idle"]}""", "wrong-type")]
    [InlineData("""{"gunNo":["01"],"sendTime":"zzz"}""", "bad-time")]
    [InlineData("""{"gunNo":["01"],"sendTime":[]}""", "bad-time")]
    [InlineData("""{"gunNo":["01"]""", "not-json")]
    public void A_gun_payload_that_cannot_be_aligned_is_rejected(string item, string code)
    {
        var window = DefaultTopics.Window(DefaultTopics.Gun);
        var change = window.Apply([DefaultTopics.Bytes(item)], NowMs, NowMs);
        change.Changed.ShouldBeFalse();
        change.Rejected.Single().Reason.Code.ShouldBe(code);
        window.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void An_entry_uses_its_own_time_or_else_the_record_timestamp()
    {
        var window = DefaultTopics.Window(DefaultTopics.All[DefaultTopics.Gun] with { Mode = UpdateMode.Append, TtlMs = null });
        window.Apply(DefaultTopics.Items("""{"sendTime":"2025-11-04 01:00:00","gunNo":[]}"""), NowMs, NowMs);
        window.NewestTimeMs.ShouldBe(
            DateTimeOffset.Parse("2025-11-04T01:00:00+08:00", System.Globalization.CultureInfo.InvariantCulture).ToUnixTimeMilliseconds());
        window.Apply(DefaultTopics.Items("""{"sendTime":"","gunNo":[]}"""), NowMs, NowMs);
        window.NewestTimeMs.ShouldBe(NowMs);
    }

    [Fact]
    public void Invalid_calendar_days_are_rejected_individually()
    {
        var window = DefaultTopics.Window(DefaultTopics.Calendar);
        var change = window.Apply(
            DefaultTopics.Items("""{"v":1,"calendar":[{"date":"2025-01-01","isHoliday":1},5,{"isWeekend":true},{"date":"x","date":"y"}],"w":2}"""), NowMs,
            NowMs);
        change.Rejected.Select(item => (item.Reason.Code, Encoding.UTF8.GetString(item.Bytes.Span)))
            .ShouldBe([("item-not-object", "5"), ("duplicate-key", """{"date":"x","date":"y"}""")]);
        Json(window).ShouldBe("""{"date":["2025-01-01",""],"isHoliday":[1,0],"isWeekend":[0,true]}""");
        // A calendar without valid days leaves the existing calendar unchanged.
        window.Apply(DefaultTopics.Items("""{"calendar":[1,2]}"""), NowMs, NowMs).Rejected.Count.ShouldBe(1);
        window.Apply(DefaultTopics.Items("""{"calendar":5}"""), NowMs, NowMs).Rejected.Single().Reason.Code.ShouldBe("wrong-type");
        Json(window).ShouldContain("2025-01-01");
        window.Apply(DefaultTopics.Items("""{"calendar":[]}"""), NowMs, NowMs).Changed.ShouldBeTrue();
        Json(window).ShouldBe("""{"date":[],"isHoliday":[],"isWeekend":[]}""");
    }

    [Fact]
    public void Devices_are_sorted_by_their_code_as_text_and_expire_individually()
    {
        var window = DefaultTopics.Window(DefaultTopics.Acdc);
        window.Apply(DefaultTopics.Items("""{"hostCode":"H9","acPower":9}""", """{"hostCode":10,"acPower":10.0}"""), NowMs, NowMs);
        window.Apply(DefaultTopics.Items("""{"hostCode":"H10","acPower":1}"""), NowMs + 300_000, NowMs + 300_000);
        window.Apply(DefaultTopics.Items("""{"hostCode":"H9","acPower":8,"x":1}"""), NowMs + 1, NowMs + 1);
        Json(window).ShouldBe("""{"device_host_acdc":[{"hostCode":10,"acPower":10.0},{"hostCode":"H10","acPower":1},{"hostCode":"H9","acPower":8}]}""");
        window.NewestTimeMs.ShouldBe(NowMs + 300_000);
        window.Expire(NowMs + 600_000).ShouldBeFalse();
        window.Expire(NowMs + 600_002).ShouldBeTrue();
        Json(window).ShouldBe("""{"device_host_acdc":[{"hostCode":"H10","acPower":1}]}""");
        window.Expire(NowMs + 900_001).ShouldBeTrue();
        window.IsEmpty.ShouldBeTrue();
        window.Shape().ShouldBeNull();
    }

    [Theory]
    [InlineData("""{"acPower":1}""", "no-device")]
    [InlineData("""{"hostCode":null}""", "invalid-device")]
    [InlineData("""{"hostCode":["H1"]}""", "invalid-device")]
    [InlineData("""{"hostCode":""}""", "invalid-device")]
    [InlineData("""{"hostCode":"H1","acPower":"1 or 2"}""", "wrong-type")]
    [InlineData("null", "item-not-object")]
    [InlineData("""{"hostCode":"H1",}""", "not-json")]
    public void A_payload_without_a_device_is_rejected(string item, string code)
    {
        var window = DefaultTopics.Window(DefaultTopics.Acdc);
        window.Apply([DefaultTopics.Bytes(item)], NowMs, NowMs).Rejected.Single().Reason.Code.ShouldBe(code);
        window.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_shape_is_cached_per_window_version()
    {
        var window = DefaultTopics.Window(Meter);
        window.Apply([Power(1)], NowMs, NowMs);
        var (shape, version) = (window.Shape(), window.Version);
        window.Shape().ShouldBeSameAs(shape);
        window.Apply([DefaultTopics.Bytes("1")], NowMs, NowMs);
        window.Version.ShouldBe(version);
        window.Shape().ShouldBeSameAs(shape);
        window.Apply([Power(2)], NowMs, NowMs);
        window.Version.ShouldBeGreaterThan(version);
        window.Shape().ShouldNotBeSameAs(shape);
    }

    [Fact]
    public void Shaping_invalid_data_throws_ShapeException()
    {
        // The items of a topic without declared types are not validated, so invalid JSON is detected only during shaping.
        var window = DefaultTopics.Window(DefaultTopics.Weather);
        window.Apply([DefaultTopics.Bytes("{{{")], NowMs, NowMs);
        Should.Throw<ShapeException>(() => window.Shape());
    }

    private static ReadOnlyMemory<byte> Power(object power) => DefaultTopics.Bytes($$"""{"stationId":"S1","meterPower":{{power}}}""");

    private static string Json(TopicWindow window) => Encoding.UTF8.GetString(window.Shape()!.ToJsonObject());
}
