using System.Globalization;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// The exception that is thrown when the number of shards cannot be changed. The message gives the reason and the remedy.
/// </summary>
internal sealed class ReshardRefusedException(string message) : InvalidOperationException(message);

/// <summary>
/// Changes the number of shards in a store while the cluster is stopped. First, a temporary node aligns all shards at the same offset in
/// every source and sends their pending outputs. Then one transaction moves the rows to the new shards. If anything fails before that
/// transaction, the store keeps its shards.
/// </summary>
/// <param name="options">The options of the cluster's nodes.</param>
/// <param name="createDependencies">Creates the dependencies of the temporary node. Each call must return a new store, which this class
/// disposes.</param>
internal sealed class Resharder(NodeOptions options, Func<NodeDependencies> createDependencies, TimeProvider time)
{
    private const string NodeId = "reshard";
    private const int MaxListed = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    /// <param name="skippedTopics">See <see cref="Resharding.Run"/>.</param>
    /// <param name="report">Receives progress messages that name what is being waited for.</param>
    /// <returns>The previous number of shards.</returns>
    /// <exception cref="ReshardRefusedException">Resharding is impossible or did not finish within the limit.</exception>
    /// <exception cref="StoreRefusedException">Nodes are connected, or the store does not exist.</exception>
    public async Task<int> RunAsync(
        int shards, TimeSpan limit, IReadOnlyCollection<string> skippedTopics, Action<string> report, CancellationToken stop)
    {
        var begun = time.GetTimestamp();
        var before = await WithRowsAsync(rows => rows.Read().Count, stop).ConfigureAwait(false);
        if (before == shards) throw new ReshardRefusedException($"The store already has {shards} shards.");
        void RequireTime(string waits)
        {
            if (time.GetElapsedTime(begun) < limit) return;
            throw new ReshardRefusedException(
                $"Resharding timed out after {limit.TotalSeconds:0} s while waiting for {waits}. The store still has {before} shards. "
                + "Run the command again, with a longer --timeout if necessary, or start the nodes.");
        }

        for (IReadOnlyList<string> last = []; ;)
        {
            var pipeline = await AlignAsync(before, shards, RequireTime, report, stop).ConfigureAwait(false);
            // Work may have become due at the last moment, or the node may not have had enough time to stop.
            var missing = await WithRowsAsync(rows => Resharding.Run(rows, pipeline, shards, skippedTopics), stop).ConfigureAwait(false);
            if (missing.Count == 0) return before;
            if (missing.SequenceEqual(last))
            {
                var more = missing.Count > MaxListed ? $"{missing.Count - MaxListed} similar problems are not shown.\n" : "";
                throw new ReshardRefusedException(
                    $"{string.Join("\n", missing.Take(MaxListed))}\n{more}The store still has {before} shards.");
            }

            report("Retrying: " + missing[0]);
            RequireTime("all shards to reach the same offsets");
            last = missing;
        }
    }

    private async Task<T> WithRowsAsync<T>(Func<IShardRows, T> work, CancellationToken stop)
    {
        var store = createDependencies().Store;
        await using (store.ConfigureAwait(false)) return await store.ReshardAsync(work, stop).ConfigureAwait(false);
    }

    private async Task<Core.Pipeline.PipelineConfiguration> AlignAsync(
        int before, int shards, Action<string> requireTime, Action<string> report, CancellationToken stop)
    {
        // The temporary node runs alone. No other node may discover it, and it joins no cluster.
        var alone = options with
        {
            NodeId = NodeId, Shards = before, Roles = NodeRoles.All, Advertise = null,
            Cluster = options.Cluster with { Host = "127.0.0.1", Port = 0, Seeds = [] },
        };
        var dependencies = createDependencies() with { AlignsShards = true };
        await using var store = dependencies.Store.ConfigureAwait(false);
        var node = new NodeHost(alone, dependencies);
        await using (node.ConfigureAwait(false))
        {
            var running = await node.StartAsync(stop).ConfigureAwait(false);
            await RequireKeyedPartitionsAsync(running.Settings, dependencies.Kafka, shards).ConfigureAwait(false);
            var isHolding = false;
            var reported = "";
            var reportedAt = 0L;
            while (true)
            {
                stop.ThrowIfCancellationRequested();
                var query = running.Shards.AskAll(core => core.Alignment);
                if (await node.WatchAsync(query).WaitAsync(stop).ConfigureAwait(false) is { } reason)
                    throw new ReshardRefusedException($"The temporary node that aligns the shards has stopped. {reason}");
                var waits = (await query.ConfigureAwait(false)).Single();
                if (running.HasOpenedSources && waits.IsAtBarrier && !isHolding)
                {
                    isHolding = true;
                    running.Shards.Post(new BarrierReached());
                    continue;
                }

                if (isHolding && waits.IsDone) break;
                var what = Describe(waits, running.HasOpenedSources);
                requireTime(what);
                if (what != reported && (reportedAt == 0 || time.GetElapsedTime(reportedAt) >= ReportInterval))
                {
                    report($"Waiting for {what}.");
                    reported = what;
                    reportedAt = time.GetTimestamp();
                }

                await Task.Delay(PollInterval, time, stop).ConfigureAwait(false);
            }

            await node.StopAsync().ConfigureAwait(false);
            // Remove the temporary node, so that it is not reported as missing.
            await dependencies.Store.ForgetNodeAsync(NodeId, stop).ConfigureAwait(false);
            return node.Pipeline;
        }
    }

    private static string Describe(Alignment waits, bool hasOpened)
    {
        var invariant = CultureInfo.InvariantCulture;
        return !hasOpened ? "the source partitions to be opened"
            : waits.ShardsNotReady > 0 ? string.Create(invariant, $"{waits.ShardsNotReady} shards to be taken over")
            : waits.Offsets > 0
            ? string.Create(invariant, $"lagging shards to read {waits.Offsets:#,0} records, most of them in {waits.Partition}")
            : string.Create(
                invariant, $"{waits.Calls:#,0} running calls, {waits.Outputs:#,0} outputs and {waits.Messages:#,0} messages in flight");
    }

    // Only shard i reads partition i of a keyed topic.
    private async Task RequireKeyedPartitionsAsync(ShardSettings settings, KafkaClientOptions kafka, int shards)
    {
        var keyed = settings.KeyedTopics.Select(topic => topic.Name).ToList();
        if (keyed.Count == 0) return;
        using var lookup = new PositionLookup(kafka, ShardSettings.PositionsGroupOf(options.Group));
        var counts = await lookup.PartitionCountsAsync().ConfigureAwait(false);
        foreach (var topic in keyed.Where(topic => counts.TryGetValue(topic, out var count) && count != shards))
        {
            throw new ReshardRefusedException(
                $"Topic {topic} is keyed by station and has {counts[topic]} partitions, but such a topic needs one partition per shard. "
                + (counts[topic] > shards
                    ? $"Kafka cannot remove partitions, so choose at least {counts[topic]} shards."
                    : $"Stop its producers, let the nodes consume all of its records, stop the nodes, increase the topic to {shards} partitions, "
                        + "and run this command again."));
        }
    }
}
