using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The deduplication offsets of one shard. For each input partition and sender, it tracks the highest place (offset and index) seen. Anything at or
/// below that place is a duplicate and is dropped. This removes retries, late copies and the writes of zombie owners. Each offset also keeps a digest
/// of what was applied.
/// </summary>
/// <remarks>The events seen are always a prefix of the sender's sequence. No message arrives after a missing one, and a sender never restarts beyond
/// what has already arrived.</remarks>
internal sealed class DedupOffsets
{
    private readonly Dictionary<(TopicPartition Log, SourcePartition Source), DedupOffset> bySource = new(new BySource());
    private readonly Dictionary<(TopicPartition Log, OriginStream Stream), DedupOffset> byOrigin = [];
    private readonly List<(TopicPartition Log, string Source, DedupOffset Dedup)> dirty = [];

    /// <summary>Gets or creates the deduplication offset of a source partition whose events arrive through <paramref name="log"/>.</summary>
    public DedupOffset Of(TopicPartition log, SourcePartition source)
    {
        if (bySource.TryGetValue((log, source), out var dedup)) return dedup;
        dedup = new DedupOffset();
        dedup.Attach(this, log, $"p|{source.Topic}|{source.Incarnation}|{source.Partition}");
        bySource.Add((log, source), dedup);
        return dedup;
    }

    /// <summary>Gets or creates the deduplication offset of one shard's outputs to one partition, which arrive through <paramref name="log"/>.</summary>
    public DedupOffset Of(TopicPartition log, OriginStream stream)
    {
        if (byOrigin.TryGetValue((log, stream), out var dedup)) return dedup;
        dedup = new DedupOffset();
        dedup.Attach(this, log, $"o|{stream.Topic}|{stream.Store}|{stream.Shard.Value}|{stream.Partition}");
        byOrigin.Add((log, stream), dedup);
        return dedup;
    }

    /// <summary>Returns the deduplication offset of a source partition, or null if none exists.</summary>
    public DedupOffset? Find(TopicPartition log, SourcePartition source) => bySource.GetValueOrDefault((log, source));

    /// <summary>The deduplication offsets of all source partitions, for reports.</summary>
    public IEnumerable<(TopicPartition Log, SourcePartition Source, DedupOffset Dedup)> Sources =>
        bySource.Select(pair => (pair.Key.Log, pair.Key.Source, pair.Value));

    /// <summary>Restores a saved offset. Throws for an unknown key format, because ignoring the offset would apply records twice.</summary>
    public void Restore(DedupState state)
    {
        var parts = state.Source.Split('|');
        var invariant = System.Globalization.CultureInfo.InvariantCulture;
        var dedup = parts switch
        {
            ["p", var topic, var incarnation, var partition] =>
                Of(state.Log, new SourcePartition(topic, int.Parse(incarnation, invariant), int.Parse(partition, invariant))),
            ["o", var topic, var store, var shard, var partition] =>
                Of(state.Log, new OriginStream(store, new ShardId(int.Parse(shard, invariant)), topic, int.Parse(partition, invariant))),
            _ => throw new InvalidDataException($"A stored deduplication offset has an unknown source '{state.Source}'."),
        };
        dedup.Restore(state.Highest, state.AppliedCount, state.AppliedHash);
    }

    /// <summary>Returns the offsets that changed since the last call, for a checkpoint.</summary>
    public IReadOnlyList<DedupState> TakeChanged()
    {
        if (dirty.Count == 0) return [];
        var changed = new List<DedupState>(dirty.Count);
        foreach (var (log, source, dedup) in dirty)
        {
            dedup.Clean();
            changed.Add(new DedupState(log, source, dedup.Highest, dedup.AppliedCount, dedup.AppliedHash));
        }

        dirty.Clear();
        return changed;
    }

    private void MarkDirty(TopicPartition log, string source, DedupOffset dedup) => dirty.Add((log, source, dedup));

    // This lookup runs for every record that was split elsewhere. The hash is cheap because it does not read the whole topic names.
    private sealed class BySource : IEqualityComparer<(TopicPartition Log, SourcePartition Source)>
    {
        public bool Equals((TopicPartition Log, SourcePartition Source) left, (TopicPartition Log, SourcePartition Source) right) => left == right;

        public int GetHashCode((TopicPartition Log, SourcePartition Source) key) => HashCode.Combine(
            key.Log.Partition, key.Log.Topic.Length, key.Source.Partition, key.Source.Incarnation, key.Source.Topic.Length,
            key.Source.Topic.Length > 0 ? key.Source.Topic[^1] : 0);
    }

    /// <summary>The deduplication offset of one sender.</summary>
    public sealed class DedupOffset
    {
        private DedupOffsets? owner;
        private TopicPartition log;
        private string source = "";
        private bool isDirty;

        /// <summary>The highest event offset seen.</summary>
        public EventOffset Highest { get; private set; } = EventOffset.None;

        /// <summary>The number of the sender's station events that this shard has applied.</summary>
        public long AppliedCount { get; private set; }

        /// <summary>The XOR of the hashes of the applied event offsets.</summary>
        public ulong AppliedHash { get; private set; }

        /// <summary>Advances to <paramref name="place"/>. Returns false if the place is a duplicate.</summary>
        public bool Advance(EventOffset place)
        {
            if (place <= Highest) return false;
            Highest = place;
            Touch();
            return true;
        }

        /// <summary>Adds the event at <paramref name="place"/> to the digest of applied events.</summary>
        public void Applied(EventOffset place)
        {
            AppliedCount++;
            AppliedHash ^= place.Hash();
            Touch();
        }

        internal void Attach(DedupOffsets offsets, TopicPartition inLog, string sourceKey)
        {
            owner = offsets;
            log = inLog;
            source = sourceKey;
        }

        internal void Restore(EventOffset highest, long count, ulong hash)
        {
            Highest = highest;
            AppliedCount = count;
            AppliedHash = hash;
        }

        internal void Clean() => isDirty = false;

        private void Touch()
        {
            if (isDirty) return;
            isDirty = true;
            owner!.MarkDirty(log, source, this);
        }
    }
}

/// <summary>Identifies the outputs that one shard of one store wrote to one topic partition. Their sequence numbers are contiguous.</summary>
internal readonly record struct OriginStream(string Store, ShardId Shard, string Topic, int Partition);
