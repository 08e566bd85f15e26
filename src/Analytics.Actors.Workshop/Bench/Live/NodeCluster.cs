using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Workshop.Bench.Nodes;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>Nodes with default settings that share a store.</summary>
/// <param name="program">See <see cref="BenchOptions.Program"/>.</param>
internal sealed class NodeCluster(NodeFiles files, JsonObject store, string? program) : ILiveCluster
{
    private static readonly TimeSpan BalanceLimit = TimeSpan.FromMinutes(4), PollInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<int, DefaultNode> nodes = [];

    public IEnumerable<BenchProcess> Running => nodes.Values.Select(node => node.Process);

    public Task StartAsync(int number, CancellationToken cancellation)
    {
        var node = new DefaultNode();
        nodes.Add(number, node);
        return node.StartAsync(files with { NodeId = $"node-{number + 1}" }, (JsonObject)store.DeepClone(), program, cancellation);
    }

    public async Task StopAsync(int number)
    {
        if (nodes.Remove(number, out var node)) await node.DisposeAsync().ConfigureAwait(false);
    }

    public async Task KillAsync(int number)
    {
        await nodes[number].Process.KillAsync().ConfigureAwait(false);
        await StopAsync(number).ConfigureAwait(false);
    }

    public async Task AwaitBalanceAsync(CancellationToken cancellation)
    {
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(PollInterval, cancellation).ConfigureAwait(false))
        {
            var counts = await Task.WhenAll(nodes.Values.Select(node => CountShardsAsync(node, cancellation))).ConfigureAwait(false);
            var isBalanced = counts.Sum() == files.Shards && counts.Max() - counts.Min() <= 1;
            if (isBalanced) return;
            if (waited.Elapsed > BalanceLimit)
                throw new BenchFailedException($"The nodes did not share the shards within 4 minutes. They run {string.Join(", ", counts)} shards.");
        }
    }

    // The id is TOPIC:PARTITION:OFFSET.
    public (int Partition, long Offset) RecordOf(string batchId)
    {
        var parts = batchId.Split(':');
        return (int.Parse(parts[^2], CultureInfo.InvariantCulture), long.Parse(parts[^1], CultureInfo.InvariantCulture));
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(nodes.Keys.ToList().Select(StopAsync)).ConfigureAwait(false);

    private static async Task<int> CountShardsAsync(DefaultNode node, CancellationToken cancellation)
    {
        var shards = await node.GetAsync(ApiRoutes.Cluster.Shards.ForNode(), cancellation).ConfigureAwait(false);
        return shards.Count(shard => shard.IsRunning);
    }
}
