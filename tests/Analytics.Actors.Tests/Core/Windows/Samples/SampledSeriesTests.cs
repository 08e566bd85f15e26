using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Core.Windows.Samples.StoredSampleWindow;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>Examples for series with a <c>kind</c>, from the record to the module call. Times are minutes after midnight.</summary>
public class SampledSeriesTests
{
    private const long MidnightMs = 1_762_214_400_000, MinuteMs = 60_000;
    private const string Counter = """{ "from": "v", "kind": "counter", "max": 100 }""", Delta = """{ "from": "v", "kind": "delta" }""";

    [Fact]
    public void The_growth_of_a_counter_is_spread_linearly_and_conserved()
    {
        var node = Start(PipelineOf(Counter));
        Send(node, (30, 1000), (90, 1020), (180, 1050));
        Values(node).ShouldBe("[[10],[20],[20]]");
        node.Calls[^1].Input["times"]!.ToJsonString().ShouldBe("""["2025-11-04 00:00:00","2025-11-04 01:00:00","2025-11-04 02:00:00"]""");
        WarningsOf(node).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(0, 1020, 1030, 30, "counter-glitch")]
    [InlineData(9000, 1020, 1030, 30, "counter-glitch")]
    [InlineData(0, 10, 20, 25, "counter-reset")]
    [InlineData(4, 14, 24, 29, "counter-reset")]
    [InlineData(9000, 9010, 9020, 25, "counter-jump")]
    public void An_irregular_reading_is_not_energy_and_raises_one_warning(int irregular, int next, int last, int increase, string warning)
    {
        var node = Start(PipelineOf(Counter));
        Send(node, (0, 1000), (10, 1005), (20, irregular), (40, next), (60, last));
        node.Restart();
        Send(node, (120, last));
        Values(node).ShouldBe($"[[null],[{increase}],[0]]");
        WarningsOf(node).ShouldBe([$"{warning} 1"]);
    }

    [Fact]
    public void A_gun_that_is_silent_for_longer_than_the_window_and_the_lateness_keeps_its_last_reading()
    {
        var node = Start(PipelineOf(Counter, """ "lateness": "1min" """, window: 1));
        Send(node, 0, 0, gun: 2);
        for (var minute = 0; minute < 600; minute += 30) Send(node, minute, 0);
        Send(node, 600, 100, gun: 2);
        Send(node, 600, 0);
        Values(node).ShouldBe("[[0,10]]");
    }

    [Fact]
    public void Modules_are_called_once_per_closed_period_and_never_see_the_open_one()
    {
        var node = Start(PipelineOf(Delta));
        for (var minute = 0; minute <= 150; minute += 10)
            foreach (var gun in (int[])[1, 2]) Send(node, minute, gun, gun);
        node.Calls.Select(call => call.Input["v"]!.ToJsonString()).ShouldBe(["[[null,null],[null,null],[6,12]]", "[[null,null],[6,12],[6,12]]"]);
        node.Uploads("m").Select(upload => (string)upload["batch_id"]!).Distinct().Count().ShouldBe(2);
    }

    [Fact]
    public void A_period_waits_for_the_boundary_reading_of_every_gun()
    {
        var node = Start(PipelineOf(Counter, window: 1));
        foreach (var minute in (int[])[0, 30, 60])
            foreach (var gun in (int[])[1, 2]) Send(node, minute, minute * gun / 2, gun);
        node.Calls.ShouldHaveSingleItem().Input["v"]!.ToJsonString().ShouldBe("[[30,60]]");
    }

    [Fact]
    public void The_open_period_is_included_on_request_and_every_new_sample_can_trigger()
    {
        var node = Start(PipelineOf(Delta, """ "openPeriod": true, "triggers": true """, window: 2));
        Send(node, (10, 1), (20, 2), (20, 2), (60, 4));
        node.Calls.Select(call => call.Input["v"]!.ToJsonString()).ShouldBe(["[[null],[1]]", "[[null],[3]]", "[[3],[4]]"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_timer_closes_the_last_period_of_an_idle_station_once(bool restarts)
    {
        var node = Start(PipelineOf(Delta, window: 1));
        Send(node, (50, 7));
        if (restarts) node.Restart();
        node.Advance(9 * MinuteMs);
        node.Calls.ShouldBeEmpty();
        node.Advance(600 * MinuteMs);
        node.Calls.ShouldHaveSingleItem().Input["v"]!.ToJsonString().ShouldBe("[[7]]");
    }

    [Theory]
    [InlineData(15, false)]
    [InlineData(60, false)]
    [InlineData(60, true)]
    public void The_timer_waits_for_the_reading_that_completes_a_counter(int intervalMinutes, bool restarts)
    {
        var node = Start(PipelineOf(Counter, window: 1));
        node.Advance(7 * MinuteMs);
        for (var minute = 7; minute < 250; minute += intervalMinutes)
        {
            Send(node, (minute, minute));
            if (restarts) node.Restart();
            node.Advance(intervalMinutes * MinuteMs);
        }

        node.Calls.Select(call => call.Input["v"]!.ToJsonString()).ShouldBe(["[[53]]", "[[60]]", "[[60]]", "[[60]]"]);
        node.Advance(60 * MinuteMs);
        Values(node).ShouldBe("[[7]]");
    }

    [Fact]
    public void A_session_without_a_length_on_a_boundary_belongs_to_the_next_period()
    {
        var node = Start(PipelineOf("""{ "from": "v", "kind": "delta", "until": "t" }""", window: 1));
        Send(node, (60, 7));
        node.Advance(61 * MinuteMs);
        Values(node).ShouldBe("[[7]]");
    }

    [Fact]
    public void A_late_sample_corrects_its_period_in_the_next_call()
    {
        var node = Start(PipelineOf(Delta, window: 2));
        Send(node, (10, 1), (70, 2), (20, 4));
        node.Calls.Count.ShouldBe(1);
        Send(node, (130, 8));
        node.Calls.Count.ShouldBe(2);
        Values(node).ShouldBe("[[5],[2]]");
    }

    [Fact]
    public void A_correction_reaches_the_module_even_if_the_station_stays_idle()
    {
        var node = Start(PipelineOf(Delta, window: 2));
        Send(node, (10, 1));
        node.Advance(300 * MinuteMs);
        Send(node, (5, 4));
        node.Advance(300 * MinuteMs);
        node.Calls.Select(call => call.Input["v"]!.ToJsonString()).ShouldBe(["[[null],[1]]", "[[5],[null]]"]);
    }

    [Fact]
    public void A_sample_beyond_the_lateness_is_a_dead_letter()
    {
        var node = Start(PipelineOf(Delta, """ "lateness": "1h" """, window: 2));
        Send(node, (100, 1), (40, 2), (39, 4), (121, 0));
        Values(node).ShouldBe("[[2],[1]]");
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe("late-sample");
        ((string)deadLetter["detail"]!).ShouldContain("Increase \"lateness\"");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_grid_does_not_depend_on_the_order_of_versions(bool isReversed)
    {
        var stored = new StoredSampleWindow(PipelineOf(Delta, """ "id": "id" """));
        (long SentMinute, long Minute, int Value)[] versions = [(200, 130, 9), (201, 10, 2)];
        foreach (var (sent, minute, value) in isReversed ? Enumerable.Reverse(versions) : versions)
            stored.Apply(MidnightMs + sent * MinuteMs, $$"""{"id":"a","gun":1,"t":{{MidnightMs + minute * MinuteMs}},"v":{{value}}}""");
        stored.Grid["v"]!.ToJsonString().ShouldBe("[[null],[2],[null]]");
    }

    [Fact]
    public void Guns_with_the_same_local_time_in_the_repeated_hour_share_a_period()
    {
        var stored = new StoredSampleWindow(PipelineOf(Delta, window: 2, zone: "Europe/Berlin"));
        (string Time, int Gun)[] samples = [("01:30", 1), ("02:30", 1), ("02:30", 2), ("02:30", 1), ("02:30", 2), ("03:30", 1)];
        stored.Apply(MidnightMs, [.. samples.Select((sample, index) => $$"""{"gun":{{sample.Gun}},"t":"2025-10-26 {{sample.Time}}:00","v":{{index}}}""")]);
        stored.Grid["v"]!.ToJsonString().ShouldBe("[[1,2],[3,4]]");
    }

    [Theory]
    [InlineData("""{"stationId":"S","gun":1,"v":"much"}""", "wrong-type")]
    [InlineData("""{"stationId":"S","gun":{},"v":1}""", "wrong-type")]
    [InlineData("""{"stationId":"S","v":1}""", "no-values")]
    [InlineData("""{"stationId":"S","gun":1,"other":1}""", "no-values")]
    [InlineData("""{"stationId":"S","gun":1,"v":1,"t":"soon"}""", "bad-time")]
    [InlineData("""{"stationId":"S","gun":1,"v":1,"end":"2025-11-03T00:00:00Z"}""", "bad-time")]
    [InlineData("""{"stationId":"S","gun":1,"v":1,"end":"2035-11-03T00:00:00Z"}""", "bad-time")]
    public void An_unusable_sample_is_a_dead_letter(string item, string reason)
    {
        var node = Start(PipelineOf("""{ "from": "v", "kind": "delta", "until": "end" }"""));
        node.Produce("T", item);
        node.Advance(600 * MinuteMs);
        node.DeadLetterReasons.ShouldBe([reason]);
        node.Calls.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("\"2025-11-03T01:00:00Z\"", "which is before the time of the item.")]
    [InlineData("\"1925-11-02T23:00:00Z\"", "because the item's time is a placeholder or before 1970.")]
    [InlineData("\"2925-11-02T23:00:00Z\"", "because the item's time is more than \"maxAhead\" in the future.")]
    [InlineData("null", "because the item has no time.")]
    public void A_delta_that_ends_before_its_start_is_rejected_with_the_origin_of_the_start(string start, string reason)
    {
        var node = Start(PipelineOf("""{ "from": "v", "kind": "delta", "until": "end" }"""));
        node.Produce("T", $$"""{"stationId":"S","gun":1,"v":1,"t":{{start}},"end":"2025-11-03T00:00:00Z"}""");
        node.Advance(600 * MinuteMs);
        node.DeadLetters.ShouldHaveSingleItem().AsObject().Select(field => $"{field.Value}").ShouldContain(text => text.EndsWith(reason, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_ttl_and_a_tombstone_delete_all_rows_of_the_window(bool isTombstone)
    {
        var node = Start(PipelineOf(Delta, isTombstone ? "" : """ "ttl": "2h" """));
        for (var minute = 0; minute < 100; minute++) Send(node, minute, 1);
        WindowRows(node).Count.ShouldBeGreaterThan(2);
        if (isTombstone) node.WriteTombstone("T", "S");
        node.Advance(isTombstone ? 0 : 3 * 1440 * MinuteMs);
        WindowRows(node).ShouldBeEmpty();

        var now = (int)((node.NowMs - MidnightMs) / MinuteMs);
        Send(node, (now, 5), (now + 61, 0));
        Values(node).ShouldBe("[[null],[null],[5]]");
    }

    [Fact]
    public void A_changed_pipeline_keeps_unchanged_series_and_computes_new_aggregates_from_the_kept_samples()
    {
        var node = Start(PipelineOf(Delta, """ "lateness": "0s" """));
        Send(node, (10, 1), (20, 2), (70, 4));
        const string Added = """{ "from": "w", "kind": "gauge" }, { "from": "v", "as": "rate", "kind": "delta", "aggregate": "rate" }""";
        node.Restart(PipelineFiles.Valid(PipelineOf($"{Added}, {Delta}")));
        Send(node, (80, 8));
        node.Restart();
        Send(node, (130, 0));
        Values(node).ShouldBe("[[null],[3],[12]]");
        node.Calls[^1].Input["rate"]![2]!.ToJsonString().ShouldBe("[12]");
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_changed_period_is_recomputed_from_the_kept_samples()
    {
        var node = Start(PipelineOf(Counter));
        Send(node, (0, 0), (30, 10), (60, 30));
        node.Restart(PipelineFiles.Valid(PipelineOf(Counter, period: "30min")));
        Send(node, (90, 60));
        Values(node).ShouldBe("[[10],[20],[30]]");
    }

    [Fact]
    public void A_changed_kind_does_not_reinterpret_old_samples()
    {
        var node = Start(PipelineOf(Counter));
        Send(node, (0, 1000), (60, 1030));
        node.Restart(PipelineFiles.Valid(PipelineOf(Delta)));
        Send(node, (70, 5), (130, 0));
        Values(node).ShouldBe("[[null],[null],[5]]");
    }

    [Fact]
    public void A_longer_lateness_does_not_reopen_finalized_samples_and_a_shorter_one_keeps_their_values()
    {
        var node = Start(PipelineOf(Delta, """ "lateness": "1min" """, window: 5));
        for (var minute = 0; minute <= 200; minute++) Send(node, minute, 1);
        // A restart under the same lateness finalizes the old samples, and a new series makes the next checkpoint store that result.
        var series = Delta + """, { "from": "w", "kind": "gauge" }""";
        node.Restart(PipelineFiles.Valid(PipelineOf(series, """ "lateness": "0s" """, window: 5)));
        Send(node, (201, 1));
        node.Restart(PipelineFiles.Valid(PipelineOf(series, """ "lateness": "24h" """, window: 5)));
        Send(node, (10, 1), (241, 0));
        Values(node).ShouldBe("[[null],[60],[60],[60],[22]]");
        ((string)node.DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain("before \"lateness\" was increased");
    }

    [Theory]
    [InlineData("Asia/Shanghai")]
    [InlineData("America/New_York")]
    public void Finalized_days_keep_their_date_when_the_time_zone_changes(string zone)
    {
        string Daily(string name) => PipelineOf(Delta, """ "lateness": "0s" """, "1d", 3, name);
        var before = new StoredSampleWindow(Daily("Z"));
        for (var day = 0; day <= 3; day++)
        {
            var noonMs = MidnightMs + (day * 1440 + 720) * MinuteMs;
            before.Apply(noonMs, [.. Enumerable.Range(0, 128).Select(second => $$"""{"gun":1,"t":{{noonMs + second * 1000}},"v":{{day}}}""")]);
        }

        before.Checkpoint();
        var after = new StoredSampleWindow(Daily(zone));
        foreach (var (number, row) in before.Rows) after.Rows[number] = row;
        after.Load();
        after.Apply(MidnightMs, $$"""{"gun":1,"t":{{MidnightMs + (3 * 1440 + 780) * MinuteMs}},"v":0}""");
        JsonNode.DeepEquals(after.Grid, before.Grid).ShouldBeTrue(after.Grid.ToJsonString());
    }

    private static CoreNode Start(string pipeline) => new(pipeline, new CoreNodeOptions { StartMs = MidnightMs });

    private static void Send(CoreNode node, params (int Minute, int Value)[] samples)
    {
        foreach (var (minute, value) in samples) Send(node, minute, value);
    }

    private static void Send(CoreNode node, int minute, int value, int gun = 1)
    {
        var timeMs = MidnightMs + minute * MinuteMs;
        node.Advance(Math.Max(0, timeMs - node.NowMs));
        node.Produce("T", $$"""{"stationId":"S","gun":{{gun}},"t":{{timeMs}},"v":{{value}}}""");
    }

    private static string Values(CoreNode node) => node.Calls[^1].Input["v"]!.ToJsonString();

    private static IEnumerable<string> WarningsOf(CoreNode node) =>
        node.Events.OfType<WarningsRaised>().SelectMany(raised => raised.Warnings.Describe("S")).Select(warning => $"{warning.Kind} {warning.Count}");

    private static IReadOnlyList<EntityState> WindowRows(CoreNode node) =>
        node.Store.ReadEntitiesAsync(new(0), EntityKind.Window, null, default).AsTask().GetAwaiter().GetResult();
}
