using System.Diagnostics.Metrics;
using System.Globalization;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The load of one shard executor.</summary>
/// <param name="Busy">The total time in which the executor was not waiting for messages.</param>
internal readonly record struct ExecutorLoad(int Shards, TimeSpan Busy);

/// <summary>The metrics of a node's shard executors.</summary>
internal sealed class ExecutorMetrics
{
    public ExecutorMetrics(Meter meter)
    {
        meter.CreateObservableGauge("data_analysis_executor_shards",
            () => Loads().Select((load, number) => new Measurement<long>(load.Shards, Executor(number))), null,
            "Shards that are assigned to each executor of this node.");
        meter.CreateObservableCounter("data_analysis_executor_busy_seconds_total",
            () => Loads().Select((load, number) => new Measurement<double>(load.Busy.TotalSeconds, Executor(number))), null,
            "Seconds in which each executor was not waiting for messages. A rate near 1 means that the executor limits the node's throughput.");
    }

    /// <summary>Supplies the current load of each executor. The list is empty during startup.</summary>
    public Func<IReadOnlyList<ExecutorLoad>> Loads { get; set; } = () => [];

    private static KeyValuePair<string, object?> Executor(int number) => new("executor", number.ToString(CultureInfo.InvariantCulture));
}
