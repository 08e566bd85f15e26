using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// The state machine that makes the decisions of an executor: which shards it runs and in which phase, when to commit and what to send. It
/// performs no I/O. The host executes its effects and reports the results as messages.
/// </summary>
/// <remarks>Invariants: A shard's state is read only after its epoch was raised. A node has one commit in progress at a time, and a fenced
/// shard does not fail the other shards in it. A commit with an unknown outcome loses its shards. A fenced shard that is still assigned to
/// the node is taken over again after a random delay.</remarks>
internal sealed partial class NodeCore
{
    private readonly NodeSettings settings;
    private readonly SortedList<ShardId, ShardSlot> slots = [];
    private readonly NodeCommits commits;
    private readonly CallIsolation isolation;
    private readonly ExecutorSuspensions suspensions;

    // The distinct slots that changed since effects were last collected. The flag means that any slot may have changed.
    private readonly List<ShardSlot> touched = [];
    private readonly List<ShardSlot> committing = [];
    private bool isAnyTouched = true;
    private readonly List<OutboxEntry> sendable = [];
    private readonly ShardReaders sources;
    private readonly List<ShardId> reading = [];
    private readonly Dictionary<string, long> appliedBefore = new(StringComparer.Ordinal);

    // Uncollected events of shards that this node has given up.
    private readonly List<ShardEvent> lastEvents = [];
    private readonly Random random;
    private long clockMs;
    private bool isStopping;
    private bool isHolding;
    private ShardSettings shardSettings;
    private long requestedVersion;

    // The slot being worked on. An exception leaves it set.
    private ShardSlot? entered;

    public NodeCore(NodeSettings settings)
    {
        this.settings = settings;
        shardSettings = settings.Shards;
        random = new Random(settings.Seed);
        sources = new ShardReaders(settings.Fetching);
        commits = new NodeCommits(settings, slots, DrawPauseMs);
        isolation = new CallIsolation(slots, isCoordinated: settings.Executors > 1);
        suspensions = new ExecutorSuspensions(isolation);
    }

    /// <summary>The oldest configuration version that this node or any of its shards runs.</summary>
    public long ConfigurationVersion =>
        Running.Select(shard => shard.ConfigurationVersion).Append(shardSettings.ConfigurationVersion).Min();

    /// <summary>The shards that this node runs.</summary>
    public IEnumerable<Shard> Running => slots.Values.Where(slot => slot.Shard is not null).Select(slot => slot.Shard!);

    /// <summary>The number of pending calls in all shards: waiting, queued or running.</summary>
    public int PendingCalls
    {
        get
        {
            var count = 0;
            for (var index = 0; index < slots.Count; index++) count += slots.GetValueAtIndex(index).Shard?.Calls.PendingCount ?? 0;
            return count;
        }
    }

    /// <summary>The work that remains before resharding, assuming that this node is to run all shards.</summary>
    public Alignment Alignment =>
        Alignment.Of([.. slots.Values.Where(slot => slot.Phase == ShardPhase.Running).Select(slot => slot.Shard!)], sources.Openings,
            shardSettings.ShardCount);

    /// <summary>Every shard that the node manages, with its phase.</summary>
    public IEnumerable<(ShardId Shard, ShardPhase Phase)> Phases => slots.Select(pair => (pair.Key, pair.Value.Phase));

    /// <inheritdoc cref="Stations.CallRegister.CountFast"/>
    public int CountFastCalls(long nowMs)
    {
        var count = 0;
        for (var index = 0; index < slots.Count; index++) count += slots.GetValueAtIndex(index).Shard?.Calls.CountFast(nowMs) ?? 0;
        return count;
    }

    public Shard? Find(ShardId shard) => slots.TryGetValue(shard, out var slot) ? slot.Shard : null;

    /// <inheritdoc cref="ShardReader.HasWaitingRuns"/>
    public bool HasWaitingRuns(ShardId shard) => sources.HasWaitingRuns(shard);

    /// <inheritdoc cref="ShardReader.Waits"/>
    public IReadOnlyList<MergeWait> WaitsOf(ShardId shard) => sources.WaitsOf(shard);

    /// <summary>
    /// Returns the number of station events applied since the node started, by topic. It includes shards that the node has given up.
    /// </summary>
    public Dictionary<string, long> AppliedByTopic()
    {
        var applied = new Dictionary<string, long>(appliedBefore, StringComparer.Ordinal);
        foreach (var shard in Running) AddApplied(shard, applied);
        return applied;
    }

    /// <summary>Collects the events that shards have raised since the last call.</summary>
    public void TakeEvents(List<ShardEvent> events)
    {
        events.AddRange(lastEvents);
        lastEvents.Clear();
        for (var index = 0; index < slots.Count; index++)
        {
            if (slots.GetValueAtIndex(index).Shard is not { Outputs.Events.Count: > 0 } shard) continue;
            events.AddRange(shard.Outputs.Events);
            shard.Outputs.Events.Clear();
        }
    }

    /// <summary>When the node's next timer is due, in ms; null if it only waits for messages.</summary>
    public long? NextDueMs
    {
        get
        {
            Refresh();
            var due = DueTimes.Earlier(commits.RetryMs, commits.DueMs);
            for (var index = 0; index < slots.Count; index++)
            {
                var slot = slots.GetValueAtIndex(index);
                due = DueTimes.Earlier(due, slot.AwaitsTurn ? clockMs : slot.WakeMs);
            }

            return due;
        }
    }

    /// <summary>
    /// Handles one message. Node-wide effects (calls, sends, reports for the fetch hub and the next commit) come from <see cref="Settle"/>,
    /// which runs once for several messages.
    /// </summary>
    public void Handle(NodeMessage message, long nowMs, List<NodeEffect> effects)
    {
        ObserveClock(nowMs, effects);
        try
        {
            Dispatch(message, nowMs, effects);
        }
        catch (Exception failure) when (IsContainable(failure))
        {
            FailShard(failure, nowMs, effects);
            Handle(message, nowMs, effects);
        }
    }

    private void Dispatch(NodeMessage message, long nowMs, List<NodeEffect> effects)
    {
        // Frequent messages mark only the slots that they affect.
        isAnyTouched |= message is not (RunArrived or MessageArrived or LogEndsSeen or CallRunning or CallReturned
            or CallReleased or CallDoubted or EvidenceCounted or OutputsSent or OutputRefused or TimePassed);
        Route(message, nowMs, effects);
        entered = null;
    }

    private void Supervise(SupervisorMessage message, long nowMs, List<NodeEffect> effects)
    {
        suspensions.Remember(message);
        foreach (var slot in slots.Values.Where(slot => slot.Shard is not null).ToList())
            RunOnce(slot, () => suspensions.Pass(message, slot.Shard!.Suspensions, nowMs, effects), nowMs, effects);
    }

    private void CheckEpochs(EpochsSeen seen, long nowMs, List<NodeEffect> effects)
    {
        // A lower epoch was read before the takeover.
        foreach (var slot in slots.Values.Where(slot => slot.Shard?.Epoch.Value < seen.Epochs.GetValueOrDefault(slot.Id).Value).ToList())
            Fenced(slot, nowMs, effects);
    }

    // When the clock is set back, all timers move with it. Otherwise nothing would be committed until the clock had caught up.
    private void ObserveClock(long nowMs, List<NodeEffect> effects)
    {
        var back = clockMs - nowMs;
        clockMs = nowMs;
        if (back > 0) SetClockBack(back, nowMs, effects);
    }

    private void SetClockBack(long back, long nowMs, List<NodeEffect> effects)
    {
        commits.SetBack(back);
        sources.ClockSetBack(back, nowMs);
        isAnyTouched = true;
        foreach (var slot in slots.Values.ToList())
        {
            slot.SetBack(back);
            if (slot.Phase == ShardPhase.Running) RunOnce(slot, () => slot.Shard!.ClockSetBack(back, nowMs), nowMs, effects);
        }

        entered = null;
    }

    private void Finish(IReadOnlyList<CheckpointOutcome> outcomes, long nowMs, List<NodeEffect> effects)
    {
        foreach (var (slot, number, outcome) in commits.Finish(outcomes, nowMs, effects))
        {
            var step = (core: this, slot, number, outcome, nowMs, effects);
            RunOnce(slot, step, static the => the.core.Finish(the.slot, the.number, the.outcome, the.nowMs, the.effects), nowMs, effects);
        }
    }

    private void Finish(ShardSlot slot, long number, CheckpointOutcome outcome, long nowMs, List<NodeEffect> effects)
    {
        if (outcome == CheckpointOutcome.Fenced)
        {
            Fenced(slot, nowMs, effects);
        }
        else if (outcome == CheckpointOutcome.Outdated)
        {
            slot.Shard!.Outdated(number);
            Restart(slot, nowMs, effects);
        }
        else
        {
            slot.Shard!.Committed(number);
            slot.Shard.Handlers.StartDue(nowMs);
            // If crash recovery was incomplete, the final checkpoint did not record a graceful release, so the next owner also uses
            // write-ahead attempts.
            if (slot.IsEnding) Released(slot, nowMs, effects);
        }
    }

    private void Assign(IReadOnlyList<ShardId> shards, List<NodeEffect> effects)
    {
        // The cluster learns of the shutdown shortly and revokes these shards.
        if (isStopping) return;
        foreach (var shard in shards)
        {
            if (slots.TryGetValue(shard, out var slot))
            {
                slot.IsAssigned = true;
                continue;
            }

            slots.Add(shard, slot = new ShardSlot(shard) { IsAssigned = true });
            TakeOver(slot, effects);
        }
    }

    private void TakeOver(ShardSlot slot, List<NodeEffect> effects)
    {
        slot.Phase = ShardPhase.TakingOver;
        slot.TakenOverFor = shardSettings.ConfigurationVersion;
        effects.Add(new TakeOver(slot.Id));
    }

    private void Revoke(IReadOnlyList<ShardId> shards, long nowMs, List<NodeEffect> effects)
    {
        foreach (var shard in shards)
        {
            if (!slots.TryGetValue(shard, out var slot))
            {
                effects.Add(new ReleaseShard(shard, true));
                continue;
            }

            slot.IsAssigned = false;
            if (slot.Phase == ShardPhase.Waiting) Remove(slot, true, effects);
            if (slot.Phase != ShardPhase.Running) continue;
            slot.Phase = ShardPhase.Releasing;
            slot.DueMs = nowMs + settings.ReleaseLimitMs;
            Enter(slot).Shard!.StopCalls();
            sources.Ended(slot.Id);
        }
    }

    private void Lose(IReadOnlyList<ShardId> shards, List<NodeEffect> effects)
    {
        foreach (var shard in shards)
        {
            if (!slots.TryGetValue(shard, out var slot)) continue;
            slot.IsAssigned = false;
            Stop(slot, effects);
            // A takeover in progress completes on its own, and its result is then discarded.
            if (slot.Phase != ShardPhase.TakingOver) Remove(slot, false, effects);
        }
    }

    private void Start(ShardTakenOver started, long nowMs, List<NodeEffect> effects)
    {
        var recovered = started.Recovered;
        if (!slots.TryGetValue(recovered.Shard, out var slot) || slot.Phase != ShardPhase.TakingOver) return;
        if (!slot.IsAssigned)
        {
            Remove(slot, true, effects);
            return;
        }

        // The store requires newer routing rules than this node has.
        if (recovered.MinVersion > shardSettings.ConfigurationVersion)
        {
            effects.Add(new ReadConfiguration(requestedVersion = Math.Max(requestedVersion, recovered.MinVersion)));
            WaitFor(slot, nowMs);
            return;
        }

        // A newer version arrived during the takeover. It may read partitions that have not been checked, and the store may already require
        // it.
        if (slot.TakenOverFor < shardSettings.ConfigurationVersion)
        {
            TakeOver(slot, effects);
            return;
        }

        Enter(slot);
        var shard = new Shard(shardSettings, recovered, new TurnBudget(settings.Meter, settings.TurnCostMax), nowMs);
        if (isHolding) shard.Calls.Hold();
        suspensions.Started(shard, nowMs);
        slot.Shard = shard;
        slot.Phase = ShardPhase.Running;
        slot.IsReloading = false;
        slot.LoggedFailure = null;
        slot.Failure = null;
        effects.Add(new AnnounceShard(slot.Id));
        sources.Started(shard, nowMs);
        if (shardSettings.IsExactlyOnce) effects.Add(new OpenOutputs(slot.Id, shard.Epoch, shard.Outputs.Claim.Writer, TakeSendable(shard)));
    }

    private void TakeOverLater(TakeOverFailed failed, long nowMs, List<NodeEffect> effects)
    {
        if (!slots.TryGetValue(failed.Shard, out var slot) || slot.Phase != ShardPhase.TakingOver) return;
        if (slot.LoggedFailure != failed.Reason)
            effects.Add(new Warn($"Cannot take over shard {failed.Shard}; retrying. Cause: {failed.Reason}"));
        slot.LoggedFailure = failed.Reason;
        if (slot.IsAssigned) WaitFor(slot, nowMs);
        else Remove(slot, true, effects);
    }

    private void Reload(ShardSettings newer, long nowMs, List<NodeEffect> effects)
    {
        if (newer.ConfigurationVersion < shardSettings.ConfigurationVersion) return;
        if (newer.ConfigurationVersion == shardSettings.ConfigurationVersion && newer.HasSamePartitions(shardSettings)) return;
        shardSettings = newer;
        if (isStopping) return;
        foreach (var slot in slots.Values.ToList())
        {
            // A takeover in progress picks up the new version anyway. A waiting shard may have been waiting for this version.
            if (slot.Phase == ShardPhase.Waiting) slot.DueMs = Math.Min(slot.DueMs, nowMs);
            if (slot.Phase == ShardPhase.Running) RunOnce(slot, () => Restart(slot, nowMs, effects), nowMs, effects);
        }
    }

    // Releases the shard and takes it over again if it is still assigned to this node.
    private void Restart(ShardSlot slot, long nowMs, List<NodeEffect> effects)
    {
        slot.IsEnding = false;
        if (slot.Phase == ShardPhase.Running)
        {
            Revoke([slot.Id], nowMs, effects);
            slot.IsAssigned = true;
        }

        slot.IsReloading = true;
        slot.DueMs = nowMs + Math.Min(settings.ReleaseLimitMs, settings.ReloadLimitMs);
    }

    private void Read(RunArrived read, long nowMs)
    {
        commits.RecordsArrived(nowMs);
        for (var index = 0; index < slots.Count; index++)
        {
            var slot = slots.GetValueAtIndex(index);
            if (slot.Phase != ShardPhase.Running || !read.Run.Opening.IsReadBy(slot.Id)) continue;
            Touch(slot);
            // Timers that were due before these records arrived fire first.
            if (slot.Shard!.NextDueMs <= nowMs) slot.Shard.TimePassed(nowMs);
        }

        entered = null;
        sources.Receive(read.Run, read.Shards, nowMs);
    }

    // Returns the slot that requested a load; null if the shard has been given up or is being released.
    private ShardSlot? SlotOf(ShardLoad load) =>
        slots.TryGetValue(load.Shard, out var slot) && slot.Phase == ShardPhase.Running && slot.Shard!.Epoch == load.Epoch
            ? Enter(slot) : null;

    private void ScheduleLoadRetry(LoadFailed failed, long nowMs, List<NodeEffect> effects)
    {
        if (SlotOf(failed.Load) is not { } slot) return;
        effects.Add(new Warn($"Cannot load stations of shard {slot.Id}; retrying. Cause: {failed.Reason}"));
        slot.FailedLoads.Add(failed.Load);
        slot.LoadRetryMs ??= nowMs + DrawPauseMs();
    }

    private void Sent(OutputsSent sent)
    {
        if (Touch(sent.Shard) is { } shard && shard.Epoch == sent.Epoch)
            shard.Outputs.Outbox.Acknowledged(sent.Destination, sent.UpToSequence);
    }

    private Shard? ActiveShard(ShardId shard, Epoch epoch) =>
        slots.TryGetValue(shard, out var slot) && slot.Phase == ShardPhase.Running && slot.Shard!.Epoch == epoch ? Enter(slot).Shard : null;

    private void Execute(StationCommandIssued request, long nowMs, List<NodeEffect> effects)
    {
        if (ActiveShard(request.Shard, request.Epoch) is { } shard)
            shard.Commands.OnRequest(new StationRequest(request.Number, request.Station, request.Command, request.By, request.Module), nowMs);
        else effects.Add(new StationCommandEnded(request.Number, StationCommandOutcome.NotCarriedOut));
    }

    private void PassTime(long nowMs, List<NodeEffect> effects)
    {
        Refresh();
        for (var index = 0; index < slots.Count; index++)
        {
            var slot = slots.GetValueAtIndex(index);
            if (!(slot.WakeMs <= nowMs || slot.AwaitsTurn)) continue;
            Touch(slot);
            if (slot.Phase == ShardPhase.Running && slot.Shard!.NextDueMs <= nowMs) slot.Shard.TimePassed(nowMs);
            // After the timers, which could otherwise spend every turn before it reaches a record.
            if (slot.AwaitsTurn) slot.Shard!.StartTurn(nowMs);
            if (slot.Phase == ShardPhase.Running && slot.LoadRetryMs <= nowMs)
            {
                slot.LoadRetryMs = null;
                effects.AddRange(slot.FailedLoads);
                slot.FailedLoads.Clear();
            }

            if (slot.Phase != ShardPhase.Waiting || slot.DueMs > nowMs) continue;
            TakeOver(slot, effects);
        }

        entered = null;
        commits.RetryIfDue(nowMs, effects);
    }

    /// <summary>Emits the effects of the messages handled so far: calls, sends, reports for the fetch hub and the next commit.</summary>
    /// <param name="mayCommit">False postpones a due commit to the next call.</param>
    public void Settle(long nowMs, List<NodeEffect> effects, bool mayCommit = true)
    {
        ObserveClock(nowMs, effects);
        try
        {
            SettleShards(nowMs, effects);
        }
        catch (Exception failure) when (IsContainable(failure))
        {
            FailShard(failure, nowMs, effects);
            Settle(nowMs, effects, mayCommit: false);
        }

        if (mayCommit && commits.IsDue(nowMs)) StartCommit(nowMs, effects);
    }

    private void StartCommit(long nowMs, List<NodeEffect> effects)
    {
        List<ShardCheckpoint> checkpoints = [];
        // A failure can remove a slot.
        for (var index = 0; index < slots.Count; index++) committing.Add(slots.GetValueAtIndex(index));
        foreach (var slot in committing)
            RunOnce(slot, (commits, slot, checkpoints, nowMs), static the => the.commits.AddCheckpoint(the.slot, the.checkpoints, the.nowMs), nowMs, effects);
        committing.Clear();
        commits.Start(checkpoints, nowMs, effects);
    }

    private void SettleShards(long nowMs, List<NodeEffect> effects)
    {
        // This runs first, because waiting runs change the shards.
        sources.Settle(nowMs, effects, reading);
        foreach (var shard in reading) Touch(shard);
        reading.Clear();
        entered = null;
        isAnyTouched |= isolation.Settle(nowMs, effects);
        commits.SettleOutcomes();
        if (isAnyTouched)
        {
            for (var index = 0; index < slots.Count; index++) SettleSlot(slots.GetValueAtIndex(index), nowMs, effects);
        }
        else
        {
            // Effects are emitted in shard order, regardless of message order.
            if (touched.Count > 1) touched.Sort((left, right) => left.Id.CompareTo(right.Id));
            foreach (var slot in touched) SettleSlot(slot, nowMs, effects);
        }

        Refresh();
        foreach (var slot in touched) slot.IsTouched = false;
        touched.Clear();
        isAnyTouched = false;
    }

    private void SettleSlot(ShardSlot slot, long nowMs, List<NodeEffect> effects)
    {
        if (Enter(slot).Shard is not { } shard) return;
        if (shard.AwaitedVersion > Math.Max(requestedVersion, shardSettings.ConfigurationVersion))
            effects.Add(new ReadConfiguration(requestedVersion = shard.AwaitedVersion.Value));
        shard.StartCrashedCalls(nowMs);
        isolation.Dispatch(shard, effects);
        shard.TakeLoads(effects);
        shard.Commands.TakeEnded(effects);
        foreach (var (destination, upTo) in shard.Outputs.Outbox.TakeReleased()) effects.Add(new ReleaseOutputs(slot.Id, shard.Epoch, destination, upTo));
        shard.TakeMessages(nowMs, effects);
        if (shard.Outputs.Claim.TakeConfirmed() is { } generation) effects.Add(new ConfirmClaim(slot.Id, shard.Epoch, generation));
        if (TakeSendable(shard) is [_, ..] entries) effects.Add(new SendOutputs(slot.Id, shard.Epoch, entries));
    }

    private OutboxEntry[] TakeSendable(Shard shard)
    {
        shard.Outputs.Outbox.TakeSendable(sendable);
        var entries = sendable.ToArray();
        sendable.Clear();
        return entries;
    }

    private ShardSlot Enter(ShardSlot slot) => entered = slot;

    private void Touch(ShardSlot slot)
    {
        Enter(slot);
        if (slot.IsTouched) return;
        slot.IsTouched = true;
        touched.Add(slot);
    }

    // Marks a shard as changed before it receives a message.
    private Shard? Touch(ShardId shard)
    {
        if (!slots.TryGetValue(shard, out var slot)) return null;
        Touch(slot);
        return slot.Shard;
    }

    // Updates the cached due times of the changed slots only. There are many slots, and usually few of them are active.
    private void Refresh()
    {
        if (isAnyTouched)
        {
            for (var index = 0; index < slots.Count; index++) Enter(slots.GetValueAtIndex(index)).Refresh();
        }
        else
        {
            foreach (var slot in touched) Enter(slot).Refresh();
        }

        entered = null;
    }

    private void Fenced(ShardSlot slot, long nowMs, List<NodeEffect> effects)
    {
        effects.Add(new ShardFenced(slot.Id, slot.Shard!.Epoch));
        Lose(slot, nowMs, effects);
    }

    private void Released(ShardSlot slot, long nowMs, List<NodeEffect> effects)
    {
        // The next owner takes on the calls and outputs that did not finish in time.
        var release = new ReleaseShard(slot.Id, true, slot.CallsUnfinished, slot.Shard!.Outputs.Outbox.OutputCount);
        Stop(slot, effects);
        if (slot.IsAssigned && !isStopping)
        {
            effects.Add(release);
            if (slot.IsReloading)
            {
                TakeOver(slot, effects);
            }
            else
            {
                WaitFor(slot, nowMs);
            }
        }
        else
        {
            slots.Remove(slot.Id);
            effects.Add(release);
        }
    }

    private void Lose(ShardSlot slot, long nowMs, List<NodeEffect> effects)
    {
        Stop(slot, effects);
        if (slot.IsAssigned && !isStopping) WaitFor(slot, nowMs);
        else Remove(slot, false, effects);
    }

    private int DrawPauseMs() => random.Next(settings.RetryPauseMinMs, settings.RetryPauseMaxMs);

    private void WaitFor(ShardSlot slot, long nowMs)
    {
        slot.Phase = ShardPhase.Waiting;
        slot.DueMs = nowMs + DrawPauseMs();
    }

    private void Stop(ShardSlot slot, List<NodeEffect> effects)
    {
        if (Enter(slot).Shard is not { } shard) return;
        sources.Ended(slot.Id);
        effects.Add(new AbandonShard(slot.Id, shard.Epoch));
        shard.Commands.Close(effects);
        AddApplied(shard, appliedBefore);
        lastEvents.AddRange(shard.Outputs.Events);
        slot.Shard = null;
        slot.IsEnding = false;
        slot.FailedLoads.Clear();
        slot.LoadRetryMs = null;
    }

    private void Remove(ShardSlot slot, bool isGraceful, List<NodeEffect> effects)
    {
        slots.Remove(slot.Id);
        effects.Add(new ReleaseShard(slot.Id, isGraceful));
    }

    private static void AddApplied(Shard shard, Dictionary<string, long> to)
    {
        foreach (var (topic, count) in shard.AppliedByTopic) to[topic] = to.GetValueOrDefault(topic) + count;
    }
}
