namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>The readings at the boundaries of a run's phases, and the figures that follow from them.</summary>
internal sealed record FleetResult(FleetCase Fleet, FleetReading Start, FleetReading CaughtUp, FleetReading Settled, FleetReading BeforeHour, FleetReading End)
{
    /// <summary>The hours of traffic between <see cref="Start"/> and <see cref="CaughtUp"/>.</summary>
    public double BacklogHours { get; init; }

    public double FramesPerHour { get; init; }

    public double LastUploadSeconds { get; init; }

    public long PeakBytes { get; init; }

    public long WorkerBytes { get; init; }

    public long StateBytes { get; init; }

    /// <summary>The size of the states that the node wrote to <c>entity</c> between <see cref="Settled"/> and <see cref="BeforeHour"/>.</summary>
    public long EntityBytes { get; init; }

    /// <summary>The figures, with their upper limits for <see cref="FleetCase.GoalChargers"/> chargers.</summary>
    public IReadOnlyList<(string Name, double Value, string Unit, double? Goal)> Figures =>
    [
        ("backlog, CPU time", InBacklog(reading => reading.ProcessorSeconds) * 1e3, "ms/charger-hour", 1),
        ("backlog, CPU time of workers", InBacklog(reading => reading.WorkerSeconds) * 1e3, "ms/charger-hour", null),
        ("backlog, WAL", InBacklog(reading => reading.WalBytes) / 1e3, "KB/charger-hour", 6),
        .. WithoutImages("backlog", InBacklog),
        ("backlog, module calls", InBacklog(reading => reading.Calls), "calls/charger-hour", null),
        ("backlog, uploads", InBacklog(reading => reading.Uploads), "uploads/charger-hour", null),
        ("backlog, throughput", BacklogHours * FramesPerHour / (CaughtUp.Time - Start.Time).TotalSeconds, "frames/s", null),
        ("live, CPU time", Live(reading => reading.ProcessorSeconds) * 1e3, "ms/charger-hour", null),
        ("live, WAL", Live(reading => reading.WalBytes) / 1e3, "KB/charger-hour", null),
        .. WithoutImages("live", Live),
        ("live, state written to entity", EntityBytes / 1e3 / SteadyHours / Fleet.Chargers, "KB/charger-hour", null),
        ("live, measured time", (BeforeHour.Time - Settled.Time).TotalSeconds, "s", null),
        ("full hour to last upload", LastUploadSeconds, "s", 10),
        ("peak memory of the node", PeakBytes / 1e6, "MB", 600),
        ("memory of workers", WorkerBytes / 1e6, "MB", null),
        ("stored state", StateBytes / 1e3 / Fleet.Chargers, "KB/charger", null),
    ];

    private double SteadyHours => (BeforeHour.Time - Settled.Time).TotalHours;

    private (string, double, string, double?)[] WithoutImages(string phase, Func<Func<FleetReading, double>, double> perChargerHour) =>
        End.ImageBytes is null
            ? []
            : [($"{phase}, WAL without page images", perChargerHour(one => one.WalBytes - (one.ImageBytes ?? 0)) / 1e3, "KB/charger-hour", null)];

    private double InBacklog(Func<FleetReading, double> total) => (total(CaughtUp) - total(Start)) / BacklogHours / Fleet.Chargers;

    // A live hour consists of steady traffic, which is extrapolated, and one full hour.
    private double Live(Func<FleetReading, double> total)
    {
        var steady = (total(BeforeHour) - total(Settled)) / SteadyHours;
        return (steady + total(End) - total(BeforeHour)) / Fleet.Chargers;
    }
}
