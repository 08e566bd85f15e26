using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// Sets how often a shard writes a checkpoint. A shorter interval makes outputs visible sooner and costs more database transactions.
/// </summary>
internal sealed record CheckpointOptions
{
    /// <summary>The maximum time between two checkpoints of a shard that has changes which it may not defer.</summary>
    public TimeSpan Idle { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a shard may defer a few changes that nothing waits for, while records keep arriving.</summary>
    public TimeSpan Defer { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum time between checkpoints while outputs wait for one, at most 100 ms. It does not apply if the last checkpoint wrote a
    /// lot of state.
    /// </summary>
    public TimeSpan Waiting { get; init; } = TimeSpan.FromMilliseconds(20);

    internal static CheckpointOptions Read(ConfigurationObject section)
    {
        var idle = section.Find("idleMs")?.Integer(1, 60_000) ?? 1_000;
        var waitingValue = section.Find("waitingMs");
        var waiting = waitingValue?.Integer(1, 100) ?? Math.Min(20, idle);
        if (waiting > idle) waitingValue!.Reject($"must not exceed \"checkpoint.idleMs\" ({idle})");
        var defer = section.Find("deferMs")?.Integer(0, 60_000) ?? 30_000;
        section.Close();
        return new CheckpointOptions
        {
            Idle = TimeSpan.FromMilliseconds(idle), Waiting = TimeSpan.FromMilliseconds(waiting), Defer = TimeSpan.FromMilliseconds(defer),
        };
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("checkpoint.idleMs", NodeOptions.Text(Idle.TotalMilliseconds)),
        ("checkpoint.waitingMs", NodeOptions.Text(Waiting.TotalMilliseconds)),
        ("checkpoint.deferMs", NodeOptions.Text(Defer.TotalMilliseconds)),
    ];
}

/// <summary>Sets how often the node commits source offsets to the Kafka consumer group.</summary>
internal sealed record CommitOptions
{
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(5);

    internal static CommitOptions Read(ConfigurationObject root) =>
        new() { Interval = TimeSpan.FromSeconds(root.Find("commitIntervalSeconds")?.Number(0.1, 3_600) ?? 5) };

    internal IEnumerable<(string Path, string Value)> Describe() => [("commitIntervalSeconds", NodeOptions.Text(Interval.TotalSeconds))];
}
