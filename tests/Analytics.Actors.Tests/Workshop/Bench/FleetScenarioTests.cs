using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.Fleet;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Tests the traffic and the arithmetic of <c>bench fleet</c>.</summary>
public class FleetScenarioTests
{
    private const int Origin = 1_762_214_400;

    [Fact]
    public void In_six_hours_each_charger_has_four_sessions_with_rising_registers_and_24_heartbeats()
    {
        var traffic = new FleetTraffic(7, Origin);
        var chargers = Enumerable.Range(Origin, 6 * 3_600).SelectMany(second => traffic.At(second))
            .ToLookup(record => Encoding.ASCII.GetString(record.Key), record => JsonNode.Parse(record.Value)!);
        chargers.Select(frames => frames.Count()).ShouldBe(Enumerable.Repeat(136, 7));
        (traffic.FramesPerSecond * 6 * 3_600).ShouldBe(7 * 136, 1e-6);
        foreach (var frames in chargers)
        {
            var calls = frames.Where(frame => (int)frame[0]! == 2).ToLookup(frame => (string)frame[2]!, frame => frame[3]!);
            ((string[])["StartTransaction", "StopTransaction", "MeterValues", "Heartbeat"]).Select(action => calls[action].Count()).ShouldBe([4, 4, 72, 24]);
            foreach (var gun in calls["MeterValues"].GroupBy(reading => (int)reading["connectorId"]!))
                gun.Select(reading => (string)reading["meterValue"]![0]!["sampledValue"]![0]!["value"]!).ShouldBeInOrder();
        }
    }

    [Fact]
    public void A_history_has_no_stop_without_its_start()
    {
        var traffic = new FleetTraffic(1_000, Origin, startsIdle: true);
        var frames = Enumerable.Range(Origin, 90 * 60).SelectMany(second => traffic.At(second)).Select(record => Encoding.ASCII.GetString(record.Value)).ToList();
        frames.ShouldContain(frame => frame.Contains("StartTransaction"));
        frames.ShouldNotContain(frame => frame.Contains("StopTransaction"));
    }

    [Fact]
    public void A_live_hour_consists_of_extrapolated_steady_traffic_and_one_full_hour()
    {
        static FleetReading At(int minute, double nodeSeconds, int calls) => new(
            DateTimeOffset.UnixEpoch.AddMinutes(minute), nodeSeconds, 1, 0, [$"data_analysis_call_seconds_count{{module=\"m\"}} {calls}"]);

        var result = new FleetResult(new FleetCase("small", 1_000), At(0, 2, 0), At(1, 14, 30_000), At(2, 15, 0), At(8, 16, 0), At(9, 19, 0))
        {
            BacklogHours = 6,
        };
        var figures = result.Figures.ToDictionary(figure => figure.Name, figure => figure.Value);
        figures["backlog, CPU time"].ShouldBe(2, 1e-9);
        figures["backlog, module calls"].ShouldBe(5, 1e-9);
        figures["live, CPU time"].ShouldBe(10 + 3, 1e-9);
    }

    [Fact]
    public void The_WAL_is_reported_without_page_images_only_if_they_were_measured()
    {
        static Dictionary<string, double> Figures(Func<long, long?> images)
        {
            FleetReading At(int minute, long megabytes) =>
                new(DateTimeOffset.UnixEpoch.AddMinutes(minute), 0, 0, megabytes * 1_000_000, []) { ImageBytes = images(megabytes * 1_000_000) };

            var result = new FleetResult(new FleetCase("small", 1_000), At(0, 100), At(1, 148), At(2, 200), At(8, 204), At(9, 208))
            {
                BacklogHours = 6, EntityBytes = 2_000_000,
            };
            return result.Figures.ToDictionary(figure => figure.Name, figure => figure.Value);
        }

        var figures = Figures(bytes => (bytes - 100_000_000) / 4);
        figures["backlog, WAL"].ShouldBe(8, 1e-9);
        figures["backlog, WAL without page images"].ShouldBe(6, 1e-9);
        figures["live, WAL"].ShouldBe(40 + 4, 1e-9);
        figures["live, WAL without page images"].ShouldBe(30 + 3, 1e-9);
        figures["live, state written to entity"].ShouldBe(20, 1e-9);
        Figures(_ => null).Keys.ShouldNotContain(name => name.Contains("page images"));
    }

    [Fact]
    public void Cases_are_selected_by_name_and_resized()
    {
        FleetCase.Select(new BenchOptions { Cases = "large" }).ShouldHaveSingleItem().Chargers.ShouldBe(10_000);
        FleetCase.Select(new BenchOptions { Stations = 20 }).Select(fleet => fleet.Label).ShouldBe(["20 chargers", "20 chargers, full week"]);
    }
}
