using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Intake;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations.Devices;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>One source partition as an input of a merge.</summary>
/// <remarks>
/// Invariant: the last record of a run is a head even if it belongs to another shard. All shards therefore pass through a partition at the pace of the
/// merge, and can share its fetch.
/// </remarks>
/// <param name="changed">Is called when the readiness may have changed, with the weight of a run that the shard has completely taken.</param>
internal sealed class PartitionInput(
    GroupMerge merge, Shard shard, TopicPartition partition, FetchLimits limits, ReaderRequests requests, Action<PartitionInput, long> changed)
    : MergeInput(merge, shard.Progress.Received(partition))
{
    private readonly RunQueue runs = new();
    private readonly RunCursor cursor = shard.Arrivals.NewCursor(partition);
    private readonly int rank = shard.Outputs.Clocks.Groups?.RankOf(partition.Topic) ?? 0;
    private readonly LookupReadAhead? readAhead =
        merge.IsOrdered && shard.Settings.Pipeline.LookupSources.Contains(partition.Topic) ? new(shard.FirstEntries, partition) : null;

    private ArrivalTimes times = NewTimes(shard, partition);
    private long requestedMs;
    private int headIndex, nextIndex;
    private bool isPausePending;
    private (int Version, bool MayRead) backpressure = (-1, false);

    public TopicPartition Partition => partition;

    /// <summary>Null if the partition is known only from the end offsets.</summary>
    public SourceOpening? Opening { get; private set; }

    /// <summary>The readiness that was last reported to the hub. Null if the hub does not know the shard's position.</summary>
    public (bool IsReady, bool CanWait)? Reported { get; set; }

    /// <summary>True if the hub has a reader for this input.</summary>
    public bool IsFetched { get; set; }

    public override string Name => partition.ToString();

    public override bool HasMore => runs.Count > 0 || Progress.HasRecordsFrom(Position);

    public override bool IsStopped => Opening is { } opening && (Position < opening.First || Position >= opening.Barrier);

    public override bool HasBacklog => limits.IsBacklog(cursor.Run.Behind);

    public override bool MayTake
    {
        get
        {
            var version = shard.Outputs.Outbox.BackpressureVersion;
            if (version != backpressure.Version) backpressure = (version, shard.MayRead(partition));
            return backpressure.MayRead;
        }
    }

    /// <summary>
    /// True if the shard wants the next run. In a backlog, that run is fetched and split while the shard works on the current one, because the whole
    /// merge would wait for it.
    /// </summary>
    public bool IsReady => runs.Count == 0 || (HasUnfetchedRecords && (!HasHead || runs.Count == 1));

    public (bool IsReady, bool CanWait) Readiness => (IsReady, IsReady && (HasHead || CanWaitWithoutRecords));

    /// <summary>The offset that the next delivery must contain, or null if the shard cannot read on.</summary>
    public long? NextOffset => Opening is null || shard.FetchOffset(Opening) is not { } offset ? null : readAhead?.Next ?? UnfetchedFrom(offset);

    /// <summary>The timestamp of the partition's first record, 0 if the shard has passed that record, or null if there is no record.</summary>
    public long? BeginMs => Position > Opening?.Begin ? 0 : HasHead ? RecordTimestamp.Read(cursor.Run.Records[0].TimestampMs) : null;

    public bool WillGetMore => HasUnfetchedRecords && !IsCutOff(runs.Until);

    private bool IsBegun { get => cursor.Partition.HasWaitingRun; set => cursor.Partition.HasWaitingRun = value; }

    private bool HasUnfetchedRecords => Progress.HasRecordsFrom(runs.Until);

    private bool CanWaitWithoutRecords => HasMore && !IsStalled && Merge.Patience.CanWait;

    private long Position => Opening is null ? 0 : cursor.Partition.Received;

    /// <summary>Releases the waiting runs, and continues with another opening or with none.</summary>
    public void Reset(SourceOpening? opening)
    {
        var isNewIncarnation = Opening is not null && opening?.Incarnation != Opening.Incarnation;
        if (isNewIncarnation) times = NewTimes(shard, partition);
        // Related partitions that open late together must wait for each other again.
        if (Opening is null && opening is not null) Delivered();
        readAhead?.Rewind(isNewIncarnation);
        ReleaseRuns();
        Opening = opening;
    }

    public void Add(RoutedRun run, long nowMs)
    {
        if (Progress.Last is not null) Delivered();
        if (readAhead?.Read(run, Position) != false) runs.Add(run, nowMs, Progress.LoggedMs(run.To, nowMs));
    }

    /// <summary>Ends the wait for the partition if its new end offset is the first one, or shows that nothing is missing.</summary>
    public void EndSeen()
    {
        if (Progress.IsNew || !Progress.HasRecordsFrom(Position)) Delivered();
    }

    public override void FindHead(long nowMs)
    {
        HasHead = false;
        while (!IsBegun && runs.Count > 0)
        {
            nextIndex = 0;
            IsBegun = shard.Arrivals.Begin(cursor, runs.First.Run, nowMs);
            if (!IsBegun) ReleaseRuns();
            else if (cursor.Index < 0) Finish(nowMs);
        }

        Progress.Reach(Position);
        if ((readAhead is { IsActive: true } && !TryEndReadAhead(readAhead)) || !IsBegun) return;
        var (run, fetchedMs, loggedMs) = runs.First;
        headIndex = HeadIndex(run.Records, fetchedMs, nowMs);
        ref readonly var record = ref run.Records[headIndex];
        if ((Merge.IsOrdered ? TimeOf(record, fetchedMs) : new ArrivalTime(fetchedMs)) is not { } time) return;
        FetchedMs = fetchedMs;
        LoggedMs = loggedMs;
        Time = time;
        Key = new OrderKey(time.IsUntimed ? 0 : time.Ms, rank, partition.Partition, record.Offset);
        HeadSource = cursor.Offset == record.Offset ? partition : null;
        IsHeadWarm = record.IsWarm;
        HasHead = true;
    }

    public override bool TryApplyHead(in MergeStep step, long nowMs)
    {
        if (!Time.IsUntimed) shard.Progress.Imports.Observe(Merge.Intake.Clock, Progress, Key, nowMs);
        var isLast = headIndex == cursor.Run.Records.Length - 1;
        if (HeadSource is not null) shard.Arrivals.OnRecord(cursor, Merge.Intake, step, nowMs);
        else if (!TryPass(step, nowMs)) return false;
        if (!Time.IsUntimed) times.PreviousMs = Time.Ms;
        nextIndex = headIndex + 1;
        if (isLast || (!Merge.IsOrdered && cursor.Offset == RunCursor.None))
        {
            Finish(nowMs);
        }
        else if (HeadSource is not null && !isPausePending)
        {
            isPausePending = true;
            Merge.PauseLater(this);
        }

        return true;
    }

    /// <summary>Records the position within the current run.</summary>
    public void Pause(long nowMs)
    {
        if (isPausePending) shard.Arrivals.Pause(cursor, nowMs);
        isPausePending = false;
    }

    public override long? Request(long completeMs, long nowMs)
    {
        if (Progress.Last?.TimeMs >= completeMs || requestedMs >= completeMs) return null;
        requestedMs = nowMs;
        requests.NeedsEnds = true;
        return null;
    }

    public override void ClockSetBack(long nowMs)
    {
        runs.ClockSetBack(nowMs);
        requestedMs = 0;
    }

    private static ArrivalTimes NewTimes(Shard shard, TopicPartition partition) => new(shard.Settings.Pipeline.HasEstimatedOrder(partition.Topic));

    // The record of another shard is a head only among old records, and only if the next own record must follow it.
    private int HeadIndex(ReadOnlySpan<LogRecord> records, long fetchedMs, long nowMs)
    {
        var (clock, ownMs) = (Merge.Intake.Clock, RecordTimestamp.Read(records[cursor.Index].TimestampMs));
        if (!Merge.IsOrdered || (!clock.IsLagging && RecordAge.IsLive(ownMs, fetchedMs))) return cursor.Index;
        while (nextIndex < cursor.Index && records[nextIndex].Offset < Position) nextIndex++;
        // Without the last records of a backlog, the time since this shard's last record would look like a gap.
        var endsBacklog = RecordAge.IsHistory(clock.LimitMs, nowMs) && !RecordAge.IsHistory(ownMs, nowMs);
        if (endsBacklog || nextIndex >= cursor.Index) return Math.Min(nextIndex, cursor.Index);
        return nextIndex + times.FindAwaited(records[nextIndex..(cursor.Index + 1)], fetchedMs);
    }

    // Returns null if the time depends on records or on an end offset that the shard has yet to receive.
    private ArrivalTime? TimeOf(in LogRecord record, long fetchedMs)
    {
        if (Progress.Last is null && !IsStalled) return null;
        // Records from before the clock are late, so they prove nothing about an own record. The clock may have passed those of other shards.
        if (Merge.Intake.Clock is { IsLagging: true } clock) times.LateBeforeMs = record.Offset == cursor.Offset ? clock.StoredMs : 0;
        var time = times.FindAlone(record, fetchedMs) ?? times.Find(record, fetchedMs, runs.RecordsAfter(headIndex), WillGetMore);
        if (time is null) changed(this, 0);
        return time;
    }

    private bool TryEndReadAhead(LookupReadAhead pass)
    {
        var next = pass.Next ?? Position;
        if (!IsCutOff(next) && (Progress.Last is null || Progress.HasRecordsFrom(next))) return false;
        if (next != UnfetchedFrom(Position)) Reported = null;
        pass.End();
        changed(this, 0);
        return true;
    }

    private long UnfetchedFrom(long position) => runs.Count > 0 ? runs.Until : position;

    private bool IsCutOff(long offset) => IsStalled || offset >= Opening?.Barrier;

    private void Finish(long nowMs)
    {
        shard.Arrivals.Finish(cursor, nowMs);
        IsBegun = isPausePending = false;
        changed(this, runs.RemoveFirst());
    }

    private void ReleaseRuns()
    {
        runs.Clear();
        IsBegun = false;
        changed(this, 0);
    }
}
