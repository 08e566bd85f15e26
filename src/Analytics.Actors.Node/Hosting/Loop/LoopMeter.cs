using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>What the watchdog sees of a shard loop at one moment.</summary>
/// <param name="Steps">An increasing progress counter.</param>
/// <param name="CpuTime">The CPU time that the loop's thread has used.</param>
/// <param name="IsRunnable">True if the thread runs or waits for a CPU. False if it is blocked, or if the system does not report its state.</param>
internal readonly record struct LoopSample(long Steps, TimeSpan CpuTime = default, bool IsRunnable = false);

/// <summary>Counts the progress of one shard loop, and measures its steps in milliseconds. Other threads may only call <see cref="Observe"/>.</summary>
internal sealed class LoopMeter : IWorkMeter
{
    private volatile string? procFolder;
    private long steps;
    private long lastMs;

    /// <summary>Associates the meter with the calling thread.</summary>
    public void Attach()
    {
        if (OperatingSystem.IsLinux() && new DirectoryInfo("/proc/thread-self").LinkTarget is { } thread) procFolder = $"/proc/{thread}";
    }

    public long Step()
    {
        Progressed();
        var nowMs = Environment.TickCount64;
        var costMs = nowMs - lastMs;
        lastMs = nowMs;
        return costMs;
    }

    /// <summary>Counts progress within a step.</summary>
    public void Progressed() => Volatile.Write(ref steps, steps + 1);

    public LoopSample Observe()
    {
        var sample = new LoopSample(Volatile.Read(ref steps));
        if (procFolder is null) return sample;
        try
        {
            var stat = ProcStat.Read(procFolder);
            return sample with { CpuTime = stat.CpuTime, IsRunnable = stat.IsRunnable };
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The thread has just ended, or the process has no file descriptor left.
            return sample;
        }
    }
}
