using Analytics.Actors.Tool.Demo;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>
/// What stations of the product send, by the demo's own writer. All are built alike, under the same load at any hour, and one speaks for each in
/// turn: there may be a million. Records of a kind are of one size, so that windows keep them in the room of those before them.
/// </summary>
internal abstract class StationWorkload(int stations, WorkloadOptions options) : Workload(stations, options)
{
    /// <summary>Of each station.</summary>
    public const int Guns = 8, Hosts = 4, Storages = 2;

    private protected const long HourMs = 3_600_000;
    private const int Decimals = 4;

    // The third one of a fleet leaves nothing out. Codes and serial numbers are as long as it takes to make the records their size.
    private readonly SimulatedStation speaker = new(
        new FleetOptions { StartMs = options.StartMs }, index: 2, new Random(options.Seed),
        new StationPlan(Hosts, "H" + new string('0', 13), ModulesPerHost: 20, Guns, Storages, Decimals, Load: 0.657));

    private readonly ChargingSession car = new(new string('7', 58), options.StartMs - HourMs, 12.25, 100, 81.5, 31.5);

    private protected PayloadWriter Payloads { get; } = new(Decimals);

    /// <summary>An order of one gun, or the state of another device.</summary>
    /// <param name="choice">Decides of which one.</param>
    private protected WorkloadRecord Device(string topic, int station, int choice, long timeMs)
    {
        Ask(station);
        if (topic == ScheduleTopics.CarOrder) Payloads.Order(speaker.Guns[choice % Guns], car, car.SocAt(timeMs), ended: false, timeMs);
        else Payloads.Device(topic, speaker, choice, timeMs);
        return Record(topic, speaker.Id, timeMs, Payloads.Take());
    }

    /// <summary>The hours of a station up to the running one.</summary>
    private protected WorkloadRecord Hours(int station, long timeMs, int hours = 168) =>
        List(ScheduleTopics.RealtimeData, station, timeMs, "realTimeData", (one, nowMs) => Payloads.Realtime(one, nowMs, hours));

    /// <summary>A list of which the station is the only one.</summary>
    private protected WorkloadRecord List(string topic, int station, long timeMs, string? member, Action<SimulatedStation, long> write)
    {
        Ask(station);
        return Record(topic, speaker.Id, timeMs, Payloads.List([speaker], timeMs, member, write));
    }

    private void Ask(int station) => speaker.Become(StationId(station), Draw(station, 0));
}
