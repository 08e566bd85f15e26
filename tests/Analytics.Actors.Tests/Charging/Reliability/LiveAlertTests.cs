using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Samples;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Charging.Reliability.FleetNode;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Runs the module <c>reliability</c> on the view of a node.</summary>
public sealed class LiveAlertTests
{
    private readonly FleetNode fleet = new();

    public LiveAlertTests()
    {
        var module = new Actors.Samples.Reliability(new ReliabilitySettings());
        fleet.Node.Module("availability", call => CallOutcome.Of(module.Call(call.Call.Input, CancellationToken.None)));
    }

    private string Alerts => string.Join(", ", fleet.Node.Uploads("availability").SelectMany(upload => upload["stations"]!.AsArray())
        .SelectMany(result => result!["changes"]!.AsArray()).Select(change => $"{change!["change"]} {((string)change["at"]!)[11..16]}").Order(StringComparer.Ordinal));

    [Fact]
    public void A_charger_that_reports_no_status_is_back_with_its_next_message()
    {
        fleet.Beat(0, 10).Beat(60, 70).Beat(100, 105);

        Alerts.ShouldBe("down 08:10, down 09:10, up 09:00, up 09:40");
    }

    [Fact]
    public void A_silent_source_causes_no_alert_and_ends_no_outage()
    {
        fleet.At(0, Status(0, 1, "Faulted")).Beat(0, 10, "CP1", "CP2", "CP3").Beat(45, 60, "CP1", "CP2", "CP3");

        Alerts.ShouldBe("down 08:00");
    }

    [Fact]
    public void The_first_live_message_after_a_warm_start_reports_a_running_outage()
    {
        fleet.At(0, Heartbeat);
        var station = fleet.Node.Shard.Stations["CP1"];
        var fault = Encoding.UTF8.GetBytes(Status(0, 0, "Faulted").Replace('\'', '"'));
        var history = new StationEvent(new SourcePartition("frames", 0, 0), new EventOffset(0, 0, 0), Ms(0), new ReadOnlyMemory<byte>[] { fault }, default, default, null)
        {
            IsWarm = true,
        };
        station.Context.Derived.Deliver(station, history, ["frames#ocpp"], isFromDevice: false, Ms(0));
        fleet.Until(4);
        Alerts.ShouldBe("");

        fleet.At(5, Heartbeat);

        Alerts.ShouldBe("down 08:00");
    }
}
