using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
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

/// <summary>The states of a batch. docs/architecture.md has the diagram.</summary>
internal enum BatchPhase : byte
{
    /// <summary>The manifest has not arrived. The batch buffers early outcomes.</summary>
    Held,

    /// <summary>The batch waits for the outcomes of its expected stations.</summary>
    Open,

    /// <summary>The batch has ended, and is retained for late outcomes.</summary>
    Finished,

    /// <summary>The register no longer has the batch.</summary>
    Removed,
}

/// <summary>
/// The actor for one batch. It collects one outcome from every expected station, and produces one upload when <see cref="BatchEndRule"/> ends it.
/// Outcomes that arrive before the manifest (the list of expected stations) are buffered. Completion counts stations, not messages. After
/// the batch has finished, late outcomes are uploaded together as the next revision, which contains only them.
/// </summary>
/// <remarks>In an event-time window, each record announces its stations, and each announcement receives one outcome. A station still counts
/// as one member. Its newest result takes precedence over an error, and an error over no result.</remarks>
internal sealed class Batch(PendingBatch opening, string module)
{
    /// <summary>How long late outcomes are collected into one revision, in ms.</summary>
    public const long RevisionGatherMs = 1_000;

    // No output topic has this partition, so the numbers of handler calls and the sequences of uploads are deduplicated separately.
    private const int HandlerPartition = 1_000_000;

    private BatchMembers members;
    private BatchRows rows;

    // A nullable would take twice the space.
    private long pipelineVersion = -1;

    // Trace contexts of the outcomes since the last upload. They are not persisted, because the outstanding outcomes carry them again.
    private TraceParents traces;

    public Batch(PendingBatch opening, string module, in SavedBatch saved) : this(opening, module)
    {
        members = saved.Members;
        rows = saved.Rows;
        Phase = saved.Phase;
        ExpectedCount = saved.ExpectedCount;
        ResultBytes = saved.ResultBytes;
        OpenedMs = saved.OpenedMs;
        DeadlineMs = saved.DeadlineMs;
        EndedMs = saved.EndedMs;
        RetainedUntilMs = saved.RetainedUntilMs;
        Revision = saved.Revision;
        RevisionDueMs = saved.RevisionDueMs;
        IsReprocessed = saved.IsReprocessed;
        HasLostResults = saved.HasLostResults;
        RecordMs = saved.RecordMs;
        SlowestMs = saved.SlowestMs;
        PipelineVersion = saved.PipelineVersion;
    }

    public BatchKey Key { get; } = new(module, opening.BatchId);

    /// <summary>The record that opened the batch, or the first record whose outcome arrived before its manifest.</summary>
    public PendingBatch Opening => opening;

    /// <summary>The start of the event-time window, in ms; null for the batch of a single record.</summary>
    public long? WindowStartMs => opening.WindowStartMs;

    public bool IsWindow => WindowStartMs is not null;

    public BatchPhase Phase { get; private set; }

    public bool IsHeld => Phase == BatchPhase.Held;
    public bool IsOpen => Phase == BatchPhase.Open;
    public bool IsFinished => Phase == BatchPhase.Finished;
    public bool IsRemoved => Phase == BatchPhase.Removed;

    public ref readonly BatchMembers Members => ref members;

    /// <summary>The batch reports its changes to its rows, from which the register takes them for a checkpoint.</summary>
    public ref BatchRows Rows => ref rows;

    /// <summary>The stations that an upload may still report, in announcement order.</summary>
    public IEnumerable<BatchMember> Expected => members.Expected;
    public int ExpectedCount { get; private set; }

    /// <summary>
    /// The number of expected stations that have reported. Before the manifest arrives, it counts all stations that have reported.
    /// </summary>
    public int ReportedCount => IsHeld ? members.Count : ExpectedCount - members.Awaited;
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
    public long? PipelineVersion
    {
        get => pipelineVersion < 0 ? null : pipelineVersion;
        private set => pipelineVersion = value ?? -1;
    }

    /// <summary>When the buffered late outcomes are uploaded, in ms; 0 if there are none.</summary>
    public long RevisionDueMs { get; private set; }

    /// <summary>
    /// Returns true if a late outcome, or a late record of a window, may still arrive. An outstanding outcome has no time limit, because
    /// its call may have to wait for an outage or a backlog to end.
    /// </summary>
    public bool IsAwaited(long nowMs) => members.Unsettled > 0 || (IsWindow && RetainedUntilMs > nowMs);

    /// <summary>True if no announced station has an outstanding outcome.</summary>
    public bool HasAllOutcomes => members.Awaited == 0;

    /// <summary>True if a result or a revision has become a dead letter that no upload reports.</summary>
    public bool HasLostResults { get; set; }

    /// <inheritdoc cref="BatchRevision.IsComplete"/>
    private bool IsComplete => HasAllOutcomes && !HasLostResults;

    /// <summary>When the batch's next timer is due, in ms; null if it only waits for outcomes.</summary>
    public long? DueMs => Phase switch
    {
        BatchPhase.Held => DeadlineMs,
        BatchPhase.Open when Predecessors > 0 => null,
        BatchPhase.Open => Wait?.DueMs ?? BatchEndRule.OverdueMsOf(this),
        BatchPhase.Finished when RevisionDueMs > 0 => RevisionDueMs,
        BatchPhase.Finished when members.Unsettled == 0 => RetainedUntilMs,
        _ => null,
    };

    /// <summary>The number of earlier batches whose uploads this batch waits for. See <see cref="BatchOrder"/>.</summary>
    internal int Predecessors { get; set; }

    /// <summary>The time for which the batch's timer is scheduled; null if it is not scheduled.</summary>
    internal long? ScheduledMs { get; set; }

    /// <summary>The batch's index in the list of unsorted timers; -1 if it is not in the list.</summary>
    internal int TimerIndex { get; set; } = -1;

    /// <summary>The number of stations that this batch contributes to the register's retention limit.</summary>
    internal int RetainedStations { get; set; }
    internal int StationCount => members.Count;

    /// <summary>The bytes that this batch contributes to the register's limit on open batches.</summary>
    internal int Weight { get; set; }

    /// <summary>Opens the batch of a single record with the stations of its manifest.</summary>
    public void Open(IReadOnlyList<string> stations, BatchConfiguration configuration, long nowMs)
    {
        Begin(nowMs, nowMs + configuration.DeadlineMs);
        rows.Reshaped();
        members.Reserve(stations.Count);
        for (var index = 0; index < stations.Count; index++) Announce(stations[index]);
        var hasUnannounced = members.Count > members.Expected.Count;
        if (hasUnannounced) members.Keep(static _ => true);
    }

    /// <summary>Records that this shard owns all batches of the source partition.</summary>
    public void MarkOrdered() => opening = opening with { IsOrdered = true };

    /// <summary>Opens the batch without a manifest. The stations that have reported are the only expected ones.</summary>
    public void OpenWithoutManifest(BatchConfiguration configuration, long nowMs) =>
        Open([.. members.All.ToArray().Select(member => member.Station)], configuration, nowMs);

    /// <summary>Expects the absent outcomes from a repetition of the record, after an operator has set the position back.</summary>
    public void Reannounce(SourcePartition source, long offset)
    {
        opening = opening with { Source = source, Offset = offset };
        Wait = null;
        rows.Reshaped();
    }

    /// <summary>Records that the absent outcomes will never arrive.</summary>
    public void GiveUp()
    {
        foreach (ref var member in members.Expected.AsSpan())
        {
            if (!member.IsAwaited) continue;
            if (member.Reported == 0) member.Outcome = Outcome.Nothing;
            SetCounts(ref member, member.Announced, reported: member.Announced);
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
        if (IsHeld) Begin(nowMs, deadlineMs);
        else if (IsOpen && !isClosed) DeadlineMs = deadlineMs;
        // The responses so far do not cover this record. Late records must not postpone an explicit deadline, however.
        if (isClosed && configuration.HasDeadline) Wait?.Outstanding = null;
        else Wait = null;
        foreach (var station in stations)
        {
            ref var member = ref Announce(station);
            // The outcomes of a late record may have arrived before its manifest.
            PlanRevision(member, nowMs);
        }
    }

    /// <summary>Accepts an outcome. Returns false if it is unexpected or a duplicate.</summary>
    public bool Accept(BatchOutcome outcome, in StationOutcome own, long nowMs)
    {
        var index = members.IndexOf(own.Station);
        var isDuplicate = index >= 0 && members.All[index].Reported > 0;
        var isUnexpected = index < 0 && !IsHeld;
        if (!IsWindow && (isDuplicate || isUnexpected)) return false;

        ref var member = ref index >= 0 ? ref members.All[index] : ref members.Include(own.Station);
        SetCounts(ref member, member.Announced, member.Reported + 1);
        if (member.IsReplacedBy(outcome.Outcome))
        {
            member.Replace(outcome, own);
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

    /// <summary>Finishes the batch and produces its upload, unless it has no result. Returns the number of results.</summary>
    public int Finish(ModuleConfiguration configuration, ShardOutputs outputs, IBatchHandlers handlers, long nowMs)
    {
        MoveTo(BatchPhase.Finished);
        rows.Reshaped();
        EndedMs = nowMs;
        Wait = null;
        RetainedUntilMs = nowMs + configuration.Batch.RetentionMs;
        return Upload(configuration, outputs, handlers, nowMs);
    }

    /// <summary>
    /// Uploads the outcomes that no earlier upload has reported, if there are any. The first upload requires at least one result, so a
    /// batch with only errors is not uploaded. Returns the number of results.
    /// </summary>
    public int Upload(ModuleConfiguration configuration, ShardOutputs outputs, IBatchHandlers handlers, long nowMs)
    {
        Invariant.Require(IsFinished);
        RevisionDueMs = 0;
        var content = new UnreportedOutcomes(members.Expected);
        var revisesWithErrors = Revision > 0 && content.Failed.Count > 0;
        if (content.Results.Count == 0 && !revisesWithErrors) return 0;

        Revision++;
        if (Revision > 1) outputs.Raise(new BatchRevised(outputs.Shard, Key.Module, Key.BatchId, Revision, content.Results.Count, content.Failed.Count));
        var origin = configuration.Handler is null
            ? SendToOutbox(content, configuration, outputs, nowMs)
            : SendToHandler(content, configuration, outputs.Shard, handlers, nowMs);
        if (origin is not null && content.Unkept is not null) outputs.Return(configuration.OutputTopic, origin.Value, content.Unkept, nowMs);

        traces = default;
        IsReprocessed = false;
        PipelineVersion = null;
        DropUploaded();
        return content.Results.Count;
    }

    public void Remove() => MoveTo(BatchPhase.Removed);

    private void MoveTo(BatchPhase next)
    {
        Phase = (Phase, next) switch
        {
            (BatchPhase.Held, BatchPhase.Open) => next,
            (BatchPhase.Open, BatchPhase.Finished) => next,
            (not BatchPhase.Removed, BatchPhase.Removed) => next,
            _ => throw new InvalidOperationException($"Batch {Key.BatchId} of module {Key.Module} cannot change from {Phase} to {next}."),
        };
    }

    // Returns null if the upload has become a dead letter.
    private Origin? SendToOutbox(in UnreportedOutcomes content, ModuleConfiguration configuration, ShardOutputs outputs, long nowMs)
    {
        var provenance = content.ProvenanceOf(PipelineVersion, RecordMs);
        var value = Write(content, configuration, provenance, nowMs);
        var revision = new BatchRevision(Revision, IsComplete);
        var upload = new BatchUpload(configuration.OutputTopic, Key.BatchId, value, revision, UploadVersion.Of(provenance), traces);
        var (origin, lastRevision) = upload.Send(outputs, nowMs);
        // A divided upload uses one revision for each part.
        Revision = lastRevision;
        return origin;
    }

    // The call of a handler has no origin, so its number takes the place of the upload's sequence.
    private Origin SendToHandler(in UnreportedOutcomes content, ModuleConfiguration configuration, ShardId shard, IBatchHandlers handlers, long nowMs)
    {
        var value = Write(content, configuration, content.ProvenanceOf(PipelineVersion, RecordMs), nowMs);
        var number = handlers.Add(configuration, this, value, traces, nowMs);
        return new Origin("", shard, HandlerPartition, number);
    }

    private byte[] Write(in UnreportedOutcomes content, ModuleConfiguration configuration, in Provenance provenance, long nowMs) =>
        UploadWriter.Batch(
            Key.BatchId, Key.Module, configuration.UploadFormat, content.Results, ExpectedCount, content.Failed, content.Missing, Revision, provenance, nowMs,
            IsReprocessed, isComplete: configuration.Handler is null ? null : IsComplete);

    private void Begin(long nowMs, long deadlineMs)
    {
        MoveTo(BatchPhase.Open);
        OpenedMs = nowMs;
        DeadlineMs = deadlineMs;
    }

    private ref BatchMember Announce(string station)
    {
        ref var member = ref members.Expect(station);
        if (member.Announced == 0) ExpectedCount++;
        SetCounts(ref member, member.Announced + 1, member.Reported);
        return ref member;
    }

    private void SetCounts(ref BatchMember member, int announced, int reported)
    {
        rows.MemberChanged(ref member);
        members.SetCounts(ref member, announced, reported);
        Invariant.Require(members.Awaited <= ExpectedCount);
    }

    private void PlanRevision(in BatchMember member, long nowMs)
    {
        if (!IsFinished || RevisionDueMs > 0) return;
        var isUnreported = member.Announced > 0 && !member.IsUploaded;
        var revisesWithError = member.Outcome == Outcome.Error && Revision > 0;
        var needsUpload = member.Outcome == Outcome.Result || revisesWithError;
        if (isUnreported && needsUpload) RevisionDueMs = nowMs + RevisionGatherMs;
    }

    // In the batch of a single record, a station reports once and can be removed. In a window it may report again, so only its result is
    // dropped.
    private void DropUploaded()
    {
        rows.Reshaped();
        if (!IsWindow)
        {
            members.Keep(static member => member.Outcome is not (Outcome.Result or Outcome.Error));
            return;
        }

        foreach (ref var member in members.Expected.AsSpan())
            if (member.Outcome is Outcome.Result or Outcome.Error) member.MarkUploaded();
    }
}
