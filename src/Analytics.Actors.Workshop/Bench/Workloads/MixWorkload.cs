using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Bench.Workloads;

/// <summary>
/// The typical mix of station records. Every 40 records contain 24 charging orders with 14 fields (437 bytes), 12 states of DCDC hosts with 20
/// modules (355 bytes), 3 storage states (230 bytes) and one meter state (99 bytes). Each station has 8 guns, 4 hosts and 2 storage devices. At the
/// nominal rate of 13,333 records/s for 1,000 stations, each gun sends one order per second.
/// </summary>
internal sealed class MixWorkload(int stations = 1_000, WorkloadOptions? options = null) : StationWorkload(stations, options ?? new WorkloadOptions())
{
    private const int Cycle = 40, Orders = 24, StatesOfHosts = 12, StatesOfStorages = 3;

    // 27 is coprime to 40, so the record kinds are interleaved and every 40 records have the exact shares.
    private const int Stride = 27;

    public override string Name => "mix";

    public override IReadOnlyList<string> Topics { get; } = [ScheduleTopics.CarOrder, ScheduleTopics.HostDcdc, ScheduleTopics.Storage, ScheduleTopics.Meter];

    /// <summary>The fraction of the records that are charging orders.</summary>
    public const double OrderShare = Orders / (double)Cycle;

    public override string Pipeline(bool keyed) => Product(keyed, Topics);

    /// <summary>Returns a record's send time in Unix milliseconds.</summary>
    public long TimeOf(long number) => Options.StartMs + (long)(number * (1_000 * OrderShare / (Guns * Stations)));

    public override WorkloadRecord At(long number)
    {
        var topic = (int)(number % Cycle * Stride % Cycle) switch
        {
            < Orders => ScheduleTopics.CarOrder,
            < Orders + StatesOfHosts => ScheduleTopics.HostDcdc,
            < Orders + StatesOfHosts + StatesOfStorages => ScheduleTopics.Storage,
            _ => ScheduleTopics.Meter,
        };
        return Device(topic, (int)(Draw(number, 1) % (ulong)Stations), (int)(Draw(number, 2) >> 40), TimeOf(number));
    }
}
