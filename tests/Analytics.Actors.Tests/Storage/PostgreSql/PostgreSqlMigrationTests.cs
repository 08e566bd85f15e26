using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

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

    [Fact]
    public async Task A_migration_names_the_session_that_blocks_it_and_does_not_queue_in_front_of_running_nodes()
    {
        await CreateAsync(Migrations.ChangeLog);
        await using var backup = new NpgsqlConnection($"{schema};Application Name=pg_dump;Pooling=false");
        await backup.OpenAsync();
        await using var transaction = await backup.BeginTransactionAsync();
        await using var dump = new NpgsqlCommand("LOCK TABLE shard IN ACCESS SHARE MODE", backup);
        await dump.ExecuteNonQueryAsync();

        // The first attempt may wait, because the transaction is young. The session's own lock timeout is two minutes.
        await Should.ThrowAsync<MigrationBlockedException>(OpenAsync);
        (await Should.ThrowAsync<MigrationBlockedException>(OpenAsync)).Message
            .ShouldContain($"session {backup.ProcessID} (user \"postgres\", application \"pg_dump\")");
        await transaction.CommitAsync();
        (await OpenAsync()).SchemaVersion.ShouldBe(Migrations.Latest);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_migration_outlasts_the_timeouts_of_the_client_and_the_server_while_other_nodes_wait()
    {
        await CreateAsync(Migrations.Latest - 1);
        await using var gate = new NpgsqlConnection($"{schema};Pooling=false");
        await gate.OpenAsync();
        // The trigger stands for the build of a large index. It fires only in this schema, and waits for the test.
        var trigger = $"slow_{Guid.NewGuid():n}";
        var key = gate.ProcessID;
        await RunAsync(gate, $"""
            SELECT pg_advisory_lock({key});
            CREATE FUNCTION {trigger}() RETURNS event_trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN
                IF current_setting('application_name') = '{trigger}' THEN PERFORM pg_advisory_xact_lock({key}); END IF;
            END $$;
            CREATE EVENT TRIGGER {trigger} ON ddl_command_start WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION {trigger}()
            """);
        var timeout = TimeSpan.FromSeconds(3);
        var address = PostgreSqlAddress.Parse($"{schema};Application Name={trigger};Options=-c statement_timeout={timeout.TotalMilliseconds}");
        await using var first = new PostgreSqlCheckpointStore(address, PostgreSqlServer.Patient with { CommandTimeout = timeout });
        await using var second = new PostgreSqlCheckpointStore(
            PostgreSqlAddress.Parse(schema), PostgreSqlServer.Patient with { LockTimeout = timeout + TimeSpan.FromSeconds(1) });

        var migration = first.OpenAsync("analytics", 2, default).AsTask();
        var waiting = $"SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND objid = {key} AND NOT granted";
        SpinWait.SpinUntil(() => migration.IsCompleted || (long)server.Execute(waiting)! > 0, TimeSpan.FromMinutes(3)).ShouldBeTrue();
        var blocked = await Record.ExceptionAsync(async () => await second.OpenAsync("analytics", 2, default));
        await RunAsync(gate, $"SELECT pg_advisory_unlock({key})");

        (await migration).SchemaVersion.ShouldBe(Migrations.Latest);
        blocked.ShouldBeOfType<MigrationBlockedException>().Message.ShouldContain("Another node or a store command is migrating");
        await RunAsync(gate, $"DROP EVENT TRIGGER {trigger}");
    }

    private static async Task RunAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    private Task<bool> CreateAsync(int version) => UseAsync(async session =>
    {
        await session.ApplyAsync(Migrations.VersionTable);
        foreach (var migration in Migrations.All.Take(version))
        {
            await session.ApplyAsync(migration);
            session.Add("INSERT INTO schema_version (version, name, applied_by) VALUES ($1, '', '')", migration.Number);
        }

        await session.SendAsync();
        return true;
    });
}
