using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// An outcome that a batch expects from a station because a station event named the batch, with the input that the module must have seen.
/// </summary>
/// <param name="Saw">For the module "first", the whole input. For the module "second", a value that the input must contain.</param>
/// <param name="Gone">The station's charging orders that had been forgotten by then.</param>
internal readonly record struct ExpectedOutcome(string Module, string BatchId, string Station, string Saw, IReadOnlyList<string> Gone);

/// <summary>
/// A reference model of one shard. It computes the expected state from the logs up to each committed position, and shares no logic with the
/// production code. Each checkpoint is compared with the model: deduplication offsets, positions, and the applied station events in order
/// (the invariants <c>exactly-once-state</c> and <c>events-once</c>).
/// </summary>
/// <param name="shards">The number of shards.</param>
internal sealed partial class ShardModel(Cluster cluster, ShardId shard, int shards)
{
    private readonly Dictionary<(string Topic, string Source), EventOffset> dedupOffsets = [];
    private readonly HashSet<(string Topic, string Source)> changed = [];
    private readonly Dictionary<SourcePartition, long> positions = [];
    private readonly Dictionary<(string Station, SourcePartition Source), EventOffset> appliedTo = [];
    // The events that must have been applied from each log since the last checkpoint. Only the shard knows how the logs were interleaved.
    private readonly SortedDictionary<TopicPartition, Queue<(RecordEvents Record, RecordEvent Part)>> toApply = [];
    private readonly Queue<(int AfterEvents, string Station)> forgotten = new();
    private readonly Dictionary<string, List<string>> orders = [];
    private readonly Dictionary<string, IReadOnlyList<string>> goneOrders = [];
    private bool isRestored;

    /// <summary>
    /// The last METERS value of each station. The next three properties hold the same for STATES, for the output that is read back, and for the last
    /// CALENDAR day.
    /// </summary>
    public Dictionary<string, string> Meters { get; } = [];
    public Dictionary<string, string> States { get; } = [];
    public Dictionary<string, string> SpanSaw { get; } = [];
    public string? Day { get; private set; }

    /// <summary>The last day in the topic's latest incarnation. A record of the deleted topic that was still in flight can arrive after it.</summary>
    public string? LatestDay { get; private set; }
    private int latestIncarnation;

    /// <summary>Stations that were forgotten at some time.</summary>
    public HashSet<string> Forgotten { get; } = [];

    /// <summary>Everything that was applied, by source partition.</summary>
    public Dictionary<SourcePartition, List<EventOffset>> Applied { get; } = [];

    public List<ExpectedOutcome> Pending { get; } = [];
    /// <summary>The expected outcomes for event-time windows, where a station can report several outcomes to one batch.</summary>
    public List<ExpectedOutcome> WindowPending { get; } = [];
    public List<BatchOutcome> WindowOutcomes { get; } = [];

    /// <summary>The outcomes in order of arrival.</summary>
    public List<BatchOutcome> Outcomes { get; } = [];
    public Dictionary<(string Module, string BatchId), IReadOnlyList<string>> Opened { get; } = [];

    /// <summary>The shard's committed events, each with the earliest and latest time at which it can have happened.</summary>
    public List<(ShardEvent Event, long FromMs, long ToMs)> Events { get; } = [];

    private TopicPartition EventsLog => new(cluster.Settings.EventsTopic, shard.Value);

    /// <param name="timeline">The store's operations during the time with this shard count.</param>
    public void Walk(IEnumerable<StoreEntry> timeline, Action<Finding> report)
    {
        long last = World.StartMs, beforeLast = World.StartMs;
        foreach (var entry in timeline.Where(entry => entry.Shard == shard))
        {
            if (entry is Committed committed)
            {
                // Outputs that a restore rolled back are written again.
                isRestored = committed.StoreId == cluster.Settings.StoreId;
                Compare(committed, report);
                // A checkpoint is taken after the previous one has committed, so its events happened after the commit before that one.
                foreach (var happened in committed.Events) Events.Add((happened, beforeLast, committed.TimeMs));
            }

            beforeLast = last;
            last = entry.TimeMs;
        }
    }

    private void Compare(Committed committed, Action<Finding> report)
    {
        var checkpoint = committed.Checkpoint;
        void Wrong(string text, params string[] concerns) =>
            report(new Finding($"shard {shard}, checkpoint {checkpoint.Number} of epoch {checkpoint.Epoch}: {text}", [$"shard {shard}", .. concerns]));
        changed.Clear();
        foreach (var happened in committed.Events.OfType<LocalOutcomeReported>()) (happened.Message.HasWindowStartMs ? WindowOutcomes : Outcomes).Add(happened.Message);
        var eventCount = 0;
        foreach (var happened in committed.Events)
        {
            if (happened is EventApplied) eventCount++;
            else if (happened is StationCommandExecuted { Command: StationCommand.Forget } command) forgotten.Enqueue((eventCount, command.Station));
        }

        // No position is stored for an ended incarnation, but the records that were read from it still count.
        foreach (var over in committed.Events.OfType<EventApplied>().Where(happened => IsOver(happened.Source, checkpoint)).GroupBy(happened => happened.Source))
            ReadUpTo(over.Key, over.Max(happened => happened.Place.Offset) + 1, checkpoint.Epoch, Wrong);
        foreach (var position in checkpoint.Positions)
        {
            var source = new SourcePartition(position.Partition.Topic, position.Incarnation, position.Partition.Partition);
            var log = LogOf(source);
            var from = positions.GetValueOrDefault(source);
            if (position.Next < from) Wrong($"position {position.Next} of {source} after {from}");
            if (position.Next > log.Count) Wrong($"position {position.Next} of {source}, which ends at {log.Count}");
            var to = ReadUpTo(source, position.Next, checkpoint.Epoch, Wrong);
            // If the position follows a transaction marker, the record before the marker still identifies the log.
            while (to > 0 && log[to - 1].IsMarker) to--;
            var record = to > 0 ? log[to - 1] : null;
            // A position that a check has moved has no digest, because nothing has been read there yet.
            if (record is not null && (position.HasDigest)
                && (record.TimestampMs != position.LastTimestampMs || Checksum.Of(record.Value) != position.LastChecksum))
                Wrong($"position {position.Next} of {source} tells another last record than the log has");
        }

        foreach (var dedup in checkpoint.DedupOffsets.Where(dedup => dedup.Source.Contains('/', StringComparison.Ordinal))) Receive(dedup, Wrong);
        foreach (var dedup in checkpoint.DedupOffsets)
        {
            var key = (dedup.Log.Topic, dedup.Source);
            var expected = dedupOffsets.GetValueOrDefault(key, EventOffset.None);
            if (dedup.Highest != expected)
                Wrong($"the mark of {dedup.Source} in {dedup.Log} is {dedup.Highest}, the records up to the position give {expected}", dedup.Source);
            changed.Remove(key);
        }

        foreach (var (topic, source) in changed) Wrong($"the mark of {source} in {topic} moved to {dedupOffsets[(topic, source)]} and was not stored", source);
        CompareApplied(committed, Wrong);
    }

    private void CompareApplied(Committed committed, Action<string, string[]> wrong)
    {
        var applied = committed.Events.OfType<EventApplied>().Select(stationEvent => (stationEvent.Station, stationEvent.Source, stationEvent.Place)).ToList();
        foreach (var stationEvent in applied)
        {
            var key = (stationEvent.Station, stationEvent.Source);
            if (appliedTo.TryGetValue(key, out var before) && stationEvent.Place <= before)
                wrong($"{stationEvent.Source} {stationEvent.Place} was applied to {stationEvent.Station} after {before}", [stationEvent.Station]);
            appliedTo[key] = stationEvent.Place;
        }

        for (var index = 0; index < applied.Count; index++)
        {
            var stationEvent = applied[index];
            var log = toApply.FirstOrDefault(log => log.Value.TryPeek(out var next) && PlaceOf(next) == stationEvent).Value;
            if (log is null)
            {
                var expected = toApply.Values.Where(log => log.Count > 0).Select(log => PlaceOf(log.Peek()))
                    .Select(next => $"{next.Source} {next.Place} of {next.Station}").DefaultIfEmpty("nothing");
                wrong($"it applied {stationEvent.Source} {stationEvent.Place} of {stationEvent.Station} where its records say {string.Join(" or ", expected)}",
                    [stationEvent.Station]);
                break;
            }

            Forget(index);
            Apply(log.Dequeue());
        }

        Forget(int.MaxValue);

        foreach (var log in toApply.Values)
        {
            if (log.Count > 0 && PlaceOf(log.Peek()) is var next)
                wrong($"it applied nothing where its records say {next.Source} {next.Place} of {next.Station}", [next.Station]);
            while (log.TryDequeue(out var left)) Apply(left);
        }
    }

    private bool IsOver(SourcePartition source, ShardCheckpoint checkpoint) =>
        positions.Keys.Any(later => PartitionOf(later) == PartitionOf(source) && later.Incarnation > source.Incarnation)
        || checkpoint.Positions.Any(position => position.Partition == PartitionOf(source) && position.Incarnation > source.Incarnation);

    private int ReadUpTo(SourcePartition source, long next, Epoch epoch, Action<string, string[]> wrong)
    {
        var (log, from) = (LogOf(source), positions.GetValueOrDefault(source));
        var to = (int)Math.Min(next, log.Count);
        for (var offset = (int)from; offset < to; offset++)
        {
            if (!cluster.Checkers.IsSkipped(PartitionOf(source), offset, shard) && !log[offset].IsMarker)
                Read(PartitionOf(source), log[offset], source.Incarnation, epoch, wrong);
        }

        positions[source] = Math.Max(from, to);
        return to;
    }

    private IReadOnlyList<StoredRecord> LogOf(SourcePartition source) =>
        cluster.Checkers.Incarnations.TryGetValue(source, out var incarnation) ? cluster.Log.In(PartitionOf(source), incarnation) : cluster.Log.AllRecords(PartitionOf(source));

    private static TopicPartition PartitionOf(SourcePartition source) => new(source.Topic, source.Partition);

    private static (string Station, SourcePartition Source, EventOffset Place) PlaceOf((RecordEvents Record, RecordEvent Part) of) =>
        (of.Part.Station, new SourcePartition(of.Record.Topic, of.Record.Incarnation, of.Record.Partition),
            new EventOffset(of.Record.Offset, of.Part.Index, of.Part.Ordinal));

    private void Read(TopicPartition partition, StoredRecord stored, int incarnation, Epoch epoch, Action<string, string[]> wrong)
    {
        var offset = stored.Offset;
        var isKeyed = cluster.Settings.IsKeyed(partition.Topic);
        var version = isKeyed
            ? cluster.Checkers.KeyedVersions[(partition, offset)] = cluster.Checkers.Versions[(shard, epoch)]
            : cluster.Store.VersionAt(partition, offset);
        var (own, announced) = SourceRecords.Of(shards, shard.Value, isKeyed, partition, stored, incarnation, version);
        if (announced is not null) Read(announced, wrong);
        Read(isKeyed ? partition : EventsLog, own, wrong, partition);
        // Every shard records the origin, whichever stations the record concerns.
        if (isKeyed || !Origin.TryParse(stored.Origin, out var writer) || IsRolledBack(writer, partition.Topic)) return;
        foreach (var log in (string[])[cluster.Settings.EventsTopic, cluster.Settings.BatchTopic])
            Advance(log, RunKey(partition.Topic, writer), new EventOffset(writer.Sequence, int.MaxValue, int.MaxValue));
    }

    // Processes the messages from another shard up to the deduplication offset of their channel.
    private void Receive(DedupState dedup, Action<string, string[]> wrong)
    {
        var (topic, from) = dedup.Source.Split('|') is [_, var name, _, var sender, _]
            ? (name, int.Parse(sender, System.Globalization.CultureInfo.InvariantCulture))
            : default;
        var channel = new TopicPartition(topic, shard.Value);
        var before = dedupOffsets.GetValueOrDefault((dedup.Log.Topic, dedup.Source), EventOffset.None);
        var entries = cluster.Checkers.Messages.Between(from, channel, Math.Max(before.Offset, sentBefore), dedup.Highest.Offset).ToList();
        if (entries.Count == 0 || entries[^1].Sequence != dedup.Highest.Offset)
            wrong($"it heard {dedup.Highest.Offset} of {topic} from shard {from}, which has committed nothing such", [$"shard {from}"]);
        Advance(dedup.Log.Topic, dedup.Source, dedup.Highest);
        foreach (var entry in entries)
        {
            if (topic.StartsWith(MessageChannel.Events, StringComparison.Ordinal))
            {
                foreach (var record in EventsEnvelope.Parser.ParseFrom(entry.Value).Records) Read(EventsLog, record, wrong, channel);
                continue;
            }

            var envelope = BatchEnvelope.Parser.ParseFrom(entry.Value);
            foreach (var manifest in envelope.Manifests) Read(manifest, wrong);
            foreach (var outcome in envelope.SingleOutcomes()) (outcome.HasWindowStartMs ? WindowOutcomes : Outcomes).Add(outcome);
        }
    }

    private void Read(Manifest manifest, Action<string, string[]> wrong)
    {
        if (!Advance(cluster.Settings.BatchTopic, SourceKey(manifest.Topic, manifest.Incarnation, manifest.Partition),
            new EventOffset(manifest.Offset, manifest.Index, 0)))
            return;
        if (Origin.TryParse(manifest.Origin, out var origin)
            && (IsRolledBack(origin, manifest.Topic)
                || !Advance(cluster.Settings.BatchTopic, RunKey(manifest.Topic, origin), new EventOffset(origin.Sequence, manifest.Index, 0))))
            return;
        foreach (var module in manifest.Modules)
        {
            if (!Opened.TryAdd((module, manifest.BatchId), manifest.Stations))
                wrong($"batch {module} {manifest.BatchId} was announced twice", [manifest.BatchId]);
        }
    }

    /// <param name="log">The partition under which the deduplication offsets are stored.</param>
    /// <param name="readFrom">The partition whose records are applied in order, or null if it is the same partition.</param>
    private void Read(TopicPartition log, RecordEvents record, Action<string, string[]> wrong, TopicPartition? readFrom = null)
    {
        var source = new SourcePartition(record.Topic, record.Incarnation, record.Partition);
        foreach (var stationEvent in record.Events)
        {
            var place = new EventOffset(record.Offset, stationEvent.Index, stationEvent.Ordinal);
            if (!Advance(log.Topic, SourceKey(record.Topic, record.Incarnation, record.Partition), place)) continue;
            if (Origin.TryParse(record.Origin, out var origin)
                && (IsRolledBack(origin, record.Topic)
                    || !Advance(log.Topic, RunKey(record.Topic, origin), new EventOffset(origin.Sequence, stationEvent.Index, stationEvent.Ordinal))))
                continue;
            if (stationEvent.Rejected is not null) continue;
            foreach (var batch in record.Batches.Where(batch => batch.Home))
            {
                if (!Opened.TryAdd((batch.Module, batch.BatchId), [stationEvent.Station]))
                    wrong($"batch {batch.Module} {batch.BatchId} was opened twice", [batch.BatchId]);
            }

            if (!Applied.TryGetValue(source, out var places)) Applied.Add(source, places = []);
            places.Add(place);
            if (!toApply.TryGetValue(readFrom ?? log, out var waiting)) toApply.Add(readFrom ?? log, waiting = []);
            waiting.Enqueue((record, stationEvent));
        }
    }

    // Applies the forget commands that ran before this many station events of the checkpoint had been applied.
    private void Forget(int appliedEvents)
    {
        while (forgotten.TryPeek(out var next) && next.AfterEvents <= appliedEvents)
        {
            forgotten.Dequeue();
            Meters.Remove(next.Station);
            States.Remove(next.Station);
            SpanSaw.Remove(next.Station);
            Forgotten.Add(next.Station);
            if (orders.Remove(next.Station, out var gone)) goneOrders[next.Station] = [.. goneOrders.GetValueOrDefault(next.Station, []), .. gone];
        }
    }

    private void Apply((RecordEvents Record, RecordEvent Part) next)
    {
        var (record, stationEvent) = next;
        if (stationEvent.Removes)
        {
            States.Remove(stationEvent.Station);
            return;
        }

        using var item = JsonDocument.Parse(stationEvent.Items[^1].Memory);
        var saw = "";
        switch (record.Topic)
        {
            case Workload.Calendar:
                Day = item.RootElement.GetProperty("day").GetString()!;
                if (record.Incarnation < latestIncarnation) break;
                latestIncarnation = record.Incarnation;
                LatestDay = Day;
                break;
            case Workload.Meters:
                Meters[stationEvent.Station] = item.RootElement.GetProperty("value").GetString()!;
                saw = (Day is null ? "" : $"day=\"{Day}\";") + $"value=\"{Meters[stationEvent.Station]}\"";
                break;
            case Workload.States:
                States[stationEvent.Station] = item.RootElement.GetProperty("state").GetString()!;
                break;
            // Readings are kept only for event-time windows. Tariffs show by themselves whether a call received the right one.
            case Workload.Readings or Workload.Tariffs: break;
            case Workload.SpanOutput:
                saw = SpanSaw[stationEvent.Station] = item.RootElement.TryGetProperty("span_saw", out var value) ? value.GetString()! : "";
                break;
            default:
                saw = item.RootElement.GetProperty("order").GetString()!;
                if (!orders.TryGetValue(stationEvent.Station, out var known)) orders.Add(stationEvent.Station, known = []);
                known.Add(saw);
                break;
        }

        foreach (var batch in stationEvent.Batches)
            WindowPending.Add(new ExpectedOutcome(batch.Module, batch.BatchId, stationEvent.Station, Meters.GetValueOrDefault(stationEvent.Station, ""), []));
        foreach (var batch in record.Batches)
            Pending.Add(new ExpectedOutcome(batch.Module, batch.BatchId, stationEvent.Station, saw, goneOrders.GetValueOrDefault(stationEvent.Station, [])));
    }

    private bool IsRolledBack(Origin origin, string topic) => isRestored && cluster.Settings.EarlierStores.IsRolledBack(origin, topic);

    private bool Advance(string topic, string source, EventOffset place)
    {
        if (place <= dedupOffsets.GetValueOrDefault((topic, source), EventOffset.None)) return false;
        dedupOffsets[(topic, source)] = place;
        changed.Add((topic, source));
        return true;
    }

    private static string SourceKey(string topic, int incarnation, int partition) => $"p|{topic}|{incarnation}|{partition}";

    private static string RunKey(string topic, Origin origin) => $"o|{topic}|{origin.Store}|{origin.Shard}|{origin.Partition}";
}
