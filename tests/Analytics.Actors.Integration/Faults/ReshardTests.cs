using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Runs nodes, a broker and the <c>store reshard</c> command as processes while records flow. The shard count changes after a kill and after a
/// graceful stop, and every record must be applied once.
/// </summary>
[Trait(Suite.Trait, Suite.Faults)]
public class ReshardTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Theory]
    [InlineData("SQLite")]
    [InlineData("PostgreSQL")]
    public async Task Resharding_loses_and_duplicates_nothing(string kind)
    {
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var cluster =
            await Cluster.StartAsync((folder, _) => kind == "SQLite" ? $"store.path={folder.File("cluster.db")}" : $"store.url={address}", shards: 4);
        await using var feed = new NumberedFeed(cluster, 1);
        var node = cluster.StartNode("node-1");
        await cluster.StartedAsync(node);
        await cluster.UploadedAsync(20, Limit);
        foreach (var (shards, end) in new[] { (6, Signal.Kill), (3, Signal.Terminate) })
        {
            await node.EndAsync(end);
            // These records arrive while no node runs, so the new shards must read them.
            await feed.MoreAsync(20);
            (await cluster.ReshardAsync(shards)).ShouldMatch($@"The store was resharded from \d+ to {shards} shards\.");
            cluster.StartNode("node-1", more: $"shards={shards}");
            await cluster.StartedAsync(node);
            await feed.MoreAsync(20);
        }

        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        await node.StopAsync();
        await using ICheckpointStore store = kind == "SQLite"
            ? new SqliteCheckpointStore(cluster.Database)
            : new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address));
        await verdict.VerifyStoreAsync(cluster, store, resharded: 3);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
    }
}
