using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

// The expected state of a shard after resharding: its stations are unchanged, and it inherits the progress of all previous shards.
internal sealed partial class ShardModel
{
    private long sentBefore;

    /// <summary>Walks through the store's whole timeline, and returns the models of the shards that exist at its end.</summary>
    public static IReadOnlyList<ShardModel> All(Cluster cluster, Action<Finding> report)
    {
        var timeline = cluster.Store.Timeline;
        var changes = timeline.OfType<Resharded>().ToList();
        IReadOnlyList<ShardModel> folds =
            [.. Enumerable.Range(0, cluster.Store.FirstShards).Select(shard => new ShardModel(cluster, new ShardId(shard), cluster.Store.FirstShards))];
        var from = 0;
        for (var change = 0; change <= changes.Count; change++)
        {
            var to = change < changes.Count ? timeline.ToList().IndexOf(changes[change]) : timeline.Count;
            foreach (var fold in folds) fold.Walk(timeline.Take(to).Skip(from), report);
            if (change == changes.Count) break;
            var lastSequence = timeline.Take(to).OfType<Committed>().SelectMany(committed => committed.Checkpoint.OutboxAdded)
                .Where(entry => MessageChannel.Is(entry.Destination)).Select(entry => entry.Sequence).DefaultIfEmpty(0).Max();
            folds = [.. Enumerable.Range(0, changes[change].Shards).Select(shard => After(folds, cluster, shard, changes[change].Shards, lastSequence))];
            from = to + 1;
        }

        return folds;
    }

    private static ShardModel After(IReadOnlyList<ShardModel> before, Cluster cluster, int shard, int shards, long lastSequence)
    {
        var fold = new ShardModel(cluster, new ShardId(shard), shards) { sentBefore = lastSequence };
        bool IsOwn(string station) => Murmur2.Partition(station, shards) == shard;
        for (var number = 0; number < before.Count; number++)
        {
            var earlier = before[number];
            foreach (var (key, place) in earlier.dedupOffsets.Where(pair => !pair.Key.Source.Contains('/', StringComparison.Ordinal)))
                if (place > fold.dedupOffsets.GetValueOrDefault(key, EventOffset.None)) fold.dedupOffsets[key] = place;
            foreach (var (source, next) in earlier.positions) fold.positions[source] = Math.Max(next, fold.positions.GetValueOrDefault(source));
            foreach (var (key, place) in earlier.appliedTo.Where(applied => IsOwn(applied.Key.Station))) fold.appliedTo[key] = place;
            Copy(earlier.orders, fold.orders, IsOwn);
            Copy(earlier.goneOrders, fold.goneOrders, IsOwn);
            Copy(earlier.Meters, fold.Meters, IsOwn);
            Copy(earlier.States, fold.States, IsOwn);
            Copy(earlier.SpanSaw, fold.SpanSaw, IsOwn);
            fold.Forgotten.UnionWith(earlier.Forgotten.Where(IsOwn));
            // Data that is only collected moves to exactly one new shard. All shards have applied the same global records.
            foreach (var (source, places) in earlier.Applied)
            {
                if (Workload.IsGlobal(source.Topic) ? number > 0 : number % shards != shard) continue;
                if (!fold.Applied.TryGetValue(source, out var known)) fold.Applied.Add(source, known = []);
                known.AddRange(places);
            }

            if (number % shards != shard) continue;
            fold.Pending.AddRange(earlier.Pending);
            fold.WindowPending.AddRange(earlier.WindowPending);
            fold.WindowOutcomes.AddRange(earlier.WindowOutcomes);
            fold.Outcomes.AddRange(earlier.Outcomes);
            fold.Events.AddRange(earlier.Events);
            foreach (var (batch, stations) in earlier.Opened) fold.Opened.Add(batch, stations);
        }

        // All shards have read the same global records, except those that the log lost before some shards had read them.
        var first = before.FirstOrDefault(earlier => earlier.Day is not null) ?? before[0];
        (fold.Day, fold.LatestDay, fold.latestIncarnation) = (first.Day, first.LatestDay, first.latestIncarnation);
        return fold;
    }

    private static void Copy<T>(Dictionary<string, T> from, Dictionary<string, T> to, Func<string, bool> isOwn)
    {
        foreach (var (station, value) in from.Where(row => isOwn(row.Key))) to[station] = value;
    }
}
