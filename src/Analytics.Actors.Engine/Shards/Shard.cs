using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Shards.Waits;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Devices;
using Analytics.Actors.Engine.Stations.Items;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// The unit of ownership and checkpointing. A shard holds a subset of the stations and batches, its global windows, deduplication offsets,
/// positions and outbox. It is a state machine: it receives records, call outcomes and the time, and it emits module calls, outbox entries
/// and checkpoints.
/// </summary>
/// <remarks>Invariants: Input at or below its deduplication offset changes nothing. Positions are committed with the state that they
/// produced. No output is sent before its checkpoint has committed. The same input always produces the same state.</remarks>
internal sealed class Shard
{
    /// <summary>
    /// How often windows are swept for entries past their TTL, in ms. Calls check the TTL themselves when they capture their input.
    /// </summary>
    public const long SweepIntervalMs = 60_000;

    // A shard defers fewer offsets and fewer changed stations than this. The limit bounds the replay after a crash, and the lag that the
    // stored positions show.
    private const int DeferredMax = 500;

    // Backpressure can slow a group of topics well before the whole shard is full.
    private const double DeferringFullnessMax = 0.25;

    private readonly ShardSettings settings;
    private readonly TurnBudget turn;
    private readonly RecordCursor cursor;
    private readonly GlobalWindows globals;
    private readonly ShardBacklog backlog;
    private readonly StatusExchange exchange;
    private readonly OverdueBatches overdue;
    private readonly IShardTimers[] timers;
    private readonly IdleClocks idleClocks;
    private readonly ISourceObserver[] observers;

    // The value of MayRelease at the last checkpoint that was taken, and at the last one that has committed.
    private (bool Taken, bool Committed) couldRelease;
    private readonly ShardStations stations;
    private readonly PartitionCursors cursors;
    private readonly EventDispatcher dispatcher;
    private readonly Arrivals arrivals;
    private readonly ShardMessages messages;
    private readonly MessageReceiver receiver;
    private readonly Deduplicator deduplicator;
    private readonly ShardRecovery recovery;
    private long sweptMs;

    private long committedNumber;
    private byte[] committedState;
    private (ShardCheckpoint Checkpoint, IReadOnlyList<HeldDestination> Held, long? TakenMs)? committing;

    public Shard(ShardSettings settings, RecoveredShard recovered, TurnBudget turn, long nowMs)
    {
        this.settings = settings;
        this.turn = turn;
        Id = recovered.Shard;
        Epoch = recovered.Epoch;
        CheckpointNumber = committedNumber = recovered.CheckpointNumber;
        committedState = recovered.ShardState;
        sweptMs = nowMs;
        Outputs = new ShardOutputs(Id, Epoch, settings);
        deduplicator = new Deduplicator(settings, Outputs, DedupOffsets);
        Calls = new CallRegister(Outputs, recovered.ReleasedGracefully ? 0 : settings.WriteAheadCheckpoints, settings.BusyCallsOf);
        cursors = new PartitionCursors(settings, Outputs, recovered.MinVersion);
        Handlers = new BatchHandlers(settings, Outputs, Calls);
        // Each object calls only objects that were created before it: arrivals call stations, stations call batches, and batches call handlers.
        Batches = new BatchRegister(settings, Outputs, Handlers, DedupOffsets, deduplicator.BatchLog, cursors.IsAhead);
        // The only exception is a lost revision, which a handler reports to its batch.
        Handlers.OnRevisionLost = Batches.ResultsLost;
        Refusals = new RefusedOutputs(Outputs, Batches, Handlers);
        backlog = new ShardBacklog(settings, Outputs, Calls, Handlers, Batches, cursors);
        observers = CreateObservers(settings, Outputs);
        Progress = new ShardProgress(settings, Id, Outputs.Clocks, cursors, observers, nowMs);
        idleClocks = new IdleClocks(settings, Progress, Outputs.Clocks, cursors, backlog, observers);

        var outcomes = new OutcomeRouter(settings, Outputs, Batches);
        Linger = outcomes.Linger;

        var pipeline = settings.Pipeline;
        var windowContexts = new WindowContexts(
            pipeline.TimeZone, settings.TimestampAheadMaxMs, topic => pipeline.Plans.Of(topic.Name), pipeline.Spans, Outputs.Clocks)
        {
            PrecedesUpgrade = settings.Pipeline.PrecedesUpgrade,
        };
        cursor = windowContexts.Cursor;
        globals = new GlobalWindows(windowContexts);
        var stationContext = new StationContext(settings, Outputs, outcomes, Calls, windowContexts, globals, idleClocks);
        stations = new ShardStations(settings, Outputs, Calls, windowContexts, stationContext, turn, recovered.CheckpointNumber, nowMs);
        Commands = new StationCommandQueue(stations, Outputs);

        dispatcher = new EventDispatcher(
            settings, Outputs, outcomes, stations, globals, windowContexts, stationContext.Derived, deduplicator, cursors, cursor, turn);
        receiver = new MessageReceiver(Id, DedupOffsets, deduplicator.BatchLog);
        var batches = new BatchInbox(settings, Outputs, Batches, deduplicator);
        arrivals = new Arrivals(
            settings, stationContext, stations, backlog, dispatcher, batches, cursors, observers, receiver, deduplicator, cursor, turn);
        messages = new ShardMessages(settings, Outputs, Calls, cursors, backlog, arrivals, batches, receiver);
        Suspensions = new ShardSuspensions(settings, Outputs, Calls, stations, backlog, cursors, messages);
        var statuses = new OutcomeStatuses(settings, Outputs, Calls, stations, backlog, cursors, Suspensions);
        exchange = new StatusExchange(Id, statuses, messages, committedNumber);
        overdue = new OverdueBatches(settings, Outputs, Batches, statuses, exchange, cursors, nowMs);
        // The timers fire in this order. An outcome that a station's timer produces can then still complete its batch.
        timers = [stations, cursors, Suspensions, overdue, Handlers];

        Scores = stationContext.Scores;
        Items = stationContext.Items;
        FirstEntries = stationContext.Derived.FirstEntries;
        recovery = new ShardRecovery(
            pipeline, Outputs, Calls, globals, stations, cursors, Batches, DedupOffsets, receiver, deduplicator, Scores, observers, Suspensions,
            settings.IsExactlyOnce);
        recovery.Load(recovered, nowMs);
        Handlers.Restore(recovered.Entities, nowMs);
        if (globals.Tables.HasTruncations) stations.Truncate(nowMs);
        // The previous owner's clock may have been ahead of this one.
        Batches.LimitTimers(nowMs);
        Suspensions.Start(nowMs);
    }

    public ShardId Id { get; }
    public Epoch Epoch { get; }
    public ShardOutputs Outputs { get; }
    public DedupOffsets DedupOffsets { get; } = new();
    public BatchRegister Batches { get; }
    public OutcomeLinger Linger { get; }
    public RefusedOutputs Refusals { get; }
    public BatchHandlers Handlers { get; }
    public ShardSuspensions Suspensions { get; }
    public ShardScores Scores { get; }
    public ShardProgress Progress { get; }
    public FirstEntries FirstEntries { get; }

    public ItemSender Items { get; }
    internal StationCommandQueue Commands { get; }

    /// <summary>The module calls of the shard's stations and batch handlers.</summary>
    internal CallRegister Calls { get; }

    /// <summary>The record that the shard is processing; null between records.</summary>
    public RecordAddress? CurrentRecord => cursor.Current;

    /// <summary>
    /// True during an operation that the node runs for many shards in turn. It stays true after an exception, to identify the shard.
    /// </summary>
    public bool IsBusy { get; set; }

    /// <summary>See <see cref="Deduplicator"/>.</summary>
    public TopicPartition BatchLog => deduplicator.BatchLog;

    /// <summary>The stations in memory.</summary>
    public IReadOnlyDictionary<string, Station> Stations => stations.Residents.Stations;

    /// <summary>The number of stations, including those that exist only in the store.</summary>
    public long StationCount => stations.Count;

    /// <inheritdoc cref="ShardStations.WakeCount"/>
    public long WakeCount => stations.WakeCount;

    /// <summary>True once every station with a pending call has been loaded after the takeover.</summary>
    public bool IsScanned => stations.IsScanned;

    public IReadOnlyDictionary<string, TopicWindow> Globals => globals.All;

    /// <summary>The sources whose devices are all silent, each with the timestamp of its newest record.</summary>
    public IEnumerable<(string Topic, long SinceMs)> SilentSources =>
        from source in observers where source.SilentSinceMs is not null select (source.Topic.SourceName, source.SilentSinceMs!.Value);

    /// <summary>The sources of devices, each with the timestamp of its newest record.</summary>
    public IEnumerable<(string Topic, long NewestMs, bool IsReplaying)> ObservedSources(long nowMs) =>
        observers.Select(source => (source.Topic.SourceName, source.State.NewestMs, Progress.Imports.ReplayedUntilMs(source, nowMs) != long.MaxValue));

    /// <summary>When the checkpoint that has not committed yet was taken; null if there is none.</summary>
    public long? CommittingSinceMs => committing?.TakenMs;

    /// <summary>The configuration version that the shard runs.</summary>
    public long ConfigurationVersion => settings.ConfigurationVersion;

    /// <summary>See <see cref="PartitionCursors.AwaitedVersion"/>.</summary>
    public long? AwaitedVersion => cursors.AwaitedVersion;

    public IReadOnlyDictionary<TopicPartition, PartitionPosition> Positions => cursors.Positions;

    /// <summary>See <see cref="Arrivals.WaitingCount"/>.</summary>
    public int ArrivalCount => arrivals.WaitingCount;

    public ShardSettings Settings => settings;

    public Arrivals Arrivals => arrivals;

    public ShardMessages Messages => messages;

    /// <summary>When the shard's reader must check its waits again, in ms; null if it waits for nothing.</summary>
    public long? ReaderDueMs { get; set; }

    /// <summary>The number of the last checkpoint that has committed.</summary>
    public long CommittedNumber => committedNumber;

    /// <summary>The number of records that a sender referred to but that never arrived.</summary>
    public long MissingRecords => deduplicator.MissingRecords;

    /// <summary>The number of station events dropped as duplicates.</summary>
    public long DuplicateEvents => deduplicator.DuplicateCount;

    /// <summary>The number of station events applied since the takeover, by topic.</summary>
    public IReadOnlyDictionary<string, long> AppliedByTopic => dispatcher.AppliedByTopic;

    /// <summary>True if the shard has reached a backpressure limit, which pauses its reading.</summary>
    public bool IsFull => Fullness >= 1;

    /// <summary>See <see cref="ShardBacklog.Fullness"/>.</summary>
    public double Fullness => backlog.Fullness;

    /// <summary>True if the shard has spent its <see cref="TurnBudget"/>, and applies no record until <see cref="StartTurn"/>.</summary>
    public bool IsTurnOver => turn.IsSpent;

    /// <summary>When the shard's next timer is due, in ms; null if it has none.</summary>
    public long? NextDueMs => Math.Min(SweepDueMs, TimerDueMs);

    /// <summary>When the windows are next swept, in ms.</summary>
    public long SweepDueMs => sweptMs + SweepIntervalMs;

    /// <summary>When the next timer other than the sweep is due, in ms; <see cref="long.MaxValue"/> if there is none.</summary>
    public long TimerDueMs
    {
        get
        {
            // The reader and the messages check their own times whenever the node settles the shard.
            var due = DueTimes.Earlier(ReaderDueMs, messages.NextDueMs) ?? long.MaxValue;
            foreach (var component in timers) due = Math.Min(due, component.NextDueMs ?? long.MaxValue);
            return due;
        }
    }

    /// <summary>The number of the last checkpoint taken.</summary>
    public long CheckpointNumber { get; private set; }

    /// <summary>True while a checkpoint is being committed. The next one can be taken when the outcome is known.</summary>
    public bool IsCommitting => committing is not null;

    /// <summary>True if a newer configuration version caused a checkpoint to be rejected. See <see cref="Outdated"/>.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>True if the shard has changes for a checkpoint.</summary>
    public bool IsDirty => !IsOutdated
        && (AwaitedMs is not null || cursors.IsDirty || cursors.HasOldSkips || stations.IsDirty || Batches.IsDirty || Handlers.IsDirty || globals.IsDirty
            || Outputs.DeadLetters.IsDirty || Suspensions.IsDirty);

    /// <summary>
    /// True if the unsaved changes can wait longer than a checkpoint interval. The next owner would restore them from a few records without
    /// repeating a call, and no reader of the store needs them. Changed stations cannot be passivated, so they must not fill the cache.
    /// </summary>
    public bool MayDefer =>
        MayDeferPositions && stations.ChangedCount < Math.Min(DeferredMax, settings.Entities) && AwaitedMs is null && !Calls.HasUnsavedProgress
        && !stations.HasChangedTimelines && !Batches.IsDirty && !Handlers.IsDirty && !Outputs.DeadLetters.IsDirty && !Suspensions.IsDirty;

    /// <summary>
    /// True if outbox acknowledgements are unsaved. They are written with the next change, or alone after a delay. Otherwise a crash would
    /// resend results that were delivered long ago.
    /// </summary>
    public bool HasAcknowledged => !IsOutdated && Outputs.Outbox.HasAcknowledged;

    /// <summary>True if the shard has consumed records since its last checkpoint.</summary>
    public bool HasUnsavedRecords => cursors.IsDirty;

    /// <summary>
    /// The time from which results, calls, another shard or an operator wait for the next checkpoint; 0 if they already do, and null if nobody will.
    /// </summary>
    public long? AwaitedMs =>
        Outputs.IsUrgent || receiver.IsAwaited || NeedsPromptCommit || backlog.UnsavedShare >= DeferringFullnessMax
        || (Outputs.CommitDueMs is not null && (Calls.IsClosed || Calls.IsHolding)) ? 0 : Outputs.CommitDueMs;

    /// <summary>True if calls, a producer, a deadline or an operator cannot continue before the next checkpoint.</summary>
    public bool NeedsPromptCommit =>
        Outputs.Claim.IsUnsaved || Calls.IsWaiting || Handlers.IsUrgent || Commands.IsUnsaved || Outputs.DeadLetters.IsAwaited
        || exchange.AwaitedNumber > CheckpointNumber;

    /// <summary>
    /// True if no call is running and no output for a topic is unsent, so the shard can be released. The next owner sends any remaining
    /// messages to other shards.
    /// </summary>
    public bool IsDrained =>
        IsOutdated ? Outputs.Outbox.UnacknowledgedCount == 0
            : Calls.RunningCount == 0 && Outputs.Outbox.OutputCount == 0 && !Outputs.IsWaiting;

    // The stored positions of a lagging shard must show its progress.
    private bool MayDeferPositions =>
        cursors.UnsavedOffsets < DeferredMax && Fullness < DeferringFullnessMax && !Array.Exists(Outputs.Clocks.All, static clock => clock.IsLagging);

    // Until crash recovery has scanned all pending calls, do not record a graceful release: the next owner must keep persisting attempts.
    private bool MayRelease => stations.IsScanned || !Calls.IsWriteAhead;

    /// <summary>See <see cref="ShardBacklog.CapacityFor"/>.</summary>
    public double CapacityFor(TopicLoad load, bool hasBacklog) => backlog.CapacityFor(load, hasBacklog);

    /// <summary>See <see cref="PartitionCursors.Open"/>.</summary>
    public void Open(SourceOpening opening)
    {
        IsBusy = true;
        cursors.Open(opening);
        IsBusy = false;
    }

    /// <summary>See <see cref="PartitionCursors.Warming"/>.</summary>
    public WarmingPartitions Warming => cursors.Warming;

    /// <summary>See <see cref="PartitionCursors.FetchOffset"/>.</summary>
    public long? FetchOffset(SourceOpening opening) => cursors.FetchOffset(opening);

    /// <summary>See <see cref="PartitionCursors.MayRead"/>.</summary>
    public bool MayRead(TopicPartition partition) => cursors.MayRead(partition);

    /// <summary>Returns the next offset to apply in a source partition; null if the shard has no position there.</summary>
    public long? PositionOf(TopicPartition source) => cursors.Of(source).Next;

    /// <inheritdoc cref="ShardProgress.UpdateApplied"/>
    internal void UpdateEndOffsets(LogEnds ends, long nowMs)
    {
        Progress.UpdateApplied(ends, nowMs);
        idleClocks.SettleActivities(nowMs);
    }

    /// <inheritdoc cref="IdleClocks.AwaitsProducers"/>
    /// <param name="untilMs">The time to which the clock would move. It need not wait if it passes no timer.</param>
    public bool AwaitsProducers(GroupClock clock, long untilMs, long nowMs) =>
        Calls.Modules.WithTimers.Count > 0 && !Progress.IsAligning && stations.MayHaveTimer(clock, untilMs)
        && idleClocks.AwaitsProducers(clock, Calls.Modules.WithTimers, nowMs);

    /// <summary>Renews the shard's budget, and resumes the buffered records.</summary>
    public void StartTurn(long nowMs)
    {
        turn.Renew();
        if (backlog.Count > 0) arrivals.Resume(nowMs);
    }

    /// <summary>See <see cref="ShardMessages.Receive"/>.</summary>
    public void Receive(ShardMessage message, long nowMs)
    {
        messages.Receive(message, nowMs);
        if (message.StoreId != settings.StoreId || Calls.IsClosed) return;
        for (var index = 0; index < message.StatusRequests.Count; index++) exchange.Receive(message.From, message.StatusRequests[index]);
        for (var index = 0; index < message.Statuses.Count; index++) overdue.Receive(message.From, message.Statuses[index], nowMs);
    }

    /// <summary>See <see cref="ShardMessages.Take"/>.</summary>
    public void TakeMessages(long nowMs, List<NodeEffect> effects)
    {
        messages.Take(nowMs, effects);
        Suspensions.TakeMessages(effects);
        exchange.TakeMessages(effects);
    }

    /// <summary>Collects the pending store reads: the required stations and the next page of a scan.</summary>
    public void TakeLoads(List<NodeEffect> effects)
    {
        if (!Calls.IsClosed) stations.TakeLoads(effects);
    }

    /// <summary>Handles loaded stations and resumes the work that waited for them. A station without rows is new.</summary>
    public void StationsLoaded(IReadOnlyList<string> ids, IReadOnlyList<EntityState> rows, long nowMs)
    {
        stations.Loaded(ids, rows, nowMs, Commands.Loaded);
        arrivals.Resume(nowMs);
    }

    /// <summary>Handles a page of rows that a scan requested.</summary>
    public void PageLoaded(EntityKind kind, string? after, IReadOnlyList<EntityState> rows, long nowMs)
    {
        if (StationRows.IsBeforeWindows(kind, after))
        {
            var station = StationRows.StationOf(after!);
            var gone = rows.Select(row => row.Key)
                .Where(key => StationRows.StationOf(key) == station && !StationRows.HasWindow(settings.Pipeline, key));
            Commands.WindowsFound(station, [.. gone], nowMs);
            return;
        }

        stations.PageLoaded(kind, after, rows, nowMs);
        arrivals.Resume(nowMs);
    }

    /// <summary>
    /// Replays or discards dead letters in number order. They must have been read from the store in this owner's epoch. Dead letters that
    /// are already closed are skipped.
    /// </summary>
    public void CloseDeadLetters(IReadOnlyList<DeadLetter> deadLetters, DeadLetterState state, string by, long nowMs)
    {
        foreach (var deadLetter in deadLetters.OrderBy(deadLetter => deadLetter.Id!.Value.Number))
        {
            if (!Outputs.DeadLetters.Close(deadLetter, state, by, nowMs)) continue;
            if (state == DeadLetterState.Replayed && deadLetter.Reason.Code == DeadLetter.HandlerFailed) Handlers.Replay(deadLetter, nowMs);
            else if (state == DeadLetterState.Replayed && deadLetter.Reason.Code == DeadLetter.PayloadRefused) Refusals.Replay(deadLetter, nowMs);
            else if (state == DeadLetterState.Replayed) Outputs.Replay(deadLetter, nowMs);
            // A log line for each of thousands of calls would displace all others.
            if (deadLetter.Call is null) Outputs.Raise(new DeadLetterClosed(Id, deadLetter.Id!.Value, state, by));
        }
    }

    /// <summary>Uploads the results of replayed calls. Their dead letters must have been read from the store in this owner's epoch.</summary>
    public void Upload(string module, IReadOnlyList<ReplayedCall> calls, string by, long nowMs) =>
        new ReplayUploads(settings.Pipeline.Modules[module], Outputs, Handlers, nowMs).Add(calls, by);

    /// <summary>Fires the timers that are due at <paramref name="nowMs"/>.</summary>
    public void TimePassed(long nowMs)
    {
        foreach (var component in timers) component.TimePassed(nowMs);
        if (nowMs - sweptMs < SweepIntervalMs) return;
        sweptMs = nowMs;
        Outputs.DeadLetters.TimePassed(nowMs);
        stations.Sweep(nowMs);
        idleClocks.SettleActivities(nowMs);
    }

    /// <summary>Limits every timer to its own duration from the current time, after the clock was set back.</summary>
    public void ClockSetBack(long byMs, long nowMs)
    {
        sweptMs = Math.Min(sweptMs, nowMs);
        foreach (var component in timers) component.ClockSetBack(byMs, nowMs);
        if (Outputs.CommitDueMs is { } dueMs) Outputs.CommitBy(dueMs - byMs);
    }

    /// <summary>See <see cref="CallRegister.StartIsolated"/>.</summary>
    internal void StartIsolatedCall(long nowMs)
    {
        IsBusy = true;
        if (Calls.StartIsolated(nowMs) is Station station) stations.Track(station);
        IsBusy = false;
    }

    /// <summary>Starts as many of the calls that a crash has interrupted as their limit allows.</summary>
    internal void StartCrashedCalls(long nowMs)
    {
        IsBusy = true;
        while (Calls.StartCrashed(nowMs) is { } owner)
        {
            if (owner is Station station) stations.Track(station);
        }

        IsBusy = false;
    }

    /// <summary>Handles the end of a module call.</summary>
    /// <param name="releases">False for a timed-out call whose code is still running.</param>
    public void CallReturned(CallId call, CallOutcome outcome, bool releases, long nowMs)
    {
        if (outcome.Kind == CallOutcomeKind.Deferred) Suspensions.Deferred(call, nowMs);
        if (Calls.Returned(call, outcome, releases, nowMs) is Station station) stations.Track(station);
    }

    /// <summary>Signals that the code of a timed-out call has returned.</summary>
    public void CallReleased(CallId call, long nowMs)
    {
        if (Calls.Released(call, nowMs) is Station station) stations.Track(station);
    }

    /// <summary>
    /// Prepares the shard's release. No more calls start, running calls may finish, and the remaining work is left to the next owner.
    /// </summary>
    public void StopCalls()
    {
        Calls.Close();
        arrivals.Clear();
        stations.Residents.Close();
    }

    /// <summary>Includes the positions in the next checkpoint that have long been moved only by the records of other shards.</summary>
    public void EndDeferral()
    {
        if (cursors.HasOldSkips) cursors.TouchMoved();
    }

    /// <summary>Takes a checkpoint of all changes since the previous one. Only one checkpoint may be in progress.</summary>
    /// <param name="release">True for the owner's last checkpoint before a graceful release.</param>
    public ShardCheckpoint TakeCheckpoint(bool release, long nowMs)
    {
        IsBusy = true;
        if (committing is not null) throw new InvalidOperationException($"A checkpoint of shard {Id} is already in progress.");
        var checkpoint = IsOutdated ? TakeAckCheckpoint() : TakeChanges(release, nowMs);
        IsBusy = false;
        return checkpoint;
    }

    private ShardCheckpoint TakeChanges(bool release, long nowMs)
    {
        if (release)
        {
            Handlers.Interrupt();
            stations.InterruptCalls();
            cursors.TouchMoved();
        }

        if (!MayDeferPositions) EndDeferral();
        Outputs.Pack(nowMs);
        CheckpointNumber++;
        List<EntityState> entities = [.. Calls.DeletedRows];
        stations.TakeChanged(CheckpointNumber, entities);
        globals.TakeChanged(entities);
        foreach (var observer in observers)
        {
            if (observer.TakeChanged() is { } state) entities.Add(new EntityState(EntityKind.Global, observer.Topic.Name, state));
        }

        Batches.TakeChanged(entities);
        Handlers.TakeChanged(entities);
        var added = Outputs.Outbox.TakeAdded();
        var expired = Outputs.DeadLetters.TakeExpired(nowMs);
        var checkpoint = new ShardCheckpoint
        {
            Shard = Id,
            Epoch = Epoch,
            Number = CheckpointNumber,
            ShardState = settings.HasStore ? recovery.Save(nowMs) : [],
            Entities = entities,
            Positions = cursors.TakeChanged(),
            DedupOffsets = DedupOffsets.TakeChanged(),
            OutboxAdded = added,
            OutboxRemoved = Outputs.Outbox.TakeRemoved(),
            DeadLettersAdded = Outputs.DeadLetters.TakeAdded(),
            DeadLettersChanged = Outputs.DeadLetters.TakeChanged(),
            FailedCallsChanged = Outputs.DeadLetters.TakeChangedCalls(),
            DeadLettersExpired = expired,
            Release = release && MayRelease,
            Version = settings.ConfigurationVersion,
        };
        committing = (checkpoint, Outputs.Outbox.TakeHeld(), nowMs);
        couldRelease.Taken = MayRelease;
        Outputs.Claim.CheckpointTaken();
        Calls.CheckpointTaken();
        receiver.CheckpointTaken();
        exchange.CheckpointTaken(checkpoint.Number);
        Commands.CheckpointTaken(checkpoint.Number);
        return checkpoint;
    }

    /// <summary>Handles a committed checkpoint. Its outputs may be sent, and the calls that waited for it may start.</summary>
    public void Committed(long number)
    {
        if (committing is not { } taken || taken.Checkpoint.Number != number) return;
        committing = null;
        committedNumber = number;
        committedState = taken.Checkpoint.ShardState;
        if (IsOutdated) return;
        Outputs.Outbox.Committed(taken.Checkpoint.OutboxAdded, taken.Held);
        Outputs.Claim.CheckpointCommitted();
        receiver.CheckpointCommitted();
        exchange.Committed(number);
        Commands.Committed(number);
        couldRelease.Committed = couldRelease.Taken;
        Handlers.Committed();
        Calls.CheckpointCommitted(stations.IsScanned);
        stations.Committed(number);
    }

    /// <summary>
    /// Handles a checkpoint that was rejected because the routing rules have changed. The next owner repeats the work since the previous
    /// checkpoint. The shard accepts no more input, but stays until its sent outputs are acknowledged, so that they are not sent twice.
    /// </summary>
    public void Outdated(long number)
    {
        if (committing is not { } taken || taken.Checkpoint.Number != number) return;
        committing = null;
        CheckpointNumber = committedNumber;
        IsOutdated = true;
        StopCalls();
        Outputs.Outbox.NotCommitted(taken.Checkpoint.OutboxAdded, taken.Held);
    }

    // This checkpoint holds only acknowledgements. They do not depend on routing, so it is valid for every configuration version.
    private ShardCheckpoint TakeAckCheckpoint()
    {
        var checkpoint = new ShardCheckpoint
        {
            Shard = Id,
            Epoch = Epoch,
            Number = ++CheckpointNumber,
            ShardState = committedState,
            Entities = [],
            Positions = [],
            DedupOffsets = [],
            OutboxAdded = [],
            OutboxRemoved = Outputs.Outbox.AllAcknowledged(),
            // This checkpoint stores no counts of crashes, so an earlier one must have stored them.
            Release = couldRelease.Committed || !Calls.IsWriteAhead,
            Version = long.MaxValue,
        };
        committing = (checkpoint, [], null);
        return checkpoint;
    }

    private static ISourceObserver[] CreateObservers(ShardSettings settings, ShardOutputs outputs)
    {
        if (settings.Pipeline.Protocol is not IObservingProtocol protocol) return [];
        return [.. settings.Pipeline.DeviceWindows.Values.Select(window => protocol.CreateSourceObserver(window, settings, outputs)).OfType<ISourceObserver>()];
    }
}
