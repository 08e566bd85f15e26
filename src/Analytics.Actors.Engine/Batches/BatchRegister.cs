using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Holds the batches of one shard. A manifest opens a batch, and <see cref="BatchEndRule"/> ends it. A finished batch is retained for late
/// outcomes, which are uploaded as its next revision. An outcome is too late if its batch was removed, or if the retention has ended and the call itself
/// ran longer than the retention. Such an outcome is counted, and its result becomes a dead letter.
/// </summary>
/// <remarks>The manifests of one source partition arrive in offset order. An outcome for an unknown batch is therefore early if the deduplication offset of
/// the manifests is still below its record's offset. Otherwise the batch has already been removed.</remarks>
/// <param name="isAhead">Returns true if this shard has not yet read the given offset of a source partition.</param>
internal sealed class BatchRegister(
    ShardSettings settings, ShardOutputs outputs, IBatchHandlers handlers, DedupOffsets dedupOffsets, TopicPartition log,
    Func<SourcePartition, long, bool> isAhead)
{
    // A manifest arrives shortly after its record's station events, unless this shard is lagging.
    private const long HeldMaxMs = 600_000;

    // Limit of batches that buffer early outcomes while this shard is lagging.
    private const int HeldCountMax = 10_000;

    // The estimated memory of an open batch and of each of its stations, without the results.
    private const int BatchBytes = 3_000, MemberBytes = 120;

    // A few large batches must not pause a shard, so each batch counts for at most this fraction of the limit.
    private const int OpenBatchesMin = 8;

    private readonly Dictionary<BatchKey, Batch> batches = [];
    private readonly Dictionary<BatchKey, Batch> finished = [];
    private readonly BatchTimers timers = new();
    private readonly BatchOrder order = new();
    private readonly Queue<Batch> released = [];
    private readonly BatchStateWriter writer = new();

    // The finished batches, oldest first, and the number of stations that they retain.
    private readonly SortedSet<(long EndedMs, BatchKey Key)> retained = new(BatchesByTime.Instance);
    private int retainedStations;
    private long openBytes;
    private Batch? last;
    private readonly SortedDictionary<string, WindowClock> clocks = new(StringComparer.Ordinal);
    private readonly List<EntityState> deletedRows = [];
    private readonly HashSet<Batch> dirty = [];

    // Batches whose manifest has not arrived.
    private readonly HashSet<Batch> held = [];

    /// <summary>
    /// True if the limit of batches with early outcomes is reached. The shard accepts no more of them until it has read some of their records.
    /// </summary>
    public bool IsBufferFull => IsHolding(HeldCountMax);

    /// <summary>True if fewer than half the allowed number of batches have early outcomes.</summary>
    public bool HasCapacity => !IsHolding(HeldCountMax / 2);

    /// <summary>Returns true if the outcome belongs to a record that this shard has not read, and no batch buffers outcomes for it yet.</summary>
    public bool IsEarly(BatchOutcome outcome) =>
        Find(new BatchKey(outcome.Module, outcome.BatchId)) is null
        && isAhead(SourceOf(outcome), outcome.Offset);

    /// <summary>The batches that wait for outcomes or for their manifest.</summary>
    public IReadOnlyDictionary<BatchKey, Batch> Batches => batches;

    /// <summary>The finished batches that are retained for late outcomes.</summary>
    public IReadOnlyDictionary<BatchKey, Batch> Finished => finished;

    /// <summary>The number of batches that are collecting late outcomes for a revision.</summary>
    public int WaitingRevisions => finished.Values.Count(batch => batch.RevisionDueMs > 0);

    /// <summary>The number of outcomes that arrived too late for their batch.</summary>
    public long LateOutcomes { get; set; }

    /// <summary>The utilization of the limit on open batches.</summary>
    public double Fullness => openBytes / (double)settings.OpenBatchBytesMax;

    public bool IsDirty => dirty.Count > 0 || deletedRows.Count > 0;

    /// <summary>A lower bound for the next deadline, revision or end of retention, in ms; null if none is scheduled.</summary>
    public long? NextDueMs => timers.NextDueMs;

    public void Restore(Batch batch)
    {
        if (batch.IsFinished)
        {
            finished.Add(batch.Key, batch);
            CountRetained(batch);
        }
        else
        {
            batches.Add(batch.Key, batch);
            if (batch.IsHeld) held.Add(batch);
            else if (batch.IsWindow) ClockOf(batch).Open.Add(batch);
            else order.Add(batch);
        }

        Schedule(batch);
    }

    public void Restore(WindowClockState state)
    {
        var clock = ClockOf(state.Module, state.Topic);
        clock.HighestMs = state.HighestMs;
        clock.ForgottenMs = state.ForgottenMs;
    }

    public IEnumerable<WindowClockState> SaveClocks() => clocks.Count == 0 ? [] : clocks.Values.Select(clock => clock.Save());

    /// <summary>Applies a record's manifest: opens its batches and adds its stations to event-time windows.</summary>
    public void Announce(Manifest manifest, SourcePartition source, long nowMs)
    {
        foreach (var name in manifest.Modules)
        {
            if (!settings.Pipeline.Modules.TryGetValue(name, out var module)) continue;
            var key = new BatchKey(name, manifest.BatchId);
            if (finished.ContainsKey(key)) continue;
            var batch = Find(key) ?? Add(new PendingBatch(manifest.BatchId, source, manifest.Offset), name);
            if (batch.IsOpen)
            {
                batch.Reannounce(source, manifest.Offset);
                Changed(batch);
                Schedule(batch);
                continue;
            }

            batch.Open(manifest.Stations, settings.BatchOf(module, manifest.Topic), nowMs);
            if (manifest.Ordered) batch.MarkOrdered();
            order.Add(batch);
            Opened(batch);
            if (IsComplete(batch, module)) End(batch, module, null, nowMs);
        }

        if (manifest.Windows.Count > 0) AddToWindows(manifest, source, nowMs);
        RejectOrphans(source, manifest.Offset, nowMs);
    }

    /// <summary>Opens a batch of a single station in the station's own shard. Such a batch has no row while it waits.</summary>
    /// <param name="isKnown">True if the batch is reopened, because its station was loaded with a pending outcome for it.</param>
    public void Open(string name, PendingBatch pending, string station, bool isKnown, long nowMs)
    {
        if (!settings.Pipeline.Modules.TryGetValue(name, out var module) || Find(new BatchKey(name, pending.BatchId)) is not null) return;
        var batch = Add(pending, name);
        batch.Open([station], settings.BatchOf(module, pending.Source.Topic), nowMs);
        if (isKnown) Schedule(batch);
        else Opened(batch);
    }

    /// <summary>Applies one station's outcome.</summary>
    /// <param name="outcome">The common fields. Its own station, result and duration are ignored.</param>
    /// <param name="isHome">True if the station is in this shard and opened the batch itself.</param>
    public void AddOutcome(BatchOutcome outcome, in StationOutcome own, bool isHome, long nowMs)
    {
        var batch = FindFor(outcome) ?? HoldFor(outcome, own, isHome, nowMs);
        if (batch is null) return;
        var key = batch.Key;
        settings.Pipeline.Modules.TryGetValue(key.Module, out var module);
        // Only the module's own run time can make an outcome too late. Time spent in a queue does not count.
        var isExpired = batch.IsFinished && batch.RetainedUntilMs <= nowMs;
        var isLate = isExpired && own.TookMs > module?.Batch.RetentionMs;
        var counted = isLate ? new BatchOutcome { Outcome = Outcome.Nothing } : outcome;
        if (!batch.Accept(counted, own, nowMs)) return;
        Changed(batch);
        outputs.Raise(new OutcomeAccepted(outputs.Shard, key.Module, key.BatchId, own.Station));
        if (isLate) RejectLate(outcome, own, nowMs);
        if (isLate && outcome.Outcome == Outcome.Result) batch.HasLostResults = true;
        if (module is null)
        {
            // No revision is uploaded for a removed module.
            if (!batch.IsFinished) return;
            Remove(batch);
            RejectLate(outcome, own, nowMs);
            return;
        }

        if (batch.IsFinished) AfterLate(batch, module, nowMs);
        else if (IsComplete(batch, module)) End(batch, module, null, nowMs);
        // The weight is an estimate, so most outcomes need not update it.
        else if (batch.Wait is not null || batch.ResultBytes > batch.Weight) Schedule(batch);
    }

    /// <summary>Returns the batch whose timer has been due for the longest time, or null. The caller must end the batch or move its timer.</summary>
    public Batch? FindDue(long nowMs)
    {
        if (timers.FirstDue(nowMs) is not { } key) return null;
        var batch = Find(key);
        Invariant.Require(batch is not null);
        return batch;
    }

    /// <summary>Handles the timer of a batch that has no outcomes to wait for, because it is not open or its module was removed.</summary>
    public void FireTimer(Batch batch, ModuleConfiguration? module, long nowMs)
    {
        Invariant.Require(!batch.IsOpen || module is null);
        if (batch.IsHeld) OnManifestTimeout(batch, module, nowMs);
        else if (batch.IsFinished) OnRetentionTimer(batch, module, nowMs);
        else End(batch, null, SplitCause.RemovedModule, nowMs);
    }

    /// <summary>Records that the parts of a divided upload have used the revisions up to this one.</summary>
    public void SetRevision(Batch batch, int revision)
    {
        batch.Revision = revision;
        Changed(batch);
    }

    /// <summary>Records that an upload of a batch has become a dead letter.</summary>
    public void ResultsLost(BatchKey key)
    {
        if (!finished.TryGetValue(key, out var batch)) return;
        batch.HasLostResults = true;
        Changed(batch);
    }

    /// <summary>Limits every deadline, revision delay and retention to its own duration from the current time, in case the clock was set back.</summary>
    public void LimitTimers(long nowMs)
    {
        foreach (var batch in batches.Values.Concat(finished.Values))
        {
            if (!settings.Pipeline.Modules.TryGetValue(batch.Key.Module, out var module)) continue;
            var waitMs = batch.IsHeld ? HeldMaxMs : settings.BatchOf(module, batch.Opening.Source.Topic).DeadlineMs;
            batch.LimitTimers(waitMs, module.Batch.RetentionMs, nowMs);
            Schedule(batch);
        }
    }

    /// <summary>Collects the batches that changed since the last call, for a checkpoint. A removed batch has a null state.</summary>
    public void TakeChanged(List<EntityState> entities)
    {
        // Deletions go first, because a removed window may have been reopened.
        entities.AddRange(deletedRows);
        if (!settings.HasStore) dirty.Clear();
        foreach (var batch in dirty) batch.Rows.Save(batch, entities, settings.WholeBatchBytesMax, writer);
        dirty.Clear();
        deletedRows.Clear();
    }

    private static SourcePartition SourceOf(BatchOutcome outcome) => new(outcome.Topic, outcome.Incarnation, outcome.Partition);

    private bool IsHolding(int count) => held.Count >= count && held.Count(batch => isAhead(batch.Opening.Source, batch.Opening.Offset)) >= count;

    private Batch? Find(BatchKey key) => batches.TryGetValue(key, out var batch) || finished.TryGetValue(key, out batch) ? batch : null;

    // The outcomes of a batch arrive in groups.
    private Batch? FindFor(BatchOutcome outcome)
    {
        var isRepeat = last is { IsRemoved: false } && last.Key.BatchId == outcome.BatchId && last.Key.Module == outcome.Module;
        if (!isRepeat) last = Find(new BatchKey(outcome.Module, outcome.BatchId));
        return last;
    }

    // Returns a new batch for an outcome that precedes its manifest, or null if the outcome's batch was already removed.
    private Batch? HoldFor(BatchOutcome outcome, in StationOutcome own, bool isHome, long nowMs)
    {
        // The module was removed, together with its pending batches.
        if (isHome && !settings.Pipeline.Modules.ContainsKey(outcome.Module)) return null;
        var source = SourceOf(outcome);
        var hadManifest = dedupOffsets.Find(log, source)?.Highest.Offset >= outcome.Offset;
        var isForgotten = outcome.HasWindowStartMs && outcome.WindowStartMs < ClockOf(outcome.Module, outcome.Topic, nowMs).ForgottenMs;
        if (isHome || isForgotten || hadManifest)
        {
            RejectLate(outcome, own, nowMs);
            return null;
        }

        var opening = new PendingBatch(outcome.BatchId, source, outcome.Offset, outcome.HasWindowStartMs ? outcome.WindowStartMs : null);
        var batch = Add(opening, outcome.Module);
        held.Add(batch);
        Hold(batch, nowMs);
        return batch;
    }

    private Batch Add(in PendingBatch opening, string module)
    {
        var batch = new Batch(opening, module);
        batches.Add(batch.Key, batch);
        Changed(batch);
        return batch;
    }

    // A local batch is reopened from the pending call in its station's row, so it needs no row until it has finished.
    private void Changed(Batch batch)
    {
        if (!batch.Opening.IsHome || batch.IsFinished) dirty.Add(batch);
    }

    private void Hold(Batch batch, long nowMs)
    {
        batch.Hold(nowMs + HeldMaxMs);
        Schedule(batch);
    }

    // Release 0.1 also sent manifests for records of a single station. If it stopped between a record's events and its manifest, the record is
    // routed again by the current rules. The outcome is then the only evidence of the batch.
    private void OnManifestTimeout(Batch batch, ModuleConfiguration? module, long nowMs)
    {
        var mayGetManifest = batch.IsWindow || isAhead(batch.Opening.Source, batch.Opening.Offset);
        // An earlier release stored no time for a held batch.
        var hasNotWaited = batch.DeadlineMs == 0;
        if (hasNotWaited || mayGetManifest)
        {
            Hold(batch, nowMs);
            return;
        }

        if (module is null)
        {
            Remove(batch);
            return;
        }

        batch.OpenWithoutManifest(module.Batch, nowMs);
        Opened(batch);
        End(batch, module, null, nowMs);
    }

    private void OnRetentionTimer(Batch batch, ModuleConfiguration? module, long nowMs)
    {
        if (batch.RevisionDueMs > 0 && module is not null)
        {
            outputs.Raise(new TimerFired(outputs.Shard, "revision", batch.Key.BatchId));
            Revise(batch, module, nowMs);
        }

        if (module is null || !batch.IsAwaited(nowMs)) Remove(batch);
        else Schedule(batch);
    }

    private void Opened(Batch batch)
    {
        held.Remove(batch);
        Changed(batch);
        Schedule(batch);
        outputs.Raise(new BatchOpened(outputs.Shard, batch.Key.Module, batch.Key.BatchId, batch.ExpectedCount));
    }

    private void AddToWindows(Manifest manifest, SourcePartition source, long nowMs)
    {
        List<WindowClock> moved = [];
        foreach (var addition in manifest.Windows)
        {
            if (!settings.Pipeline.Modules.TryGetValue(addition.Module, out var module)) continue;
            // If the record has no timestamp, this time has not been checked against the clock yet.
            if (addition.StartMs - Math.Max(nowMs, settings.OfflineRealTimeMs) > settings.AheadMaxMsOf(source.Topic)) continue;
            var clock = ClockOf(addition.Module, source.Topic, nowMs);
            if (!moved.Contains(clock)) moved.Add(clock);
            var pending = new PendingBatch(EventWindow.BatchId(source.Topic, addition.StartMs), source, manifest.Offset, addition.StartMs);
            AddToWindow(clock, module, pending, addition.Stations, nowMs);
        }

        // The record joins its windows before its own event time can close any of them.
        foreach (var addition in manifest.Windows)
        {
            if (moved.Find(clock => clock.Module == addition.Module) is { } clock)
                clock.HighestMs = Math.Max(clock.HighestMs, Math.Min(addition.NewestMs, nowMs));
        }

        foreach (var clock in moved)
        {
            var module = settings.Pipeline.Modules[clock.Module];
            // The end of one window can end those that have waited for it.
            foreach (var batch in clock.Open.Where(batch => IsComplete(batch, module)).ToList())
                if (batch.IsOpen) End(batch, module, null, nowMs);
        }
    }

    private void AddToWindow(WindowClock clock, ModuleConfiguration module, in PendingBatch pending, IReadOnlyList<string> stations, long nowMs)
    {
        var batch = Find(new BatchKey(module.Name, pending.BatchId));
        if (batch is null)
        {
            // Outcomes for an expired window are late. A window that never had members may still open, and it closes as soon as all stations have
            // reported.
            if (pending.WindowStartMs < clock.ForgottenMs) return;
            batch = Add(pending, module.Name);
        }

        var isNew = batch.IsHeld;
        batch.Extend(stations, IsClosed(batch, module), settings.BatchOf(module, pending.Source.Topic), nowMs);
        if (isNew)
        {
            clock.Open.Add(batch);
            Opened(batch);
            return;
        }

        Changed(batch);
        if (batch.IsFinished) Retain(batch, nowMs);
        Schedule(batch);
    }

    private bool IsComplete(Batch batch, ModuleConfiguration module) => BatchEndRule.IsComplete(batch, module.Batch, MayGrow(batch, module));

    /// <summary>Returns true for an event-time window that the watermark has not closed.</summary>
    public bool MayGrow(Batch batch, ModuleConfiguration module) => batch.IsWindow && !IsClosed(batch, module);

    private bool IsClosed(Batch batch, ModuleConfiguration module) =>
        batch.WindowStartMs + module.Batch.LengthMs + module.Batch.LatenessMs <= ClockOf(batch).HighestMs;

    /// <summary>Ends a batch, unless it must wait for earlier batches. It is then judged again when those have ended.</summary>
    /// <param name="cause">Null if the batch is complete.</param>
    /// <param name="station">A station that the cause concerns.</param>
    public void End(Batch batch, ModuleConfiguration? module, SplitCause? cause, long nowMs, string station = "")
    {
        EndInOrder(batch, module, cause, nowMs, station);
        while (released.TryDequeue(out var next))
        {
            if (module is not null && IsComplete(next, module)) EndInOrder(next, module, null, nowMs, "");
            else Schedule(next);
        }
    }

    private void EndInOrder(Batch batch, ModuleConfiguration? module, SplitCause? cause, long nowMs, string station)
    {
        if (batch.Predecessors == 0) AwaitEarlier(batch);
        if (batch.Predecessors > 0)
        {
            Schedule(batch);
            return;
        }

        order.Remove(batch, released);
        Finish(batch, module, cause, nowMs, station);
    }

    private void AwaitEarlier(Batch batch)
    {
        if (!batch.IsWindow)
        {
            order.AwaitEarlier(batch);
            return;
        }

        var earlier = ClockOf(batch).Open.Where(open => open.WindowStartMs < batch.WindowStartMs && open.ResultBytes > 0);
        if (earlier.MaxBy(open => open.WindowStartMs) is { } previous) order.Await(batch, previous);
    }

    private void Finish(Batch batch, ModuleConfiguration? module, SplitCause? cause, long nowMs, string station)
    {
        var results = module is null ? 0 : batch.Finish(module, outputs, handlers, nowMs);
        var isWhole = batch.HasAllOutcomes && batch.Revision <= 1;
        if (cause is { } why) outputs.Raise(new BatchTimedOut(outputs.Shard, batch.Key.Module, batch.Key.BatchId, batch.ExpectedCount, results, why, station));
        else outputs.Raise(new BatchCompleted(outputs.Shard, batch.Key.Module, batch.Key.BatchId, batch.ExpectedCount, results, isWhole));
        if (module is null || !batch.IsAwaited(nowMs))
        {
            Remove(batch);
            return;
        }

        batches.Remove(batch.Key);
        if (batch.IsWindow) ClockOf(batch).Open.Remove(batch);
        finished.Add(batch.Key, batch);
        Changed(batch);
        Schedule(batch);
        Retain(batch, nowMs);
    }

    // The last late outcome of a record's batch is uploaded immediately, because no more can arrive.
    private void AfterLate(Batch batch, ModuleConfiguration module, long nowMs)
    {
        if (batch.IsAwaited(nowMs))
        {
            Schedule(batch);
            return;
        }

        if (batch.RevisionDueMs > 0) Revise(batch, module, nowMs);
        Remove(batch);
    }

    private void Revise(Batch batch, ModuleConfiguration module, long nowMs)
    {
        batch.Upload(module, outputs, handlers, nowMs);
        Changed(batch);
        Retain(batch, nowMs);
    }

    // Counts the stations that a finished batch retains, and evicts the oldest batches above the limit.
    private void Retain(Batch batch, long nowMs)
    {
        CountRetained(batch);
        while (retainedStations > settings.RetainedStationsMax && retained.Count > 1)
        {
            var oldest = finished[retained.Min.Key];
            if (oldest.RevisionDueMs > 0 && settings.Pipeline.Modules.TryGetValue(oldest.Key.Module, out var module))
                oldest.Upload(module, outputs, handlers, nowMs);
            outputs.Raise(new BatchEvicted(outputs.Shard, oldest.Key.Module, oldest.Key.BatchId));
            Remove(oldest);
        }
    }

    private void CountRetained(Batch batch)
    {
        // Local batches are exempt. The limit on pending calls bounds their number, and a new owner would reopen them from their stations.
        if (batch.Opening.IsHome) return;
        retained.Add((batch.EndedMs, batch.Key));
        retainedStations += batch.StationCount - batch.RetainedStations;
        batch.RetainedStations = batch.StationCount;
        Invariant.Require(retainedStations >= batch.RetainedStations);
    }

    /// <summary>Updates the batch's timer and its share of <see cref="Fullness"/>.</summary>
    public void Schedule(Batch batch)
    {
        timers.Set(batch, batch.DueMs);
        var weight = WeightOf(batch);
        openBytes += weight - batch.Weight;
        batch.Weight = weight;
        Invariant.Require(openBytes >= weight);
    }

    // A batch that needs further records must not pause reading. The limits on pending calls bound such batches, and the local ones.
    private int WeightOf(Batch batch)
    {
        // The batch that it waits for may need records too.
        var needsRecords = batch.IsWindow || batch.Predecessors > 0 || batch.Wait?.Reason?.Status.Delay == OutcomeDelay.Input;
        if (!batch.IsOpen || needsRecords || batch.Opening.IsHome) return 0;
        var bytes = BatchBytes + ((long)MemberBytes * batch.StationCount) + batch.ResultBytes;
        return (int)Math.Min(bytes, settings.OpenBatchBytesMax / OpenBatchesMin);
    }

    private void Remove(Batch batch)
    {
        // The limit on retained stations may have evicted the batch during its own revision.
        if (batch.IsRemoved) return;
        var wasHeld = batch.IsHeld;
        batch.Remove();
        Schedule(batch);
        batches.Remove(batch.Key);
        if (wasHeld) held.Remove(batch);
        if (finished.Remove(batch.Key))
        {
            retained.Remove((batch.EndedMs, batch.Key));
            retainedStations -= batch.RetainedStations;
        }

        if (batch.WindowStartMs is { } start && !wasHeld)
        {
            var clock = ClockOf(batch);
            clock.Open.Remove(batch);
            clock.ForgottenMs = Math.Max(clock.ForgottenMs, start + 1);
        }

        dirty.Remove(batch);
        batch.Rows.Delete(batch.Key, deletedRows);
        Invariant.Require(batches.Count > 0 || openBytes == 0);
        Invariant.Require(retained.Count > 0 || retainedStations == 0);
    }

    // The manifests of the partition have passed these records, so the shard has skipped them or a switch of brokers has renamed them. If this record's
    // own manifest did not open a batch, the batch's module was removed.
    private void RejectOrphans(SourcePartition source, long offset, long nowMs)
    {
        if (held.Count == 0) return;
        foreach (var batch in held.Where(batch => batch.Opening.Source == source && batch.Opening.Offset <= offset).ToList())
        {
            LateOutcomes += batch.ReportedCount;
            var isWanted = settings.Pipeline.Modules.ContainsKey(batch.Key.Module);
            foreach (var member in batch.Members.All)
            {
                if (isWanted && member.HasResult) RejectResult(batch.Key, source, batch.Opening.Offset, member.Station, member.Result, nowMs);
            }

            Remove(batch);
        }
    }

    private void RejectLate(BatchOutcome outcome, in StationOutcome own, long nowMs)
    {
        LateOutcomes++;
        outputs.Raise(new OutcomeLate(outputs.Shard, outcome.Module, outcome.BatchId, own.Station));
        if (outcome.Outcome != Outcome.Result) return;
        RejectResult(new BatchKey(outcome.Module, outcome.BatchId), SourceOf(outcome), outcome.Offset, own.Station, own.Result, nowMs);
    }

    private void RejectResult(BatchKey key, SourcePartition source, long offset, string station, ReadOnlyMemory<byte> result, long nowMs)
    {
        var reason = new Rejection("late-answer", $"{DeadLetter.ResultOf(key.Module)}arrived too late. Batch {key.BatchId} had already closed.");
        outputs.Reject(DeadLetter.Of(source, offset, 0, station, reason, result, nowMs));
    }

    private WindowClock ClockOf(Batch batch) => ClockOf(batch.Key.Module, batch.Opening.Source.Topic);

    private WindowClock ClockOf(string module, string topic, long nowMs)
    {
        var clock = ClockOf(module, topic);
        clock.Bound(nowMs);
        return clock;
    }

    private WindowClock ClockOf(string module, string topic)
    {
        var key = $"{module}{EntityState.KeySeparator}{topic}";
        if (clocks.TryGetValue(key, out var known)) return known;
        var clock = new WindowClock(module, topic);
        clocks.Add(key, clock);
        return clock;
    }
}
