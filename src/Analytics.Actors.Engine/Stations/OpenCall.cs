using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Stations;

/// <summary>A pending module call of a station, for diagnostics.</summary>
/// <param name="State">One of running, queued, retry (failed and scheduled again), incomplete (required topics are missing) and waiting (for the
/// modules that it depends on).</param>
/// <param name="Attempts">The number of attempts started.</param>
/// <param name="CapturedMs">When the input was captured, in ms; null while it is incomplete.</param>
/// <param name="DueMs">When the call is retried or starts without its missing topics, in ms; null if neither applies.</param>
/// <param name="Batches">The batches that wait for the outcome. If there are none, the result is produced as a single record.</param>
internal sealed record OpenCall(string Module, string State, int Attempts, long? CapturedMs, long? DueMs, IReadOnlyList<string> Batches)
{
    internal static IReadOnlyList<OpenCall> Of(NamedItems<ModuleQueue> queues) =>
    [
        .. from queue in queues
           from trigger in queue.Value.All
           select new OpenCall(
               queue.Key, StateOf(trigger), trigger.Attempts, trigger.Captured?.NodeTimeMs, DueMsOf(trigger),
               [.. trigger.Batches.Select(batch => batch.BatchId)]),
    ];

    private static string StateOf(Trigger trigger) => trigger.Phase switch
    {
        CallPhase.Running => "running",
        CallPhase.Ready => trigger.RetryDueMs > 0 ? "retry" : "queued",
        CallPhase.Waiting => "incomplete",
        _ => "waiting",
    };

    private static long? DueMsOf(Trigger trigger) => trigger switch
    {
        { Phase: CallPhase.Waiting } => trigger.IncompleteDueMs,
        { Phase: CallPhase.Ready, RetryDueMs: > 0 } => trigger.RetryDueMs,
        _ => null,
    };
}
