using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards.Waits;

/// <summary>Finds out why the outcomes of this shard's stations have not reached their batches. See <see cref="BatchEndRule"/>.</summary>
internal sealed class OutcomeStatuses(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, ShardStations stations, ShardBacklog backlog, PartitionCursors cursors,
    ShardSuspensions suspensions)
{
    // A shard that has taken records of a partition within this time makes progress in that partition.
    private const long ReadingMs = 10_000;

    // A backlog extends no deadline after this time without progress, or for a call that has taken this long.
    private const long BacklogStalledMs = 35_000;

    // A batch that was opened this long after the last work on a backlog still belongs to it.
    private const long BacklogEndMs = 1_000;

    // More unacknowledged messages than this are not searched for the outcomes of a batch.
    private const int SearchedBytesMax = 1024 * 1024;

    /// <summary>False while the shard does not know all its pending calls, or leaves them to the next owner.</summary>
    public bool IsReady => stations.IsScanned && !calls.IsClosed;

    /// <summary>The pause after a search, which reads all pending calls and resident stations.</summary>
    public long PauseMs => Math.Min((calls.PendingCount / 25) + (stations.Residents.Stations.Count / 100), BatchWait.RoundMs);

    // The calls behind code that never returns can fill the shard for good.
    private bool IsBlocked => backlog.IsWorkNearLimit && calls.Stuck.Any();

    private OutcomeDelay DelayForInput => IsBlocked ? OutcomeDelay.Stalled : OutcomeDelay.Input;

    /// <summary>Returns the response to each request, in order.</summary>
    public List<OutcomeStatus> Find(IReadOnlyList<(int From, OutcomeStatusRequest Request)> requests, long nowMs)
    {
        var searched = requests.Select(asked => asked.Request).Where(request => !IsUnread(request, nowMs));
        var pending = FindPending(searched.Select(KeyOf), nowMs);
        Dictionary<int, HashSet<BatchKey>?> unacknowledged = [];
        using var relayed = new RelayedEvents(outputs);
        List<OutcomeStatus> statuses = [];
        foreach (var (from, request) in requests)
        {
            var wait = pending.TryGetValue(KeyOf(request), out var found)
                ? Explain(request, found, from, unacknowledged, relayed, nowMs)
                : new CallWait(OutcomeDelay.Unread, 0, request.Module);
            statuses.Add(new OutcomeStatus
            {
                Module = request.Module, BatchId = request.BatchId, Wait = request.Wait, Delay = wait.Delay, OwnMs = wait.OwnMs, DelayedModule = wait.Module,
                ExtendsDeadline = ExtendsDeadline(request, wait, nowMs),
            });
        }

        return statuses;
    }

    /// <summary>Returns true if outcomes of the batch wait for the next checkpoint.</summary>
    public bool HasQueuedOutcomes(OutcomeStatusRequest request) => outputs.HasQueuedOutcomes(request.Module, request.BatchId);

    /// <summary>Returns true if the response may end its batch. The response to the last round before a deadline can arrive after that deadline.</summary>
    public bool MayEndAtDeadline(OutcomeStatusRequest request, OutcomeStatus status)
    {
        if (status.ExtendsDeadline) return false;
        if (ModuleOf(request) is not { Batch.HasDeadline: true } module) return false;
        return request.AgeMs + BatchWait.RoundMs >= settings.BatchOf(module, request.Topic).DeadlineMs;
    }

    /// <summary>Returns true if an outage or a backlog in this shard concerns a batch of this age.</summary>
    public bool IsCatchingUp(ModuleConfiguration module, long ageMs, long nowMs)
    {
        if (suspensions.Delays(module.Name, nowMs)) return true;
        var workedMs = outputs.Clocks.Of(module).BacklogMs;
        var belongsToBacklog = nowMs - ageMs <= workedMs + BacklogEndMs;
        var makesProgress = nowMs - Math.Max(workedMs, calls.ReturnedMs) < BacklogStalledMs;
        return belongsToBacklog && makesProgress;
    }

    /// <summary>Returns true if the shard has a backlog that may add stations to the module's windows.</summary>
    public bool HasUnreadRecords(ModuleConfiguration module, long nowMs)
    {
        if (suspensions.HasUnreadRecords) return true;
        var clock = outputs.Clocks.Of(module);
        var makesProgress = nowMs - clock.BacklogMs is >= 0 and < BacklogStalledMs;
        return clock.IsLagging && makesProgress;
    }

    private static BatchKey KeyOf(OutcomeStatusRequest request) => new(request.Module, request.BatchId);

    private ModuleConfiguration? ModuleOf(OutcomeStatusRequest request) => settings.Pipeline.Modules.GetValueOrDefault(request.Module);

    // In a burst, the faster shards keep asking about records that this shard has not read. These requests need no search, but still mark their record
    // as awaited.
    private bool IsUnread(OutcomeStatusRequest request, long nowMs)
    {
        var isOfOneRecord = ModuleOf(request)?.Batch.Kind == BatchKind.Record;
        if (!isOfOneRecord || settings.IsKeyed(request.Topic)) return false;
        return DelayOfRecords(request, nowMs) == OutcomeDelay.Unread;
    }

    // A response on which the batch may end must account for every outcome, and not only for the pending calls.
    private CallWait Explain(
        OutcomeStatusRequest request, PendingOutcomes pending, int from, Dictionary<int, HashSet<BatchKey>?> unacknowledged, RelayedEvents relayed, long nowMs)
    {
        var coversAllOutcomes = pending.Count >= request.Outstanding;
        var keepsBatchWaiting = pending.Count > 0 && pending.Wait.OwnMs < BatchEndRule.StragglerMinMs;
        if (coversAllOutcomes || keepsBatchWaiting) return pending.Wait;

        var delay = IsSending(request, from, unacknowledged) ? OutcomeDelay.Sending : DelayOfRecords(request, nowMs);
        if (IsRelaying(request, delay, relayed)) delay = DelayForInput;
        var awaitsOnlyCalls = delay == OutcomeDelay.Skipped && pending.Count > 0;
        return awaitsOnlyCalls ? pending.Wait : new CallWait(delay, 0, request.Module);
    }

    /// <param name="unacknowledged">Keeps the results of <see cref="UnacknowledgedBy"/> for the further requests.</param>
    private bool IsSending(OutcomeStatusRequest request, int to, Dictionary<int, HashSet<BatchKey>?> unacknowledged)
    {
        if (HasQueuedOutcomes(request)) return true;
        if (!unacknowledged.ContainsKey(to)) unacknowledged.Add(to, UnacknowledgedBy(to));
        // Messages that are too many to search may hold the outcomes.
        return unacknowledged[to] is not { } sent || sent.Contains(KeyOf(request));
    }

    // The batch of a keyed topic does not know the offsets that other shards have read.
    private bool IsRelaying(OutcomeStatusRequest request, OutcomeDelay delay, RelayedEvents relayed) => settings.IsKeyed(request.Topic)
        ? delay == OutcomeDelay.Stalled && relayed.HasAnyOf(request.Topic)
        : delay == OutcomeDelay.Skipped && relayed.HasAnyUpTo(request.Topic, request.Places);

    private bool ExtendsDeadline(OutcomeStatusRequest request, in CallWait wait, long nowMs)
    {
        if (wait.Delay == OutcomeDelay.Skipped || ModuleOf(request) is not { } module) return false;
        var makesNoProgress = wait.Delay == OutcomeDelay.Stalled || wait.OwnMs >= BacklogStalledMs;
        if (makesNoProgress) return suspensions.Delays(module.Name, nowMs);
        if (IsCatchingUp(module, request.AgeMs, nowMs)) return true;
        return wait.Delay == OutcomeDelay.Unread && request.Places.Any(place => IsReading(new TopicPartition(request.Topic, place.Partition), nowMs));
    }

    private Dictionary<BatchKey, PendingOutcomes> FindPending(IEnumerable<BatchKey> keys, long nowMs)
    {
        Dictionary<BatchKey, PendingOutcomes> found = [];
        foreach (var key in keys) found[key] = default;
        if (found.Count == 0) return found;
        var forInput = DelayForInput;
        foreach (var (station, trigger) in calls.OfStations)
        {
            CallWait? wait = null;
            foreach (var batch in trigger.Batches)
            {
                var key = new BatchKey(trigger.Module, batch.BatchId);
                if (!found.TryGetValue(key, out var known)) continue;
                wait ??= WaitOf(station, trigger, forInput, nowMs);
                found[key] = known.With(wait.Value);
            }
        }

        foreach (var station in stations.Residents.Stations.Values.Where(station => station.Slots.HasWaiting))
        {
            foreach (var (module, batch) in station.Slots.BatchesOf(null))
            {
                var key = new BatchKey(module, batch.BatchId);
                if (found.TryGetValue(key, out var known)) found[key] = known.With(new CallWait(forInput, 0, module));
            }
        }

        return found;
    }

    // A call waits for the first call in its queue, and both wait for their dependencies.
    private CallWait WaitOf(Station station, Trigger trigger, OutcomeDelay forInput, long nowMs)
    {
        if (calls.Modules.Delayed.Contains(trigger.Module)) return new CallWait(OutcomeDelay.Outage, 0, trigger.Module);
        if (trigger.IncompleteDueMs is not null) return new CallWait(forInput, 0, trigger.Module);
        var queue = station.Calls.Of(trigger.Module);
        var first = queue[0];
        // An offline run enforces no timeout.
        var exceedsTimeout = first.Times?.RunningMs > station.Context.Modules[trigger.Module].CallTimeoutMs;
        if (queue.IsStuck || exceedsTimeout) return new CallWait(OutcomeDelay.Stuck, long.MaxValue, trigger.Module);

        var wait = first == trigger ? OwnWaitOf(trigger, nowMs) : WaitOf(station, first, forInput, nowMs);
        foreach (var id in trigger.Awaits)
        {
            if (!calls.TryFind(Math.Abs(id), out var dependency)) continue;
            var other = WaitOf(station, dependency, forInput, nowMs);
            if (!wait.Exceeds(other)) wait = other;
        }

        return wait;
    }

    private static CallWait OwnWaitOf(Trigger trigger, long nowMs)
    {
        var ownMs = CallTimes.OwnMsOf(trigger, nowMs);
        return new CallWait(ownMs > 0 ? OutcomeDelay.Running : OutcomeDelay.Queued, ownMs, trigger.Module);
    }

    // Returns the batches with outcomes that a shard has not acknowledged, or null if there are too many to search.
    private HashSet<BatchKey>? UnacknowledgedBy(int shard)
    {
        var entries = outputs.Outbox.PendingFor(to => to.Partition == shard && to.Topic.StartsWith(MessageChannel.Batches, StringComparison.Ordinal));
        if (entries.Sum(entry => (long)entry.Value.Length) > SearchedBytesMax) return null;
        return [.. entries.SelectMany(entry => WireMessages.Read(BatchEnvelope.Parser, entry.Value, out _)?.Outcomes ?? [])
            .Select(outcome => new BatchKey(outcome.Module, outcome.BatchId))];
    }

    private OutcomeDelay DelayOfRecords(OutcomeStatusRequest request, long nowMs)
    {
        // The events of a keyed topic commit with their manifest, so they cannot be skipped.
        if (settings.IsKeyed(request.Topic)) return UnreadOrStalled(hasRecords: backlog.HasForwardedEvents || backlog.HasRefusedEvents);
        foreach (var place in request.Places)
        {
            var source = new SourcePartition(request.Topic, place.Incarnation, place.Partition);
            var cursor = cursors.Of(new TopicPartition(request.Topic, place.Partition));
            var hasPassed = cursor.Next is not null && !cursors.IsAhead(source, place.Offset);
            if (hasPassed) continue;
            if (cursor.HasWaitingRun) backlog.AwaitedRecord = (source, place.Offset);
            if (IsReading(cursor.Partition, nowMs)) return OutcomeDelay.Unread;
            var hasReadableRun = cursor.HasWaitingRun && cursors.MayRead(cursor.Partition);
            return UnreadOrStalled(hasRecords: cursor.Received > cursor.Next || hasReadableRun);
        }

        return OutcomeDelay.Skipped;
    }

    private OutcomeDelay UnreadOrStalled(bool hasRecords)
    {
        var canContinue = hasRecords && !IsBlocked;
        var waitsForOutage = calls.Modules.Suspended.Count > 0;
        return canContinue || waitsForOutage ? OutcomeDelay.Unread : OutcomeDelay.Stalled;
    }

    private bool IsReading(TopicPartition partition, long nowMs) => Math.Abs(nowMs - cursors.Of(partition).ReceivedMs) < ReadingMs;

    private readonly record struct CallWait(OutcomeDelay Delay, long OwnMs, string Module)
    {
        public bool Exceeds(in CallWait other) => OwnMs != other.OwnMs ? OwnMs > other.OwnMs : Delay > other.Delay;
    }

    /// <summary>The number of pending outcomes of a batch, and the wait with the shortest own time among them.</summary>
    private readonly record struct PendingOutcomes(int Count, CallWait Wait)
    {
        public PendingOutcomes With(in CallWait other)
        {
            var isShortest = Count == 0 || Wait.Exceeds(other);
            return new PendingOutcomes(Count + 1, isShortest ? other : Wait);
        }
    }
}
