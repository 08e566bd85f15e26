using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Calls;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>Runs replayed calls with their retries. They bypass the supervisor, so their failures are no evidence of an outage.</summary>
internal sealed class ReplayCalls(SupervisedPool pool, NodeOptions options, TimeProvider time)
{
    // This limits both the running and the hanging calls. Together, they stay below the number at which the pool starts no live call.
    private const int CallsMax = CallThreads.MaxBlocked / 2;

    /// <summary>Returns the name of the module or of its handler if this node has suspended it.</summary>
    public string? FindSuspended(ModuleConfiguration module) =>
        pool.Outages.FirstOrDefault(outage => outage.IsSuspended && (outage.Module == module.Name || outage.Module == module.Handler?.Name))?.Module;

    /// <summary>Returns the final outcomes of calls of one module, in their order.</summary>
    public async Task<CallOutcome[]> RunAsync(ModuleConfiguration module, IReadOnlyList<ModuleCall> calls, CancellationToken cancellation)
    {
        var outcomes = new CallOutcome[calls.Count];
        // A running call cannot yield, so half of the pool stays free for live calls.
        var workers = options.WorkersOf(module.Pool);
        var concurrency = Math.Clamp(workers.Processes * workers.Threads / 2, 1, CallsMax);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = concurrency, CancellationToken = cancellation };
        var pending = Enumerable.Range(0, calls.Count).ToList();
        for (var attempt = 1; pending.Count > 0; attempt++)
        {
            if (attempt > 1)
                await Task.Delay(TimeSpan.FromMilliseconds(Retries.RetryDelayMs(module, attempt - 1, 0)), time, cancellation).ConfigureAwait(false);
            await Parallel.ForEachAsync(pending.Chunk(Math.Max(1, module.MaxStations)), parallel, async (group, stop) =>
            {
                if (pool.Pool.HangingIn(module) >= CallsMax)
                {
                    throw new ReplayInterruptedException(
                        $"{CallsMax} timed-out calls are still running. Fix the module, and run \"analytics modules reload {module.Name}\".");
                }

                var returned = await pool.Pool.RunAsync(Array.ConvertAll(group, index => calls[index]), stop).ConfigureAwait(false);
                foreach (var (index, outcome) in group.Zip(returned)) outcomes[index] = outcome;
            }).ConfigureAwait(false);
            // A reload defers the queued calls.
            pending.RemoveAll(index => outcomes[index].Kind != CallOutcomeKind.Deferred && !Retries.IsRetried(module, attempt, outcomes[index]));
        }

        return outcomes;
    }
}
