using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>
/// Measures the production core on the mixed workload, keyed by station: parsing, window updates, and tracking of positions and
/// deduplication offsets. The baseline decodes the same charging orders with the .NET JSON reader alone.
/// </summary>
internal sealed class DecodeScenario : InProcessScenario
{
    // This simulates a million records per second, which determines the number of records per checkpoint.
    private const int RecordsPerMs = 1_000;

    // The goal equals 1,000,000 records/s on a machine whose baseline decodes 930,000 orders/s.
    private static readonly BenchGoal Goal = BenchGoal.RatioAtLeast(1.075);

    public override string Name => "decode";

    public override string Description => "Decoding and window updates on one core, compared with plain JSON decoding of charging orders.";

    protected override IReadOnlyList<BenchFigure> Run(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? 1_000;
        var records = options.Records ?? 1_000_000;
        var workload = new MixWorkload(stations);
        var orders = Orders(workload, 50_000);
        progress.Report($"mixed workload: {stations} stations, {records} records per run");
        List<BenchFigure> figures = [];
        using var stores = new TemporaryStore();
        foreach (var isStored in (bool[])[false, true])
        {
            var ring = new RecordRing(workload, 0, Math.Min(records, 200_000), 16);
            // Event time lags behind the clock, as it does while a backlog is read.
            var clock = new SteppedClock(workload.TimeOf((options.Runs + 3L) * records), RecordsPerMs);
            var store = isStored ? stores.Open("decode.db") : null;
            var core = new CoreDriver(
                workload.Configuration(keyed: true), clock.NowMs,
                new CoreDriverOptions { Store = store, CheckpointIntervalMs = isStored ? 1_000 : null });
            try
            {
                ring.Read(core, ring.Count, clock);
                figures.Add(Measurements.Compare(
                    Name, isStored ? "keyed, checkpointed every second" : "keyed", "records/s", options.Runs,
                    () => Measurements.Rate(() => ring.Read(core, records, clock)),
                    () => Measurements.Rate(() => Decode(orders)),
                    isStored ? null : Goal, cancellation));
                if (core.Applied != clock.Count)
                    throw new BenchFailedException($"{clock.Count} records were read, but {core.Applied} were applied.");
                if (isStored) progress.Report($"{core.Commits} commits, {core.RowsWritten} rows");
            }
            finally
            {
                core.DisposeAsync().AsTask().GetAwaiter().GetResult();
            }
        }

        return figures;
    }

    internal static List<byte[]> Orders(MixWorkload workload, int count)
    {
        List<byte[]> orders = [];
        for (var number = 0L; orders.Count < count; number++)
        {
            var record = workload.At(number);
            if (record.Topic == ScheduleTopics.CarOrder) orders.Add(record.Value);
        }

        return orders;
    }

    private static int Decode(List<byte[]> orders)
    {
        var power = 0.0;
        foreach (var order in orders) power += PlainDecode.Order(order).OutputPower;
        if (power <= 0) throw new BenchFailedException("The decoded charging orders contain no power values.");
        return orders.Count;
    }
}
