using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Runs the migration conformance suite on PostgreSQL.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class PostgreSqlMigrationTests(PostgreSqlServer server) : MigrationConformance
{
    private readonly string schema = server.NewSchema();

    private protected override CheckpointStore Connect() => new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(schema), PostgreSqlServer.Patient);

    private protected override async Task<T> UseAsync<T>(Func<StoreSession, ValueTask<T>> work)
    {
        await using var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(schema), PostgreSqlServer.Patient);
        return await store.WithSession(work);
    }

    private protected override string CountTables => "SELECT count(*) FROM pg_tables WHERE schemaname = current_schema()";

    [Fact]
    public async Task A_database_that_is_not_UTF8_is_rejected()
    {
        var name = $"latin_{Guid.NewGuid():n}";
        server.Execute($"CREATE DATABASE {name} ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0");
        var address = PostgreSqlAddress.Parse($"postgres://postgres@127.0.0.1:{server.Port}/{name}?sslmode=disable");
        await using var store = new PostgreSqlCheckpointStore(address, PostgreSqlServer.Patient);
        var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await store.OpenAsync("analytics", 2, default));
        refusal.Message.ShouldContain("LATIN1");
        refusal.Message.ShouldContain("UTF8");
    }
}
