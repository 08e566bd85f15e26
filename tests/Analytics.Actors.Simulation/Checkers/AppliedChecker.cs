using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks exactly-once state against the produced records, independently of routing. Every station event must be applied once (by count and XOR of
/// event offsets per source partition). The state must hold the last value of every station, of outputs that are consumed again, and of global
/// topics.
/// </summary>
internal sealed class AppliedChecker(Cluster cluster, Workload workload, IReadOnlyList<ShardModel> folds)
{
    // The expected effect of each record under the configuration version that routes its offset.
    private IReadOnlyList<ExpectedRecord> Expected { get; } =
        [.. workload.Expected.Select(record => Workload.Under(cluster.Store.VersionAt(record.Partition, record.Offset), record))];

    public void Verify(Action<Finding> report)
    {
        var shards = folds.Select((_, shard) => cluster.Store.Peek(new ShardId(shard))).ToList();
        CheckEvents(shards, report);
        CheckLastValues(report);
        for (var shard = 0; shard < shards.Count; shard++) CheckWindows(shards[shard], folds[shard], report);
    }

    private void CheckEvents(List<RecoveredShard> shards, Action<Finding> report)
    {
        var sent = new Dictionary<(int Shard, TopicPartition Source), List<EventOffset>>();
        void Expect(int shard, TopicPartition source, EventOffset place)
        {
            if (!sent.TryGetValue((shard, source), out var places)) sent.Add((shard, source), places = []);
            places.Add(place);
        }

        // Outputs that a restore rolled back count only under the new store id.
        var outputs = Outputs.Distinct(cluster.Log, Workload.SpanOutput, cluster.Settings.EarlierStores)
            .Select(found => workload.UploadAt(cluster.Log, found.Partition, found.Record.Offset));
        foreach (var record in Expected.Concat(outputs))
        {
            for (var shard = 0; record.IsGlobal && shard < shards.Count; shard++) Expect(shard, record.Partition, new EventOffset(record.Offset, 0, 0));
            foreach (var (station, index) in record.Events)
                Expect(Murmur2.Partition(station, shards.Count), record.Partition, new EventOffset(record.Offset, index, 0));
        }

        var hasResharded = cluster.Store.Timeline.Any(entry => entry is Resharded);
        for (var shard = 0; shard < shards.Count; shard++)
        {
            CheckChecksum(shards[shard], folds[shard], report);
            foreach (var source in cluster.Sources)
            {
                // For a re-created topic, only the state can be compared, because records that were deleted unread are lost.
                if (cluster.Log.Incarnation(source) > 0) continue;
                // After resharding, the shard that applied an earlier event is unknown, so the events of all shards are checked together.
                var isShared = hasResharded && !Workload.IsGlobal(source.Topic);
                if (isShared && shard > 0) continue;
                var applied = (isShared ? folds : [folds[shard]])
                    .SelectMany(fold => fold.Applied.Where(run => run.Key.Topic == source.Topic && run.Key.Partition == source.Partition))
                    .SelectMany(run => run.Value).ToList();
                var expected = isShared
                    ? [.. sent.Where(events => events.Key.Source == source).SelectMany(events => events.Value)]
                    : sent.GetValueOrDefault((shard, source), []);
                var lost = expected.Except(applied).Where(place => !cluster.Checkers.IsSkipped(source, place.Offset, hasResharded ? null : new ShardId(shard)))
                    .ToList();
                if (lost.Count > 0)
                    report(new Finding($"shard {shard} never applied {lost.Count} parts of {source} that were sent, {lost[0]} the first", $"shard {shard}",
                        source.ToString()));
                if (applied.Count != applied.Distinct().Count() || applied.Except(expected).Any())
                    report(new Finding($"shard {shard} applied {applied.Count} parts of {source}, {expected.Count} were sent", $"shard {shard}",
                        source.ToString()));
            }
        }
    }

    // Checks the count and the XOR checksum of applied events that are stored with the deduplication offsets.
    private static void CheckChecksum(RecoveredShard shard, ShardModel fold, Action<Finding> report)
    {
        foreach (var (source, places) in fold.Applied)
        {
            // After resharding, a keyed source may have two deduplication offsets: one for what its shard has read, and one for what other shards
            // forwarded.
            var dedupOffsets = shard.DedupOffsets.Where(dedup => dedup.Source == $"p|{source.Topic}|{source.Incarnation}|{source.Partition}"
                && !dedup.Log.Topic.EndsWith("batch-results", StringComparison.Ordinal)).ToList();
            var (count, witness) = (dedupOffsets.Sum(dedup => dedup.AppliedCount), dedupOffsets.Aggregate(0UL, (sum, dedup) => sum ^ dedup.AppliedHash));
            var hash = places.Aggregate(0UL, (sum, place) => sum ^ place.Hash());
            if (count != places.Count || witness != hash)
                report(new Finding($"shard {shard.Shard}: the mark of {source} witnesses {count} parts, {places.Count} were applied", $"shard {shard.Shard}",
                    source.ToString()));
        }
    }

    // All records of a station are in one partition, so the last record sent is the last record applied.
    private void CheckLastValues(Action<Finding> report)
    {
        var last = new Dictionary<(string Topic, string Station), string>();
        foreach (var record in Expected.Where(record => record.Partition.Topic is Workload.Meters or Workload.States
            && !cluster.Checkers.IsSkipped(record.Partition, record.Offset)))
        {
            foreach (var (station, _) in record.Events) last[(record.Partition.Topic, station)] = record.IsRemoval ? "" : record.Value;
        }

        var calendar = new TopicPartition(Workload.Calendar, 0);
        var day = workload.Expected.LastOrDefault(record => record.Partition == calendar && record.Incarnation == cluster.Log.Incarnation(calendar))?.Value;
        foreach (var fold in folds.Where(fold => day is not null && fold.LatestDay != day))
            report(new Finding($"the last day that reached a shard is {fold.LatestDay}, the last one sent is {day}", calendar.ToString()));
        foreach (var ((topic, station), value) in last)
        {
            var fold = folds[Murmur2.Partition(station, folds.Count)];
            var held = (topic == Workload.Meters ? fold.Meters : fold.States).GetValueOrDefault(station);
            // The station was forgotten after its last record. CommandChecker verifies that none of its state remains.
            if (held is null && fold.Forgotten.Contains(station)) continue;
            if (Skipped(topic, station) is false && (held ?? "") != value)
                report(new Finding($"the last record of {topic} that reached station {station} says {held}, the last one sent {value}", station));
        }
    }

    // A skipped record may still have been applied if another reader had already read it.
    private bool Skipped(string topic, string station) => Expected.Any(record =>
        record.Partition.Topic == topic && cluster.Checkers.IsSkipped(record.Partition, record.Offset)
            && record.Events.Any(stationEvent => stationEvent.Station == station));

    private void CheckWindows(RecoveredShard shard, ShardModel fold, Action<Finding> report)
    {
        var rows = shard.Entities.ToDictionary(entity => (entity.Kind, entity.Key), entity => entity.State!);
        void Check(EntityKind kind, string key, string topic, string field, string value, params string[] concerns)
        {
            var fragment = rows.TryGetValue((kind, key), out var row)
                ? TopicWindows.Load(cluster.Settings.Pipeline.Topics[topic], cluster.Settings.Pipeline.TimeZone, row).Shape()
                : null;
            var held = fragment is null
                ? "nothing"
                : System.Text.Json.JsonDocument.Parse(Encoding.UTF8.GetString(fragment.GetJson(field).Span)).RootElement.ToString();
            if (held != value)
                report(new Finding($"{topic} of {(concerns.Length > 0 ? concerns[0] : $"shard {shard.Shard}")} holds {held}, its last record said {value}",
                    [$"shard {shard.Shard}", .. concerns]));
        }

        foreach (var (station, value) in fold.Meters) Check(EntityKind.Window, $"{station}\u001f{Workload.Meters}", Workload.Meters, "value", value, station);
        foreach (var (station, value) in fold.States) Check(EntityKind.Window, $"{station}\u001f{Workload.States}", Workload.States, "state", value, station);
        foreach (var key in rows.Keys.Where(row => row.Kind == EntityKind.Window && row.Key.EndsWith(Workload.States, StringComparison.Ordinal))
            .Select(row => row.Key))
            if (!fold.States.ContainsKey(key[..key.IndexOf('\u001f')]))
                report(new Finding($"{key.Replace('\u001f', ' ')} is there, and was removed", $"shard {shard.Shard}"));
        foreach (var (station, value) in fold.SpanSaw)
            Check(EntityKind.Window, $"{station}\u001f{Workload.SpanOutput}", Workload.SpanOutput, "span_saw", value, station);
        if (fold.Day is { } day) Check(EntityKind.Global, Workload.Calendar, Workload.Calendar, "day", day);
    }
}
