using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// The conformance suite for migrating any kind of database from any schema version to the latest. A derived class connects to an empty database.
/// </summary>
public abstract class MigrationConformance
{
    public static TheoryData<int> EarlierVersions => new(Migrations.All.SkipLast(1).Select(step => step.Number));

    private protected abstract CheckpointStore Connect();

    /// <summary>Runs an operation directly on the database, bypassing the store.</summary>
    private protected abstract Task<T> UseAsync<T>(Func<StoreSession, ValueTask<T>> work);

    /// <summary>A query that returns the number of tables.</summary>
    private protected abstract string CountTables { get; }

    [Fact]
    public async Task Opening_again_applies_nothing_twice_and_keeps_the_data()
    {
        var first = await OpenAsync();
        await using (var store = Connect())
        {
            await store.OpenAsync("analytics", 2, default);
            await store.TakeOverAsync(new ShardId(1), "node", default);
        }

        var second = await OpenAsync();
        second.ShouldBe(first);
        second.SchemaVersion.ShouldBe(Migrations.Latest);
        (await AskAsync("SELECT count(*) FROM schema_version")).ShouldBe(Migrations.All.Count);
        (await AskAsync("SELECT count(*) FROM shard")).ShouldBe(2);
        (await AskAsync("SELECT epoch FROM shard WHERE shard = 1")).ShouldBe(1);
    }

    [Theory]
    [MemberData(nameof(EarlierVersions))]
    [Trait("Tier", "Gate")]
    public async Task A_database_of_any_earlier_version_is_brought_up_to_date(int version)
    {
        await UseAsync(async session =>
        {
            await session.ApplyAsync(Migrations.VersionTable);
            foreach (var step in Migrations.All.Where(step => step.Number <= version))
            {
                await session.ApplyAsync(step);
                session.Add("INSERT INTO schema_version (version, name, applied_by) VALUES ($1, $2, 'analytics 0.0.1')", step.Number, step.Name);
            }

            await session.SendAsync();
            return true;
        });
        await using var store = Connect();
        (await store.OpenAsync("analytics", 2, default)).SchemaVersion.ShouldBe(Migrations.Latest);
        (await store.TakeOverAsync(new ShardId(0), "node", default)).Epoch.ShouldBe(new Epoch(1));
    }

    [Fact]
    public async Task A_database_from_a_newer_release_is_rejected_and_the_error_names_that_release()
    {
        await OpenAsync();
        await RunAsync("INSERT INTO schema_version (version, name, applied_by) VALUES (99, 'from the future', 'analytics 7.3.0')");
        var refusal = await Should.ThrowAsync<StoreRefusedException>(OpenAsync);
        refusal.Message.ShouldContain(await UseAsync(session => ValueTask.FromResult(session.Location)));
        refusal.Message.ShouldContain("schema version 99");
        refusal.Message.ShouldContain("Use analytics 7.3.0 or later");
        refusal.Message.ShouldContain($"up to {Migrations.Latest}");
    }

    [Fact]
    public async Task A_canceled_migration_ends_at_once_and_leaves_nothing_behind()
    {
        var endless = new Migration(1, "endless", """
            CREATE TABLE started (id Long);
            INSERT INTO started WITH RECURSIVE counter (id) AS (SELECT 1 UNION ALL SELECT id FROM counter) SELECT count(*) FROM counter;
            """);
        using var stop = new CancellationTokenSource();

        await Should.ThrowAsync<OperationCanceledException>(() => UseAsync(async session =>
        {
            session.Add("BEGIN");
            stop.CancelAfter(200);
            await session.ApplyAsync(endless, stop.Token);
            return true;
        }).EventuallyAsync());

        await RunAsync("CREATE TABLE started (id bigint)");
    }

    [Fact]
    public async Task A_migration_that_fails_leaves_nothing_behind()
    {
        // A foreign table has the name of the last table in the first migration.
        await RunAsync("CREATE TABLE source (something text)");
        await Should.ThrowAsync<StoreUnavailableException>(OpenAsync);
        (await AskAsync(CountTables)).ShouldBe(1);

        await RunAsync("DROP TABLE source");
        (await OpenAsync()).SchemaVersion.ShouldBe(Migrations.Latest);
    }

    [Fact]
    public async Task Nodes_that_open_a_new_database_concurrently_get_the_same_identity()
    {
        const int Nodes = 6;
        var stores = Enumerable.Range(0, Nodes).Select(_ => Connect()).ToArray();
        using var start = new Barrier(Nodes);
        try
        {
            var identities = await Task.WhenAll(stores.Select(store => Task.Factory.StartNew(() =>
            {
                start.SignalAndWait();
                return store.OpenAsync("analytics", 2, default).AsTask();
            }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap()));
            identities.Distinct().ShouldHaveSingleItem();
            var epochs = await Task.WhenAll(stores.Select(store => store.TakeOverAsync(new ShardId(0), "node", default).AsTask()));
            epochs.Select(taken => taken.Epoch.Value).Order().ShouldBe(Enumerable.Range(1, Nodes).Select(i => (long)i));
        }
        finally
        {
            foreach (var store in stores) await store.DisposeAsync();
        }
    }

    private protected async Task<StoreIdentity> OpenAsync()
    {
        await using var store = Connect();
        return await store.OpenAsync("analytics", 2, default);
    }

    private async Task<long> AskAsync(string sql) => (await UseAsync(session => session.ReadAsync(sql, row => row.Integer(0)))).Single();

    private Task RunAsync(string sql) => UseAsync(async session =>
    {
        session.Add(sql);
        await session.SendAsync();
        return true;
    });
}
