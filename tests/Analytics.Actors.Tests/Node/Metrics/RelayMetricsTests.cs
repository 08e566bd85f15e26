using Analytics.Actors.Node.Metrics;

namespace Analytics.Actors.Tests.Node.Metrics;

/// <summary>Tests that queries for the relay metrics of release 978e3610 still find their series.</summary>
public sealed class RelayMetricsTests
{
    [Fact]
    public void Fallbacks_are_zero_for_every_released_reason()
    {
        using var metrics = new NodeMetrics();
        var samples = ExpositionFormat.Parse(metrics.Text.Render()).Families["data_analysis_relay_fallbacks_total"].Samples;
        samples.Select(sample => sample.Labels["reason"]).ShouldBe(["ended", "disconnected", "silent", "gap", "stalled"], ignoreOrder: true);
        samples.ShouldAllBe(sample => sample.Value == 0);
    }
}
