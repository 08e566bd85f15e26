using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Loses the site during a run: all nodes crash, and a mirror replaces each source partition. Mirrors start late, lag, repeat records, and have their own
/// gaps instead of those of the source. Production code admits the nodes and places the positions, as <c>analytics store switch-brokers</c> does.
/// </summary>
internal sealed class Failovers
{
    private const int RestoredAfterMs = 400;

    // Restarts multiply the length of a mirror, and a simulated consumer reads only a few hundred records per second.
    private const int RestartsUntilOffset = 1_000;

    private readonly Cluster cluster;
    private readonly MirrorWorkload workload;
    private bool needsSwitch, hasMirror;

    public Failovers(Cluster cluster, MirrorWorkload workload)
    {
        this.cluster = cluster;
        this.workload = workload;
        cluster.AdmitsBrokers = Admits;
    }

    /// <summary>The partitions in which a mirror lacked the record of a position, and timestamps could not tell its place.</summary>
    public HashSet<TopicPartition> Guessed { get; } = [];

    /// <summary>The partitions whose open batches may have been divided, of which the switch has warned.</summary>
    public HashSet<TopicPartition> Divided { get; } = [];

    private World World => cluster.World;

    /// <summary>Plans a failover in a period of the run. The store is either current or an older backup.</summary>
    public void Plan(int fromMs, int untilMs)
    {
        var lostMs = World.Between(fromMs, untilMs);
        var backupMs = World.Chance(0.5) ? lostMs : World.Between(fromMs, (int)lostMs);
        World.After(backupMs - World.Between(20, 400), () => workload.WriteBurst(World.Random.Next(1, 20)));
        World.After(backupMs, cluster.Store.Backup);
        World.After(lostMs + 1, () =>
        {
            needsSwitch = true;
            hasMirror = false;
            cluster.RestoreBackup();
            World.After(RestoredAfterMs, ReplaceLogs);
        });
    }

    // Nodes try to start before the operator has switched the store.
    private bool Admits()
    {
        if (!needsSwitch) return true;
        if (!hasMirror) return false;
        var newestMs = cluster.Store.AllPositions().Max(position => (long?)position.LastTimestampMs);
        var facts = new BrokerAdmission
        {
            HasClusterId = true, HasSameTopic = false, HasOtherRecords = false, AreOthersRunning = false, IsReader = true,
            HasOldRecords = workload.Records.Exists(record => record.Offset is not null && record.TimestampMs <= newestMs),
        };
        // Brokers without old records restart the batch ids, so here the operator comes first.
        if (!facts.HasOldRecords) return false;
        needsSwitch = !cluster.Bug.AdmitsAnyBrokers && facts.Decide() == Admission.NeedsSwitch;
        return !needsSwitch;
    }

    private void ReplaceLogs()
    {
        var sources = cluster.Store.StoredSources().ToDictionary(source => source.Partition);
        foreach (var partition in workload.Sources) Mirror(partition, sources.GetValueOrDefault(partition));
        hasMirror = true;
        World.After(World.Between(0, 2_000), Switch);
    }

    private void Mirror(TopicPartition partition, StoredSource? source)
    {
        var originals = workload.Records.FindAll(record => record.Partition == partition && record.Offset is not null);
        var start = World.Chance(0.3) ? World.Random.Next(originals.Count + 1) : 0;
        var end = World.Chance(0.25) ? World.Random.Next(start, originals.Count + 1) : originals.Count;
        var mirrored = originals[start..end];
        foreach (var record in originals.Except(mirrored)) record.LostBy.UnionWith(record.Stations.Where(station => !HasRead(source, station, record)));
        foreach (var record in originals) record.Offset = null;

        var digests = mirrored.Select(record => (RecordDigest?)RecordDigest.Of(record.TimestampMs, record.Value)).ToHashSet();
        var lacksPosition = source?.Anchors.Any(anchor => anchor.Last is not null && !digests.Contains(anchor.Last)) == true;
        if (lacksPosition && workload.Stamping != Stamping.Increasing) Guessed.Add(partition);

        World.Note($"{partition} is replaced by a mirror with the records {start} to {end} of {originals.Count}");
        cluster.Log.Recreate(partition);
        var (repeats, hasMarkers) = (World.Chance(0.5), World.Chance(0.2));
        for (var next = 0; next < mirrored.Count; next++)
        {
            var mayRestart = repeats && cluster.Log.End(partition) < RestartsUntilOffset;
            var restarts = mayRestart && World.Chance(0.1);
            next = restarts ? World.Random.Next(next + 1) : next;
            mirrored[next].AppendTo(cluster.Log, hasMarkers && World.Chance(0.3));
        }
    }

    private bool HasRead(StoredSource? source, string station, MirroredRecord record)
    {
        var shard = new ShardId(Murmur2.Partition(station, cluster.Settings.ShardCount));
        return source?.Readers.Any(reader => reader.Shard == shard && record.Offset < source.Numbering.BrokerPosition(reader.Position.Next)) == true;
    }

    private void Switch()
    {
        if (!needsSwitch) return;
        var sources = cluster.Store.StoredSources().Select(source => cluster.Bug.OnSwitchedSource(source).StartedAt(0)).ToList();
        var shift = PartitionPlacement.NextShift(cluster.Settings.Numbering.Shift, sources);
        var placements = sources.ConvertAll(source => PartitionPlacement.Of(Search(source), shift));
        placements.ForEach(Check);
        cluster.Store.Sources(placements.ConvertAll(placement => placement.RowWith(cluster.Log.TopicId(placement.Source.Partition), liveFrom: null)));
        var placed = placements.ToDictionary(placement => placement.Source.Row.Source, placement => cluster.Bug.OnNumbering(placement.Numbering));
        // The stored form is part of the switch.
        cluster.Renumber(StoreNumbering.FromRules([.. new StoreNumbering(shift, placed).ToRules()]));
        needsSwitch = false;
    }

    private MirrorSearch Search(StoredSource source)
    {
        var log = cluster.Log;
        var records = log.AllRecords(source.Partition).Where(record => !record.IsMarker).ToList();
        var search = new MirrorSearch(source, new LogRange(0, log.End(source.Partition)), limit: 100_000);
        if (search.SinceMs is { } sinceMs) search.BeginAt(records.Find(record => record.TimestampMs >= sinceMs)?.Offset ?? search.Log.High);
        foreach (var record in records.Where(record => record.Offset >= search.From))
        {
            if (!search.Add(MirrorRecord.Of(new LogRecord(source.Partition, record.Offset, record.TimestampMs, record.Value, record.Key), headers: 0))) break;
        }

        return search;
    }

    private void Check(PartitionPlacement placement)
    {
        var partition = placement.Source.Partition;
        var cuts = string.Join(", ", placement.Cuts.Select(cut => $"{cut.Anchor.Next} after {cut.Index} records ({cut.Kind})"));
        World.Note($"{partition} is switched: {cuts}; {string.Join(" ", placement.Numbering.Spans)}; shifted from {placement.Numbering.ShiftedFrom}");
        if (placement.UnidentifiedCount > 0) Divided.Add(partition);
        if (placement.Cuts.Any(cut => cut.Kind is CutKind.Counted or CutKind.Ambiguous))
            cluster.Checkers.Report(new Finding($"a position of {partition} does not identify its last record: {cuts}", partition.ToString()));
        var isIdentifiable = workload.Stamping == Stamping.Increasing && placement.IsExact && placement.Source.Numbering.Shift == 0;
        if (isIdentifiable && placement.UnidentifiedCount > 0)
            cluster.Checkers.Report(new Finding($"{partition} has open batches that were not identified, although all timestamps differ", partition.ToString()));
    }
}
