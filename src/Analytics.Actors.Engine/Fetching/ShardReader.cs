using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Items;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// Passes delivered runs and forwarded events to the merges of one shard, and divides the shard's capacity among them. Merges take turns.
/// </summary>
/// <remarks>
/// Invariants: A turn can end within a run, because one run can trigger more calls than the shard may hold, or exceed the shard's budget of work. The turns
/// of one group stop before the shard is full, so a slow or blocked module leaves capacity for unrelated topics. The shard can still be full of one
/// group's calls, for example after a takeover.
/// Each partition has its own readiness, so a partition that a merge awaits is fetched however many runs of other partitions wait.
/// </remarks>
internal sealed class ShardReader
{
    private readonly Shard shard;
    private readonly FetchLimits limits;
    private readonly ReaderRequests requests;
    private readonly Dictionary<TopicPartition, PartitionInput> partitions = [];
    private readonly Dictionary<string, TopicLoad> ungroupedLoads = new(StringComparer.Ordinal);
    private readonly List<GroupMerge> groups = [];
    private readonly List<ProgressReporter> reporters = [];

    private readonly List<(MergedChannelState Channel, ChannelInput[] BySender)> channels = [];

    // The merges that wait or have changed, in the order of their turns.
    private readonly List<GroupMerge> active = [];

    // The partitions whose state may differ from their last report.
    private readonly Queue<PartitionInput> unreported = new();
    private long takenBytes;

    public ShardReader(Shard shard, FetchLimits limits, ReaderRequests requests, long nowMs)
    {
        this.shard = shard;
        this.limits = limits;
        this.requests = requests;
        var graph = shard.Outputs.Clocks.Groups;
        groups.AddRange((graph?.All ?? []).Select(group => new GroupMerge(shard, group, null, nowMs)));
        foreach (var merge in groups) merge.WithUpstream = [.. graph!.WithUpstream(merge.Group!).Select(MergeOf)];
        foreach (var link in graph?.Links.Where(link => link.IsMerged) ?? []) reporters.Add(new ProgressReporter(shard, link, MergeOf(link.From!), requests));

        foreach (var channel in shard.Outputs.Channels.All) AddChannel(channel, nowMs);
        active.AddRange(groups);
    }

    /// <summary>True if fetched records wait for capacity in the shard. One group may wait although the shard is not full.</summary>
    public bool HasWaitingRuns => active.Exists(static merge => merge.Wait == WaitReason.Capacity);

    /// <summary>The merges of the shard's groups, in the order of the pipeline.</summary>
    public IReadOnlyList<GroupMerge> Groups => groups;

    /// <summary>What the shard's merges wait for.</summary>
    public IEnumerable<MergeWait> Waits => groups.Union(active).Select(merge => merge.Describe()).OfType<MergeWait>();

    public void Open(SourceOpening opening, long nowMs)
    {
        if (!opening.IsReadBy(shard.Id))
        {
            Close(opening.Partition);
            return;
        }

        var input = InputOf(opening.Partition, nowMs);
        StopFetching(input);
        input.Reset(opening);
        shard.Open(opening);
        Update(input, nowMs);
    }

    public void Close(TopicPartition partition)
    {
        shard.Warming.Remove(partition);
        shard.Progress.Close(partition);
        if (!partitions.Remove(partition, out var input)) return;
        StopFetching(input);
        input.Merge.Remove(input);
        input.Reset(null);
    }

    /// <summary>Stops reading all partitions and releases the waiting runs.</summary>
    public void Stop()
    {
        foreach (var partition in partitions.Keys.ToList()) Close(partition);
    }

    /// <summary>Passes a run to the shard, or retains it for a later turn. Ignores a run that does not contain the next offset.</summary>
    public void Receive(RoutedRun run, long nowMs)
    {
        if (!partitions.TryGetValue(run.Partition, out var input) || !ReferenceEquals(input.Opening, run.Opening)) return;
        unreported.Enqueue(input);
        var next = input.NextOffset;
        // The hub takes the shard to be further ahead than it is, and would never deliver the missing records by itself.
        if (next < run.From) input.Reported = null;
        // The fetch is on its way to this shard's position.
        if (next >= run.To) input.AwaitedSinceMs = null;
        if (!(next >= run.From && next < run.To)) return;
        shard.IsBusy = true;
        input.Add(run, nowMs);
        Update(input, nowMs);
        if (!IsQueued(input.Merge.Load)) GiveTurn(input.Merge, nowMs);
        shard.IsBusy = false;
    }

    /// <summary>Handles the progress in a message, and the entries that the shard has queued for a merge.</summary>
    public void Receive(ShardMessage message, long nowMs)
    {
        if (message.StoreId != shard.Settings.StoreId || (uint)message.From >= shard.Settings.ShardCount) return;
        foreach (var (_, bySender) in channels)
            if (bySender[message.From].Receive(message, nowMs)) Update(bySender[message.From], nowMs);
        if (message.ProgressRequest is not { } request) return;
        if (reporters.Find(known => known.Channel == request.Channel) is { } reporter) reporter.Respond(message.From, request, nowMs);
        else ProgressReporter.RespondForRetired(shard, message.From, request, requests);
    }

    public void Receive(LogEnds ends, long nowMs)
    {
        if (ends.Version < shard.ConfigurationVersion) return;
        // No input can be blamed for an outage of all brokers, or for a time in which this process was frozen.
        if (ends.HasResponse && !shard.Progress.Brokers.IsRecent(ends.AskedMs)) groups.ForEach(static merge => merge.RestartWaits());
        var merged = shard.Progress.UpdateReceived(ends);
        foreach (var partition in merged)
        {
            var input = InputOf(partition, nowMs);
            if (ends.Offsets[partition] != LogEnds.Unknown) input.EndSeen();
            input.Merge.Update(input, nowMs);
            if (input.Reported != input.Readiness) unreported.Enqueue(input);
        }

        foreach (var (partition, input) in partitions)
            if (input.Opening is null && (!ends.Offsets.ContainsKey(partition) || ends.Unread.Contains(partition.Topic))) Close(partition);
        channels.RemoveAll(TryCloseChannel);
        foreach (var input in channels.SelectMany(channel => channel.BySender)) input.Refresh(nowMs);
        groups.ForEach(Activate);
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        shard.Progress.ClockSetBack(byMs, nowMs);
        foreach (var merge in groups) merge.ClockSetBack(byMs, nowMs);
    }

    /// <summary>Gives turns while the shard has capacity, and reports the changes. Returns true if the shard may have changed.</summary>
    public bool Settle(long nowMs)
    {
        var mayHaveChanged = active.Count > 0;
        shard.IsBusy = true;
        // A merge that has had its turn moves to the end of the list, or leaves it.
        for (var index = 0; index < active.Count;)
            if (!GiveTurn(active[index], nowMs)) index++;
        shard.ReaderDueMs = null;
        foreach (var merge in active) shard.ReaderDueMs = DueTimes.Earlier(shard.ReaderDueMs, merge.DueMs);
        mayHaveChanged |= ReleaseItems(nowMs);
        foreach (var reporter in reporters) reporter.Settle(nowMs);
        shard.IsBusy = false;
        while (unreported.TryDequeue(out var changed)) Report(changed);
        return mayHaveChanged;
    }

    private bool ReleaseItems(long nowMs)
    {
        var hasReleased = shard.Items.Release(new ShardStanding(shard.IsScanned, shard.Progress.IsAligning), nowMs);
        if (shard.Items.UnsentCount == 0) return hasReleased;
        // A call can become a straggler without any message.
        shard.ReaderDueMs = DueTimes.Earlier(shard.ReaderDueMs, nowMs + CallTimes.ReportMs);
        return true;
    }

    private GroupMerge MergeOf(TopicGroup group) => groups[group.Index - 1];

    // Returns false if the merge keeps its place.
    private bool GiveTurn(GroupMerge merge, long nowMs)
    {
        var fullness = shard.Fullness;
        var capacity = shard.CapacityFor(merge.Load, merge.HasBacklog);
        var hasTaken = merge.Run(capacity > 0 ? fullness + capacity + (limits.TurnShare * (1 - fullness)) : 0, nowMs);
        if (!hasTaken && merge.Wait != WaitReason.None) return false;
        active.Remove(merge);
        if (merge.Wait != WaitReason.None) active.Add(merge);
        return true;
    }

    private bool IsQueued(TopicLoad load)
    {
        foreach (var merge in active)
            if (merge.Load == load && merge.Wait == WaitReason.Capacity) return true;
        return false;
    }

    private void Update(MergeInput input, long nowMs)
    {
        input.Merge.Update(input, nowMs);
        Activate(input.Merge);
    }

    private void Activate(GroupMerge merge)
    {
        if (!active.Contains(merge)) active.Add(merge);
    }

    private void AddChannel(MergedChannelState channel, long nowMs)
    {
        var merge = MergeOf(shard.Outputs.Channels.ReceiverOf(channel)!);
        var (name, isRetired) = (MessageChannel.OfGroup(channel.Group), shard.Outputs.Channels.Retired.Contains(channel));
        ChannelInput[] bySender = [.. Enumerable.Range(0, shard.Settings.ShardCount)
            .Select(from => new ChannelInput(merge, shard, shard.Messages.ChannelFrom(from, name), isRetired, requests))];
        channels.Add((channel, bySender));
        foreach (var input in bySender) merge.Add(input, nowMs);
    }

    private bool TryCloseChannel((MergedChannelState Channel, ChannelInput[] BySender) merged)
    {
        if (!Array.TrueForAll(merged.BySender, static input => input.IsDrained)) return false;
        foreach (var input in merged.BySender) input.Close();
        return shard.Outputs.Channels.Retired.Remove(merged.Channel);
    }

    private GroupMerge? GroupOf(TopicPartition partition) =>
        shard.Outputs.Clocks.Groups?.OfSource(partition.Topic) is { } group ? MergeOf(group) : null;

    private PartitionInput InputOf(TopicPartition partition, long nowMs)
    {
        if (partitions.TryGetValue(partition, out var input)) return input;
        if (GroupOf(partition) is not { } merge)
        {
            ungroupedLoads.TryAdd(partition.Topic, new TopicLoad());
            merge = new GroupMerge(shard, null, ungroupedLoads[partition.Topic], nowMs);
        }

        partitions.Add(partition, input = new PartitionInput(merge, shard, partition, limits, requests, Changed));
        merge.Add(input, nowMs);
        return input;
    }

    private void Changed(PartitionInput input, long finishedBytes)
    {
        unreported.Enqueue(input);
        takenBytes += finishedBytes;
        if (takenBytes < limits.ProgressBytes) return;
        takenBytes = 0;
        requests.Reports.Add(new ReaderProgressed(shard.Id));
    }

    private void Report(PartitionInput input)
    {
        if (input.NextOffset is not { } next)
        {
            StopFetching(input);
            return;
        }

        if (input.Reported is null) requests.Reports.Add(new ReaderStarted(shard.Id, input.Opening!, next));
        var readiness = input.Readiness;
        if (readiness != (input.Reported ?? (IsReady: true, CanWait: false)))
            requests.Reports.Add(new ReadinessChanged(shard.Id, input.Partition, readiness.IsReady, readiness.CanWait));
        input.Reported = readiness;
        input.IsFetched = true;
    }

    private void StopFetching(PartitionInput input)
    {
        if (input.IsFetched) requests.Reports.Add(new ReaderStopped(shard.Id, input.Partition));
        input.IsFetched = false;
        input.Reported = null;
    }
}
