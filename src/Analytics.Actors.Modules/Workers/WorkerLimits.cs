namespace Analytics.Actors.Modules.Workers;

/// <summary>The limits of a module's worker processes: their number, concurrency and memory.</summary>
/// <param name="Threads">The number of concurrent calls per process.</param>
/// <param name="MemoryBytes">The memory usage above which a process is replaced. If null, processes are replaced only when the machine is
/// low on memory.</param>
internal sealed record WorkerLimits(int Processes, int Threads, long? MemoryBytes = null)
{
    /// <summary>The number of concurrent calls in all processes.</summary>
    public int Calls => Processes * Threads;

    /// <summary>The threads that numerical libraries may use for a call. A copy keeps this share of the processors, so that it computes alike.</summary>
    public int NativeThreads { get; init; } = Math.Max(1, Environment.ProcessorCount / (Processes * Threads));

    /// <summary>Set if the process runs under an interactive debugger. It then has no limits on time and memory.</summary>
    public WorkerTerminal? Terminal { get; init; }

    /// <summary>True if the processes serve a rehearsal. They tell the module so, and have a lower priority than live workers.</summary>
    public bool IsRehearsal { get; init; }
}

/// <summary>The file descriptors with which a debugger reads and writes. The worker process must be able to inherit them.</summary>
internal sealed record WorkerTerminal(int Input, int Output);

/// <summary>The status of a module's worker processes.</summary>
/// <param name="Failure">The reason why no worker can run, or null if workers can run.</param>
/// <param name="Version">The version that the newest process has loaded.</param>
/// <param name="Notes">Recent worker events that may interest an operator.</param>
internal sealed record WorkerStatus(IReadOnlyList<int> Processes, string? Failure, string? Version, IReadOnlyList<string> Notes)
{
    /// <summary>The versions of the running processes. There are several if a process started after a data file was replaced.</summary>
    public IReadOnlyList<string> Versions { get; init; } = [];
}
