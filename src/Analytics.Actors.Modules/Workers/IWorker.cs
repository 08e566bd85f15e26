using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>A worker process that runs the calls of one module. Messages to it are sent in order and never block the sender.</summary>
internal interface IWorker
{
    /// <summary>Tells the worker's side in the node what its process has loaded, before the first call.</summary>
    void Loaded(LoadedCode code) { }

    /// <summary>The process id, or 0 until the process has started.</summary>
    int ProcessId { get; }

    /// <param name="traceParent">The trace context of the call, or null if the call is not traced.</param>
    void Call(uint number, ModuleInput input, string? traceParent);

    /// <summary>Calls a vectorized module with the inputs of different stations.</summary>
    void Call(uint number, IReadOnlyList<ModuleInput> inputs, string? traceParent) =>
        throw new NotSupportedException("This worker does not run vectorized modules.");

    /// <summary>Writes the calls to the process. One write for all calls of a dispatch wakes the process only once.</summary>
    void Flush();

    /// <summary>Asks a call that has timed out to stop. Only code that awaits can observe the cancellation.</summary>
    void Cancel(uint number);

    /// <summary>Asks the worker to return the calls that it has not started.</summary>
    void Recall();

    /// <summary>Asks the process to exit after it has handled all messages sent so far.</summary>
    void End();

    /// <summary>Terminates the process immediately.</summary>
    void Kill();

    /// <summary>The memory usage of the process.</summary>
    long MemoryBytes { get; }
}

/// <summary>The cause of a worker process's exit.</summary>
internal enum WorkerExit
{
    /// <summary>The process exited by itself, or its node stopped it.</summary>
    Own,

    /// <summary>Another process or a user killed the process.</summary>
    Killed,

    /// <summary>The process used too much memory, or the system ran out of memory.</summary>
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

    /// <summary>Reports a line that the module's code printed.</summary>
    void OnOutput(IWorker worker, string line);
}
