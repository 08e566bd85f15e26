using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Executes module calls on threads or in worker processes, up to a concurrency limit. It starts and completes each call and enforces its timeout.
/// </summary>
internal interface ICallExecutor
{
    /// <summary>Queues calls and runs them in turn. A closed executor ignores new calls.</summary>
    /// <param name="ready">All calls that are ready, so that they share one wake-up. The caller reuses the list.</param>
    /// <param name="onReport">Called on a thread of the executor. It is called a second time if the call timed out before it ended.</param>
    void Enqueue(IReadOnlyList<ModuleCall> ready, Action<ModuleCall, CallReport> onReport);

    /// <summary>Drops the matching queued calls and cancels the matching running calls.</summary>
    void Drop(Predicate<ModuleCall> unwanted);

    /// <summary>Ends the matching queued calls with <see cref="CallOutcome.Deferred"/>.</summary>
    void Withdraw(Predicate<ModuleCall> matches);

    /// <summary>The calls whose code is running, including calls that have timed out.</summary>
    IReadOnlyList<ScheduledCall> Running { get; }

    /// <summary>The number of queued calls per module.</summary>
    IReadOnlyList<KeyValuePair<string, int>> Waiting { get; }
}

/// <summary>A module that has its own executor. All other modules run on the threads of their pool.</summary>
internal interface IExecutorModule : IModule
{
    ICallExecutor Executor { get; }
}
