using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>The declarations of the two views, and their windows in a station.</summary>
public sealed class ReliabilityWindowTests
{
    [Theory]
    [InlineData(""" "ocpp": "attempts", "offlineAfter": "5min" """, "offlineAfter")]
    [InlineData(""" "ocpp": "availability", "offlineAfter": "soon" """, "offlineAfter")]
    [InlineData(""" "ocpp": "availability", "window": 5 """, "window")]
    [InlineData(""" "ocpp": "availability", "ttl": "1d" """, "ttl")]
    [InlineData(""" "ocpp": "attempts", "fields": ["gunNo"] """, "fields")]
    public void An_option_without_an_effect_is_refused(string options, string key) => Read(PipelineFiles.WithTopic(options)).Problems
        .ShouldContain(problem => problem.ToString().Contains($"topics.T.{key}", StringComparison.Ordinal));

    [Fact]
    public void Views_of_one_source_need_the_same_limit() => Read("""
        { "timeZone": "+08:00", "topics": { "A": { "source": "f", "ocpp": "availability" }, "B": { "source": "f", "ocpp": "availability", "offlineAfter": "1h" } }, "modules": {} }
        """).Problems.ShouldHaveSingleItem().ToString().ShouldContain("must be the same as in topics.A");

    [Fact]
    public void A_keyed_source_gets_a_warning() => PipelineFiles.Valid(PipelineFiles.WithTopic(""" "ocpp": "availability", "keyed": "station" """))
        .Warnings.ShouldHaveSingleItem().ToString().ShouldContain("at least three chargers");

    [Fact]
    public void Items_of_replayed_dead_letters_fill_only_the_time_before_the_others()
    {
        var window = Apply("availability", Timeline(3, 30, "available"), Timeline(4, 40, "faulted"), Timeline(1, 10, "offline"), Timeline(2, 20, "occupied"));

        Json(window)["guns"]![0]!["intervals"]!.AsArray().Select(interval => (string)interval!["state"]!).ShouldBe(["offline", "occupied", "available", "faulted"]);
    }

    [Fact]
    public void A_view_keeps_the_time_zone_of_its_station_when_another_station_uses_the_context()
    {
        var window = Apply("availability", Timeline(1, 10, "available"));
        var own = window.Context.Times.Clock.Text;
        LocalClock.TryParse("Pacific/Chatham", out var other).ShouldBeTrue();
        window.Context.Times.Clock = other!;
        Json(window)["timeZone"]!.GetValue<string>().ShouldBe(own);
    }

    [Fact]
    public void Attempts_are_counted_by_day_in_any_order_for_400_days()
    {
        var window = Apply("attempts", Attempt(2), Attempt(0, "fault"), Attempt(2, "no-energy"));
        Json(window)["guns"]![0]!.ToJsonString().ShouldBe("""{"gunNo":"1","charger":"C","firstDay":"2025-11-04","attempts":[1,0,2],"failed":[1,0,1]}""");

        window.Apply([Bytes(Attempt(401)), Bytes(Attempt(1))], 0, 0).Rejected.ShouldBeEmpty();
        Json(window)["guns"]![0]!["attempts"]!.AsArray().Select(count => (int)count!).ShouldBe([2, .. new int[398], 1]);
    }

    [Theory]
    [InlineData("availability", "4A260A240A013112014318C0D7A9EFA433220C08C0D7A9EFA43310031A0145280130C0D7A9EFA433")]
    [InlineData("attempts", "522E0A100A013112014318AC9F012201012A010112130A013110808885EFA43318E0AF97EFA433200418808885EFA433")]
    public void The_stored_form_is_stable(string view, string hex)
    {
        var window = Apply(view, view == "attempts" ? Attempt(0, "fault") : Timeline(1, 10, "faulted"));

        Convert.ToHexString(window.Save()).ShouldBe(hex);
        Json(TopicWindows.Load(window.Topic, LocalClock.Utc, Convert.FromHexString(hex))).ToJsonString().ShouldBe(Json(window).ToJsonString());
    }

    private static PipelineReadResult Read(string text) => ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "pipeline.json");

    private static string Timeline(int sequence, int minute, string state) =>
        $"{{'charger':'C','gunNo':'1','asOf':'{Time(minute)}','sequence':{sequence},'intervals':[{{'start':'{Time(minute)}','state':'{state}','errorCodes':['E']}}]}}";

    private static string Attempt(int day, string? reason = null) =>
        $"{{'charger':'C','gunNo':'1','start':'{Time(1440 * day)}','end':'{Time(1440 * day + 5)}'{(reason is null ? "" : $",'reason':'{reason}'")}}}";

    private static ReadOnlyMemory<byte> Bytes(string item) => Encoding.UTF8.GetBytes(item.Replace('\'', '"'));

    private static TopicWindow Apply(string view, params string[] items)
    {
        var window = TopicWindows.Create(PipelineFiles.Valid(PipelineFiles.WithTopic($"\"ocpp\": \"{view}\"")).Topics["T"], LocalClock.Utc);
        foreach (var item in items) window.Apply([Bytes(item)], OriginMs, OriginMs);
        return window;
    }

    private static System.Text.Json.Nodes.JsonNode Json(TopicWindow window) =>
        System.Text.Json.Nodes.JsonNode.Parse(window.Shape()!.GetJson(window.Topic.ShapeField!).Span)!;
}
