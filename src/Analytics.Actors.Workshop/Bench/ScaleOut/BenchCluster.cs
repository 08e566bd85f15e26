using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>
/// Runs the nodes of one cluster, each in its own process. The processes outlive a stop of the nodes, so they keep their compiled code.
/// </summary>
internal sealed class BenchCluster : IAsyncDisposable
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(180), PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly List<BenchNode> nodes;

    /// <param name="launch">Selects the build and the number of processors of the nodes.</param>
    public BenchCluster(int count, NodeLaunch launch) => nodes = [.. Enumerable.Range(0, count).Select(_ => new BenchNode(launch))];

    public IEnumerable<BenchProcess> Processes => nodes.Select(node => node.Process);

    /// <summary>Starts a new cluster, and waits until its shards are spread evenly.</summary>
    /// <param name="shared">The sections of the configuration that all nodes have, including <c>store</c>.</param>
    public async Task FormAsync(BenchBroker broker, string pipeline, JsonObject shared, CancellationToken cancellation)
    {
        var group = $"{broker.GroupPrefix}-cluster";
        await broker.AddGroupAsync(group, () => Task.WhenAll(nodes.Select(node => node.EndAsync())), cancellation).ConfigureAwait(false);
        foreach (var (index, node) in nodes.Index())
        {
            var settings = new JsonObject
            {
                ["nodeId"] = $"node-{index + 1}",
                ["cluster"] = new JsonObject { ["host"] = "127.0.0.1", ["port"] = 0 },
                // The embedded broker never ends a fetch early. With the usual 5 ms, empty fetches would be a large share of the measured
                // work.
                ["kafka"] = new JsonObject
                {
                    ["bootstrapServers"] = broker.Kafka.BootstrapServers,
                    ["consumer"] = broker.IsEmbedded ? new JsonObject { ["fetch.wait.max.ms"] = "200" } : [],
                },
            };
            foreach (var (name, section) in shared) settings[name] = section?.DeepClone();
            await node.JoinAsync(broker, group, pipeline, settings, cancellation).ConfigureAwait(false);
        }

        await AwaitBalanceAsync(cancellation).ConfigureAwait(false);
    }

    public async Task StopAsync(CancellationToken cancellation)
    {
        foreach (var node in Enumerable.Reverse(nodes)) await node.StopAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Starts all nodes again at the same time.</summary>
    public Task RestartAsync(CancellationToken cancellation) => Task.WhenAll(nodes.Select(node => node.RestartAsync(cancellation)));

    /// <summary>Waits until the nodes have applied this many records since their start.</summary>
    public Task AwaitAppliedAsync(long records, CancellationToken cancellation) =>
        AwaitCountAsync("parts_applied", counters => counters.PartsApplied, records, cancellation);

    /// <summary>Waits until the nodes have sent this many uploads since their start.</summary>
    public Task AwaitUploadsAsync(long uploads, CancellationToken cancellation) =>
        AwaitCountAsync("uploads", counters => counters.Uploads, uploads, cancellation);

    /// <summary>Returns the number of group commits of all executors since their start.</summary>
    public async Task<long> CountCommitsAsync(CancellationToken cancellation) =>
        (await Task.WhenAll(nodes.Select(node => node.PollAsync(cancellation))).ConfigureAwait(false))
        .Sum(progress => progress?.Checkpoints ?? throw new BenchFailedException("A node did not report its commits."));

    /// <summary>Waits until no module call is running and no output is waiting.</summary>
    public Task AwaitIdleAsync(CancellationToken cancellation) => AwaitAsync("finish their calls and outputs", async () =>
    {
        var shards = (await ShardsAsync(cancellation).ConfigureAwait(false)).SelectMany(ofNode => ofNode).ToList();
        var pending = shards.Sum(shard => (shard.RunningCalls ?? 0) + (shard.Outbox ?? 0));
        return (shards.Count == nodes[0].Shards && pending == 0, $"{shards.Count} running shards have {pending} calls and outputs");
    }, cancellation);

    /// <summary>Checks that every record of the log was applied exactly once, and that no record became a dead letter.</summary>
    public async Task CheckAsync(BenchLog log, CancellationToken cancellation)
    {
        // A shard that is moving appears in no response, so the check is repeated until the shards have settled.
        await AwaitAsync("apply every record exactly once", async () =>
        {
            var marks = await GetAsync(ApiRoutes.Sources.Marks.With("limit", ListLimit.Largest), cancellation).ConfigureAwait(false);
            var difference = log.Difference(marks.SelectMany(ofNode => ofNode ?? []).Select(AppliedChecksum.Of));
            return (difference.Length == 0, difference);
        }, cancellation).ConfigureAwait(false);
        foreach (var node in nodes) await node.CheckCountersAsync(cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        // A graceful stop would move the shards from node to node, although their state is deleted next.
        foreach (var node in nodes) await node.Process.KillAsync().ConfigureAwait(false);
        foreach (var node in nodes) await node.DisposeAsync().ConfigureAwait(false);
    }

    private Task AwaitBalanceAsync(CancellationToken cancellation) => AwaitAsync("share the shards evenly", async () =>
    {
        var counts = (await ShardsAsync(cancellation).ConfigureAwait(false)).Select(shards => shards.Count).ToList();
        return (counts.Sum() == nodes[0].Shards && counts.Max() - counts.Min() <= 1, $"they run {string.Join(", ", counts)} shards");
    }, cancellation);

    private Task AwaitCountAsync(
        string name, Func<CountersView, IReadOnlyDictionary<string, long>> counter, long expected, CancellationToken cancellation) =>
        AwaitAsync($"reach {expected} {name}", async () =>
        {
            var count = (await GetAsync(ApiRoutes.Modules.Counters, cancellation).ConfigureAwait(false))
                .Sum(counters => counters is null ? 0 : counter(counters).Values.Sum());
            return (count >= expected, $"the count is {count}");
        }, cancellation);

    private Task<List<ShardView>[]> ShardsAsync(CancellationToken cancellation) => Task.WhenAll(nodes.Select(node => node.RunningShardsAsync(cancellation)));

    private Task<T?[]> GetAsync<T>(GetRoute<T> route, CancellationToken cancellation)
        where T : class => Task.WhenAll(nodes.Select(node => node.GetAsync(route, cancellation)));

    // Fails if the reported state does not change for the stall timeout.
    private async Task AwaitAsync(string goal, Func<Task<(bool IsDone, string State)>> poll, CancellationToken cancellation)
    {
        var unchanged = Stopwatch.StartNew();
        var last = "";
        while (await poll().ConfigureAwait(false) is (false, var state))
        {
            if (state != last) unchanged.Restart();
            last = state;
            if (unchanged.Elapsed > StallTimeout)
                throw new BenchFailedException($"The nodes did not {goal} within {StallTimeout.TotalSeconds:0} s: {state}.");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }
}
