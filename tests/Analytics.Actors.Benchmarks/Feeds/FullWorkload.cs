using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>
/// A workload that fills the windows of each station: 168 hours of 8 guns, 4 DCDC hosts with 20 modules, 2 storage devices, 8 orders in
/// each of two seconds, and a tariff with 48 positions. Time does not advance, and the stations are filled one after another.
/// </summary>
internal sealed class FullWorkload(int stations, WorkloadOptions? options = null)
    : StationWorkload(stations, options ?? new WorkloadOptions())
{
    private const int AfterHosts = 1 + Hosts, AfterStorages = AfterHosts + Storages, AfterOrders = AfterStorages + (2 * Guns);

    /// <summary>The number of records per station.</summary>
    public const int RecordsEach = AfterOrders + 1;

    public override string Name => "full";

    public override IReadOnlyList<string> Topics { get; } =
        [ScheduleTopics.RealtimeData, ScheduleTopics.HostDcdc, ScheduleTopics.Storage, ScheduleTopics.CarOrder, ScheduleTopics.CarPrice];

    public override string Pipeline(bool keyed) => Product(keyed, Topics);

    public override WorkloadRecord At(long number)
    {
        var station = (int)(number / RecordsEach);
        var record = (int)(number % RecordsEach);
        return record switch
        {
            0 => Hours(station, Options.StartMs),
            < AfterHosts => Device(ScheduleTopics.HostDcdc, station, record, Options.StartMs),
            < AfterStorages => Device(ScheduleTopics.Storage, station, record, Options.StartMs),
            < AfterOrders => Device(ScheduleTopics.CarOrder, station, record, Options.StartMs + ((record - AfterStorages) / Guns * 1_000)),
            _ => List(ScheduleTopics.CarPrice, station, Options.StartMs, "fee", Payloads.Price),
        };
    }
}
