using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Workers;

/// <summary>A worker process that runs the calls of one module. Messages to it are sent in order and never block the sender.</summary>
internal interface IWorker
{
    /// <summary>The process; 0 while it has not started.</summary>
    int ProcessId { get; }

    /// <param name="traceParent">The trace context of the call; null: it is of no trace.</param>
    void Call(uint number, ModuleInput input, string? traceParent);

    /// <summary>Calls a vectorized module with the inputs of different stations.</summary>
    void Call(uint number, IReadOnlyList<ModuleInput> inputs, string? traceParent) =>
        throw new NotSupportedException("This worker does not run vectorized modules.");

    /// <summary>The call's time is up: it is asked to end. Only code that waits can hear it.</summary>
    void Cancel(uint number);

    /// <summary>The worker gives back the calls that it has not begun.</summary>
    void Recall();

    /// <summary>The process ends when it has done what it was told.</summary>
    void End();

    /// <summary>The process ends now.</summary>
    void Kill();

    /// <summary>What it holds in memory.</summary>
    long MemoryBytes { get; }
}

/// <summary>The cause of a worker process's exit.</summary>
internal enum WorkerExit
{
    /// <summary>Itself, or its node.</summary>
    Own,

    /// <summary>Somebody else, by hand.</summary>
    Killed,

    /// <summary>It held too much memory, or the system had none left.</summary>
    Memory,
}

/// <summary>Receives a worker's events on the worker's threads. Messages are delivered before the exit notification.</summary>
internal interface IWorkerListener
{
    /// <returns>How long the worker will be busy with its remaining short calls, so that their outcomes can be read together.</returns>
    TimeSpan OnMessages(IWorker worker, List<WorkerMessage> messages);

    /// <summary>The process has exited or failed to start.</summary>
    /// <param name="how">A description of the exit, with the last lines that the process wrote.</param>
    void OnExited(IWorker worker, string how, WorkerExit end);

    /// <summary>The module's code printed a line.</summary>
    void OnOutput(IWorker worker, string line);
}
