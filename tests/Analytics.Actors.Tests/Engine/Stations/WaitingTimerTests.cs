using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Charging.Reliability;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Counts how often stations are woken while their due timers wait for a source.</summary>
public sealed class WaitingTimerTests
{
    private const int Stations = 20;
    private const long MinuteMs = 60_000, DayMs = 1_440 * MinuteMs;

    private const string Grid = """
        "METERS": { "envelope": "list", "period": "1min", "window": 2,
          "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "value", "kind": "gauge", "maxGap": "1s" }] } }
        """;

    public enum TimerKind { Window, Grid, Silence }

    [Theory]
    [InlineData(TimerKind.Window, Stations)]
    [InlineData(TimerKind.Grid, Stations)]
    [InlineData(TimerKind.Silence, Stations)]
    [InlineData(TimerKind.Window, 2)]
    [InlineData(TimerKind.Silence, 2)]
    public void A_stalled_partition_wakes_each_station_once_and_the_timers_fire_after_it_resumes(TimerKind kind, int residents)
    {
        var node = Node(kind, residents);
        node.AdvanceWithEnds(10_000);
        for (var station = 0; station < Stations; station++) Write(node, kind, $"S{station}", node.NowMs);
        node.AdvanceWithEnds(2_000);
        node.Leaderless.Add(new TopicPartition(SourceOf(kind), 0));
        KeepAlive(node, kind, 5 * MinuteMs);

        Fired(node, kind).ShouldBe(0);
        node.Shard.WakeCount.ShouldBeLessThanOrEqualTo(2 * Stations);
        node.Leaderless.Clear();
        KeepAlive(node, kind, 40_000);
        Fired(node, kind).ShouldBe(Stations);
    }

    [Theory]
    [InlineData(TimerKind.Window, 1)]
    [InlineData(TimerKind.Grid, 1)]
    [InlineData(TimerKind.Silence, 10)]
    public void An_import_wakes_a_station_at_most_twice_per_timer(TimerKind kind, int timers)
    {
        var node = Node(kind, Stations + 1);
        var fromMs = node.NowMs - DayMs;
        for (var station = 0; station < Stations; station++) Write(node, kind, $"S{station}", fromMs);
        // The import covers 20 minutes, and an open silence is judged again every two minutes.
        for (var second = 1; second <= 120; second++)
        {
            Write(node, kind, "busy", fromMs + (second * 10_000), partition: 0);
            node.AdvanceWithEnds(1_000);
        }

        node.Shard.WakeCount.ShouldBeInRange(Stations, 2 * timers * Stations);
    }

    private static string SourceOf(TimerKind kind) => kind == TimerKind.Silence ? "frames" : Meters;

    private static CoreNode Node(TimerKind kind, int residents) => new(
        kind switch
        {
            TimerKind.Window => OneModule(""" "trigger": { "window": "1min" } """),
            TimerKind.Grid => Build(Grid, """ "m": { "topics": ["METERS"] } """),
            _ => FleetNode.PipelineOf(""", "offlineAfter": "2min" """, "", ""),
        },
        new CoreNodeOptions { StartMs = OcppFrames.OriginMs, Adjust = settings => settings with { ReportsLogEnds = true, Entities = residents } });

    private static void Write(CoreNode node, TimerKind kind, string station, long timeMs, int partition = 0) => node.Append(
        new TopicPartition(SourceOf(kind), partition), Encoding.UTF8.GetBytes(station),
        Encoding.UTF8.GetBytes(kind == TimerKind.Silence ? FleetNode.Heartbeat.Replace('\'', '"') : Values(1, station)), null, timeMs);

    // Another partition keeps the source from counting as silent.
    private static void KeepAlive(CoreNode node, TimerKind kind, long ms)
    {
        for (var leftMs = ms; leftMs > 0; leftMs -= 20_000)
        {
            Write(node, kind, "busy", node.NowMs, partition: 1);
            node.AdvanceWithEnds(20_000);
        }
    }

    private static int Fired(CoreNode node, TimerKind kind) => node.Calls
        .Where(call => call.Station != "busy")
        .Where(call => call.Input.ToJsonString().Contains(kind == TimerKind.Silence ? "\"offline\"" : "\"value\"", StringComparison.Ordinal))
        .DistinctBy(call => call.Station).Count();
}
