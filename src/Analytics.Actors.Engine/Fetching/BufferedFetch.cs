using Analytics.Actors.Core;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// One sequential fetch of a partition. It buffers the runs that readers under backpressure need, and pauses when the buffer is full.
/// </summary>
/// <remarks>Invariant: the buffered runs are consecutive and end at <see cref="Next"/>.</remarks>
internal sealed class BufferedFetch(SourceOpening opening, FetchStream stream, List<FetchReader> readers, FetchLimits limits)
{
    private const long ShowProgressMs = 10_000;

    private readonly Queue<RoutedRun> buffer = new();
    private readonly FetchDelay delay = new(limits);
    private long bufferBytes;
    private long? shownMs;
    private bool isOrdered, isPaused, isRepositioned;

    // The end of the runs that arrived ahead of Next, and since when no run has arrived at Next.
    private long skippedTo;
    private long? idleSinceMs;

    /// <summary>The next offset that the fetch delivers.</summary>
    public long Next { get; private set; } = -1;

    public bool IsStarted => Next >= 0;

    /// <summary>The first offset that a reader can still get from this fetch.</summary>
    public long Start => buffer.TryPeek(out var first) ? first.From : Next;

    /// <summary>When the fetch stops waiting for the readers that keep its buffer full, or for a missing run, in ms.</summary>
    public long? DueMs => delay.DueMs ?? idleSinceMs + limits.WaitMs;

    private bool IsFull => bufferBytes > limits.BufferBytes;

    /// <summary>Continues at another offset.</summary>
    public void Seek(long offset)
    {
        Clear();
        Next = offset;
        isRepositioned = true;
    }

    /// <summary>Offers a fetched run to the readers, and takes ownership of it.</summary>
    public void Receive(RoutedRun run, long nowMs, List<HubEffect> effects)
    {
        // A run further ahead was usually fetched before the last seek. It must not move the fetch, or the readers would lag again.
        var isNext = run.From <= Next && Next < run.To;
        if (isNext) ShowProgress(run, nowMs, effects);
        Offer(run, effects);
        if (isNext)
        {
            Next = run.To;
            idleSinceMs = null;
        }
        else if (IsStarted)
        {
            skippedTo = Math.Max(skippedTo, run.To);
        }

        if (isNext && (buffer.Count > 0 || IsNeeded(run)))
        {
            buffer.Enqueue(run);
            bufferBytes += run.Weight;
        }
        else
        {
            run.Release();
        }
    }

    /// <summary>Offers the buffered runs to the readers again.</summary>
    public void Drain(List<HubEffect> effects)
    {
        if (buffer.Count == 0) return;
        if (IsAnyReadyForBuffer())
        {
            foreach (var run in buffer) Offer(run, effects);
        }

        while (buffer.TryPeek(out var first) && !IsNeeded(first)) Drop();
    }

    /// <summary>Leaves the slowest readers behind if they have kept the buffer full for too long.</summary>
    /// <param name="isAwaited">True if another reader is ready for the next run.</param>
    /// <param name="lag">The number of offsets between this fetch and the log end.</param>
    public void LimitWait(bool isAwaited, long lag, long nowMs)
    {
        if (!delay.Update(IsFull && isAwaited && IsAnyStarved(), nowMs) || delay.TryExtend(PatienceEndMs(nowMs), lag, nowMs)) return;
        var from = Start;
        while (bufferBytes > limits.BufferBytes / 2) Drop();
        foreach (var reader in readers)
        {
            if (reader.Position >= from && reader.Position < Start) reader.Pace.LeftBehind(nowMs);
        }

        delay.Reset();
    }

    /// <summary>Emits the effect that starts, moves, pauses or resumes the fetch, if one is needed.</summary>
    public void Order(bool isAwaited, long nowMs, List<HubEffect> effects)
    {
        if (!IsStarted) return;
        var isWanted = isAwaited && !IsFull;
        // If the skipped runs had overtaken a late one, they will not come again by themselves.
        idleSinceMs = isWanted && skippedTo > Next ? Math.Min(idleSinceMs ?? nowMs, nowMs) : null;
        if (isWanted && (isRepositioned || !isOrdered || nowMs >= idleSinceMs + limits.WaitMs))
        {
            effects.Add(new ReadSource(opening, stream, Next));
            skippedTo = 0;
            idleSinceMs = null;
            isOrdered = true;
            isPaused = false;
            isRepositioned = false;
        }
        else if (isOrdered && isPaused == isWanted)
        {
            isPaused = !isWanted;
            effects.Add(new PauseSource(opening.Partition, stream, isPaused));
        }
    }

    public void Stop(List<HubEffect> effects)
    {
        Clear();
        if (isOrdered) effects.Add(new StopSource(opening.Partition, stream));
        Next = -1;
        isOrdered = false;
        isPaused = false;
        isRepositioned = false;
        idleSinceMs = null;
    }

    private void Offer(RoutedRun run, List<HubEffect> effects)
    {
        var firstDelivery = effects.Count;
        foreach (var reader in readers)
        {
            if (!reader.IsReady || !reader.Needs(run)) continue;
            reader.Position = run.To;
            DeliveryTo(reader.Executor, run, effects, firstDelivery).Shards.Add(reader.Shard);
        }
    }

    // The readers ahead wait while the fetch has gone back for another one. An occasional run, which they ignore, shows that the partition has not stalled.
    private void ShowProgress(RoutedRun run, long nowMs, List<HubEffect> effects)
    {
        if (nowMs - (shownMs ??= nowMs) < ShowProgressMs) return;
        shownMs = nowMs;
        var firstDelivery = effects.Count;
        foreach (var reader in readers)
            if (reader.IsReady && reader.Position >= run.To) DeliveryTo(reader.Executor, run, effects, firstDelivery).Shards.Add(reader.Shard);
    }

    // The shards of one executor share one delivery of a run.
    private DeliverRun DeliveryTo(int executor, RoutedRun run, List<HubEffect> effects, int firstDelivery)
    {
        for (var index = firstDelivery; index < effects.Count; index++)
        {
            if (effects[index] is DeliverRun earlier && earlier.Executor == executor) return earlier;
        }

        run.Retain();
        var delivery = new DeliverRun(executor, run, stream, new List<ShardId>(readers.Count));
        effects.Add(delivery);
        return delivery;
    }

    // The buffer can hold thousands of small runs.
    private bool IsAnyReadyForBuffer()
    {
        foreach (var reader in readers)
        {
            if (reader.IsReady && reader.Position >= Start && reader.Position < Next) return true;
        }

        return false;
    }

    private bool IsAnyStarved()
    {
        foreach (var reader in readers)
        {
            if (reader is { IsReady: true, CanWait: false } && reader.Position >= Next) return true;
        }

        return false;
    }

    private bool IsNeeded(RoutedRun run)
    {
        foreach (var reader in readers)
        {
            if (reader.Needs(run)) return true;
        }

        return false;
    }

    private long PatienceEndMs(long nowMs)
    {
        var endMs = long.MaxValue;
        foreach (var reader in readers)
        {
            if (reader.Needs(buffer.Peek())) endMs = Math.Min(endMs, reader.Pace.PatienceEndMs(nowMs));
        }

        return endMs == long.MaxValue ? long.MinValue : endMs;
    }

    private void Clear()
    {
        while (buffer.Count > 0) Drop();
        delay.Reset();
    }

    private void Drop()
    {
        var run = buffer.Dequeue();
        bufferBytes -= run.Weight;
        run.Release();
    }
}
