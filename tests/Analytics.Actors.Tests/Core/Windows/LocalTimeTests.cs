using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests the field type localTime, and fields in the shape orders.</summary>
public class LocalTimeTests
{
    private const long NowMs = 1_762_297_801_000;
    private const string Field = """ "fields": [{ "from": "at", "as": "start", "type": "localTime" }] """;
    private const string Orders = """ "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "orders" }, """;

    private static readonly LocalClock Zone = LocalClock.Of(TimeSpan.FromHours(-8));

    [Theory]
    [InlineData("\"Tue, 04 Nov 2025 16:10:00 GMT\"", "\"2025-11-04 08:10:00\"")]
    [InlineData("\"2025-11-04T17:10:00.250+01:00\"", "\"2025-11-04 08:10:00\"")]
    [InlineData("1762272600", "\"2025-11-04 08:10:00\"")]
    [InlineData("\"2025-11-04T08:10:00\"", "\"2025-11-04 08:10:00\"")]
    [InlineData("0", "null")]
    public void Every_accepted_form_is_converted(string sent, string expected) =>
        Json(Apply(Field, $$"""{"at": {{sent}}}""")).ShouldBe($$"""{"start":{{expected}}}""");

    [Theory]
    [InlineData(""" "mode": "merge", """, """{"at": 1762272600}""", """{"start":"T"}""")]
    [InlineData(Orders, """{"other": 1, "at": 1762272600}""", """{"orders":[{"start":"T"}]}""")]
    [InlineData(""" "mode": "device", "device": "id", "shape": { "kind": "devices", "member": "d" }, """,
        """{"at": 1762272600, "id": "A"}""", """{"d":[{"start":"T"}]}""")]
    [InlineData(""" "shape": { "kind": "columns", "list": "days" }, """,
        """{"days": [{"at": 1762272600}, {"at": "2025-11-04T16:10:00Z"}]}""", """{"start":["T","T"]}""")]
    public void Each_shape_converts_and_a_restart_changes_nothing(string shape, string item, string expected)
    {
        expected = expected.Replace("\"T\"", "\"2025-11-04 08:10:00\"", StringComparison.Ordinal);
        var window = Apply(shape + Field, item);
        Json(window).ShouldBe(expected);
        Json(TopicWindows.Load(window.Topic, Zone, window.Save())).ShouldBe(expected);
    }

    [Fact]
    public void The_time_zone_of_the_station_takes_precedence()
    {
        var window = TopicWindows.Create(Topic(Field), Zone);
        window.Context.Times.Clock = LocalClock.Of(TimeSpan.FromHours(1));
        window.Apply(DefaultTopics.Items("""{"at": 1762272600}"""), NowMs, NowMs);
        Json(window).ShouldBe("""{"start":"2025-11-04 17:10:00"}""");
    }

    [Fact]
    public void The_type_time_passes_the_value_on_until_the_pipeline_changes_to_localTime()
    {
        var window = Apply(Field.Replace("localTime", "time", StringComparison.Ordinal), """{"at": 1762272600}""");
        Json(window).ShouldBe("""{"start":1762272600}""");
        Json(TopicWindows.Load(Topic(Field), Zone, window.Save())).ShouldBe("""{"start":"2025-11-04 08:10:00"}""");
    }

    [Fact]
    public void Orders_in_an_event_time_window_have_the_selected_fields()
    {
        var pipeline = PipelineFiles.Valid($$"""
            { "timeZone": "-08:00", "topics": { "T": { {{Orders}} {{Field}} } }, "modules": { "m": { "topics": ["T"], "trigger": { "window": "1min" } } } }
            """);
        using var output = new StringWriter();
        TraceFile.Run(pipeline, new Dictionary<string, IModule>(), "records",
            $$"""{"topic": "T", "timestamp": {{NowMs}}, "value": {"stationId": "S1", "at": 1762272600} }""", output, settleMs: 600_000);
        output.ToString().ShouldContain("""
            "orders":[{"start":"2025-11-04 08:10:00"}]
            """);
    }

    [Fact]
    public void An_order_with_an_invalid_time_is_rejected() => TopicWindows.Create(Topic(Orders + Field), Zone)
        .Apply(DefaultTopics.Items("""{"at": "soon"}"""), NowMs, NowMs).Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("bad-time");

    [Fact]
    public void A_field_cannot_be_selected_in_both_forms() =>
        PipelineFiles.Check(PipelineFiles.WithTopic(""" "fields": ["at", { "from": "at", "as": "start", "type": "localTime" }] """)).Error
            .ShouldContain("both with and without");

    private static TopicConfiguration Topic(string options) => PipelineFiles.Valid(PipelineFiles.WithTopic(options)).Topics["T"];

    private static TopicWindow Apply(string options, string item)
    {
        var window = TopicWindows.Create(Topic(options), Zone);
        window.Apply(DefaultTopics.Items(item), NowMs, NowMs).Rejected.ShouldBeEmpty();
        (window as SecondsWindow)?.CloseDue(NowMs + SecondsWindow.IdleMs);
        return window;
    }

    private static string Json(TopicWindow window) => Encoding.UTF8.GetString(window.Shape()!.ToJsonObject());
}
