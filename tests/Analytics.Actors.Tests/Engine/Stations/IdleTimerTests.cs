using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Checks when the event-time windows and the grid periods of an idle station close on a node that polls the log end offsets.</summary>
public sealed class IdleTimerTests
{
    private const long PollMs = 2_000;
    private const int LagPolls = 5;

    // A timer fires 5 s after the end of its window, and checks the end offsets once per second.
    private const long IdleMs = 5_000, RetryMs = 1_000;

    // The tests start 20 s into a minute and 200 s into a period of five minutes.
    private const long MinuteEndMs = StartMs + 40_000, PeriodEndMs = StartMs + 100_000;

    private const string Source = """ "METERS": { "envelope": "list", "fields": ["value"] } """;
    private const string Grid = """ "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "value", "kind": "gauge", "maxGap": "1s" }] } """;

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_window_over_the_output_of_a_module_closes(bool isGrid, bool isExternal)
    {
        var node = Node(OverOutput(isGrid, isExternal));
        node.Produce(Meters, Values(1, "S1"));
        PollUntilClosed(node).ShouldBeInRange(MinuteEndMs + IdleMs, MinuteEndMs + IdleMs + RetryMs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_window_over_the_output_of_a_module_waits_for_unread_input_of_that_module(bool isGrid)
    {
        var node = Node(OverOutput(isGrid, isExternal: false));
        node.Produce(Meters, Values(1, "S1"));
        Poll(node, untilMs: StartMs + 90_000, unread: 1);
        ClosedMs(node).ShouldBeNull();
        node.Produce(Meters, Values(1, "S2"));
        PollUntilClosed(node).ShouldBeLessThanOrEqualTo(StartMs + 90_000 + PollMs + RetryMs);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Pauses_and_takeovers_do_not_restart_the_idle_time(bool isGrid, bool restarts)
    {
        var node = Node(FiveMinutes(isGrid));
        node.Produce(Meters, Values(1, "S1"));
        for (var round = 0; round < 3; round++)
        {
            Poll(node, node.NowMs + 20_000);
            node.Advance(5_000);
            if (restarts) node.Restart();
        }

        PollUntilClosed(node).ShouldBeInRange(PeriodEndMs + IdleMs, PeriodEndMs + IdleMs + RetryMs);
    }

    [Theory]
    [InlineData(false, 10_000, 10_000)]
    [InlineData(true, 10_000, 10_000)]
    [InlineData(true, 3_600_000, 30_000)]
    public void A_timer_that_falls_into_an_outage_waits_for_the_grace_time(bool isGrid, long outageMs, long graceMs)
    {
        var node = Node(FiveMinutes(isGrid));
        node.Produce(Meters, Values(1, "S1"));
        Poll(node, PeriodEndMs - PollMs);
        node.Advance(outageMs - PollMs);
        var graceEndMs = node.NowMs + PollMs + graceMs;
        PollUntilClosed(node).ShouldBeInRange(graceEndMs, graceEndMs + PollMs + RetryMs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_steady_lag_delays_a_timer_but_does_not_stop_it(bool isGrid)
    {
        var node = Node(FiveMinutes(isGrid));
        node.Produce(Meters, Values(1, "S1"));
        PollWithLagUntilClosed(node).ShouldBeInRange(PeriodEndMs + IdleMs, PeriodEndMs + IdleMs + (2 * LagPolls * PollMs));
    }

    [Fact]
    public void Records_that_arrive_within_the_grace_time_are_read_before_the_window_closes()
    {
        var node = Node(FiveMinutes(isGrid: false));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(PeriodEndMs - StartMs + 60_000);
        node.Restart();
        Poll(node, node.NowMs + PollMs);
        Poll(node, node.NowMs + 20_000, unread: 1);
        node.Produce(Meters, Values(2, "S1"), timestampMs: PeriodEndMs - 1);
        PollUntilClosed(node);
        node.Calls.ShouldHaveSingleItem().Input["value"]!.ToJsonString().ShouldBe("[1,2]");
    }

    [Fact]
    public void A_window_over_the_output_of_a_module_waits_for_pending_calls_of_that_module()
    {
        var node = Node(OverOutput(isGrid: false, isExternal: false));
        node.Produce(Meters, Values(1, "S1"));
        node.Hold("first").Produce(Meters, Values(2, "S1"));
        Poll(node, MinuteEndMs + 20_000);
        ClosedMs(node).ShouldBeNull();
        node.Complete("first", "S1", Nothing);
        PollUntilClosed(node).ShouldBeLessThanOrEqualTo(MinuteEndMs + 20_000 + RetryMs);
    }

    [Theory]
    [InlineData(0, long.MaxValue)]
    [InlineData(3_600_000, 1)]
    public void One_response_without_an_offset_or_from_before_a_clock_change_does_not_delay_a_timer(long aheadMs, long end)
    {
        var node = Node(FiveMinutes(isGrid: false));
        node.Produce(Meters, Values(1, "S1"));
        node.Send(new LogEndsSeen(new(new Dictionary<TopicPartition, long> { [new(Meters, 0)] = end }, node.NowMs + aheadMs)));
        PollWithLagUntilClosed(node).ShouldBeLessThanOrEqualTo(PeriodEndMs + IdleMs + (2 * LagPolls * PollMs));
    }

    [Fact]
    public void Slow_responses_are_no_outage()
    {
        const long ResponseMs = 5_000;
        var node = Node(FiveMinutes(isGrid: false));
        node.Produce(Meters, Values(1, "S1"));
        while (ClosedMs(node) is null && node.NowMs < PeriodEndMs + 60_000)
        {
            node.Advance(PollMs + ResponseMs);
            node.Send(new LogEndsSeen(new(new Dictionary<TopicPartition, long> { [new(Meters, 0)] = 1 }, node.NowMs - ResponseMs)));
        }

        ClosedMs(node).ShouldNotBeNull().ShouldBeLessThanOrEqualTo(PeriodEndMs + PollMs + (2 * ResponseMs) + RetryMs);
    }

    [Fact]
    public void A_short_window_closes_while_a_long_window_of_the_station_is_open()
    {
        var node = Node(With("""
            "long": { "topics": ["PARAMS"], "trigger": { "window": "1h" } },
            "m": { "topics": ["METERS"], "trigger": { "window": "1min" } }
            """));
        node.Produce(Params, """[{"stationId":"S1","capacity":1}]""");
        node.Produce(Meters, Values(1, "S1"));
        PollUntilClosed(node).ShouldBeInRange(MinuteEndMs + IdleMs, MinuteEndMs + IdleMs + RetryMs);
    }

    [Fact]
    public void Entries_that_arrive_faster_than_their_times_bring_the_timer_forward()
    {
        var node = Node(OneModule(""" "trigger": { "window": "5min" } """));
        node.Produce(Meters, Values(1, "S1"), timestampMs: PeriodEndMs - 600_000);
        node.Produce(Meters, Values(2, "S1"), timestampMs: PeriodEndMs - 310_000);
        PollUntilClosed(node).ShouldBeInRange(StartMs + 10_000 + IdleMs, StartMs + 10_000 + IdleMs + RetryMs);
    }

    private static string OverOutput(bool isGrid, bool isExternal) => isGrid
        ? Build(
            $$"""{{Source}}, "MODULE-OUTPUT-FIRST": { "period": "1min", "window": 2, "external": {{(isExternal ? "true" : "false")}}, {{Grid}} }""",
            """ "first": { "topics": ["METERS"] }, "m": { "topics": ["MODULE-OUTPUT-FIRST"] } """)
        : Build(Source, """ "first": { "topics": ["METERS"] }, "m": { "dependsOn": ["first"], "trigger": { "window": "1min" } } """);

    private static string FiveMinutes(bool isGrid) => isGrid
        ? Build($$""" "METERS": { "envelope": "list", "period": "5min", "window": 2, {{Grid}} } """, """ "m": { "topics": ["METERS"] } """)
        : OneModule(""" "trigger": { "window": "5min" } """);

    private static CoreNode Node(string pipeline) =>
        new CoreNode(pipeline, new CoreNodeOptions { Adjust = settings => settings with { ReportsLogEnds = true } })
            .Module("first", _ => Result("""{"value":1}"""));

    // The time of the first call that has a closed window or period in its input.
    private static long? ClosedMs(CoreNode node) =>
        node.Calls.Find(call => call is { Module: "m", Station: "S1" } && call.Input.ContainsKey("value"))?.Call.Input.TimeMs;

    private static long PollUntilClosed(CoreNode node)
    {
        for (var limitMs = node.NowMs + 600_000; ClosedMs(node) is null && node.NowMs < limitMs;) Poll(node, node.NowMs + PollMs);
        return ClosedMs(node).ShouldNotBeNull();
    }

    private static long PollWithLagUntilClosed(CoreNode node)
    {
        while (ClosedMs(node) is null && node.NowMs < PeriodEndMs + 60_000)
        {
            Poll(node, node.NowMs + PollMs, unread: LagPolls);
            node.Produce(Meters, "[]");
        }

        return ClosedMs(node).ShouldNotBeNull();
    }

    // Reports the end offsets of the topics that the core asks for, as a host does.
    private static void Poll(CoreNode node, long untilMs, int unread = 0)
    {
        while (node.NowMs < untilMs)
        {
            node.Advance(PollMs);
            var ends = ShardProgress.WatchedTopics(node.Settings.Pipeline)
                .ToDictionary(topic => new TopicPartition(topic, 0), topic => (long)node.Log(topic).Count + unread);
            node.Send(new LogEndsSeen(new(ends, node.NowMs)));
        }
    }
}
