using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>One operation in the journal of the simulated store.</summary>
internal abstract record StoreEntry(long TimeMs, string Process, ShardId Shard, Epoch Epoch);

/// <summary>A takeover that raised a shard's epoch.</summary>
internal sealed record TakenOver(long TimeMs, string Process, ShardId Shard, Epoch Epoch) : StoreEntry(TimeMs, Process, Shard, Epoch);

/// <summary>A committed checkpoint.</summary>
/// <param name="Events">The events that the shard reported since its previous checkpoint, which this checkpoint made durable.</param>
/// <param name="StoreId">The store ID at the time of the commit.</param>
internal sealed record Committed(long TimeMs, string Process, ShardCheckpoint Checkpoint, IReadOnlyList<ShardEvent> Events, string StoreId)
    : StoreEntry(TimeMs, Process, Checkpoint.Shard, Checkpoint.Epoch)
{
    /// <summary>The added outbox entries, without those that an earlier checkpoint has held under another sequence number.</summary>
    public IReadOnlyList<OutboxEntry> NewOutputs { get; init; } = Checkpoint.OutboxAdded;
}

/// <summary>A change of the number of shards.</summary>
internal sealed record Resharded(long TimeMs, int Shards) : StoreEntry(TimeMs, "", new ShardId(-1), default);

/// <summary>Wraps the in-memory store and keeps a journal of its operations. The checkers read the journal, and backups are restored from it.</summary>
internal sealed class SimulatedStore
{
    private readonly Cluster cluster;
    private readonly List<StoreEntry> timeline = [];
    private readonly Dictionary<ShardId, (Epoch Epoch, long Number)> fences = [];
    private MemoryCheckpointStore store;
    private int? backup;
    private IReadOnlyList<PartitionRow> backupSources = [];
    private readonly Dictionary<(TopicPartition Partition, long Version), long> leastAtApply = [];

    // A cached replay of the whole timeline, and the number of entries that it covers.
    private (int Entries, MemoryCheckpointStore? Copy) whole;
    /// <summary>The initial number of shards.</summary>
    public int FirstShards { get; }

    public SimulatedStore(Cluster cluster, string storeId)
    {
        this.cluster = cluster;
        FirstShards = cluster.Settings.ShardCount;
        store = Open(storeId);
    }

    /// <summary>The operations that led to the store's current state, without those that a restore has rolled back.</summary>
    public IReadOnlyList<StoreEntry> Timeline => timeline;

    /// <summary>A counter that each restore increments. A request to an earlier generation never arrives.</summary>
    public int Generation { get; private set; }

    public bool IsDown { get; set; }

    public bool HasBackup => backup is not null;

    /// <summary>Returns the epoch in which a shard can currently commit.</summary>
    public Epoch EpochOf(ShardId shard) => fences.TryGetValue(shard, out var fence) ? fence.Epoch : default;

    public void Backup() => (backup, backupSources) = (timeline.Count, Sources([]));

    /// <summary>Restores the backup under a new store id.</summary>
    public void Restore(string storeId)
    {
        timeline.RemoveRange(backup!.Value, timeline.Count - backup.Value);
        Generation++;
        store = Open(storeId);
        fences.Clear();
        foreach (var entry in timeline) Replay(store, entry);
        Sources(backupSources);
    }

    /// <summary>Returns the ends of the output sequences that the restored store knows, as <c>analytics store renew</c> records them.</summary>
    public IReadOnlyList<EarlierStream> EndsOf(string storeId)
    {
        List<EarlierStream> ends = [new(new OriginStream(storeId, new ShardId(0), "", 0), 0)];
        foreach (var last in timeline.OfType<Committed>().GroupBy(entry => entry.Shard).Select(entries => entries.Last()))
        {
            foreach (var destination in ShardState.Parser.ParseFrom(last.Checkpoint.ShardState).Destinations)
                ends.Add(new EarlierStream(new OriginStream(storeId, last.Shard, destination.Topic, destination.Partition), destination.NextSequence));
        }

        return ends;
    }

    /// <summary>The number of the newest configuration version.</summary>
    public long Version { get; private set; } = 1;

    /// <summary>Applies the next configuration version. Every version changes the routing rules.</summary>
    public void Apply()
    {
        var next = Version + 1;
        foreach (var positions in AllPositions().GroupBy(position => position.Partition))
            leastAtApply[(positions.Key, next)] = positions.Min(position => position.Next);
        Version = Now(
            store.ApplyConfigurationAsync(new ConfigurationChange(Version, $"version {next}", "simulation", cluster.World.NowMs, "", true), default)).Current;
        cluster.World.Note($"configuration version {Version} is applied");
    }

    /// <summary>Returns which versions apply at which offsets of a partition.</summary>
    public SourceRules Rules(SourcePartition source)
    {
        var rules = Now(store.ReadRulesAsync([source], default)).Single();
        // Planted bug: a version starts at the position of the slowest shard.
        return !cluster.Bug.RulesFromSlowest ? rules : rules with
        {
            Rules = [.. rules.Rules.Select(one =>
                one with { FromOffset = one.FromOffset > 0 && leastAtApply.TryGetValue((rules.Partition, one.Version), out var at) ? at : one.FromOffset })],
        };
    }

    /// <summary>
    /// Returns the version that applies at an offset of a partition's newest incarnation. For a keyed source, returns the version that its shard ran when
    /// it committed the offset.
    /// </summary>
    public long VersionAt(TopicPartition partition, long offset) => cluster.Settings.IsKeyed(partition.Topic)
        ? cluster.Checkers.KeyedVersions.GetValueOrDefault((partition, offset), 1)
        : Rules(new SourcePartition(partition.Topic, Sources([]).FirstOrDefault(row => row.Partition == partition)?.Incarnation ?? 0, partition.Partition))
        .VersionAt(offset);

    /// <summary>Changes the number of shards, or returns the steps that the shards must complete first.</summary>
    public IReadOnlyList<string> Reshard(int shards)
    {
        var missing = Reshard(store, shards);
        if (missing.Count > 0) return missing;
        timeline.Add(new Resharded(cluster.World.NowMs, shards));
        return missing;
    }

    /// <summary>Returns a shard's station rows, which hold the pending calls and timers.</summary>
    public IReadOnlyList<EntityState> StationRows(ShardId shard) => Now(store.ReadEntitiesAsync(shard, EntityKind.Station, null, default));

    public IReadOnlyList<EntityState> WindowRows(ShardId shard) => Now(store.ReadEntitiesAsync(shard, EntityKind.Window, null, default));

    /// <summary>Returns the positions of all shards as of their last checkpoints.</summary>
    public IReadOnlyList<PartitionPosition> AllPositions() => [.. Now(store.ReadPositionsAsync(default)).Select(position => position.Position)];

    /// <summary>Reads the source partitions as <c>analytics store switch-brokers</c> does.</summary>
    public IReadOnlyList<StoredSource> StoredSources()
    {
        var settings = cluster.Settings;
        List<ShardId> shards = [.. Enumerable.Range(0, settings.ShardCount).Select(shard => new ShardId(shard))];
        var outboxes = shards.ToDictionary(shard => shard, shard => Peek(shard).Outbox);
        var open = new OpenRecords();
        Now(store.ReshardAsync(rows => shards.ConvertAll(shard => AddOpenRecords(rows, shard)), default));
        var positions = Now(store.ReadPositionsAsync(default)).ToLookup(position => position.Position.Partition);
        return [.. Sources([]).Select(row => StoredSource.Of(row, positions[row.Partition], settings.ReaderOf(row.Partition) is { } only ? [only] : shards) with
        {
            OpenRecords = open.In(row.Source), Numbering = settings.Numbering.Of(row.Source),
        })];

        bool AddOpenRecords(IShardRows rows, ShardId shard)
        {
            open.AddShard(rows, shard, outboxes[shard]);
            return true;
        }
    }

    /// <summary>Updates the metadata of source partitions and returns all rows.</summary>
    public IReadOnlyList<PartitionRow> Sources(IReadOnlyList<PartitionRow> changed) => Now(store.UpdateSourcesAsync(changed, default));

    public RecoveredShard TakeOver(ShardId shard, SimulatedProcess process)
    {
        if (cluster.Bug.RaisesNoEpoch && fences.TryGetValue(shard, out var stands)) return Peek(shard) with { Epoch = stands.Epoch };
        var early = cluster.Bug.ReadsBeforeRaising ? process.ReadEarly(shard) : null;
        var recovered = Now(store.TakeOverAsync(shard, process.Name, default));
        fences[shard] = (recovered.Epoch, recovered.CheckpointNumber);
        var entry = new TakenOver(cluster.World.NowMs, process.Name, shard, recovered.Epoch);
        timeline.Add(entry);
        cluster.Checkers.TookOver(entry);
        cluster.World.Note(
            $"{process.Name} takes over shard {shard} in epoch {recovered.Epoch}, "
                + $"checkpoint {recovered.CheckpointNumber}, {(recovered.ReleasedGracefully ? "released in order" : "not released")}");
        return early is null ? recovered : early with { Epoch = recovered.Epoch, CheckpointNumber = recovered.CheckpointNumber };
    }

    public NodeMessage Load(ShardLoad load) => Now(store.LoadAsync(load, default));

    public IReadOnlyList<CheckpointOutcome> Commit(SimulatedProcess process, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var written = cluster.Bug.StoreWithoutFence ? checkpoints.Select(Unfence).ToList() : checkpoints;
        var outcomes = Now(store.CommitAsync(written, default));
        for (var index = 0; index < outcomes.Count; index++)
        {
            var checkpoint = written[index];
            cluster.World.Note(
                $"{process.Name} checkpoint {checkpoints[index].Number} of shard {checkpoint.Shard} in "
                    + $"epoch {checkpoints[index].Epoch}: {outcomes[index]}{(checkpoint.Release ? ", its last" : "")}");
            if (outcomes[index] != CheckpointOutcome.Committed) continue;
            fences[checkpoint.Shard] = (checkpoint.Epoch, checkpoint.Number);
            var entry = new Committed(cluster.World.NowMs, process.Name, checkpoints[index], process.EventsOf(checkpoints[index]), cluster.Settings.StoreId);
            entry = entry with { NewOutputs = WithoutRequeued(entry) };
            timeline.Add(entry);
            cluster.Checkers.Committed(entry);
        }

        return outcomes;
    }

    /// <summary>Returns what a takeover would read, without taking over. The checkers and one planted bug use this.</summary>
    public RecoveredShard Peek(ShardId shard)
    {
        // Resharding involves all shards, so the whole timeline must be replayed.
        if (timeline.Exists(entry => entry is Resharded))
        {
            if (whole.Entries != timeline.Count) whole = (timeline.Count, Replayed(timeline));
            return Now(whole.Copy!.TakeOverWholeAsync(shard, "peek", default));
        }

        return Now(Replayed(timeline.Where(entry => entry.Shard == shard)).TakeOverWholeAsync(shard, "peek", default));
    }

    private MemoryCheckpointStore Replayed(IEnumerable<StoreEntry> entries)
    {
        var copy = Open("peek");
        foreach (var entry in entries) Replay(copy, entry);
        return copy;
    }

    private MemoryCheckpointStore Open(string storeId)
    {
        var opened = new MemoryCheckpointStore(storeId);
        Now(opened.OpenAsync(cluster.Settings.Group, FirstShards, default));
        Now(opened.ApplyConfigurationAsync(new ConfigurationChange(0, "version 1", "simulation", 0, "", false), default));
        return opened;
    }

    private IReadOnlyList<string> Reshard(MemoryCheckpointStore into, int shards)
    {
        var rows = Now(
            into.ReshardAsync(rows => (Missing: Resharding.Run(cluster.Bug.OnReshard(rows), cluster.Settings.Pipeline, shards), rows.Read().Shards), default));
        foreach (var row in rows.Shards) fences[row.Shard] = (row.Epoch, row.CheckpointNumber);
        return rows.Missing;
    }

    private void Replay(MemoryCheckpointStore into, StoreEntry entry)
    {
        if (entry is Resharded resharded)
        {
            Reshard(into, resharded.Shards);
            return;
        }

        if (entry is Committed committed)
        {
            var checkpoint = cluster.Bug.StoreWithoutFence && ReferenceEquals(into, store) ? Unfence(committed.Checkpoint) : committed.Checkpoint;
            Now(into.CommitAsync([checkpoint], default));
            fences[entry.Shard] = (checkpoint.Epoch, checkpoint.Number);
        }
        else
        {
            var recovered = Now(into.TakeOverAsync(entry.Shard, entry.Process, default));
            fences[entry.Shard] = (recovered.Epoch, recovered.CheckpointNumber);
        }
    }

    // Planted bug: the store accepts a checkpoint with any epoch and number.
    private ShardCheckpoint Unfence(ShardCheckpoint checkpoint)
    {
        var (epoch, number) = fences[checkpoint.Shard];
        return checkpoint with { Epoch = epoch, Number = number + 1 };
    }

    // The in-memory store completes synchronously.
    public IReadOnlyList<StoredDeadLetter> DeadLetters() =>
        Now(store.FindDeadLettersAsync([.. Now(store.ListDeadLettersAsync(DeadLetterFilter.All, null, int.MaxValue, default)).Select(one => one.Id)], true, default));

    private static T Now<T>(ValueTask<T> task) => task.AsTask().GetAwaiter().GetResult();

    private IReadOnlyList<OutboxEntry> WithoutRequeued(Committed entry)
    {
        var requeued = entry.Events.OfType<OutputRequeued>().ToList();
        if (requeued.Count == 0) return entry.Checkpoint.OutboxAdded;
        var earlier = timeline.OfType<Committed>().Where(other => other.Shard == entry.Shard).SelectMany(other => other.Checkpoint.OutboxAdded)
            .Select(added => (added.Destination, added.Sequence)).ToHashSet();
        var copies = requeued.Where(one => earlier.Contains((one.Destination, one.FormerSequence))).Select(one => (one.Destination, one.Sequence)).ToHashSet();
        return [.. entry.Checkpoint.OutboxAdded.Where(added => !copies.Contains((added.Destination, added.Sequence)))];
    }
}
