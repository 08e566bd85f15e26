using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Pipeline;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests windows that merge items: parameters, devices and tariffs.</summary>
public class MergeWindowTests
{
    private const long Day = 86_400_000;
    private static readonly long NowMs = At("2025-11-04");
    private static readonly TopicConfiguration Param = DefaultTopics.All[DefaultTopics.Param] with { Mode = UpdateMode.Merge };
    private static readonly TopicConfiguration Storage = DefaultTopics.All[DefaultTopics.Storage] with { Mode = UpdateMode.Merge };
    private static readonly TopicConfiguration Price = DefaultTopics.All[DefaultTopics.Price] with { Mode = UpdateMode.Merge };

    [Fact]
    public void A_partial_update_keeps_the_other_fields()
    {
        var window = DefaultTopics.Window(Param);
        Apply(window, NowMs, """{"stationId":"S1","gridCapacity":200,"gunNum":8}""");
        Apply(window, NowMs, """{"stationId":"S1","gunNum":10}""");
        // Many producers send null for unknown values, so null does not overwrite a value.
        Apply(window, NowMs + 1, """{"stationId":"S1","gridCapacity":null,"meterId":null,"powerNum":4}""");
        Json(window).ShouldBe("""{"stationId":"S1","gunNum":10,"gridCapacity":200,"meterId":null,"powerNum":4}""");
    }

    [Fact]
    public void An_out_of_range_number_is_dropped_with_a_warning()
    {
        var window = DefaultTopics.Window(Param with
        {
            Fields = [new FieldSelection("gridCapacity", "gridCapacity") { Numbers = new NumberRules(0, 5_000, [65_535], 1) }],
        });
        Apply(window, NowMs, """{"stationId":"S1","gridCapacity":630000}""");
        Json(window).ShouldBe("""{"gridCapacity":null}""");
        window.Context.Times.TakeWarnings().OutOfRange.ShouldBe(1);
        Apply(window, NowMs + 1, """{"stationId":"S1","gridCapacity":65535}""");
        window.Context.Times.TakeWarnings().OutOfRange.ShouldBe(0, "it stands for no value");
    }

    [Fact]
    public void Each_device_keeps_its_earlier_fields_and_expires_as_a_whole()
    {
        var window = DefaultTopics.Window(Storage with { TtlMs = 600_000 });
        Apply(window, NowMs, """{"storageCode":"B1","soc":80,"soh":97}""", """{"storageCode":"B2","soc":10,"soh":90}""");
        for (var minute = 1; minute <= 20; minute++) Apply(window, NowMs + minute * 60_000, $$"""{"storageCode":"B1","soc":{{80 - minute}}}""");
        Json(window).ShouldBe("""{"device_storage":[{"storageCode":"B1","soc":60,"soh":97}]}""");
        window.Expire(NowMs + 31 * 60_000).ShouldBeTrue();
        window.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_tariff_applies_from_its_start_date()
    {
        var window = DefaultTopics.Window(Price);
        Apply(window, NowMs, """{"startTime":"2025-01-01 00:00:00","endTime":"2025-11-30 23:59:59","peakElectricFee":0.6,"feeNo1":"01"}""");
        Apply(window, NowMs + Day, """{"startTime":"2025-12-01 00:00:00","endTime":"2025-12-31 23:59:59","peakElectricFee":1.2,"feeNo1":"02"}""");
        Fee(window).ShouldBe("0.6");
        Json(window).ShouldContain("\"next\":{\"startTime\":\"2025-12-01 00:00:00\"");
        // The current tariff is sent again with one changed price.
        Apply(window, NowMs + 2 * Day, """{"startTime":"2025-01-01 00:00:00","endTime":"2025-11-30 23:59:59","peakElectricFee":0.7,"feeNo1":"01"}""");
        Fee(window).ShouldBe("0.7");
        window = TopicWindows.Load(Price, DefaultTopics.Zone, window.Save());
        window.Expire(At("2025-12-01") - 1000);
        Fee(window).ShouldBe("0.7");
        window.Expire(At("2025-12-01"));
        Fee(window).ShouldBe("1.2");
        Json(window).ShouldNotContain("next");
        // The tariff has ended, and it has no successor.
        window.Expire(At("2026-02-01"));
        Fee(window).ShouldBe("1.2");
    }

    [Fact]
    public void A_tariff_without_numbered_fields_contains_only_its_selected_fields()
    {
        var topic = PipelineFiles.Valid(PipelineFiles.WithTopic(
            """
            "time": "last_updated", "shape": { "kind": "tariff", "from": "start_date_time", "until": "end_date_time" }, "fields": ["currency", "elements"]
            """)).Topics["T"];
        var window = DefaultTopics.Window(topic);
        Apply(window, NowMs, """{"last_updated":"2025-11-01","start_date_time":"2025-01-01","currency":"EUR","elements":[{"price":0.3}]}""");
        Apply(window, NowMs, """{"last_updated":"2025-11-02","start_date_time":"2025-12-01","currency":"EUR","elements":[{"price":0.6}]}""");
        Json(window).ShouldBe("""{"currency":"EUR","elements":[{"price":0.3}],"next":{"currency":"EUR","elements":[{"price":0.6}]}}""");
        window.Expire(At("2025-12-01"));
        Json(window).ShouldBe("""{"currency":"EUR","elements":[{"price":0.6}]}""");
    }

    [Fact]
    public void Before_the_first_tariff_applies_there_is_only_the_next_tariff()
    {
        var window = DefaultTopics.Window(Price);
        Apply(window, NowMs, """{"startTime":"2025-12-01","peakElectricFee":1.2}""");
        Json(window).ShouldStartWith("""{"car_price":{"next":{"startTime":"2025-12-01","peakElectricFee":1.2""");
    }

    [Fact]
    public void A_temporary_tariff_reverts_to_the_regular_tariff()
    {
        var window = DefaultTopics.Window(Price);
        Apply(window, NowMs, """{"startTime":"2025-01-01","peakElectricFee":0.6}""");
        Apply(window, NowMs, """{"startTime":"2025-11-10","endTime":"2025-11-12","peakElectricFee":0.1}""");
        foreach (var (day, fee) in new[] { ("2025-11-09", "0.6"), ("2025-11-11", "0.1"), ("2025-11-13", "0.6") })
        {
            window.Expire(At(day));
            Fee(window).ShouldBe(fee, day);
        }
    }

    [Fact]
    public void A_tariff_without_a_date_applies_immediately()
    {
        var window = DefaultTopics.Window(Price with { Mode = UpdateMode.Append });
        Apply(window, NowMs, """{"startTime":"00:00","endTime":"24:00","peakElectricFee":0.6,"feeNo1":"01"}""");
        // The senders' clocks may differ, so the last record wins.
        Apply(window, NowMs - 1000, """{"startTime":"00:00","endTime":"24:00","peakElectricFee":0.7}""");
        Json(window).ShouldStartWith("""{"car_price":{"startTime":"00:00","endTime":"24:00","peakElectricFee":0.7,"feeNo":[null,""");
    }

    /// <summary>Applies items in any order, and also reloads a second window after each item.</summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public void Each_field_has_the_value_of_the_newest_item_that_contains_it()
    {
        var item = from time in Gen.Choose(0, 30) from members in Gen.Choose(0, 9).NonEmptyListOf() select (time, members: members.Distinct().Take(5).ToList());
        Prop.ForAll(item.ListOf().ToArbitrary(), items =>
        {
            var topic = Param with { Fields = [], TimeField = "at" };
            var (window, crashed) = (DefaultTopics.Window(topic), DefaultTopics.Window(topic));
            var expected = new Dictionary<int, (int Time, int Number)>();
            foreach (var ((time, members), number) in items.Select((one, index) => (one, index)))
            {
                var text = $"{{\"at\":{NowMs + time},{string.Join(',', members.Select(field => $"\"m{field}\":{number}"))}}}";
                Apply(window, NowMs, text);
                Apply(crashed, NowMs, text);
                crashed = TopicWindows.Load(topic, DefaultTopics.Zone, crashed.Save());
                foreach (var field in members)
                    if (expected.GetValueOrDefault(field, (-1, 0)).Item1 <= time) expected[field] = (time, number);
            }

            crashed.Save().ShouldBe(window.Save());
            foreach (var (field, (_, number)) in expected)
                Encoding.UTF8.GetString(window.Shape()!.GetJson($"m{field}").Span).ShouldBe(number.ToString(CultureInfo.InvariantCulture));
        }).Check(TestSeed.Config.WithMaxTest(500));
    }

    private static void Apply(TopicWindow window, long timeMs, params string[] items) =>
        window.Apply(DefaultTopics.Items(items), timeMs, timeMs).Rejected.ShouldBeEmpty();

    private static string Fee(TopicWindow window) => Json(window).Split("peakElectricFee\":")[1].Split(',')[0];
    private static string Json(TopicWindow window) => Encoding.UTF8.GetString(window.Shape()!.ToJsonObject());
    private static long At(string day) => DateTimeOffset.Parse(day + "T00:00:00+08:00", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
}
