using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The deliveries and the current problem of each notification target.</summary>
internal sealed class NotificationMetrics
{
    private readonly Counter<long> attempts;
    private readonly ConcurrentDictionary<string, string?> problems = new(StringComparer.Ordinal);

    public NotificationMetrics(Meter meter)
    {
        attempts = meter.CreateCounter<long>("data_analysis_notifications_total", null,
            "Attempts to deliver a notification, by target and outcome: sent or failed.");
        meter.CreateObservableGauge("data_analysis_notification_blocked",
            () => problems.Select(target => new Measurement<long>(target.Value is null ? 0 : 1, Label(target.Key))), null,
            "1 for each notification target that has not accepted a pending message, or whose comparisons are paused, and 0 otherwise.");
    }

    /// <summary>The texts for the health report.</summary>
    public IEnumerable<string> Problems => problems.Values.OfType<string>().Order(StringComparer.Ordinal);

    /// <summary>Starts the series of a target at 0, so that Prometheus sees the first increase.</summary>
    public void Add(string target)
    {
        Count(target, isSent: true, 0);
        Count(target, isSent: false, 0);
        SetProblem(target, null);
    }

    public void Count(string target, bool isSent, int count = 1) =>
        attempts.Add(count, Label(target), new KeyValuePair<string, object?>("outcome", isSent ? "sent" : "failed"));

    public void SetProblem(string target, string? problem) => problems[target] = problem;

    private static KeyValuePair<string, object?> Label(string target) => new("target", target);
}
