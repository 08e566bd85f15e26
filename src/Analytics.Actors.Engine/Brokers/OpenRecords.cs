using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>A record that some shards have read, and whose batch waits for outcomes.</summary>
/// <param name="TimeMs">The record's timestamp in Unix milliseconds.</param>
internal readonly record struct OpenRecord(long Offset, long TimeMs);

/// <summary>
/// Finds the records of open batches in the stored state. A lagging shard must read such a record under the same offset, or its outcomes would go to
/// another batch. An outcome is pending in its station, on its way in an outbox, or in its batch.
/// </summary>
internal sealed class OpenRecords
{
    private const int PageSize = 2_000;

    private readonly Dictionary<SourcePartition, SortedDictionary<long, long>> timesByOffset = [];

    public IReadOnlyList<OpenRecord> In(SourcePartition source) =>
        [.. timesByOffset.GetValueOrDefault(source)?.Select(record => new OpenRecord(record.Key, record.Value)) ?? []];

    public void AddShard(IShardRows rows, ShardId shard, IEnumerable<OutboxEntry> outbox)
    {
        foreach (var batch in BatchRows.Load(All(rows, shard, EntityKind.Batch))) Add(batch.Opening with { RecordMs = batch.RecordMs });

        var inStations = All(rows, shard, EntityKind.Station).Select(row => StationState.Parser.ParseFrom(row.State)).SelectMany(BatchesOf);
        var inCallRows = All(rows, shard, EntityKind.Call).SelectMany(row => TriggerState.Parser.ParseFrom(row.State).Batches);
        foreach (var pending in inStations.Concat(inCallRows)) Add(BatchStateMessage.FromMessage(pending));

        var messages = outbox.Where(entry => MessageChannel.IsOfBatches(entry.Destination.Topic));
        foreach (var outcome in messages.SelectMany(entry => BatchEnvelope.Parser.ParseFrom(entry.Value).Outcomes))
        {
            var source = new SourcePartition(outcome.Topic, outcome.Incarnation, outcome.Partition);
            Add(new PendingBatch(outcome.BatchId, source, outcome.Offset) { RecordMs = outcome.RecordMs });
        }
    }

    private static IEnumerable<OpenBatch> BatchesOf(StationState station) => station.Triggers.SelectMany(trigger => trigger.Batches)
        .Concat(station.Waiting.SelectMany(second => second.Batches).Select(waiting => waiting.Batch));

    private static IEnumerable<EntityState> All(IShardRows rows, ShardId shard, EntityKind kind)
    {
        for (var page = rows.ReadPage(shard, kind, null, PageSize); page.Count > 0; page = rows.ReadPage(shard, kind, page[^1].Key, PageSize))
        {
            foreach (var row in page) yield return row;
        }
    }

    // A batch without a time has no outcome yet, so its record loses nothing under a new id.
    private void Add(in PendingBatch batch)
    {
        var isNamedByOffset = batch.BatchId == TopicBatches.IdOf(new TopicPartition(batch.Source.Topic, batch.Source.Partition), batch.Offset);
        var wasRenamed = OffsetNumbering.ShiftIn(batch.BatchId) > 0;
        var isOfRecord = isNamedByOffset || wasRenamed;
        if (!isOfRecord || batch.RecordMs <= 0) return;
        timesByOffset.TryAdd(batch.Source, []);
        timesByOffset[batch.Source][batch.Offset] = batch.RecordMs;
    }
}
