using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Metrics;

/// <summary>Adds up consecutive final outcomes of the same module and kind, so that the shared counters change once for all of them.</summary>
internal struct ProcessedInputs(NodeMetrics metrics)
{
    private string module = "";
    private CallOutcomeKind kind;
    private int count;

    /// <param name="tookMs">Includes the wait for the pool, every attempt and the delays between attempts.</param>
    public void Add(string ofModule, CallOutcomeKind outcome, long tookMs)
    {
        if (ofModule != module || outcome != kind) Flush();
        (module, kind) = (ofModule, outcome);
        count++;
        metrics.InputTook(Math.Max(0, tookMs) / 1000.0);
    }

    public void Flush()
    {
        if (count > 0) metrics.InputsProcessed(module, kind, count);
        count = 0;
    }
}
