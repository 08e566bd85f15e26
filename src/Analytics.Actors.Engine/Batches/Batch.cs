using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>Identifies a batch by its id and the module whose results it collects.</summary>
internal readonly record struct BatchKey(string Module, string BatchId)
{
    // The hash is cached because each batch is looked up several times.
    private readonly int hash = HashCode.Combine(Module.GetHashCode(), BatchId.GetHashCode());

    public string Module { get; } = Module;
    public string BatchId { get; } = BatchId;

    public override int GetHashCode() => hash;

    public string ToEntityKey() => $"{Module}{EntityState.KeySeparator}{BatchId}";
}

/// <summary>
/// The actor for one batch. It waits for one outcome from every expected station, except for stragglers, and then produces one upload.
/// Outcomes that arrive before the manifest (the list of expected stations) are buffered. Completion counts stations, not messages. After
/// the batch has finished, late outcomes are uploaded together as the next revision, which contains only them.
/// </summary>
/// <remarks>In an event-time window, each record announces its stations, and each announcement receives one outcome. A station still counts
/// as one member. Its newest result takes precedence over an error, and an error over no result.</remarks>
internal sealed class Batch(PendingBatch opening, string module)
{
    /// <summary>How long late outcomes are collected into one revision, in ms.</summary>
    public const long RevisionGatherMs = 1_000;

    /// <summary>No shorter call is a straggler.</summary>
    public const long StragglerMinMs = 5_000;

    private BatchMembers members;

    // Trace contexts of the outcomes since the last upload. They are not persisted, because the outstanding outcomes carry them again.
    private TraceParents traces;

    // Members with an outstanding outcome, or with an outcome whose manifest has not arrived.
    private int unsettled;

    // Expected stations with an outstanding outcome.
    private int waiting;

    // The members that the next checkpoint writes as a delta. If the batch is small or members were removed, it rewrites the whole batch.
    private List<string>? changed;
    private bool isReshaped = true;

    // Sizes of the base row and of the delta rows that follow it.
    private int headBytes, tailRows, tailBytes;

    // The overhead of one delta row in addition to its payload.
    private const int TailRowBytes = 200;

    // No output topic has this partition, so the numbers of handler calls and the sequences of uploads are deduplicated separately.
    private const int HandlerPartition = 1_000_000;

    public BatchKey Key { get; } = new(module, opening.BatchId);

    /// <summary>The record that opened the batch, or the first record whose outcome arrived before its manifest.</summary>
    public PendingBatch Opening => opening;

    /// <summary>The start of the event-time window, in ms; null for the batch of a single record.</summary>
    public long? WindowStartMs => opening.WindowStartMs;

    /// <summary>
    /// True if the manifest has arrived and the batch waits for outcomes.
    /// </summary>
    public bool IsOpen => HasManifest && !IsFinished;

    /// <summary>True if the batch has finished and is retained for late outcomes.</summary>
    public bool IsFinished => EndedMs > 0;

    /// <summary>The stations that an upload may still report, in announcement order.</summary>
    public IEnumerable<BatchMember> Expected => members.Expected;
    public int ExpectedCount { get; private set; }

    /// <summary>
    /// The number of expected stations that have reported. Before the manifest arrives, it counts all stations that have reported.
    /// </summary>
    public int ReportedCount => HasManifest ? ExpectedCount - waiting : members.Count;
    public long OpenedMs { get; private set; }

    /// <summary>The earliest time at which the batch may end without all outcomes, in ms. See <see cref="BatchConfiguration.DeadlineMs"/>.</summary>
    public long DeadlineMs { get; private set; }

    /// <summary>Set while the batch is open and overdue.</summary>
    public BatchWait? Wait { get; set; }

    /// <summary>The own time of the slowest successful call, or 0 if it is too short to matter.</summary>
    public long SlowestMs { get; private set; }

    /// <summary>The size of the results that the open batch has received.</summary>
    public long ResultBytes { get; private set; }
    public long EndedMs { get; private set; }

    /// <summary>
    /// The time in ms until which the batch is retained even if no outcome is outstanding, because a window may receive late records.
    /// </summary>
    public long RetainedUntilMs { get; private set; }

    /// <summary>The number of uploads written.</summary>
    public int Revision { get; set; }

    /// <summary>An outcome that the next upload reports comes from a record that was read again after its position was set back.</summary>
    public bool IsReprocessed { get; private set; }

    /// <summary>
    /// The timestamp of the batch's record in ms, or 0 if it is unknown. For a window, it is that of the newest record with an outcome.
    /// </summary>
    public long RecordMs { get; private set; }

    /// <summary>
    /// The highest pipeline version in which a call ran whose result or error the next upload reports; null if none is known.
    /// </summary>
    public long? PipelineVersion { get; private set; }

    /// <summary>When the buffered late outcomes are uploaded, in ms; 0 if there are none.</summary>
    public long RevisionDueMs { get; private set; }

    /// <summary>
    /// Returns true if a late outcome, or a late record of a window, may still arrive. An outstanding outcome has no time limit, because
    /// its call may have to wait for an outage or a backlog to end.
    /// </summary>
    public bool IsAwaited(long nowMs) => unsettled > 0 || (WindowStartMs is not null && RetainedUntilMs > nowMs);

    /// <summary>True if no announced station has an outstanding outcome.</summary>
    public bool HasAllOutcomes => waiting == 0;

    /// <summary>When the batch's next timer is due, in ms; null if it only waits for outcomes.</summary>
    public long? DueMs => !IsFinished ? Wait?.DueMs ?? OverdueMs : RevisionDueMs > 0 ? RevisionDueMs : unsettled > 0 ? null : RetainedUntilMs;

    // Backpressure and diagnostics need the reason for a wait long before a distant deadline.
    private long OverdueMs => HasManifest && WindowStartMs is null ? Math.Min(DeadlineMs, OpenedMs + StragglerMinMs) : DeadlineMs;

    internal bool HasManifest { get; private set; }

    /// <summary>The time for which the batch's timer is scheduled; null if it is not scheduled.</summary>
    internal long? ScheduledMs { get; set; }

    /// <summary>The batch's index in the list of unsorted timers; -1 if it is not in the list.</summary>
    internal int TimerIndex { get; set; } = -1;

    /// <summary>True if the register has removed the batch.</summary>
    internal bool IsRemoved { get; set; }

    /// <summary>The number of stations that this batch contributes to the register's retention limit.</summary>
    internal int RetainedStations { get; set; }
    internal int StationCount => members.Count;

    /// <summary>The bytes that this batch contributes to the register's limit on open batches.</summary>
    internal int Weight { get; set; }

    /// <summary>Returns the own time from which a call is a straggler.</summary>
    public static long StragglerMsFor(long slowestMs) => Math.Max(StragglerMinMs, 2 * slowestMs);

    /// <summary>Opens the batch of a single record with the stations of its manifest.</summary>
    public void Open(IReadOnlyList<string> stations, BatchConfiguration configuration, long nowMs)
    {
        Begin(nowMs, nowMs + configuration.DeadlineMs);
        isReshaped = true;
        members.Reserve(stations.Count);
        for (var index = 0; index < stations.Count; index++) Announce(stations[index], 1);
        DropUnannounced();
    }

    /// <summary>Opens the batch without a manifest. The stations that have reported are the only expected ones.</summary>
    public void OpenWithoutManifest(BatchConfiguration configuration, long nowMs) =>
        Open([.. members.All.ToArray().Select(member => member.Station)], configuration, nowMs);

    /// <summary>Expects the absent outcomes from a repetition of the record, after an operator has set the position back.</summary>
    public void Reannounce(SourcePartition source, long offset) =>
        (opening, Wait, isReshaped) = (opening with { Source = source, Offset = offset }, null, true);

    /// <summary>Records that the absent outcomes will never arrive.</summary>
    public void GiveUp()
    {
        foreach (ref var member in members.Expected.AsSpan())
        {
            if (!member.IsAwaited) continue;
            if (member.Reported == 0) member.Outcome = Outcome.Nothing;
            Count(ref member, 0, member.Announced - member.Reported);
        }
    }

    /// <summary>Sets the time until which the batch waits for its manifest.</summary>
    public void Hold(long untilMs) => DeadlineMs = untilMs;

    /// <summary>Brings forward the timers that lie further ahead than their own duration.</summary>
    public void LimitTimers(long waitMs, long retentionMs, long nowMs)
    {
        // An event-time window that was opened ahead of its start waits from that start.
        var fromMs = WindowStartMs > OpenedMs ? Math.Max(nowMs, WindowStartMs.Value) : nowMs;
        DeadlineMs = Math.Min(DeadlineMs, fromMs + waitMs);
        Wait?.DueMs = nowMs;
        RevisionDueMs = Math.Min(RevisionDueMs, nowMs + RevisionGatherMs);
        RetainedUntilMs = Math.Min(RetainedUntilMs, nowMs + retentionMs);
    }

    /// <summary>Adds a record's stations to an event-time window. While the window is open, each record restarts its deadline.</summary>
    public void Extend(IEnumerable<string> stations, bool isClosed, BatchConfiguration configuration, long nowMs)
    {
        // The deadline of a future window runs from the window's start.
        var deadlineMs = Math.Max(nowMs, WindowStartMs ?? nowMs) + configuration.DeadlineMs;
        if (!HasManifest) Begin(nowMs, deadlineMs);
        else if (!IsFinished && !isClosed) DeadlineMs = deadlineMs;
        // The responses so far do not cover this record. Late records must not postpone an explicit deadline, however.
        if (isClosed && configuration.HasDeadline) Wait?.Outstanding = null;
        else Wait = null;
        // The outcomes of a late record may have arrived before its manifest.
        foreach (var station in stations) PlanRevision(Announce(station, 1), nowMs);
    }

    /// <summary>Accepts an outcome. Returns false if it is unexpected or a duplicate.</summary>
    public bool Accept(BatchOutcome outcome, in StationOutcome own, long nowMs)
    {
        var index = members.IndexOf(own.Station);
        if (WindowStartMs is null && (index >= 0 ? members.All[index].Reported > 0 : HasManifest)) return false;
        if (index < 0) index = members.Include(own.Station);
        ref var member = ref members.All[index];
        Count(ref member, 0, 1);
        // A result replaces any earlier outcome, and only another result replaces a result.
        if (outcome.Outcome == Outcome.Result || BatchMember.Rank(outcome.Outcome) > BatchMember.Rank(member.Outcome))
        {
            member.Outcome = outcome.Outcome;
            member.Result = outcome.Outcome == Outcome.Result ? own.Result : default;
            member.Detail = outcome.Outcome == Outcome.Result ? outcome.Version : outcome.Reason;
            member.IsUploaded = false;
            member.IsKept = outcome.Kept;
            member.ForecastStartMs = outcome.HasForecastStartMs ? outcome.ForecastStartMs : null;
            if (outcome.HasPipelineVersion) PipelineVersion = Math.Max(PipelineVersion ?? 0, outcome.PipelineVersion);
        }

        if (outcome.Outcome == Outcome.Result) ResultBytes += own.Result.Length;
        SlowestMs = Math.Max(SlowestMs, outcome.SlowestMs);
        Wait?.OutcomeArrived(HasAllOutcomes, nowMs);
        RecordMs = Math.Max(RecordMs, outcome.RecordMs);
        traces.Add(outcome.TraceParent);
        IsReprocessed |= outcome.Reprocessed;
        PlanRevision(member, nowMs);
        return true;
    }

    /// <summary>Returns true if all stations have reported, or the share that the module's completeAt requires.</summary>
    public bool IsComplete(BatchConfiguration configuration)
    {
        if (!HasManifest) return false;
        if (unsettled == 0) return true;
        // The epsilon makes 0.55 of 100 equal 55, although the floating-point product is slightly larger.
        return configuration.CompleteAt is { } share && ReportedCount >= Math.Ceiling(share * ExpectedCount - 1e-9);
    }

    /// <summary>Finishes the batch and produces its upload, unless it has no result. Returns the number of results.</summary>
    public int Finish(ModuleConfiguration configuration, ShardOutputs outputs, IBatchHandlers handlers, long nowMs)
    {
        isReshaped = true;
        EndedMs = nowMs;
        Wait = null;
        RetainedUntilMs = nowMs + configuration.Batch.RetentionMs;
        return Upload(configuration, outputs, handlers, nowMs);
    }

    /// <summary>
    /// Uploads the outcomes that no earlier upload has reported, if there are any. The first upload requires at least one result, so a
    /// batch with only errors is not uploaded. If the module has a batch handler, the upload goes to the handler instead of the outbox.
    /// </summary>
    public int Upload(ModuleConfiguration configuration, ShardOutputs outputs, IBatchHandlers handlers, long nowMs)
    {
        SmallList<KeyValuePair<string, ReadOnlyMemory<byte>>> results = default;
        List<KeyValuePair<string, ReadOnlyMemory<byte>>>? returned = null;
        SmallList<string> failed = default, missing = default;
        foreach (ref readonly var member in members.Expected.AsSpan())
        {
            if (member.IsUploaded) continue;
            if (member is { Outcome: Outcome.Result, IsKept: false })
                (returned ??= []).Add(KeyValuePair.Create(member.Station, member.Result));
            if (member.Outcome == Outcome.Result) results.Add(KeyValuePair.Create(member.Station, member.Result));
            else if (member.Outcome == Outcome.Error) failed.Add(member.Station);
            else missing.Add(member.Station);
        }

        RevisionDueMs = 0;
        if (results.Count == 0 && (Revision == 0 || failed.Count == 0)) return 0;
        Revision++;
        var provenance = NextProvenance();
        var value = UploadWriter.Batch(
            Key.BatchId, Key.Module, configuration.UploadFormat, results, ExpectedCount, failed, missing, Revision, provenance, nowMs,
            IsReprocessed, isComplete: configuration.Handler is null ? null : HasAllOutcomes);
        if (Revision > 1) outputs.Raise(new BatchRevised(outputs.Shard, Key.Module, Key.BatchId, Revision, results.Count, failed.Count));
        // The call of a handler has no origin, so its number takes the place of the upload's sequence.
        (var sent, Revision) = configuration.Handler is null
            ? new BatchUpload(configuration.OutputTopic, Key.BatchId, value, new BatchRevision(Revision, HasAllOutcomes), UploadVersion.Of(provenance), traces)
                .Send(outputs, nowMs)
            : (new Origin("", outputs.Shard, HandlerPartition, handlers.Add(configuration, this, value, traces, nowMs)), Revision);
        if (sent is { } origin && returned is not null) outputs.Return(configuration.OutputTopic, origin, returned, nowMs);
        traces = default;
        IsReprocessed = false;
        PipelineVersion = null;
        DropUploaded();
        return results.Count;
    }

    /// <summary>
    /// Adds the rows for a checkpoint: the whole batch or, for a large batch, a delta row with the changes since the last call.
    /// </summary>
    internal void Save(List<EntityState> rows, int wholeBytesMax, BatchStateWriter writer)
    {
        var delta = TakeChanged();
        if (isReshaped || headBytes <= wholeBytesMax || tailBytes >= headBytes)
        {
            DeleteTail(rows);
            var state = Save(writer);
            rows.Add(new EntityState(EntityKind.Batch, Key.ToEntityKey(), state));
            headBytes = state.Length;
            tailBytes = 0;
            isReshaped = headBytes <= wholeBytesMax;
        }
        else
        {
            var state = writer.Write(this, delta);
            rows.Add(new EntityState(EntityKind.Batch, BatchStateMessage.TailKey(Key, tailRows++), state));
            tailBytes += state.Length + TailRowBytes;
        }
    }

    /// <summary>Returns the base row. It lists the expected members first, then those whose manifest has not arrived.</summary>
    internal byte[] Save(BatchStateWriter? writer = null) => (writer ?? new BatchStateWriter()).Write(this, members.All);

    /// <summary>Adds the deletions of the batch's rows to a checkpoint.</summary>
    internal void Delete(List<EntityState> rows)
    {
        if (headBytes == 0) return;
        DeleteTail(rows);
        rows.Add(new EntityState(EntityKind.Batch, Key.ToEntityKey(), null));
    }

    /// <summary>Restores one stored row. Pass the base row first, then the delta rows in order.</summary>
    internal void Restore(BatchState state, int bytes, bool isTail)
    {
        if (isTail)
        {
            tailRows++;
            tailBytes += bytes + TailRowBytes;
        }
        else
        {
            headBytes = bytes;
        }

        isReshaped = true;
        foreach (var saved in state.Outcomes)
        {
            var index = members.Include(saved.Station);
            ref var member = ref members.All[index];
            Count(ref member, 0, (saved.OutcomeCount == 0 ? 1 : saved.OutcomeCount) - member.Reported);
            member.Outcome = (Outcome)saved.Outcome;
            member.Result = saved.Result.Memory;
            ResultBytes += saved.Result.Length;
            member.IsUploaded = saved.Uploaded;
            member.IsKept = saved.Kept;
            member.Detail = member.Outcome != Outcome.Result ? saved.Reason : saved.HasVersion ? saved.Version : state.Version;
            member.ForecastStartMs = saved.HasForecastStartMs ? saved.ForecastStartMs : null;
        }

        if (state.ManifestSeen) Begin(state.OpenedMs, state.DeadlineMs);
        else Hold(state.DeadlineMs);
        for (var index = 0; index < state.Expected.Count; index++)
        {
            var times = index < state.Announced.Count ? state.Announced[index] : 1;
            Announce(state.Expected[index], times - (members.IndexOf(state.Expected[index]) is >= 0 and var known ? members.All[known].Announced : 0));
        }

        isReshaped = false;
        if (state.ExpectedCount > 0) ExpectedCount = state.ExpectedCount;
        EndedMs = state.EndedMs;
        RetainedUntilMs = state.RetainedUntilMs;
        Revision = state.Revision;
        RevisionDueMs = state.RevisionDueMs;
        IsReprocessed = state.Reprocessed;
        RecordMs = state.RecordMs;
        SlowestMs = state.SlowestMs;
        PipelineVersion = state.HasPipelineVersion ? state.PipelineVersion : null;
    }

    private Provenance NextProvenance()
    {
        string? version = null;
        List<KeyValuePair<string, string>>? others = null;
        long? startMs = null;
        List<KeyValuePair<string, long?>>? otherStarts = null;
        foreach (ref readonly var member in members.Expected.AsSpan())
        {
            if (!member.HasResult) continue;
            if (version is null) startMs = member.ForecastStartMs;
            if (member.Detail != (version ??= member.Detail)) (others ??= []).Add(KeyValuePair.Create(member.Station, member.Detail));
            if (member.ForecastStartMs != startMs) (otherStarts ??= []).Add(KeyValuePair.Create(member.Station, member.ForecastStartMs));
        }

        return new Provenance(
            version, PipelineVersion, RecordMs) { OtherVersions = others, ForecastStartMs = startMs, OtherForecastStarts = otherStarts };
    }

    private void DeleteTail(List<EntityState> rows)
    {
        for (var row = 0; row < tailRows; row++) rows.Add(new EntityState(EntityKind.Batch, BatchStateMessage.TailKey(Key, row), null));
        tailRows = 0;
    }

    private void Begin(long nowMs, long deadlineMs)
    {
        HasManifest = true;
        OpenedMs = nowMs;
        DeadlineMs = deadlineMs;
    }

    private ref BatchMember Announce(string station, int times)
    {
        ref var member = ref members.Expect(station);
        if (member.Announced == 0) ExpectedCount++;
        Count(ref member, times, 0);
        return ref member;
    }

    private void Count(ref BatchMember member, int announced, int reported)
    {
        var wasUnsettled = member.Announced != member.Reported;
        var wasWaiting = member.Announced > member.Reported;
        if (!isReshaped && !member.IsChanged)
        {
            member.IsChanged = true;
            (changed ??= []).Add(member.Station);
        }

        member.Announced += announced;
        member.Reported += reported;
        unsettled += (member.Announced != member.Reported ? 1 : 0) - (wasUnsettled ? 1 : 0);
        waiting += (member.Announced > member.Reported ? 1 : 0) - (wasWaiting ? 1 : 0);
    }

    private ReadOnlySpan<BatchMember> TakeChanged()
    {
        if (changed is null) return [];
        List<BatchMember> taken = new(changed.Count);
        foreach (var station in changed)
        {
            if (members.IndexOf(station) is not (>= 0 and var index)) continue;
            members.All[index].IsChanged = false;
            taken.Add(members.All[index]);
        }

        changed = null;
        return CollectionsMarshal.AsSpan(taken);
    }

    private void DropUnannounced()
    {
        if (members.Count == members.Expected.Count) return;
        unsettled -= members.Count - members.Expected.Count;
        members.Keep(static _ => true);
    }

    private void PlanRevision(in BatchMember member, long nowMs)
    {
        if (!IsFinished || RevisionDueMs > 0 || member.Announced == 0 || member.IsUploaded) return;
        if (member.Outcome == Outcome.Result || (member.Outcome == Outcome.Error && Revision > 0)) RevisionDueMs = nowMs + RevisionGatherMs;
    }

    // In the batch of a single record, a station reports once and can be removed. In a window it may report again, so only its result is
    // dropped.
    private void DropUploaded()
    {
        isReshaped = true;
        if (WindowStartMs is null)
        {
            members.Keep(static member => member.Outcome is not (Outcome.Result or Outcome.Error));
            return;
        }

        foreach (ref var member in members.Expected.AsSpan())
            if (member.Outcome is Outcome.Result or Outcome.Error) (member.IsUploaded, member.Result, member.Detail) = (true, default, "");
    }
}
