using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers.Healing;

namespace Analytics.Actors.Modules.Workers;

/// <summary>A worker process and its assigned calls. The first calls in the list are running, one per thread.</summary>
internal sealed class WorkerSlot(TimeProvider time)
{
    public IWorker Worker { get; set; } = null!;
    public long BegunAt { get; } = time.GetTimestamp();
    public List<WorkerCall> Calls { get; } = [];

    /// <summary>The maximum number of calls that the process may hold in the current dispatch.</summary>
    public int MaxCalls { get; set; }
    public bool IsReady { get; set; }

    public WorkerHealth Health { get; } = new();

    public FirstFailures FirstFailures { get; } = new(time);

    /// <summary>For a process that was started as the candidate of a <see cref="Renewal"/>, the calls that it may still fail. Null after a success.</summary>
    public int? TrialCalls { get; set; }

    /// <summary>The version that the process has loaded, or null while it is loading.</summary>
    public string? Version { get; set; }

    /// <summary>The reason why the process failed to become ready.</summary>
    public string? Reason { get; set; }

    /// <summary>True if the process runs a suspect and receives no other calls.</summary>
    public bool IsAlone { get; set; }

    /// <summary>True if the process is being killed because a call did not stop after its timeout.</summary>
    public bool IsHung { get; set; }

    /// <summary>True if the process is being killed because of its memory usage.</summary>
    public bool IsTooLarge { get; set; }

    /// <summary>True if the process was asked to return the calls that it has not started.</summary>
    public bool IsRecalled { get; set; }

    /// <summary>The time since which the process receives no new calls. It exits when its calls have completed.</summary>
    public long? DrainingSince { get; set; }

    /// <summary>The time at which the process was asked to exit.</summary>
    public long? StoppingSince { get; set; }
}

internal sealed class WorkerCall(ModuleCall moduleCall, Action<ModuleCall, CallReport> onReport, CallGroup? group = null)
    : ScheduledCall(moduleCall, onReport, group)
{
    /// <summary>The call's number in the pipe protocol. It changes each time the call is sent.</summary>
    public uint Number { get; set; }

    /// <summary>
    /// True if a process died while the call was running. The call is retried alone in a process, and only a crash there is attributed
    /// to it.
    /// </summary>
    public bool IsSuspect { get; set; }

    /// <summary>How often the call's process was killed externally while the call ran alone.</summary>
    public int Kills { get; set; }
}
