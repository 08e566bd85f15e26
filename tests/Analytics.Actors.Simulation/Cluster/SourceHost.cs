using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Opens the source partitions of one simulated process and fetches what its hub requests. Production code splits the records and makes all
/// decisions from the simulated log and store. Fetched runs can arrive late or twice.
/// </summary>
internal sealed class SourceHost
{
    private const int PollsPerEpochCheck = 5;

    private readonly Cluster cluster;
    private readonly SimulatedProcess process;
    private readonly RunBuilder reader;
    private readonly Dictionary<TopicPartition, SourceOpening> openings = [];
    private readonly Dictionary<TopicPartition, int> incarnations = [];
    private readonly HashSet<TopicPartition> opening = [];
    private readonly List<SourceOpening> unannounced = [];
    private readonly Dictionary<(TopicPartition Partition, FetchStream Stream), Reading> readings = [];
    private int polls;

    public SourceHost(Cluster cluster, SimulatedProcess process)
    {
        this.cluster = cluster;
        this.process = process;
        reader = new RunBuilder(cluster.SettingsOf);
        foreach (var partition in Partitions) Open(partition);
        SchedulePoll();
    }

    private World World => cluster.World;

    // Keyed topics are not read while the shards are aligned for resharding.
    private IEnumerable<TopicPartition> Partitions => cluster.Sources.Where(source => !(process.AlignsShards && process.Settings.IsKeyed(source.Topic)));

    /// <summary>True if all partitions have been opened.</summary>
    public bool HasOpened => opening.Count == 0;

    public IEnumerable<string> PendingWork
    {
        get
        {
            foreach (var partition in Partitions)
            {
                if (!openings.TryGetValue(partition, out var opened) || !IsCurrent(partition))
                    yield return $"{process.Name}: {partition} is being opened";
                else foreach (var shard in process.Executors.Running.Where(shard => opened.IsReadBy(shard.Id)))
                {
                    if (shard.FetchOffset(opened) is var asked && asked != cluster.StoredEnd(partition))
                        yield return $"{process.Name}: shard {shard.Id} stands at {asked} of {partition}, which ends at {cluster.StoredEnd(partition)}, and "
                            + $"is {shard.Fullness:0.##} full";
                }
            }
        }
    }

    /// <summary>True if the process has opened the present incarnation of the partition.</summary>
    public bool IsCurrent(TopicPartition partition) =>
        incarnations.TryGetValue(partition, out var opened) && opened == cluster.Log.Incarnation(partition) && !opening.Contains(partition);

    /// <summary>Handles an appended record or a re-created topic.</summary>
    public void Landed(TopicPartition partition)
    {
        foreach (var stream in Enum.GetValues<FetchStream>())
        {
            if (readings.TryGetValue((partition, stream), out var reading)) PlanFetch(partition, stream, reading);
        }
    }

    public void Close() => readings.Clear();

    /// <summary>Reopens all partitions, because the routing rules may have changed.</summary>
    public void OpenAll()
    {
        foreach (var partition in Partitions) Open(partition);
    }

    public void Read(ReadSource command)
    {
        World.Log(() => $"{process.Name} reads {command.Opening.Partition} from {command.From}, {command.Stream}");
        var partition = command.Opening.Partition;
        var reading = readings[(partition, command.Stream)] = new Reading
        {
            Opening = command.Opening, From = command.From, Next = command.Opening.Numbering.BrokerPosition(command.From), Incarnation = incarnations[partition],
        };
        PlanFetch(partition, command.Stream, reading);
    }

    public void Pause(PauseSource command)
    {
        if (!readings.TryGetValue((command.Partition, command.Stream), out var reading)) return;
        reading.IsPaused = command.Pause;
        World.Log(() => $"{process.Name} {(command.Pause ? "pauses" : "resumes")} {command.Partition} at {reading.Next}, {command.Stream}");
        PlanFetch(command.Partition, command.Stream, reading);
    }

    public void Stop(StopSource command) => readings.Remove((command.Partition, command.Stream));

    // A host polls periodically to learn whether another node has detected a re-created topic.
    private void SchedulePoll() => World.After(World.Between(500, 2_000), () => process.Post(() =>
    {
        if (cluster.Network.ToStore(process.Node).IsUp && !cluster.Store.IsDown)
        {
            foreach (var row in cluster.Store.Sources([]))
            {
                if (openings.TryGetValue(row.Partition, out var opened) && opened.Incarnation < row.Incarnation) Open(row.Partition);
            }

            var shards = process.Executors.Running.Select(shard => shard.Id).Distinct();
            if (++polls % PollsPerEpochCheck == 0) process.Handle(new EpochsSeen(shards.ToDictionary(shard => shard, cluster.Store.EpochOf)));
        }

        SeeEnds(isPeriodic: true);
        SchedulePoll();
    }));

    /// <summary>Requests the end offsets of all source partitions.</summary>
    public void SeeEnds(bool isPeriodic)
    {
        if (!cluster.Network.CanFetch(process.Node) && !cluster.Bug.SeesNoEnds) return;
        // Like a real host, it reports the topics that the core asks for, even those that no shard reads.
        var topics = process.Settings.Pipeline.SourceTopics.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        var offsets = cluster.Log.Partitions.Where(partition => topics.Contains(partition.Topic)).Union(cluster.Sources)
            .ToDictionary(partition => partition, partition => cluster.Bug.SeesNoEnds ? 0 : cluster.StoredEnd(partition));
        var ends = new LogEnds(offsets, process.ClockMs)
        {
            Unread = [.. topics.Except(Partitions.Select(partition => partition.Topic))], IsAligning = process.AlignsShards,
        };
        World.After(World.Between(1, 100), () => process.Handle(new LogEndsSeen(ends, isPeriodic)));
    }

    private void Open(TopicPartition partition)
    {
        if (opening.Add(partition)) TryOpen(partition);
    }

    private void TryOpen(TopicPartition partition) => World.After(World.Between(1, 30), () => process.Post(() =>
    {
        var isReached = cluster.Network.CanFetch(process.Node) && cluster.Network.ToStore(process.Node).IsUp && !cluster.Store.IsDown;
        if (isReached && Find(partition) is { } opened)
        {
            opening.Remove(partition);
            openings[partition] = opened;
            incarnations[partition] = cluster.Log.Incarnation(partition);
            World.Note($"{process.Name} opens {partition} in incarnation {opened.Incarnation} from {opened.Begin} "
                + $"by {string.Join(" ", opened.Rules.Rules.Select(rules => $"{rules.Version} from {rules.FromOffset}"))}");
            // Like a real host, it passes on the partitions of a warm start together.
            unannounced.Add(opened);
            if (cluster.Bug.Workload == WorkloadKind.Warm && opening.Count > 0) return;
            var ready = unannounced.OrderBy(one => one.WarmUntil < 0).ToList();
            unannounced.Clear();
            foreach (var one in ready) process.Handle(new SourceOpened(one));
            return;
        }

        World.After(World.Between(50, 300), () => process.Post(() => TryOpen(partition)));
    }));

    private SourceOpening? Find(TopicPartition partition)
    {
        var log = cluster.Log;
        var row = cluster.Store.Sources([]).FirstOrDefault(row => row.Partition == partition);
        var numbering = process.Settings.Numbering.Of(row?.Source ?? new SourcePartition(partition.Topic, 0, partition.Partition));
        var facts = new IncarnationFacts
        {
            Row = row,
            Positions = cluster.Store.AllPositions().Where(position => position.Partition == partition).ToList(),
            Log = numbering.StoredRange(new LogRange(log.Start(partition), log.End(partition))),
            TopicId = log.TopicId(partition),
            Start = process.Settings.Pipeline.FindKafkaTopic(partition.Topic)!.Start,
        };
        facts = facts with { HasReaderWithoutPosition = SourceIncarnation.HasReaderWithoutPosition(row, facts.Positions, process.Settings) };
        if (SourceIncarnation.PositionToVerify(facts) is { } read && numbering.BrokerOffsetOf(read.Next - 1) is { } offset)
            facts = facts with { Found = log.Digest(partition, offset) };
        var state = row ?? new PartitionRow(partition, 1, 0);
        var place = SourceIncarnation.Decide(facts) switch
        {
            IncarnationDecision.Continue(var same) => same,
            IncarnationDecision.First(_, var incarnation) when cluster.Bug.Workload == WorkloadKind.Warm =>
                (state with { Incarnation = incarnation, Next = facts.Log.High, TopicId = facts.TopicId }).WithWarmRecords(facts.Log.Low),
            IncarnationDecision.First(_, var incarnation) => state with { Incarnation = incarnation, Next = facts.Log.Low, TopicId = facts.TopicId },
            IncarnationDecision.Restart(var reason, var from, var begin, var incarnation) => state with
            {
                Incarnation = cluster.Bug.KeepsIncarnation ? state.Incarnation : incarnation, Next = begin, TopicId = facts.TopicId, LastTimestampMs = -1,
                LastChecksum = 0, GapFrom = from, GapTo = begin, GapReason = reason.ToString(),
            },
            var other => throw new InvalidOperationException($"{other}"),
        };
        // If another node has changed the row meanwhile, the opening is retried.
        if (place != row && !cluster.Store.Sources([place]).Contains(place)) return null;
        cluster.Checkers.Incarnations.TryAdd(new SourcePartition(partition.Topic, place.Incarnation, partition.Partition), log.Incarnation(partition));
        // Records that were trimmed before any shard had a position are not a gap.
        if (row is null) cluster.Checkers.Skipped(partition, 0, place.Next);
        var rules = cluster.Store.Rules(new SourcePartition(partition.Topic, place.Incarnation, partition.Partition));
        return new SourceOpening(partition, place.Incarnation, place.Next, facts.Log.Low, facts.Log.Low, cluster.Bug.OnRules(rules))
        {
            Barrier = process.AlignsShards
                ? SourceIncarnation.Barrier(facts, place, facts.Positions.Any(position => position.Next < facts.Log.Low) ? facts.Log.Low : null)
                : null,
            Reader = process.Settings.ReaderOf(partition),
            WarmUntil = place.WarmUntil,
            Numbering = process.Settings.Numbering.Of(place.Source),
        };
    }

    private void PlanFetch(TopicPartition partition, FetchStream stream, Reading reading)
    {
        var isAtEnd = reading.From == cluster.StoredEnd(partition) && reading.Incarnation == cluster.Log.Incarnation(partition);
        if (reading.IsPlanned || reading.IsPaused || isAtEnd) return;
        reading.IsPlanned = true;
        World.After(World.Between(1, 30), () => process.Post(() =>
        {
            reading.IsPlanned = false;
            // A newer read command has superseded this one.
            if (!readings.TryGetValue((partition, stream), out var current) || current != reading || reading.IsPaused) return;
            if (!cluster.Network.CanFetch(process.Node))
            {
                World.After(World.Between(50, 300), () => process.Post(() => PlanFetch(partition, stream, reading)));
                return;
            }

            // The broker reports that the offset is out of range.
            if (reading.Incarnation != cluster.Log.Incarnation(partition) || reading.Next < cluster.Log.Start(partition))
            {
                readings.Remove((partition, stream));
                Open(partition);
                return;
            }

            foreach (var run in Fetch(partition, reading)) Give(run, stream);
            PlanFetch(partition, stream, reading);
        }));
    }

    private List<RoutedRun> Fetch(TopicPartition partition, Reading reading)
    {
        List<LogRecord> records = [];
        var (from, end) = (reading.From, cluster.Log.End(partition));
        var numbering = reading.Opening.Numbering;
        for (var count = World.Between(1, 10); count > 0 && reading.Next < end; reading.Next++)
        {
            var record = cluster.Log.At(partition, reading.Next);
            // Consumers never receive markers. The offset after a marker arrives with the next record.
            if (record.IsMarker) continue;
            count--;
            var given = new LogRecord(partition, reading.Next, record.TimestampMs, record.Value, record.Key, record.Origin, HasValue: !record.IsEmpty)
            {
                IsWarm = record.IsWarm,
            };
            if (reading.Opening.Reader is null) cluster.Checkers.Fetches.Fetched(process, partition, record);
            if (numbering.Renumber(given, process.Settings.ShardCount) is not { } renumbered) continue;
            foreach (var received in cluster.Bug.OnSource(process, renumbered))
            {
                records.Add(PooledRecords.Of(received));
                cluster.Checkers.Buffers.Rented(process, records[^1].Chunk!);
            }
        }

        List<RoutedRun> runs = [];
        reading.From = numbering.StoredPosition(reading.Next);
        reader.Read(reading.Opening, from, records, cluster.Bug.SkipsUnread ? cluster.StoredEnd(partition) : reading.From, cluster.StoredEnd(partition), runs);
        return runs;
    }

    // A delayed run is overtaken by later runs, which the shards then cannot accept. It may also arrive after the partition was reopened.
    private void Give(RoutedRun run, FetchStream stream)
    {
        World.Log(() => $"{process.Name} has read {run.Partition} {run.From} to {run.To}, {stream}");
        var delayMs = World.Chance(cluster.Faults.RunLate) ? World.Between(1, 2_000) : 0;
        cluster.Checkers.Fetched(process, run, delayMs);
        if (delayMs > 0) World.After(delayMs, () => process.Hub.Handle(new RunFetched(run, stream)));
        else process.Hub.Handle(new RunFetched(run, stream));
    }

    private sealed class Reading
    {
        public required SourceOpening Opening { get; init; }

        /// <summary>The stored offset at which the next run begins.</summary>
        public long From { get; set; }

        /// <summary>The next offset to fetch from the log.</summary>
        public long Next { get; set; }
        public int Incarnation { get; init; }
        public bool IsPlanned { get; set; }
        public bool IsPaused { get; set; }
    }
}
