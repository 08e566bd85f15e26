using System.Runtime.InteropServices;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Fetching.Merging;

/// <summary>Detects records whose timestamps keep one merge from reproducing the order of their arrival.</summary>
internal sealed class OrderChecks(Shard shard, GroupClock clock, MergeInputs inputs)
{
    private readonly Dictionary<TopicPartition, int> outOfOrder = [];
    private readonly HashSet<string> begun = new(StringComparer.Ordinal);

    /// <summary>The latest time among the heads that the merge has passed to the shard, or 0.</summary>
    public long NewestMs { get; private set; }

    /// <summary>Checks a head that the merge has passed to the shard.</summary>
    public void Check(MergeInput input, long nowMs)
    {
        // The record of another shard matters only if it has moved the clock.
        var timeMs = input.Key.TimeMs;
        if (timeMs == 0 || (input.HeadSource is null && !clock.IsLagging)) return;
        if (input.HeadSource is { } source)
        {
            if (!RecordAge.IsLive(timeMs, NewestMs)) CollectionsMarshal.GetValueRefOrAddDefault(outOfOrder, source, out _)++;
            if (RecordAge.IsHistory(timeMs, nowMs) && begun.Add(source.Topic)) CheckTables(source.Topic, timeMs);
        }

        NewestMs = Math.Max(NewestMs, Math.Min(timeMs, nowMs));
    }

    /// <summary>Raises the events for the records of one turn.</summary>
    public void Report()
    {
        foreach (var (partition, count) in outOfOrder) shard.Outputs.Raise(new RecordsOutOfOrder(shard.Id, partition, count));
        outOfOrder.Clear();
    }

    public void ClockSetBack(long nowMs) => NewestMs = Math.Min(NewestMs, nowMs);

    // The merge has awaited every partition with unread records, so each of them has a head.
    private void CheckTables(string source, long firstMs)
    {
        foreach (var table in RelatedTables.BeginningAfter(shard.Settings.Pipeline, source, firstMs, BeginOf, shard.Progress.SumOfEnds))
            shard.Outputs.Raise(new TableAfterHistory(shard.Id, table, source));

        long? BeginOf(string topic) => inputs.All.OfType<PartitionInput>().Where(input => input.Partition.Topic == topic).Min(input => input.BeginMs);
    }
}
