using System.Runtime.InteropServices;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Fetching.Merging;

/// <summary>Detects records whose timestamps keep one merge from reproducing the order of their arrival.</summary>
internal sealed class OrderChecks(ShardOutputs outputs, GroupClock clock)
{
    private readonly Dictionary<TopicPartition, int> outOfOrder = [];

    /// <summary>The latest time among the heads that the merge has passed to the shard, or 0.</summary>
    public long NewestMs { get; private set; }

    /// <summary>Checks a head that the merge has passed to the shard.</summary>
    public void Check(MergeInput input, long nowMs)
    {
        // The record of another shard matters only if it has moved the clock.
        var timeMs = input.Key.TimeMs;
        if (timeMs == 0 || (input.HeadSource is null && !clock.IsLagging)) return;
        if (input.HeadSource is { } source && !RecordAge.IsLive(timeMs, NewestMs)) CollectionsMarshal.GetValueRefOrAddDefault(outOfOrder, source, out _)++;
        NewestMs = Math.Max(NewestMs, Math.Min(timeMs, nowMs));
    }

    /// <summary>Raises the events for the records of one turn.</summary>
    public void Report()
    {
        foreach (var (partition, count) in outOfOrder) outputs.Raise(new RecordsOutOfOrder(outputs.Shard, partition, count));
        outOfOrder.Clear();
    }

    public void ClockSetBack(long nowMs) => NewestMs = Math.Min(NewestMs, nowMs);
}
