using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Progress;

/// <summary>Detects records whose timestamps keep one merge from reproducing the order of their arrival.</summary>
/// <param name="beginOf">Returns the timestamp of the first record of a topic, 0 if the shard has passed it, or null if the topic is empty.</param>
internal sealed class OrderChecks(PipelineConfiguration pipeline, ShardOutputs outputs, ShardProgress progress, GroupClock clock, Func<string, long?> beginOf)
{
    private readonly Dictionary<TopicPartition, int> outOfOrder = [];
    private readonly HashSet<string> begun = new(StringComparer.Ordinal);

    /// <summary>The latest time among the heads that the merge has passed to the shard, or 0.</summary>
    public long NewestMs { get; private set; }

    /// <summary>Checks a head that the merge has passed to the shard.</summary>
    /// <param name="own">The partition of the head if it is a record for this shard.</param>
    public void Check(TopicPartition? own, long timeMs, long nowMs)
    {
        // The record of another shard matters only if it has moved the clock.
        if (timeMs == 0 || (own is null && !clock.IsLagging)) return;
        if (own is { } source)
        {
            if (!RecordAge.IsLive(timeMs, NewestMs)) CollectionsMarshal.GetValueRefOrAddDefault(outOfOrder, source, out _)++;
            if (RecordAge.IsHistory(timeMs, nowMs) && begun.Add(source.Topic)) CheckTables(source.Topic, timeMs);
        }

        NewestMs = Math.Max(NewestMs, Math.Min(timeMs, nowMs));
    }

    /// <summary>Raises the events for the records of one turn.</summary>
    public void Report()
    {
        foreach (var (partition, count) in outOfOrder) outputs.Raise(new RecordsOutOfOrder(outputs.Shard, partition, count));
        outOfOrder.Clear();
    }

    public void ClockSetBack(long nowMs) => NewestMs = Math.Min(NewestMs, nowMs);

    private void CheckTables(string source, long firstMs)
    {
        foreach (var table in RelatedTables.BeginningAfter(pipeline, source, firstMs, beginOf, progress.SumOfEnds))
            outputs.Raise(new TableAfterHistory(outputs.Shard, table, source));
    }
}
