using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Pool;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>
/// Passes the concurrent calls of a vectorized module to the pool together, as a record does. Otherwise an idle worker would take each station alone,
/// and faults that need a group would not show.
/// </summary>
internal sealed class GroupCollector(ModulePool pool)
{
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(25);

    private readonly Lock gate = new();
    private readonly List<ModuleCall> waiting = [];
    private Task<Dictionary<string, CallOutcome>>? next;

    /// <param name="cancellation">Concurrent calls must pass the same token.</param>
    public async Task<CallOutcome> RunAsync(ModuleCall call, CancellationToken cancellation)
    {
        Task<Dictionary<string, CallOutcome>> group;
        lock (gate)
        {
            waiting.Add(call);
            next ??= Task.Run(() => RunGroupAsync(cancellation), CancellationToken.None);
            group = next;
        }

        return (await group.ConfigureAwait(false))[call.Input.Station];
    }

    private async Task<Dictionary<string, CallOutcome>> RunGroupAsync(CancellationToken cancellation)
    {
        List<ModuleCall> calls = [];
        for (var isGrowing = true; isGrowing;)
        {
            await Task.Delay(QuietTime, CancellationToken.None).ConfigureAwait(false);
            lock (gate)
            {
                isGrowing = waiting.Count > 0;
                calls.AddRange(waiting);
                waiting.Clear();
                if (!isGrowing) next = null;
            }
        }

        // A repetition must give each station the same position.
        calls.Sort((left, right) => string.CompareOrdinal(left.Input.Station, right.Input.Station));
        var outcomes = await pool.RunAsync(calls, cancellation).ConfigureAwait(false);
        return calls.Select(call => call.Input.Station).Zip(outcomes).ToDictionary();
    }
}
