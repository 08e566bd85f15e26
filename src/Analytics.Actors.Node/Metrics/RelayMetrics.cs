using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>Released metrics that are always 0. Dashboards and alerts may still query them.</summary>
internal static class RelayMetrics
{
    private const string Description = "Always 0, because nodes do not relay records to each other. The metric exists for compatibility.";

    private static readonly string[] FallbackReasons = ["ended", "disconnected", "silent", "gap", "stalled"];

    public static void Register(Meter meter)
    {
        meter.CreateObservableCounter("data_analysis_relay_sent_bytes_total", () => 0L, null, Description);
        meter.CreateObservableCounter("data_analysis_relay_received_bytes_total", () => 0L, null, Description);
        meter.CreateObservableGauge("data_analysis_relay_streamed_partitions", () => 0L, null, Description);
        meter.CreateObservableCounter("data_analysis_relay_fallbacks_total", Fallbacks, null, Description);
    }

    private static IEnumerable<Measurement<long>> Fallbacks() =>
        FallbackReasons.Select(reason => new Measurement<long>(0, new KeyValuePair<string, object?>("reason", reason)));
}
