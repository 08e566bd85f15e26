using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>How far the result history is behind one output topic.</summary>
/// <param name="Seconds">The age of the oldest record that is not stored yet.</param>
internal readonly record struct HistoryLag(string Topic, long Records, double Seconds);

/// <summary>The metrics of the result history. Only the node that feeds the history reports its lag.</summary>
internal sealed class HistoryMetrics
{
    private readonly Counter<long> results, skipped, errors;

    public HistoryMetrics(Meter meter)
    {
        results = meter.CreateCounter<long>("data_analysis_history_results_total", null,
            "Results that the result history has acknowledged, by module. A result that is read again after a failure counts again.");
        skipped = meter.CreateCounter<long>("data_analysis_history_skipped_records_total", null,
            "Records of each output topic that the result history skipped because they are not uploads.");
        errors = meter.CreateCounter<long>("data_analysis_history_errors_total", null,
            "Failed attempts of the result history, by operation: start, read (from Kafka), store (in the journal) and retention.");
        meter.CreateObservableGauge("data_analysis_history_lag_records", () => Lag().Select(lag => new Measurement<long>(lag.Records, Topic(lag.Topic))), null,
            "Records of each output topic that the result history has not stored yet. Only the node that feeds the history reports this metric.");
        meter.CreateObservableGauge("data_analysis_history_lag_seconds", () => Lag().Select(lag => new Measurement<double>(lag.Seconds, Topic(lag.Topic))),
            null, "Age in seconds of the oldest record of each output topic that the result history has not stored yet, or 0 if it has stored all.");
    }

    /// <summary>Supplies the current lag of each topic.</summary>
    public Func<IReadOnlyList<HistoryLag>> Lag { get; set; } = () => [];

    public void Stored(string module, int count) => results.Add(count, new KeyValuePair<string, object?>("module", module));

    public void Skipped(string topic) => skipped.Add(1, Topic(topic));

    public void Failed(string operation) => errors.Add(1, new KeyValuePair<string, object?>("operation", operation));

    private static KeyValuePair<string, object?> Topic(string topic) => new("topic", topic);
}
