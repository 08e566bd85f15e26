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

/// <summary>Finds out why the outcomes of this shard's stations have not reached their batches. See <see cref="OverdueBatches"/>.</summary>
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

    /// <summary>Returns the response to each request, in order.</summary>
    public List<OutcomeStatus> Find(IReadOnlyList<(int From, OutcomeStatusRequest Request)> requests, long nowMs)
    {
        var pending = FindPending(requests.Select(asked => asked.Request).Where(request => !IsUnread(request, nowMs)).Select(KeyOf), nowMs);
        Dictionary<int, HashSet<BatchKey>?> unacknowledged = [];
        List<OutcomeStatus> statuses = [];
        foreach (var (from, request) in requests)
        {
            var isSearched = pending.TryGetValue(KeyOf(request), out var found);
            var (count, wait) = isSearched ? found : (0, new CallWait(OutcomeDelay.Unread, 0, request.Module));
            // The batch may end on this response, so the response must account for every outcome.
            if (isSearched && count < request.Outstanding && (count == 0 || wait.OwnMs >= Batch.StragglerMinMs))
            {
                if (!unacknowledged.TryGetValue(from, out var sent)) unacknowledged.Add(from, sent = UnacknowledgedBy(from));
                var isSending = HasQueuedOutcomes(request) || sent?.Contains(KeyOf(request)) != false;
                var delay = isSending ? OutcomeDelay.Sending : DelayOfRecords(request, nowMs);
                if (count == 0 || delay != OutcomeDelay.Skipped) wait = new CallWait(delay, 0, request.Module);
            }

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
    public bool MayEndAtDeadline(OutcomeStatusRequest request, OutcomeStatus status) =>
        !status.ExtendsDeadline && settings.Pipeline.Modules.TryGetValue(request.Module, out var module) && module.Batch.HasDeadline
        && request.AgeMs + BatchWait.RoundMs >= settings.BatchOf(module, request.Topic).DeadlineMs;

    /// <summary>Returns true if an outage or a backlog in this shard concerns a batch of this age.</summary>
    public bool IsCatchingUp(ModuleConfiguration module, long ageMs, long nowMs) =>
        suspensions.Delays(module.Name, nowMs)
        || (outputs.Clocks.Of(module).BacklogMs is var workedMs && nowMs - ageMs <= workedMs + BacklogEndMs
            && nowMs - Math.Max(workedMs, calls.ReturnedMs) < BacklogStalledMs);

    /// <summary>Returns true if the shard has a backlog that may add stations to the module's windows.</summary>
    public bool HasUnreadRecords(ModuleConfiguration module, long nowMs) =>
        suspensions.HasUnreadRecords || (outputs.Clocks.Of(module) is { IsLagging: true } clock && nowMs - clock.BacklogMs is >= 0 and < BacklogStalledMs);

    private static BatchKey KeyOf(OutcomeStatusRequest request) => new(request.Module, request.BatchId);

    // In a burst, the faster shards keep asking about records that this shard has not read. These requests need no search, but still mark their record
    // as awaited.
    private bool IsUnread(OutcomeStatusRequest request, long nowMs) =>
        !settings.IsKeyed(request.Topic) && settings.Pipeline.Modules.TryGetValue(request.Module, out var module) && module.Batch.Kind == BatchKind.Record
        && DelayOfRecords(request, nowMs) == OutcomeDelay.Unread;

    private bool ExtendsDeadline(OutcomeStatusRequest request, in CallWait wait, long nowMs)
    {
        if (wait.Delay == OutcomeDelay.Skipped || !settings.Pipeline.Modules.TryGetValue(request.Module, out var module)) return false;
        if (wait.Delay == OutcomeDelay.Stalled || wait.OwnMs >= BacklogStalledMs) return suspensions.Delays(module.Name, nowMs);
        return IsCatchingUp(module, request.AgeMs, nowMs)
            || (wait.Delay == OutcomeDelay.Unread && request.Places.Any(place => IsReading(new TopicPartition(request.Topic, place.Partition), nowMs)));
    }

    // Returns the number of pending outcomes of each batch, and the wait with the shortest own time among them.
    private Dictionary<BatchKey, (int Count, CallWait Wait)> FindPending(IEnumerable<BatchKey> keys, long nowMs)
    {
        Dictionary<BatchKey, (int Count, CallWait Wait)> found = [];
        foreach (var key in keys) found[key] = default;
        if (found.Count == 0) return found;
        var forInput = IsBlocked ? OutcomeDelay.Stalled : OutcomeDelay.Input;
        void Add(BatchKey key, in CallWait wait)
        {
            if (found.TryGetValue(key, out var known)) found[key] = (known.Count + 1, known.Count == 0 || known.Wait.Exceeds(wait) ? wait : known.Wait);
        }

        foreach (var (station, trigger) in calls.OfStations)
        {
            CallWait? wait = null;
            foreach (var batch in trigger.Batches)
                if (new BatchKey(trigger.Module, batch.BatchId) is var key && found.ContainsKey(key))
                    Add(key, wait ??= WaitOf(station, trigger, forInput, nowMs));
        }

        foreach (var station in stations.Residents.Stations.Values.Where(station => station.Slots.HasWaiting))
            foreach (var (module, batch) in station.Slots.BatchesOf(null)) Add(new BatchKey(module, batch.BatchId), new CallWait(forInput, 0, module));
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
        if (queue.IsStuck || first.Times?.RunningMs > station.Context.Modules[trigger.Module].CallTimeoutMs)
            return new CallWait(OutcomeDelay.Stuck, long.MaxValue, trigger.Module);
        var ownMs = CallTimes.OwnMsOf(first, nowMs);
        var wait = first != trigger ? WaitOf(station, first, forInput, nowMs)
            : new CallWait(ownMs > 0 ? OutcomeDelay.Running : OutcomeDelay.Queued, ownMs, trigger.Module);
        foreach (var id in trigger.Awaits)
            if (calls.TryFind(Math.Abs(id), out var before) && WaitOf(station, before, forInput, nowMs) is var other && !wait.Exceeds(other)) wait = other;
        return wait;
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
        OutcomeDelay Unread(bool hasRecords) => (hasRecords && !IsBlocked) || calls.Modules.Suspended.Count > 0 ? OutcomeDelay.Unread : OutcomeDelay.Stalled;

        // The events of a keyed topic commit with their manifest, so they cannot be skipped.
        if (settings.IsKeyed(request.Topic)) return Unread(backlog.HasForwardedEvents || backlog.HasRefusedEvents);
        foreach (var place in request.Places)
        {
            var source = new SourcePartition(request.Topic, place.Incarnation, place.Partition);
            var cursor = cursors.Of(new TopicPartition(request.Topic, place.Partition));
            if (cursor.Next is not null && !cursors.IsAhead(source, place.Offset)) continue;
            if (cursor.HasWaitingRun) backlog.AwaitedRecord = (source, place.Offset);
            return IsReading(cursor.Partition, nowMs) ? OutcomeDelay.Unread
                : Unread(cursor.Received > cursor.Next || (cursor.HasWaitingRun && cursors.MayRead(cursor.Partition)));
        }

        return OutcomeDelay.Skipped;
    }

    private bool IsReading(TopicPartition partition, long nowMs) => Math.Abs(nowMs - cursors.Of(partition).ReceivedMs) < ReadingMs;

    private readonly record struct CallWait(OutcomeDelay Delay, long OwnMs, string Module)
    {
        public bool Exceeds(in CallWait other) => OwnMs != other.OwnMs ? OwnMs > other.OwnMs : Delay > other.Delay;
    }
}
