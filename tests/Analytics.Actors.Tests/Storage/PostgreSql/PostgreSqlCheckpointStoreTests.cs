using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Runs the checkpoint store conformance suite on PostgreSQL.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class PostgreSqlCheckpointStoreTests(PostgreSqlServer server) : CheckpointStoreConformance
{
    private readonly string schema = server.NewSchema();

    private protected override ICheckpointStore Connect() => new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(schema), PostgreSqlServer.Patient);

    private protected override ICheckpointStore ConnectToNothing() => server.NewDatabase()();

    protected override Task AgeNodesAsync(long ms) =>
        ((PostgreSqlCheckpointStore)Store).WithSession(session =>
            session.ReadAsync("UPDATE cluster_node SET seen_ms = seen_ms - $1 RETURNING 1", row => true, ms));

    [Fact]
    public async Task A_node_that_starts_waits_for_a_migration_however_long_it_takes()
    {
        var own = server.NewSchema();
        await using var store =
            new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(own), new PostgreSqlStoreOptions { LockTimeout = TimeSpan.FromSeconds(2) });
        await store.OpenAsync("analytics", 1, default);
        await using var other = new NpgsqlConnection(own);
        await other.OpenAsync();
        await using var transaction = await other.BeginTransactionAsync();
        await using var migration = other.CreateCommand();
        // Hold the migration lock while a statement runs longer than the lock timeout. A transaction may idle only for that timeout too.
        migration.CommandText = $"SELECT pg_advisory_xact_lock({0x616e616c79746963})";
        await migration.ExecuteNonQueryAsync();
        var pinning = store.PinRulesAsync([new RoutingRule("a", "b")], default).AsTask();
        migration.CommandText = "SELECT pg_sleep(3)";
        await migration.ExecuteNonQueryAsync();
        await transaction.CommitAsync();
        (await pinning).ShouldBeEmpty();
    }
}
