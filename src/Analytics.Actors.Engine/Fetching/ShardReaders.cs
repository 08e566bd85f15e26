using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Intake;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>The executor's side of fetching. It passes delivered runs to the readers of its shards, and collects their reports for the hub.</summary>
internal sealed class ShardReaders(FetchLimits limits)
{
    private readonly SortedList<TopicPartition, SourceOpening> openings = [];
    private readonly SortedList<ShardId, ShardReader> readers = [];
    private readonly ReaderRequests requests = new();
    private LogEnds? ends;

    /// <summary>The shard whose reader is working on a step that concerns all readers. An exception leaves it set.</summary>
    public ShardId? Current { get; set; }

    public IEnumerable<SourceOpening> Openings => openings.Values;

    /// <inheritdoc cref="ShardReader.HasWaitingRuns"/>
    public bool HasWaitingRuns(ShardId shard) => readers.TryGetValue(shard, out var reader) && reader.HasWaitingRuns;

    /// <inheritdoc cref="ShardReader.Waits"/>
    public IReadOnlyList<MergeWait> WaitsOf(ShardId shard) => [.. readers.GetValueOrDefault(shard)?.Waits ?? []];

    /// <summary>Starts reading a partition, or continues with a new incarnation or new routing rules.</summary>
    public void Open(SourceOpening opening, long nowMs)
    {
        if (openings.GetValueOrDefault(opening.Partition)?.Incarnation > opening.Incarnation) return;
        openings[opening.Partition] = opening;
        foreach (var reader in EachReader()) reader.Open(opening, nowMs);
    }

    public void Close(TopicPartition partition)
    {
        openings.Remove(partition);
        foreach (var reader in EachReader()) reader.Close(partition);
    }

    public void Started(Shard shard, long nowMs)
    {
        var reader = new ShardReader(shard, limits, requests, nowMs);
        readers.Add(shard.Id, reader);
        foreach (var opening in openings.Values) reader.Open(opening, nowMs);
        if (nowMs - ends?.AskedMs <= RecordAge.LiveMs) reader.Receive(ends!, nowMs);
        else requests.NeedsEnds |= shard.Settings.ReportsLogEnds;
    }

    public void Receive(LogEnds seen, long nowMs)
    {
        if (seen.AskedMs < ends?.AskedMs) return;
        ends = seen;
        foreach (var reader in EachReader()) reader.Receive(seen, nowMs);
    }

    public void Receive(ShardMessage message, long nowMs) => readers.GetValueOrDefault(new ShardId(message.To))?.Receive(message, nowMs);

    public void ClockSetBack(long byMs, long nowMs)
    {
        ends = null;
        foreach (var reader in readers.Values) reader.ClockSetBack(byMs, nowMs);
    }

    public void Ended(ShardId shard)
    {
        if (!readers.Remove(shard, out var reader)) return;
        reader.Stop();
        requests.Reports.Add(new ShardEnded(shard));
    }

    /// <summary>Passes a run to these shards, or to all shards if the list is null. Takes ownership of the run.</summary>
    public void Receive(RoutedRun run, IReadOnlyList<ShardId>? shards, long nowMs)
    {
        var count = shards?.Count ?? readers.Count;
        for (var index = 0; index < count; index++)
        {
            var reader = shards is null ? readers.GetValueAtIndex(index) : readers.GetValueOrDefault(shards[index]);
            reader?.Receive(run, nowMs);
        }

        run.Release();
    }

    /// <summary>Offers the waiting records to their shards, and emits the requests.</summary>
    /// <param name="changed">Receives the shards that may have changed.</param>
    public void Settle(long nowMs, List<NodeEffect> effects, List<ShardId> changed)
    {
        for (var index = 0; index < readers.Count; index++)
        {
            Current = readers.GetKeyAtIndex(index);
            if (readers.GetValueAtIndex(index).Settle(nowMs)) changed.Add(Current.Value);
        }

        Current = null;
        if (changed.Count > 1) FindSlowerShards();
        requests.Take(effects);
    }

    private IEnumerable<ShardReader> EachReader()
    {
        foreach (var (shard, reader) in readers)
        {
            Current = shard;
            yield return reader;
        }

        Current = null;
    }

    // During a change of the pipeline, a group's index can differ between shards. That only affects their speed.
    private void FindSlowerShards()
    {
        for (var group = 0; group < readers.GetValueAtIndex(0).Groups.Count; group++)
        {
            var (earliestMs, latestMs) = (long.MaxValue, 0L);
            for (var index = 0; index < readers.Count; index++)
            {
                if (LaggingIntake(index, group) is { Clock.LimitMs: var timeMs })
                    (earliestMs, latestMs) = (Math.Min(earliestMs, timeMs), Math.Max(latestMs, timeMs));
            }

            for (var index = 0; latestMs > 0 && index < readers.Count; index++)
                if (LaggingIntake(index, group) is { } intake) intake.Load.ReadAhead.IsBehind = intake.Clock.LimitMs < (earliestMs + latestMs) / 2;
        }
    }

    private GroupIntake? LaggingIntake(int reader, int group)
    {
        var groups = readers.GetValueAtIndex(reader).Groups;
        return group < groups.Count && groups[group].Intake is { Clock: { IsLagging: true, LimitMs: > 0 } } intake ? intake : null;
    }
}
