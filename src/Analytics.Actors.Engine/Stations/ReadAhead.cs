using System.Runtime.InteropServices;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The number of running calls of one module in one shard. It includes the calls that are queued in the module's pool.</summary>
/// <param name="busyCount">The number of running calls at which the module counts as busy.</param>
internal sealed class RunningCalls(string module, int busyCount, bool isVectorized = false) : INamed
{
    private const int ShortCallUs = 1_000, AveragedCalls = 256, StalledMs = 1_000;

    private double averageUs;
    private long returned, progressMs;

    public string Name => module;

    public int Count { get; set; }

    public int BusyCount => busyCount;

    public bool IsVectorized => isVectorized;

    public void Began(long nowMs)
    {
        if (Count++ == 0) progressMs = nowMs;
    }

    /// <param name="durationUs">0 if the code has not run.</param>
    public void Returned(long durationUs, long nowMs)
    {
        if (durationUs == 0) return;
        averageUs += (durationUs - averageUs) / Math.Min(++returned, AveragedCalls);
        progressMs = nowMs;
    }

    /// <summary>True if the module's calls are short and keep returning. Storing such a call costs about as much as running it.</summary>
    public bool IsFast(long nowMs) => returned > 0 && averageUs < ShortCallUs && Math.Abs(nowMs - progressMs) < StalledMs;
}

/// <summary>
/// Applies backpressure while the modules are busy. A record that stays in Kafka costs nothing, but a pending call survives garbage
/// collections and is written by checkpoints. Live records wait only for fast modules, so that a slow model does not make the windows stale.
/// </summary>
/// <remarks>
/// Invariant: reading pauses only while every module that the latest records have called is busy. A suspended module has no running calls, and a call that
/// waits for a topic or a retry does not run, so such calls accumulate up to the shard's limits.
/// </remarks>
internal sealed class ReadAhead
{
    /// <summary>After this time, one more record is read. A shard with a long queue of slow calls would otherwise look stalled to the others.</summary>
    public const long PauseMaxMs = 2_000;

    // The modules are checked after each portion of calls. A module counts for several portions, because records of different modules may alternate.
    private const int PortionCallsMax = 32, RememberedPortions = 8;

    private readonly List<(RunningCalls Module, long Portion)> modules = [];
    private int calls, portionCalls = PortionCallsMax;
    private long portion;

    /// <summary>
    /// True if the shard is among the slower half of those that read the backlog. It then runs twice as many calls, so that the shards stay together.
    /// Otherwise batches would stay open for the slowest shard, and that shard would need a fetch of its own.
    /// </summary>
    public bool IsBehind { get; set; }

    /// <summary>Counts a call that a record or a timer has made ready.</summary>
    public void Add(RunningCalls module)
    {
        if (calls < PortionCallsMax) calls++;
        foreach (ref var known in CollectionsMarshal.AsSpan(modules))
        {
            if (known.Module != module) continue;
            known.Portion = portion;
            return;
        }

        modules.Add((module, portion));
        portionCalls = Math.Min(portionCalls, module.BusyCount);
    }

    /// <summary>Returns true if reading must pause. Otherwise it starts the next portion if the current one is complete.</summary>
    public bool IsFarEnough(bool isBacklog, long nowMs)
    {
        if (calls < portionCalls) return false;
        if (AreAllBusy(isBacklog, nowMs)) return true;
        calls = 0;
        portion++;
        for (var index = modules.Count - 1; index >= 0; index--)
            if (portion - modules[index].Portion > RememberedPortions) modules.RemoveAt(index);
        return false;
    }

    private bool AreAllBusy(bool isBacklog, long nowMs)
    {
        foreach (var (module, _) in modules)
            if (module.Count / (IsBehind ? 2 : 1) < module.BusyCount || !(isBacklog || module.IsFast(nowMs))) return false;
        return true;
    }
}
