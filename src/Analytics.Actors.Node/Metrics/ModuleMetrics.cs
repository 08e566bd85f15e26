using System.Diagnostics.Metrics;
using Analytics.Actors.Engine.Suspensions;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The current state of one module or batch handler on a node.</summary>
/// <param name="WorkerBytes">Null if the code has no worker processes.</param>
internal readonly record struct ModuleReading(string Module, ModuleOutage? Outage, Func<long>? WorkerBytes, bool IsRolledBack = false);

/// <summary>The metrics of the outages and worker processes of a node's modules.</summary>
internal sealed class ModuleMetrics
{
    public ModuleMetrics(Meter meter)
    {
        Gauge("data_analysis_module_suspended", module => module.Outage is { IsSuspended: true } ? 1 : 0,
            "By module: 1 while a module or batch handler is suspended on this node, otherwise 0. Its calls wait.");
        Gauge("data_analysis_module_failing", module => module.Outage is { IsSuspended: false } ? 1 : 0,
            "By module: 1 while all its recent calls fail on this node and it is not suspended, otherwise 0. Its calls become dead letters.");
        Gauge("data_analysis_module_outage_seconds", module => module.Outage?.ForMs / 1_000 ?? 0,
            "By module: seconds since a module or batch handler was suspended or began to fail on this node, or 0 if it works.");
        Gauge("data_analysis_module_rolled_back", module => module.IsRolledBack ? 1 : 0,
            "By module: 1 from an automatic rollback until the next deployment or manual rollback, otherwise 0.");
        Gauge("data_analysis_module_memory_bytes", module => module.WorkerBytes?.Invoke(),
            "By module: memory in bytes of all worker processes of a Python module or batch handler on this node.");

        void Gauge(string name, Func<ModuleReading, long?> valueOf, string description) => meter.CreateObservableGauge(name, () =>
            from module in Read()
            let value = valueOf(module)
            where value is not null
            select new Measurement<long>(value.Value, new KeyValuePair<string, object?>("module", module.Module)), null, description);
    }

    /// <summary>Supplies the enabled modules and batch handlers. The list is empty during startup.</summary>
    public Func<IEnumerable<ModuleReading>> Read { get; set; } = () => [];
}
