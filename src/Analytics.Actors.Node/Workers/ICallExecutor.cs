using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Workers;

/// <summary>
/// Executes module calls on threads or in worker processes, up to a concurrency limit. It starts and completes each call and enforces its timeout.
/// </summary>
internal interface ICallExecutor
{
    /// <summary>Takes calls, and runs each in its turn. A place that is closed takes none.</summary>
    /// <param name="orders">All calls that are ready, so that they share one wake-up. The caller reuses the list.</param>
    /// <param name="answer">Called on a thread of the place; again where the call's time was up first.</param>
    void Enqueue(IReadOnlyList<ModuleCall> orders, Action<ModuleCall, CallReport> answer);

    /// <summary>Drops the waiting calls that are not wanted, and asks the running ones to end.</summary>
    void Drop(Predicate<ModuleCall> unwanted);

    /// <summary>Calls whose code runs, those past their time among them.</summary>
    IReadOnlyList<ScheduledCall> Running { get; }

    /// <summary>How many calls of each module wait.</summary>
    IReadOnlyList<KeyValuePair<string, int>> Waiting { get; }
}

/// <summary>A module that has its own executor. All other modules run on the threads of their pool.</summary>
internal interface IExecutorModule : IModule
{
    ICallExecutor Executor { get; }
}
