using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations.Snapshots;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Redistributes the rows of a store over a different number of shards. Stations and batches move to the shard that records will be routed
/// to, and shared state is copied to every shard.
/// </summary>
/// <remarks>Invariants: All shards must have the same position in every source that they all read, and empty outboxes. Otherwise data could
/// be lost or duplicated, so nothing is changed. A shard's sequence numbers are never reused: the row of a removed shard is kept, and the
/// shard continues from it if it is added again.</remarks>
internal sealed class Resharding
{
    private const int PageSize = 500;

    private readonly StoredShards stored;
    private readonly PipelineConfiguration pipeline;
    private readonly int count;
    private readonly ShardSettings settings;
    private readonly HashSet<string> keyed;
    private readonly IReadOnlyCollection<string> skippedTopics;
    private readonly Dictionary<ShardId, ShardState> states;
    private readonly HashSet<string>[] stations;

    // Trigger ids are unique only within a shard, so the triggers of each station are renumbered exactly once.
    private readonly HashSet<string> renumbered = new(StringComparer.Ordinal);
    private long nextTrigger;

    // The global windows of each shard, and the global windows that every shard receives.
    private readonly Dictionary<(ShardId Shard, string Topic), EntityState> globals = [];
    private readonly SortedDictionary<string, EntityState> common = new(StringComparer.Ordinal);

    private Resharding(StoredShards stored, PipelineConfiguration pipeline, int count, IReadOnlyCollection<string> skippedTopics)
    {
        this.skippedTopics = skippedTopics;
        this.stored = stored;
        this.pipeline = pipeline;
        this.count = count;
        settings = new ShardSettings { Pipeline = pipeline, Group = stored.Group, ShardCount = stored.Count, StoreId = "" };
        keyed = [.. settings.KeyedTopics.Select(topic => topic.Name), .. RoutingRules.KeyedTopics(stored.Rules)];
        states = stored.Shards.ToDictionary(shard => shard.Shard, shard => ShardState.Parser.ParseFrom(shard.State));
        stations = [.. Enumerable.Range(0, count).Select(_ => new HashSet<string>(StringComparer.Ordinal))];
        nextTrigger = states.Values.Max(state => state.NextTrigger) + 1;
    }

    private IEnumerable<StoredShard> Present => stored.Shards.Where(shard => shard.Shard.Value < stored.Count);

    /// <summary>Changes the number of shards, or reports why the change is not possible yet.</summary>
    /// <param name="pipeline">The newest configuration version.</param>
    /// <param name="skippedTopics">Unreadable topics to skip. If the shards are at different offsets in such a topic, all resume at the
    /// highest offset.</param>
    /// <returns>One line for each unmet precondition. Empty if the number of shards was changed.</returns>
    public static IReadOnlyList<string> Run(
        IShardRows rows, PipelineConfiguration pipeline, int count, params IReadOnlyCollection<string> skippedTopics)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        var resharding = new Resharding(rows.Read(), pipeline, count, skippedTopics);
        resharding.RequireKeyedPartitions();
        var missing = resharding.FindMissing().ToList();
        if (missing.Count > 0) return missing;
        for (var number = 0; number < resharding.stored.Count; number++)
            resharding.ApplyGlobalWindows(new ShardId(number), rows.ReadPage(new ShardId(number), EntityKind.Global, null, int.MaxValue));
        for (var number = 0; number < resharding.stored.Count; number++)
        {
            var shard = new ShardId(number);
            foreach (var kind in new[] { EntityKind.Station, EntityKind.Window, EntityKind.Call, EntityKind.Batch, EntityKind.HandlerCall })
            {
                var homes = new Dictionary<string, int>(StringComparer.Ordinal);
                string? after = null;
                for (var isLast = false; !isLast;)
                {
                    var page = rows.ReadPage(shard, kind, after, PageSize);
                    isLast = page.Count < PageSize;
                    if (page.Count == 0) break;
                    after = page[^1].Key;
                    var moved = page.Select(row => resharding.Place(row, shard, homes))
                        .Where(row => row.To != shard || row.State is not null).ToList();
                    if (moved.Count > 0) rows.Move(shard, moved);
                }
            }
        }

        rows.Write(resharding.Finish(), [.. resharding.common.Values]);
        return [];
    }

    private void ApplyGlobalWindows(ShardId shard, IReadOnlyList<EntityState> windows)
    {
        foreach (var window in windows)
        {
            globals.Add((shard, window.Key), window);
            common.TryAdd(window.Key, window);
        }
    }

    private void RequireKeyedPartitions()
    {
        if (stored.Positions.Where(position => settings.IsKeyed(position.Position.Partition.Topic) && position.Shard.Value >= count)
            .Select(position => position.Position.Partition.Topic).FirstOrDefault() is not { } topic)
            return;
        throw new StoreRefusedException(
            $"Topic {topic} is keyed by station, and more than {count} of its partitions are consumed. "
            + "The partition count of a keyed topic must equal the shard count.");
    }

    private IEnumerable<string> FindMissing()
    {
        if (stored.Waiting > 0) yield return $"{stored.Waiting} output records and messages between shards have not been sent yet.";
        foreach (var positions in stored.Positions.Where(position => !IsPerShard(position.Position.Partition.Topic)
            && !skippedTopics.Contains(position.Position.Partition.Topic)).GroupBy(position => position.Position.Partition)
            .OrderBy(group => group.Key))
        {
            var places = positions.Select(position => (position.Position.Incarnation, position.Position.Next)).Distinct().ToList();
            if (places.Count > 1 || positions.Count() < stored.Count)
            {
                yield return $"The shards are at different offsets in {positions.Key}, from {places.Min(place => place.Next)} "
                    + $"to {places.Max(place => place.Next)}. If the topic cannot be read, use --pass-over {positions.Key.Topic}. "
                    + "All shards then resume at the highest offset if the topic becomes available again.";
                continue;
            }

            // In an upgraded store, a deduplication offset may be ahead of the shard's position.
            var source = $"p|{positions.Key.Topic}|{places[0].Incarnation}|{positions.Key.Partition}";
            if (stored.Dedup.Any(dedup => dedup.State.Source == source && dedup.State.Highest.Offset >= places[0].Next))
                yield return $"{positions.Key} has not been consumed up to the offset that an earlier release reached. "
                    + "Start the nodes, and stop them when they have caught up.";
        }
    }

    // An upgrade may have left positions in internal topics that are not consumed any more.
    private bool IsPerShard(string topic) =>
        keyed.Contains(topic) || settings.IsKeyed(topic) || topic == settings.EventsTopic || topic == settings.BatchTopic;

    private MovedEntity Place(EntityState row, ShardId from, Dictionary<string, int> homes)
    {
        switch (row.Kind)
        {
            case EntityKind.Station:
                var isStation = pipeline.DeviceWindows.Count == 0 || !StationRows.HasOnlyWakeTime(row);
                return new MovedEntity(row.Kind, row.Key, ShardOf(row.Key, isStation), MoveCalls(row, from));
            case EntityKind.Window:
                return new MovedEntity(
                    row.Kind, row.Key, ShardOf(StationRows.StationOf(row.Key), !StationRows.IsDeviceRow(pipeline, row)), null);
            case EntityKind.Call:
                return new MovedEntity(row.Kind, row.Key, ShardOf(StationRows.StationOf(row.Key), isCounted: true), null);
            case EntityKind.HandlerCall:
                // A call follows its batch, so that it stays ahead of the batch's later revisions. The row of its attempts comes after its
                // own row.
                var (call, isAttempts) = HandlerRows.CallOf(row.Key);
                if (!isAttempts) homes[call] = HomeOf(HandlerCallState.Parser.ParseFrom(row.State));
                return new MovedEntity(row.Kind, row.Key, new ShardId(homes[call]), null);
            default:
                // The additional rows of a batch follow its first row and move to the same shard.
                var (batch, isFurther) = BatchRows.BatchOf(row.Key);
                if (!isFurther || !homes.TryGetValue(batch, out var home))
                    homes[batch] = home = HomeOf(BatchState.Parser.ParseFrom(row.State));
                return new MovedEntity(row.Kind, row.Key, new ShardId(home), null);
        }
    }

    private ShardId ShardOf(string station, bool isCounted)
    {
        var shard = Murmur2.Partition(station, count);
        if (isCounted) stations[shard].Add(station);
        return new ShardId(shard);
    }

    // The batch of a single-station record belongs to that station's shard.
    private int HomeOf(BatchState batch) =>
        BatchStateMessage.FromMessage(batch.Batch).ShardOf(batch.Module, count)
        ?? Murmur2.Partition(batch.Expected.Concat(batch.Outcomes.Select(outcome => outcome.Station)).First(), count);

    private int HomeOf(HandlerCallState call) =>
        BatchStateMessage.FromMessage(call.Batch).ShardOf(call.Module, count) ?? Murmur2.Partition(call.Station, count);

    private byte[]? MoveCalls(EntityState row, ShardId from)
    {
        var state = StationState.Parser.ParseFrom(row.State);
        // The scan meets a station again if it was moved here from a lower shard.
        if (state.Triggers.Count == 0 || !renumbered.Add(row.Key)) return null;
        var numbers = state.Triggers.Select(trigger => trigger.Id).Order().ToDictionary(before => before, _ => nextTrigger++);
        foreach (var trigger in state.Triggers)
        {
            trigger.Id = numbers[trigger.Id];
            for (var index = 0; index < trigger.Awaits.Count; index++)
                trigger.Awaits[index] = Math.Sign(trigger.Awaits[index]) * numbers.GetValueOrDefault(Math.Abs(trigger.Awaits[index]));
            foreach (var captured in trigger.Topics) Keep(captured, trigger.CapturedMs, from);
        }

        return state.ToByteArray();
    }

    // A captured input that refers to a global window must not change. The shards' copies of that window can differ if the topic was
    // re-created or lost records, so the input then stores its own copy.
    private void Keep(CapturedTopic captured, long capturedMs, ShardId from)
    {
        if (captured.Superseded || captured.Status != (int)Stations.TopicStatus.Available
            || !globals.TryGetValue((from, captured.Topic), out var own)
            || own.State.AsSpan().SequenceEqual(common[captured.Topic].State))
            return;
        if (!pipeline.Topics.TryGetValue(captured.Topic, out var topic) || topic.Scope != TopicScope.Global) return;
        captured.Superseded = true;
        var window = TopicWindows.Load(topic, pipeline.TimeZone, own.State!);
        window.Expire(StationRows.AsOfMs(captured, capturedMs));
        if (window.Shape() is { } fragment) SavedFragments.Save(fragment, captured, null);
    }

    // All shards have read the same records. A clock that is far ahead of a backlog has passed the gap after it, which the others must still skip.
    private static long CommonTimeMs(List<GroupClockState> clocks)
    {
        var backlogMs = clocks.Where(clock => clock.BacklogFromMs > 0).Min(clock => (long?)clock.TimeMs) ?? long.MaxValue;
        return clocks.Where(clock => clock.TimeMs - backlogMs <= RecordAge.DeliveryMaxMs).Max(clock => clock.TimeMs);
    }

    private StoredShards Finish()
    {
        var epoch = new Epoch(stored.Shards.Max(shard => shard.Epoch.Value) + 1);
        var rules = stored.Shards.Max(shard => shard.Rules);
        var isReleased = Present.All(shard => shard.ReleasedGracefully);
        var lastSequence = states.Values.Max(state => Math.Max(state.LastMessageSequence, state.ReshardedSequence));
        List<StoredShard> shards = [];
        for (var number = 0; number < Math.Max(count, stored.Shards.Count); number++)
        {
            var shard = new ShardId(number);
            var state = states.GetValueOrDefault(shard) ?? new ShardState();
            state = number < count
                ? StateOf(shard, state, lastSequence)
                : new ShardState { LastDeadLetter = state.LastDeadLetter, LastDeadLetterMs = state.LastDeadLetterMs, LastMessageSequence = lastSequence,
                    Destinations = { state.Destinations } };
            // The checkpoint number must be at least 1, or the new owner would not scan for pending calls.
            var last = stored.Shards.FirstOrDefault(row => row.Shard == shard)?.CheckpointNumber ?? 0;
            shards.Add(new StoredShard(shard, epoch, Math.Max(1, last), isReleased, rules, state.ToByteArray()));
        }

        return stored with { Count = count, Shards = shards, Positions = [.. MovePositions()], Dedup = [.. MoveDedupOffsets()] };
    }

    private ShardState StateOf(ShardId shard, ShardState own, long lastSequence)
    {
        // Counters carry over to one successor shard. That shard also closes and eventually expires the dead letters of a removed shard.
        var predecessors = Present.Where(before => before.Shard.Value % count == shard.Value)
            .Select(before => states[before.Shard]).ToList();
        var lastDeadLetterMs = states.Where(before => before.Key.Value % count == shard.Value && before.Value.LastDeadLetter > 0)
            .Select(before => before.Value.LastDeadLetterMs)
            .DefaultIfEmpty(-1).Max();
        var state = new ShardState
        {
            NextTrigger = nextTrigger,
            Destinations = { own.Destinations },
            MissingRecords = predecessors.Sum(before => before.MissingRecords),
            LateOutcomes = predecessors.Sum(before => before.LateOutcomes),
            Scores = { new ShardScores(pipeline).Restore(predecessors.SelectMany(before => before.Scores)).Save() },
            LastDeadLetter = lastDeadLetterMs < 0 ? own.LastDeadLetter : Math.Max(1, own.LastDeadLetter),
            LastDeadLetterMs = Math.Max(lastDeadLetterMs, own.LastDeadLetterMs),
            Stations = stations[shard.Value].Count,
            LastMessageSequence = lastSequence,
            ReshardedSequence = lastSequence,
            InternalTopicsRead = true,
            ReplayedResults = own.ReplayedResults,
            FailedWindowMs = states.Values.Max(before => before.FailedWindowMs),
            WorkedModules = { Present.SelectMany(before => states[before.Shard].WorkedModules).Distinct() },
            ModulesWithTimers = { Present.SelectMany(before => states[before.Shard].ModulesWithTimers).Distinct() },
            // A new owner keeps the highest offset of each partition.
            Rewound = { Present.SelectMany(before => states[before.Shard].Rewound).Distinct() },
            GroupClocks =
            {
                Present.SelectMany(before => states[before.Shard].GroupClocks).GroupBy(clock => clock.Group, (group, clocks) => new GroupClockState
                {
                    Group = group,
                    TimeMs = CommonTimeMs([.. clocks]),
                    BacklogFromMs = ShardRecovery.BacklogFromMsOf(clocks),
                }),
            },
        };
        // Any shard may receive the delayed calls.
        if (Present.SelectMany(before => states[before.Shard].Delayed).SelectMany(entry => entry.Modules).Distinct().ToList() is [_, ..] delayed)
            state.Delayed.Add(new DelayedModules { Shard = shard.Value, Modules = { delayed } });
        foreach (var clocks in Present.SelectMany(before => states[before.Shard].WindowClocks)
            .GroupBy(clock => (clock.Module, clock.Topic)))
        {
            if (EventWindow.ShardOf(clocks.Key.Topic, clocks.Key.Module, count) != shard.Value) continue;
            state.WindowClocks.Add(new WindowClockState
            {
                Module = clocks.Key.Module, Topic = clocks.Key.Topic, HighestMs = clocks.Max(clock => clock.HighestMs),
                ForgottenMs = clocks.Max(clock => clock.ForgottenMs),
            });
        }

        return state;
    }

    private IEnumerable<ShardPosition> MovePositions()
    {
        foreach (var positions in stored.Positions.GroupBy(position => position.Position.Partition).OrderBy(group => group.Key))
        {
            // Partition i of a keyed topic stays with shard i.
            if (IsPerShard(positions.Key.Topic))
            {
                foreach (var own in positions.Where(position => keyed.Contains(positions.Key.Topic) && position.Shard.Value < count))
                    yield return own;
                continue;
            }

            // Positions differ only for skipped topics, and in whether they have the digest of the preceding record.
            var common = positions.Select(position => position.Position)
                .MaxBy(position => (position.Incarnation, position.Next, position.HasDigest))!;
            for (var shard = 0; shard < count; shard++) yield return new ShardPosition(new ShardId(shard), common);
        }
    }

    // Every shard has applied its share of the records below the common position, so the highest deduplication offset is valid for all
    // shards.
    private IEnumerable<ShardDedup> MoveDedupOffsets()
    {
        // The channels between shards start empty.
        foreach (var offsets in stored.Dedup.Where(dedup => !dedup.State.Source.Contains('/', StringComparison.Ordinal))
            .GroupBy(dedup => (dedup.State.Log.Topic, dedup.State.Source)))
        {
            if (keyed.Contains(offsets.Key.Topic))
            {
                foreach (var own in offsets.Where(dedup => dedup.Shard.Value < count)) yield return own;
                continue;
            }

            var highest = offsets.Max(dedup => dedup.State.Highest);
            var isGlobal = offsets.Key.Source.Split('|') is ["p", var topic, ..]
                && pipeline.FindKafkaTopic(topic) is { Scope: TopicScope.Global };
            for (var shard = 0; shard < count; shard++)
            {
                // Every shard applies each global record. Other counts cannot be split by station, so only their total is preserved.
                var applied = offsets.Where(dedup => isGlobal ? dedup.Shard == offsets.First().Shard : dedup.Shard.Value % count == shard)
                    .Select(dedup => dedup.State)
                    .ToList();
                yield return new ShardDedup(new ShardId(shard), new DedupState(
                    new TopicPartition(offsets.Key.Topic, shard), offsets.Key.Source, highest, applied.Sum(dedup => dedup.AppliedCount),
                    applied.Aggregate(0UL, (hash, dedup) => hash ^ dedup.AppliedHash)));
            }
        }
    }
}
