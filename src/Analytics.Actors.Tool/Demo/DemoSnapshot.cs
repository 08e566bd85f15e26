namespace Analytics.Actors.Tool.Demo;

/// <summary>One topic in the live view. Rates are per second since the previous snapshot.</summary>
/// <param name="Lag">The number of acknowledged records that the nodes have not read yet.</param>
internal sealed record TopicActivity(string Topic, long Records, double RecordsPerSecond, long Lag);

/// <summary>One module in the live view.</summary>
internal sealed record ModuleActivity(string Module, long Calls, double CallsPerSecond, long Results, long Errors, long BatchesOpen, long Uploads);

/// <summary>The figures that the live view shows at one point in time.</summary>
internal sealed record DemoSnapshot
{
    public required TimeSpan Elapsed { get; init; }
    public required TimeSpan Duration { get; init; }
    public required IReadOnlyList<TopicActivity> Topics { get; init; }
    public required IReadOnlyList<ModuleActivity> Modules { get; init; }
    public int Nodes { get; init; } = 1;

    /// <summary>The exit messages of the nodes that have exited unexpectedly.</summary>
    public IReadOnlyList<string> Ended { get; init; } = [];
    public int Stations { get; init; }
    public long Uploads { get; init; }
    public long DeadLetters { get; init; }
    public long Faults { get; init; }

    /// <summary>The latency after the warm-up, or null if none has been measured.</summary>
    public LatencyReport? Latency { get; init; }

    /// <summary>The latency of steady traffic, or null if none has been measured.</summary>
    public LatencyReport? BetweenBursts { get; init; }

    /// <summary>The latency during bursts, or null if none has been measured.</summary>
    public LatencyReport? DuringBursts { get; init; }

    /// <summary>The current phase: starting, running or draining.</summary>
    public string Phase { get; init; } = "running";

    public long Records => Topics.Sum(topic => topic.Records);
    public double RecordsPerSecond => Topics.Sum(topic => topic.RecordsPerSecond);
    public long Lag => Topics.Sum(topic => topic.Lag);
    public long Errors => Modules.Sum(module => module.Errors);
}
