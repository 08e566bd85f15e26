using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>Counts the timers and items of modules.</summary>
internal sealed class EffectMetrics(Meter meter)
{
    private readonly Counter<long> timers = meter.CreateCounter<long>(
        "data_analysis_module_timers_total", null, "Timers of modules, by module and event: set, canceled or fired.");

    private readonly Counter<long> items = meter.CreateCounter<long>(
        "data_analysis_module_items_total", null, "Items that modules have sent, by module and receiving topic.");

    public void Timer(string module, string happened) => timers.Add(1, new("module", module), new("event", happened));

    public void Items(string module, string topic, int count) => items.Add(count, new("module", module), new("topic", topic));
}
