using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Intake;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>
/// Passes the records of one group of related topics to a shard, oldest first, and stops the group's clock while records wait. A partition whose topic
/// is applied on arrival has a merge of its own, without a group.
/// </summary>
/// <remarks>
/// Invariants: A record waits only for older records that were in the log when it was fetched, or a few seconds later. An input that delivers nothing
/// holds the group for at most <see cref="StalledAfterMs"/> while the brokers respond.
/// </remarks>
internal sealed class GroupMerge
{
    public const long StalledAfterMs = 30_000;

    // How often a waiting merge checks its time limits.
    private const long CheckMs = 250;

    // How often a blocked merge looks for calls that wait for missing topics. It is their default delay.
    private const long IncompleteCallsMs = 2_000;

    private readonly Shard shard;
    private readonly MergeInputs inputs;
    private readonly GroupClock clock;
    private readonly BrokerContact brokers;

    // The links whose events this merge causes.
    private readonly GroupLink[] outgoing;

    // The events that an earlier release or pipeline has left in other channels. New events of the same devices must not overtake them.
    private readonly List<OutboxEntry> earlier = [];
    private readonly List<PartitionInput> unpaused = [];
    private readonly OrderChecks checks;
    private MergeInput? overdue;
    private long checkedMs, progressMs, releasedMs, busySinceMs;
    private bool isWarm;
    private OrderKey idlePosition;
    private (OrderKey Key, long LoggedMs) awaiting;

    // The time up to which the inputs must be complete to end the backlog.
    private long? endMs;

    /// <param name="load">The load of a merge without a group, which the partitions of a topic share.</param>
    public GroupMerge(Shard shard, TopicGroup? group, TopicLoad? load, long nowMs)
    {
        this.shard = shard;
        Group = group;
        Intake = shard.Arrivals.IntakeOf(group);
        Load = load ?? Intake.Load;
        clock = Intake.Clock;
        brokers = shard.Progress.Brokers;
        inputs = new MergeInputs(group is null ? 0 : nowMs - RecordAge.LiveMs);
        checks = new OrderChecks(shard.Settings.Pipeline, shard.Outputs, shard.Progress, clock, inputs.BeginOf);
        var groups = shard.Settings.Pipeline.Groups;
        outgoing = shard.Settings.ReportsLogEnds ? [.. groups.Links.Where(link => link.From?.Index == group?.Index)] : [];
        if (Array.TrueForAll(outgoing, link => link is ItemLink)) return;
        var current = groups.All.Select(MessageChannel.Of).Concat(groups.ItemLinks.Select(link => MessageChannel.OfGroup(link.Name))).ToList();
        earlier = [.. shard.Outputs.Outbox.LastPendingEvents().Where(entry => !current.Contains(entry.Destination.Topic))];
    }

    public TopicGroup? Group { get; }

    /// <summary>This merge, and the shard's merges of all groups whose events reach it. Their view of the sources stands for that of all senders.</summary>
    public GroupMerge[] WithUpstream { get; set; } = [];

    public IReadOnlyList<GroupLink> Outgoing => outgoing;

    public GroupIntake Intake { get; }

    public TopicLoad Load { get; }

    public FetchPatience Patience { get; } = new();

    public bool IsOrdered => Group is not null;

    /// <summary>Why the last <see cref="Run"/> has stopped.</summary>
    public WaitReason Wait { get; private set; }

    /// <summary>When the merge must run again even if nothing changes, or null.</summary>
    public long? DueMs { get; private set; }

    public bool HasRecords => inputs.HasRecords;

    /// <summary>The key of the oldest waiting entry that a shard has sent, or null.</summary>
    public OrderKey? NextItem => inputs.All.Where(input => input is ChannelInput { HasHead: true, HeadSource: not null }).Min(input => (OrderKey?)input.Key);

    public bool HasBacklog => inputs.Oldest?.HasBacklog == true;

    /// <summary>The key that the merge has reached, or null if it has applied nothing since it was last idle.</summary>
    public OrderKey? Position => Wait != WaitReason.None && clock.Position != idlePosition ? clock.Position : null;

    /// <summary>True if the merge waits, and the receivers of its own events may wait for it to pass this position of a sender.</summary>
    public bool IsShortOf(in OrderKey key) => outgoing.Length > 0 && Wait != WaitReason.None && (Position?.Precedes(key) ?? true);

    /// <summary>The shard has applied all records that were in the log at this time, and fired the timers between them.</summary>
    public long AppliedUntilMs { get; private set; }

    private IReadOnlyList<string> Topics =>
        Group is null ? [.. inputs.All.OfType<PartitionInput>().Select(input => input.Partition.Topic)] : Group.AllSources;

    private bool MustCatchUp => clock.IsLagging && !shard.Progress.IsAligning;

    private bool AwaitsReceivers
    {
        get
        {
            foreach (var link in outgoing)
                if (shard.Items.IsFull(link)) return true;
            return earlier.Count > 0;
        }
    }

    /// <summary>True if the merge is working on records that are not live.</summary>
    public bool HasOldRecords(long nowMs) => Wait != WaitReason.None && (clock.IsLagging || nowMs - Position?.TimeMs > RecordAge.LiveMs);

    /// <summary>True if that has lasted so long that live records must wait too.</summary>
    public bool IsBehind(long nowMs) => HasOldRecords(nowMs) && !RecordAge.IsLive(busySinceMs, nowMs);

    public void Add(MergeInput input, long nowMs)
    {
        inputs.All.Add(input);
        inputs.Update(input, nowMs);
    }

    public void Remove(MergeInput input)
    {
        inputs.Remove(input);
        overdue = null;
    }

    public void Update(MergeInput input, long nowMs) => inputs.Update(input, nowMs);

    /// <summary>Calls <see cref="PartitionInput.Pause"/> when the merge stops.</summary>
    public void PauseLater(PartitionInput input) => unpaused.Add(input);

    /// <summary>Asks the senders of this merge for their progress, because a receiver of its own events waits for it.</summary>
    public void Request(long completeMs, long nowMs)
    {
        foreach (var input in inputs.All)
            if (input is ChannelInput && input.IsUnfetched(completeMs) && !input.IsSkipped) input.Request(completeMs, nowMs);
    }

    /// <summary>Restarts the time after which an awaited input counts as stalled.</summary>
    public void RestartWaits() => inputs.All.ForEach(static input => input.AwaitedSinceMs = null);

    public void ClockSetBack(long byMs, long nowMs)
    {
        RestartWaits();
        inputs.StartMs -= byMs;
        progressMs = releasedMs = busySinceMs = checkedMs = nowMs;
        checks.ClockSetBack(nowMs);
        endMs = null;
        foreach (var input in inputs.All)
        {
            input.ClockSetBack(nowMs);
            inputs.Update(input, nowMs);
        }
    }

    /// <summary>Applies records until the merge must wait. Returns true if it has passed a record to the shard.</summary>
    /// <param name="fullnessMax">The fullness of the shard at which the turn ends.</param>
    public bool Run(double fullnessMax, long nowMs)
    {
        if (Wait == WaitReason.None)
        {
            progressMs = busySinceMs = checkedMs = nowMs;
            idlePosition = clock.Position;
        }

        Intake.Observe(nowMs);
        if (earlier.Count > 0) earlier.RemoveAll(shard.Outputs.Outbox.IsAcknowledged);
        shard.Calls.Cause = Load;
        if (IsOrdered && nowMs - checkedMs >= CheckMs) Check(nowMs);
        if (Intake.IsHeld) shard.Arrivals.Resume(Intake, nowMs);
        DueMs = null;
        var hasTaken = false;
        WaitReason? reason;
        while ((reason = ApplyNext(fullnessMax, nowMs)) is null) hasTaken = true;
        Wait = reason.Value;
        shard.Calls.Cause = null;
        foreach (var input in unpaused) input.Pause(nowMs);
        unpaused.Clear();
        if (IsOrdered) Stop(nowMs);
        return hasTaken;
    }

    /// <summary>Returns null if the merge is up to date and has skipped no input.</summary>
    public MergeWait? Describe()
    {
        List<string> stalled = [.. inputs.All.Where(input => input.IsStalled).Select(input => input.Name)];
        if (Wait == WaitReason.None && stalled.Count == 0) return null;
        List<string> names = [.. inputs.All.Where(IsAwaited).Select(input => input.Name)];
        return new MergeWait(Topics, Wait, progressMs, clock is { IsLagging: true, LimitMs: > 0 } ? clock.LimitMs : null, names, stalled);
    }

    // Returns null if a head was applied.
    private WaitReason? ApplyNext(double fullnessMax, long nowMs)
    {
        // Until the first end offsets arrive, the merge does not even know its partitions.
        if (IsOrdered && !brokers.HasResponded) return WaitReason.Brokers;
        if (inputs.Oldest is not { } input) return IsOrdered ? ReachEnd(nowMs) : WaitReason.None;
        if (overdue is not null && !inputs.IsOverdue(overdue, nowMs)) overdue = null;
        var mayPassBufferedRecords = brokers.IsInOutage(nowMs) && !input.Time.IsUntimed && RecordAge.IsHistory(input.Key.TimeMs, nowMs);
        if (IsOrdered && mayPassBufferedRecords) return WaitReason.Brokers;
        if (overdue is not null) input = overdue;
        else if (Awaits(input.Key, inputs.NeededMs(input), nowMs)) return WaitReason.Input;
        if (!input.MayTake || AwaitsReceivers) return WaitReason.Receivers;
        if (shard.IsTurnOver || shard.Fullness >= fullnessMax) return WaitReason.Capacity;
        if (Intake.IsHeld) return WaitReason.Stations;
        var isBacklog = clock.IsLagging || input.HasBacklog;
        if (nowMs - progressMs < ReadAhead.PauseMaxMs && shard.Calls.IsAheadOfModules(Load, isBacklog, nowMs)) return WaitReason.Capacity;
        if ((input.Time.IsUntimed ? TimeForUntimed(input, nowMs) : input.Key.TimeMs) is not { } timeMs) return WaitReason.Input;
        if (AwaitsProducers(timeMs, nowMs)) return WaitReason.Brokers;
        var overtakes = overdue is not null && inputs.Overtakes(input);
        if (input is PartitionInput) isWarm = input.IsHeadWarm;
        var step = new MergeStep(input.Key with { TimeMs = timeMs }, !overtakes && ProvesIdleness(nowMs), overtakes);
        if (!input.TryApplyHead(step, nowMs)) return WaitReason.Stations;
        if (IsOrdered)
        {
            checks.Check(input.HeadSource, input.Key.TimeMs, nowMs);
            clock.NoteWait(nowMs - Math.Max(busySinceMs, timeMs), nowMs);
        }

        // A position that is passed again counts too, because the receivers of this merge wait for it.
        if (!overtakes && input is ChannelInput && outgoing.Length > 0) idlePosition = default;
        progressMs = nowMs;
        endMs = null;
        inputs.Update(input, nowMs);
        return null;
    }

    // An untimed record must not move a lagging clock past the backlog. Returns null until it is known whether there is a backlog with times.
    private long? TimeForUntimed(MergeInput input, long nowMs)
    {
        if (!clock.IsLagging) return nowMs;
        var (reachedMs, earliestMs) = (Math.Max(clock.LimitMs, checks.NewestMs), inputs.EarliestMs);
        if (reachedMs > 0 && earliestMs is not null) return reachedMs;
        if (Awaits(OrderKey.Last, inputs.StartMs, nowMs)) return null;
        var mayPrecedeHistory = reachedMs == 0 && input is PartitionInput { WillGetMore: true };
        return earliestMs ?? (mayPrecedeHistory ? 0 : nowMs);
    }

    // Brings a lagging clock to the node's time, once it is certain that the backlog has ended.
    private WaitReason ReachEnd(long nowMs)
    {
        if (Awaits(OrderKey.Last, inputs.StartMs, nowMs)) return WaitReason.Input;
        if (Intake.Buffered.Count > 0) return WaitReason.Stations;
        if (!MustCatchUp) return WaitReason.None;
        if (!brokers.IsRecent(nowMs) || AwaitsProducers(nowMs, nowMs)) return WaitReason.Brokers;
        if (Awaits(OrderKey.Last, endMs ??= nowMs - RecordAge.LiveMs, nowMs)) return WaitReason.Input;
        if (AwaitsReceivers) return WaitReason.Receivers;
        if (!Intake.TryCatchUp(ProvesIdleness(nowMs), nowMs)) return WaitReason.Stations;
        endMs = null;
        return WaitReason.None;
    }

    // Warm history must not cause calls, so it fires no idle timers.
    private bool ProvesIdleness(long nowMs)
    {
        foreach (var merge in WithUpstream)
            if (merge.inputs.HasSkipped || merge.isWarm || shard.Progress.Imports.IsRunning(merge.Group, nowMs)) return false;
        return true;
    }

    // The timers of modules could not fire on the way to this time, and would lose their place among the records.
    private bool AwaitsProducers(long untilMs, long nowMs) =>
        clock.IsLagging && !RecordAge.IsHistory(untilMs, nowMs) && shard.AwaitsProducers(clock, untilMs, nowMs);

    private bool IsAwaited(MergeInput input) => Wait == WaitReason.Input && MergeInputs.Holds(input, awaiting.Key, awaiting.LoggedMs);

    private bool Awaits(in OrderKey key, long loggedMs, long nowMs)
    {
        if (!inputs.AnyHolds(key, loggedMs)) return false;
        awaiting = (key, loggedMs);
        foreach (var input in inputs.Candidates(loggedMs))
        {
            if (!MergeInputs.Holds(input, key, loggedMs)) continue;
            input.AwaitedSinceMs ??= nowMs;
            DueMs = DueTimes.Earlier(DueMs, input.Request(loggedMs, nowMs));
        }

        return true;
    }

    private void Check(long nowMs)
    {
        checkedMs = nowMs;
        foreach (var input in inputs.All)
        {
            if (!IsAwaited(input) || !brokers.IsRecent(nowMs)) input.AwaitedSinceMs = null;
            if (input.AwaitedSinceMs is not { } sinceMs || nowMs - sinceMs < StalledAfterMs) continue;
            input.IsStalled = true;
            inputs.Update(input, nowMs);
            shard.Outputs.Raise(new InputStalled(shard.Id, input.Name));
        }

        overdue ??= inputs.FindOverdue(nowMs);
        if (nowMs - Math.Max(progressMs, releasedMs) < IncompleteCallsMs) return;
        releasedMs = nowMs;
        Intake.ReleaseIncompleteCalls(nowMs - progressMs, nowMs);
    }

    // Decides whether the clock runs until the next turn, and reports what has happened in this one.
    private void Stop(long nowMs)
    {
        var waiting = Wait == WaitReason.None ? null : inputs.Oldest?.Key ?? Position;
        var isImport = waiting is { } key && ImportDetector.IsImported(clock, key.TimeMs, nowMs);
        if (isImport && Wait == WaitReason.Capacity) clock.NoteBacklogWork(nowMs);
        var holdsLiveRecords = Wait != WaitReason.None && !isImport;
        if (!clock.IsLagging && !holdsLiveRecords) clock.RunUntil(brokers.LastMs + GroupClock.LeaseMs);
        else clock.Stop(nowMs);
        Patience.Update(Wait == WaitReason.Input ? nowMs - progressMs : null, Position?.TimeMs, nowMs);
        // The next end offsets end a wait for the brokers.
        if (Wait is not (WaitReason.None or WaitReason.Brokers)) DueMs = DueTimes.Earlier(DueMs, checkedMs + CheckMs);
        var firedUntilMs = MustCatchUp ? clock.LimitMs : nowMs;
        if (outgoing.Length > 0 && Intake.Buffered.Count == 0) AppliedUntilMs = Math.Min(Math.Min(inputs.CompleteMs, brokers.LastMs), firedUntilMs);

        checks.Report();
        if (Intake.Results.SkippedCount > 0) shard.Outputs.Raise(new ResultsNotAwaited(shard.Id, Topics, Intake.Results.SkippedCount));
        Intake.Results.SkippedCount = 0;
    }
}
