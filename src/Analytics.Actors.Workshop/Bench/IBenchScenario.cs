namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// One scenario of <c>analytics bench</c>. A scenario that has a baseline measures it in the same run, and reports the medians of
/// <see cref="BenchOptions.Runs"/> alternating runs. It stops everything that it started before it returns or throws.
/// </summary>
internal interface IBenchScenario
{
    /// <summary>The name that selects the scenario on the command line.</summary>
    string Name { get; }

    /// <summary>A one-line description of what the scenario measures.</summary>
    string Description { get; }

    /// <summary>The names with which <c>--cases</c> selects parts of the scenario.</summary>
    IEnumerable<string> CaseNames => [];

    /// <summary>
    /// Runs the scenario. Throws <see cref="BenchFailedException"/> if the system under test misbehaves, for example if it loses a record or applies
    /// one twice.
    /// </summary>
    Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation);
}

/// <summary>The command-line options of a benchmark. A null value selects the scenario's default.</summary>
internal sealed record BenchOptions
{
    /// <summary>The number of measured runs per variant. The median is reported.</summary>
    public int Runs
    {
        get => GivenRuns ?? 5;
        init => GivenRuns = value;
    }

    /// <summary>The number of runs that the user has asked for, for scenarios with another default.</summary>
    public int? GivenRuns { get; init; }

    /// <summary>Whether an unmeasured warm-up run comes first, so that the measured runs use JIT-compiled code.</summary>
    public bool WarmUp { get; init; } = true;

    internal int FirstRun => WarmUp ? 0 : 1;

    /// <summary>The number of records per run.</summary>
    public int? Records { get; init; }

    /// <summary>The number of stations. Scenarios that compare several station counts use it as the maximum.</summary>
    public int? Stations { get; init; }

    /// <summary>The user's brokers as comma-separated host:port pairs, or null to use an embedded broker.</summary>
    public string? BootstrapServers { get; init; }

    /// <summary>True if the nodes produce their outputs in transactions.</summary>
    public bool IsExactlyOnce { get; init; }

    /// <summary>The installed program whose startup is measured. Null selects this program, which is JIT-compiled during startup.</summary>
    public string? Program { get; init; }

    /// <summary>Another build of this program that runs the nodes of the scale-out scenario, or null for this program.</summary>
    public string? NodeBuild { get; init; }

    /// <summary>The comma-separated cases of the counts, fleet, kafka-streams, live or scale-out scenario, or null for all cases.</summary>
    public string? Cases { get; init; }

    /// <summary>Returns true if <c>--cases</c> has the name or is absent.</summary>
    public bool Selects(string name) => Cases?.Split(',', StringSplitOptions.TrimEntries).Contains(name) != false;

    /// <summary>The folders with the jars of Kafka Streams and its dependencies, or null if the user has named none.</summary>
    public IReadOnlyList<string>? KafkaLibraries { get; init; }

    /// <summary>A PostgreSQL database in which a scenario may create and drop a schema, or null to measure SQLite only.</summary>
    public string? PostgreSqlUrl { get; init; }

    /// <summary>The duration of a run, for scenarios that are limited by time instead of by a record count.</summary>
    public double? Seconds { get; init; }
}

/// <summary>Reports the progress of a benchmark to the user.</summary>
internal interface IBenchProgress
{
    /// <summary>Writes one line of progress.</summary>
    void Report(string line);
}

/// <summary>One result of a scenario.</summary>
/// <param name="Variant">The name of the result within the scenario.</param>
/// <param name="Value">The median of the runs.</param>
/// <param name="Unit">The unit of the value and the limit, such as records/s.</param>
/// <param name="Limit">The median of the baseline, measured in the same runs, or null if there is no baseline.</param>
/// <param name="Ratio">The median of the per-run ratios value / limit, or null if there is no baseline.</param>
/// <param name="Runs">The number of runs that the medians cover.</param>
internal sealed record BenchFigure(string Scenario, string Variant, double Value, string Unit, double? Limit, double? Ratio, int Runs)
{
    /// <summary>The target for this result, or null if the result is only reported.</summary>
    public BenchGoal? Goal { get; init; }

    /// <summary>Whether the goal is met, or null if there is no goal.</summary>
    public bool? IsMet => Goal?.IsMetBy(this);
}

/// <summary>A bound on the ratio of a result, or on its value if <paramref name="IsOfRatio"/> is false.</summary>
internal sealed record BenchGoal(double Bound, bool IsAtLeast, bool IsOfRatio)
{
    public static BenchGoal RatioAtLeast(double bound) => new(bound, true, true);

    public static BenchGoal RatioAtMost(double bound) => new(bound, false, true);

    public static BenchGoal AtLeast(double bound) => new(bound, true, false);

    public static BenchGoal AtMost(double bound) => new(bound, false, false);

    public bool IsMetBy(BenchFigure figure) => (IsOfRatio ? figure.Ratio : figure.Value) is { } measured && (IsAtLeast ? measured >= Bound : measured <= Bound);
}

/// <summary>Thrown when the system under test misbehaves, which makes the measurements invalid.</summary>
internal sealed class BenchFailedException(string message) : Exception(message);
