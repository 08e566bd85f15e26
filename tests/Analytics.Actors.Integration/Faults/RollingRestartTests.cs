using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Restarts all node processes one after the other while records flow. No record may be lost or applied twice, and the nodes must hand their
/// shards over gracefully. ANALYTICS_ROLLS sets the number of rolling restarts.
/// </summary>
public class RollingRestartTests(ITestOutputHelper output)
{
    // The longest allowed pause of a shard, in seconds. It allows for a busy machine, and the test's output has the actual pauses.
    private const double PauseMax = 45;

    private const int Nodes = 3, RecordsPerSecond = 40;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_rolling_restart_hands_every_shard_over_gracefully()
    {
        var pauses = await RollAsync();

        // A shard that is not released waits for the failure detector, which causes a long pause.
        pauses.Moves.ShouldNotBeEmpty();
        pauses.Moves.ShouldAllBe(move => move.IsReleased);
        foreach (var move in pauses.Moves) move.Pause.ShouldBeLessThan(PauseMax, $"{move}");
        pauses.Others.Max().ShouldBeLessThan(PauseMax);
    }

    /// <summary>Restarts all nodes, asserts that every record was applied once, and returns how long the shards paused.</summary>
    private async Task<Pauses> RollAsync()
    {
        var rolls = TestOptions.Number("ANALYTICS_ROLLS", 1);
        var run = Stopwatch.StartNew();
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}");
        cluster.ToleratesPauses = true;
        await using var feed = new NumberedFeed(cluster, 1, waitingMax: 15 * RecordsPerSecond, perSecond: RecordsPerSecond);
        for (var number = 1; number <= Nodes; number++) await cluster.StartedAsync(cluster.StartNode($"node-{number}"));
        await cluster.SettledAsync(Limit, cluster.Nodes);
        await feed.MoreAsync(RecordsPerSecond);
        var (begun, since) = (Stopwatch.GetTimestamp(), DateTime.UtcNow);
        for (var roll = 0; roll < rolls; roll++)
        {
            foreach (var node in cluster.Nodes)
            {
                await node.StopAsync();
                cluster.StartNode(node.Name);
                await cluster.StartedAsync(node);
                await cluster.SettledAsync(Limit, cluster.Nodes);
                await feed.MoreAsync(RecordsPerSecond);
            }
        }

        await feed.EndAsync();
        output.WriteLine(
            string.Create(CultureInfo.InvariantCulture,
                $"{rolls * cluster.Nodes.Count} nodes restarted in {run.Elapsed.TotalSeconds:0} s; from a record to its batch's "
                    + $"upload {Seconds.Describe(Seconds.FromRecordToUpload(cluster, begun))}"));
        return await Pauses.OfRunAsync(cluster, cluster.Nodes, feed.Count, address, audit, output, since);
    }
}
