using System.Text;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Tests.Core.Windows.Samples.StoredSampleWindow;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>Tests which samples a window keeps: versions of an id, amounts of different keys, and the limit. Times are minutes after midnight.</summary>
public class SampleVersionTests
{
    private const long MidnightMs = 1_762_214_400_000;
    private const string Span = """{ "from": "v", "kind": "delta", "until": "end" }""";

    [Fact]
    public void A_row_delta_is_summed_over_the_keys_and_a_row_gauge_is_not()
    {
        var stored = new StoredSampleWindow(PipelineOf("""
            { "from": "v", "kind": "gauge" }], "rowSeries": [{ "from": "d", "kind": "delta" }, { "from": "d", "as": "level", "kind": "gauge" }
            """, """ "lateness": "0s" """, window: 1));
        for (var minute = 0; minute < 60; minute++)
            foreach (var gun in (int[])[1, 1, 2]) stored.Apply(At(minute), $$"""{"gun":{{gun}},"t":{{At(minute)}},"d":{{gun}}}""");
        stored.Apply(At(61), $$"""{"t":{{At(59)}},"d":1000}""", $$"""{"gun":1,"t":{{At(59)}},"v":5,"d":1}""", $$"""{"gun":3,"t":{{At(61)}},"d":1}""");
        Restart(stored);
        stored.Grid["d"]!.ToJsonString().ShouldBe("[1180]");
        ((double)stored.Grid["level"]![0]!).ShouldBe((59 * 2 + 1) / 60.0, 1e-6);
        stored.Grid["guns"]!.ToJsonString().ShouldBe("""["1"]""");
    }

    [Theory]
    [InlineData(false, "1")]
    [InlineData(true, "1")]
    [InlineData(false, "null")]
    [InlineData(true, "null")]
    public void A_version_without_values_cancels_its_id_in_any_order(bool isReversed, string gun)
    {
        var stored = new StoredSampleWindow(PipelineOf(Span, """ "id": "id" """));
        (long SentMs, string Item)[] versions = [(At(120), Session("a", 0, 120, 20)), (At(130), $$"""{"id":"a","gun":{{gun}},"t":{{At(0)}},"v":null}""")];
        foreach (var (sentMs, item) in isReversed ? Enumerable.Reverse(versions) : versions)
        {
            stored.Apply(sentMs, item);
            Restart(stored);
        }

        stored.Apply(At(190), Session("b", 150, 190, 4));
        stored.Grid["v"]!.ToJsonString().ShouldBe("[[null],[null],[3]]");
    }

    [Theory]
    [InlineData(20, "[[20],[null],[null],[null],[1]]")]
    [InlineData(null, "[[null],[null],[null],[null],[1]]")]
    public void A_version_that_shortens_a_stored_span_is_not_late_and_outlasts_repeats_of_that_span(int? amount, string expected)
    {
        var stored = new StoredSampleWindow(PipelineOf(Span, """ "id": "id", "lateness": "2h" """, window: 5));
        stored.Apply(At(240), Session("a", 0, 240, 100));
        Restart(stored);
        stored.Apply(At(250), Session("a", 0, 60, amount));
        Restart(stored);
        stored.Apply(At(240), Session("a", 0, 240, 100));
        stored.Apply(At(310), Session("b", 290, 310, 2));
        stored.Grid["v"]!.ToJsonString().ShouldBe(expected);

        stored.Apply(At(400), Session("c", 390, 400, 1));
        Rejections(stored, At(400), Session("a", 0, 30, 5)).ShouldHaveSingleItem().ShouldContain("late-sample");
    }

    [Fact]
    public void An_end_in_the_future_is_rejected_with_the_name_of_the_limit() =>
        Rejections(new StoredSampleWindow(PipelineOf(Span, """ "maxAhead": "1h" """)), At(0), Session("a", 0, 600, 1))
            .ShouldHaveSingleItem().ShouldContain("maxAhead");

    [Theory]
    [InlineData(""" "kind": "counter", "aggregate": "rate" """, 0, 40)]
    [InlineData(""" "kind": "delta", "aggregate": "rate" """, 0, 40)]
    [InlineData(""" "kind": "gauge" """, 10, 10)]
    [InlineData(""" "kind": "state", "in": [10] """, 10, 1)]
    [InlineData(""" "kind": "counter" """, 0, 10)]
    public void The_running_period_is_divided_by_its_elapsed_time(string kind, int first, double expected)
    {
        var stored = new StoredSampleWindow(PipelineOf($$"""{ "from": "v", {{kind}} }""", """ "openPeriod": true, "fill": "zero" """, window: 1));
        stored.Apply(At(15), $$"""{"gun":1,"t":{{At(0)}},"v":{{first}}}""", $$"""{"gun":1,"t":{{At(15)}},"v":10}""");
        ((double)stored.Grid["v"]![0]![0]!).ShouldBe(expected);
    }

    [Fact]
    public void An_enlarged_window_does_not_report_discarded_sessions_as_idle_hours()
    {
        const string Options = """ "id": "id", "lateness": "2h", "fill": "zero" """;
        var stored = new StoredSampleWindow(PipelineOf(Span, Options, window: 4));
        for (var hour = 0; hour < 200; hour++) stored.Apply(At(hour * 60 + 30), Session($"s{hour}", hour * 60, hour * 60 + 30, 5));
        stored.Reconfigure(PipelineOf(Span, Options, window: 150));
        var measured = stored.Window.FindMeasured("v")!;
        var values = Enumerable.Range(49, 150).Select(hour => measured.At(At(hour * 60))).ToList();
        values.Distinct().ShouldBe([double.NaN, 5]);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_full_window_rejects_samples_until_old_samples_leave_the_lateness()
    {
        const int GunCount = 500;
        var stored = new StoredSampleWindow(PipelineOf("""{ "from": "v", "kind": "delta" }""", """ "lateness": "2h" """, "1d"));
        var lists = $"\"gun\":[{string.Join(',', Enumerable.Range(0, GunCount))}],\"v\":[{string.Join(',', Enumerable.Repeat(1, GunCount))}]";
        for (var second = 0; second < SampleWindow.SamplesMax / GunCount; second++) stored.Apply(At(70), $$"""{"t":{{At(1) + second * 1000}},{{lists}}}""");
        foreach (var minute in (int[])[80, 200])
            Rejections(stored, At(minute), Session("a", minute, minute, 1)).ShouldHaveSingleItem().ShouldContain("too-many-samples");
        Rejections(stored, At(201), Session("a", 201, 201, 1)).ShouldBeEmpty();
    }

    private static long At(int minute) => MidnightMs + minute * 60_000L;

    private static string Session(string id, int from, int until, int? amount) =>
        FormattableString.Invariant($$"""{"id":"{{id}}","gun":1,"t":{{At(from)}},"end":{{At(until)}},"v":{{(object?)amount ?? "null"}}}""");

    private static List<string> Rejections(StoredSampleWindow stored, long recordMs, string item) =>
        [.. stored.Window.Apply([Encoding.UTF8.GetBytes(item)], recordMs, recordMs).Rejected.Select(rejected => rejected.ToString())];

    private static void Restart(StoredSampleWindow stored)
    {
        stored.Checkpoint();
        stored.Load();
    }
}
