using System.Diagnostics;
using System.Globalization;
using System.Runtime;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Tuning;

/// <summary>
/// Returns unused memory to the operating system after a load spike. The garbage collector and the C library keep freed memory for minutes
/// or indefinitely, but operators size small machines by a node's memory usage and need to see it drop. Create one instance per process.
/// </summary>
internal sealed class MemoryTrimmer : IDisposable
{
    private const long Megabyte = 1024 * 1024;

    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(5), SpikeEvery = TimeSpan.FromSeconds(
        30), IdleEvery = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromHours(1), CollapseLimit = TimeSpan.FromMilliseconds(100);

    private readonly ILogger logger;
    private readonly Action releaseCaches;
    private readonly HugePages? hugePages;
    private readonly Timer timer;
    private readonly Lock gate = new();
    private readonly long startedAt = Stopwatch.GetTimestamp();
    private long allocated;
    private long peak;
    private long? collectedAt;
    private TimeSpan patience = MinDelay;

    /// <param name="releaseCaches">Frees the caches of the store.</param>
    /// <param name="hugePages">Collapses a large heap into huge pages. Null disables this.</param>
    public MemoryTrimmer(ILogger logger, Action releaseCaches, HugePages? hugePages = null)
    {
        this.logger = logger;
        this.releaseCaches = releaseCaches;
        this.hugePages = hugePages;
        timer = new Timer(_ => Check(), null, CheckEvery, CheckEvery);
    }

    /// <summary>The initial delay before an oversized heap is collected.</summary>
    public static TimeSpan MinDelay => SpikeEvery;

    public void Dispose() => timer.Dispose();

    /// <summary>Decides which garbage collection, if any, to force.</summary>
    public static MemoryStep Decide(in MemoryReading reading)
    {
        var isOver = IsSpikeOver(reading);
        var isIdle = IsIdle(reading);
        // A busy heap may commit twice its live size. Memory far beyond that is left over from a load spike.
        var isBloated = reading.Committed - reading.Live > Math.Max(64 * Megabyte, reading.Live)
            && reading.SinceCollection >= reading.Patience;
        if (!isOver && !isIdle && !isBloated) return MemoryStep.None;
        // Compaction stops all threads for about one millisecond per live megabyte.
        if (reading.Live <= 128 * Megabyte) return MemoryStep.Compact;
        // A background collection does not compact. It frees the garbage of a load spike, but gains nothing on a busy heap.
        return isOver || isIdle ? MemoryStep.Background : MemoryStep.None;
    }

    /// <summary>Returns how long an oversized heap is left alone after a collection.</summary>
    /// <remarks>A heap that regrows under load needs that size. A pause of 100 ms or more every 30 seconds is not worth the memory. The
    /// delay resets after a load spike.</remarks>
    public static TimeSpan NextDelay(in MemoryReading reading)
    {
        if (IsSpikeOver(reading) || IsIdle(reading)) return MinDelay;
        var twice = reading.Patience * 2;
        return twice < MaxDelay ? twice : MaxDelay;
    }

    // A load spike has ended and left garbage that nothing prompts the collector to find. In a bursty workload every burst looks like a
    // spike, and not every burst justifies a pause.
    private static bool IsSpikeOver(in MemoryReading reading) =>
        reading.PeakAllocated >= 32 * Megabyte && reading.Allocated <= reading.PeakAllocated / 4 && reading.SinceCollection >= SpikeEvery;

    // An idle heap also holds garbage, from stations that were evicted since the last collection.
    private static bool IsIdle(in MemoryReading reading) => reading.Allocated < 5 * Megabyte && reading.SinceCollection >= IdleEvery;

    private void Check()
    {
        // A check may take longer than the timer interval.
        if (!gate.TryEnter()) return;
        try
        {
            BufferPool.Shared.Shrink();
            var before = allocated;
            var info = GC.GetGCMemoryInfo(GCKind.Any);
            allocated = GC.GetTotalAllocatedBytes();
            peak = Math.Max(peak, allocated - before);
            var reading = new MemoryReading(
                allocated - before, peak, Stopwatch.GetElapsedTime(collectedAt ?? startedAt), info.TotalCommittedBytes,
                info.HeapSizeBytes - info.FragmentedBytes, patience);
            var step = Decide(reading);
            var begun = Stopwatch.GetTimestamp();
            if (step != MemoryStep.None)
            {
                Collect(step);
                patience = NextDelay(reading);
            }

            NativeHeap.Trim();
            if (GC.CollectionCount(GC.MaxGeneration) is var collections && hugePages?.IsDue(info.TotalCommittedBytes, collections) == true)
                hugePages.CollapseHeap(CollapseLimit, collections);
            if (step == MemoryStep.None) return;
            logger.MemoryReturned(
                info.TotalCommittedBytes / Megabyte, GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes / Megabyte,
                Text(Stopwatch.GetElapsedTime(begun).TotalMilliseconds));
        }
        finally
        {
            gate.Exit();
        }
    }

    // Pools and caches have the size of the last burst, and refill quickly.
    private void ClearPools()
    {
        releaseCaches();
        BufferPool.Shared.Clear();
        RecordRun.ClearPool();
        RunPool.Clear();
    }

    private void Collect(MemoryStep step)
    {
        ClearPools();
        if (step == MemoryStep.Compact)
        {
            GCSettings.LargeObjectHeapCompactionMode = GCLargeObjectHeapCompactionMode.CompactOnce;
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
        else
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }

        collectedAt = Stopwatch.GetTimestamp();
        peak = 0;
    }

    private static string Text(double milliseconds) => milliseconds.ToString("0", CultureInfo.InvariantCulture);
}

/// <summary>A snapshot of the managed heap. Sizes are in bytes.</summary>
/// <param name="Allocated">The bytes allocated in the last five seconds.</param>
/// <param name="PeakAllocated">The largest five-second allocation since the last forced collection.</param>
/// <param name="SinceCollection">The time since the last forced collection, or since startup.</param>
/// <param name="Committed">The committed size after the last collection of any kind.</param>
/// <param name="Live">The size of the objects that survived that collection or that it did not examine.</param>
/// <param name="Patience">How long an oversized heap is left alone after a collection.</param>
internal readonly record struct MemoryReading(
    long Allocated, long PeakAllocated, TimeSpan SinceCollection, long Committed, long Live, TimeSpan Patience);

/// <summary>The kind of garbage collection to force on the managed heap.</summary>
internal enum MemoryStep
{
    None,

    /// <summary>A compacting collection, during which all threads are paused.</summary>
    Compact,

    /// <summary>A background collection, during which threads keep running.</summary>
    Background,
}
