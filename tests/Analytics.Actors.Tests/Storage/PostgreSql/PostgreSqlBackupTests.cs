using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Tests that a backup is restored whole or not at all, with client programs of any allowed version.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class PostgreSqlBackupTests(PostgreSqlServer server) : IDisposable
{
    private const string FutureSetting = "SET parameter_of_a_future_version = 0;";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-clients-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task A_newer_client_restores_without_the_settings_that_the_server_lacks_and_keeps_rows_that_look_like_them()
    {
        var database = await BackedUpDatabase.CreateAsync(server.NewSchema(), PostgreSqlServer.Binaries, note: FutureSetting);
        var newer = Client(99, $"\"{PostgreSqlServer.Binaries}/pg_restore\" \"$@\" | sed 's/^SET lock_timeout = 0;$/&\\n{FutureSetting}/'");
        var older = Client(9, "exit 1");

        await database.RestoreAsync(database.Backup, older, newer);

        await database.ShouldBeRestoredAsync();
    }

    [Theory]
    [InlineData(0.02)]
    [InlineData(0.5)]
    [InlineData(0.999)]
    public async Task A_truncated_backup_changes_nothing(double share)
    {
        var database = await BackedUpDatabase.CreateAsync(server.NewSchema(), PostgreSqlServer.Binaries);
        var truncated = database.Backup[..(int)(database.Backup.Length * share)];

        var refusal = await Should.ThrowAsync<StoreRefusedException>(() => database.RestoreAsync(truncated, PostgreSqlServer.Binaries));

        refusal.Message.ShouldStartWith("pg_restore exited");
        await database.ShouldBeUnchangedAsync();
    }

    [Fact]
    public async Task A_statement_that_fails_is_named_and_changes_nothing()
    {
        var database = await BackedUpDatabase.CreateAsync(server.NewSchema(), PostgreSqlServer.Binaries);
        await database.ExecuteAsync("CREATE VIEW later AS SELECT * FROM shard");

        var refusal = await Should.ThrowAsync<StoreRefusedException>(() => database.RestoreAsync(database.Backup, PostgreSqlServer.Binaries));

        refusal.Message.ShouldContain("depends on table");
        await database.ShouldBeUnchangedAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_backup_of_another_schema_is_refused(bool namesSchema)
    {
        var other = await BackedUpDatabase.CreateAsync(server.NewSchema(), PostgreSqlServer.Binaries);
        var database = await BackedUpDatabase.CreateAsync(namesSchema ? server.NewSchema() : NewDatabase(), PostgreSqlServer.Binaries);

        var refusal = await Should.ThrowAsync<StoreRefusedException>(() => database.RestoreAsync(other.Backup, PostgreSqlServer.Binaries));

        refusal.Message.ShouldContain("no store in the schema");
        await database.ShouldBeUnchangedAsync();
    }

    [Theory]
    [InlineData("CREATE SCHEMA AUTHORIZATION CURRENT_USER")]
    [InlineData("DROP TABLE store")]
    public async Task A_backup_is_restored_wherever_a_node_finds_its_store(string change)
    {
        var database = await BackedUpDatabase.CreateAsync(NewDatabase(), PostgreSqlServer.Binaries);
        await database.ExecuteAsync(change);

        await database.RestoreAsync(database.Backup, PostgreSqlServer.Binaries);

        await database.ShouldBeRestoredAsync();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_role_that_is_no_superuser_restores_beside_the_objects_of_an_administrator(bool isWholeDatabase, bool isNewDatabase)
    {
        var role = $"role_{Guid.NewGuid():n}";
        server.Execute($"CREATE ROLE {role} LOGIN");
        var (original, other) = (NewDatabase(role), NewDatabase(role));
        var administrator = new BackedUpDatabase(original, "");
        await administrator.ExecuteAsync($"""
            CREATE SCHEMA AUTHORIZATION {role};
            CREATE EXTENSION pg_stat_statements SCHEMA {role};
            CREATE FUNCTION {role}.monitor() RETURNS int LANGUAGE sql AS 'SELECT 1';
            ALTER DEFAULT PRIVILEGES IN SCHEMA {role} GRANT SELECT ON TABLES TO pg_monitor;
            CREATE PUBLICATION changes
            """);
        var database = await BackedUpDatabase.CreateAsync($"{original};Username={role}", PostgreSqlServer.Binaries);
        var backup = isWholeDatabase ? await DumpAsync($"{original};Username={role}") : database.Backup;
        var target = isNewDatabase ? new BackedUpDatabase($"{other};Username={role}", "充电站") : database;

        await target.RestoreAsync(backup, PostgreSqlServer.Binaries);

        await target.ShouldBeRestoredAsync();
        (await administrator.ExecuteAsync($"SELECT {role}.monitor()")).ShouldBe(1);

        // Release 0.10 dumped the whole database.
        async Task<byte[]> DumpAsync(string address)
        {
            await database.RestoreAsync(database.Backup, PostgreSqlServer.Binaries);
            using var dump = new ClientProcess($"{PostgreSqlServer.Binaries}/pg_dump", ["--format=custom"], PostgreSqlAddress.Parse(address));
            using var bytes = new MemoryStream();
            await dump.Output.CopyToAsync(bytes);
            await database.ExecuteAsync("DELETE FROM note");
            return bytes.ToArray();
        }
    }

    [Fact]
    public async Task A_superuser_restores_the_view_of_another_role_and_learns_which_publications_have_lost_their_tables()
    {
        var role = $"role_{Guid.NewGuid():n}";
        server.Execute($"CREATE ROLE {role} LOGIN");
        var database = await BackedUpDatabase.CreateAsync(NewDatabase(role), PostgreSqlServer.Binaries);
        await database.ExecuteAsync($"CREATE VIEW owners AS SELECT owner FROM shard; ALTER VIEW owners OWNER TO {role}; CREATE PUBLICATION copy FOR TABLE shard");
        await using var store = database.Connect(PostgreSqlServer.Binaries);
        using var backup = new MemoryStream();
        await store.BackUpAsync(backup, default);
        backup.Position = 0;

        (await store.RestoreAsync(backup, default)).ShouldNotBeNull().ShouldContain("these publications: copy.");

        (await database.ExecuteAsync("SELECT count(*) FROM pg_views WHERE viewname = 'owners'")).ShouldBe(1L);
    }

    [Fact]
    public async Task A_backup_in_a_newer_format_names_the_remedy()
    {
        var database = await BackedUpDatabase.CreateAsync(server.NewSchema(), PostgreSqlServer.Binaries);
        // The minor version of the format follows "PGDMP" and the major version.
        database.Backup[6] = 99;

        var refusal = await Should.ThrowAsync<StoreRefusedException>(() => database.RestoreAsync(database.Backup, PostgreSqlServer.Binaries));

        refusal.Message.ShouldContain("A newer pg_dump wrote this backup");
    }

    [Fact]
    public async Task The_errors_name_the_package_of_missing_programs()
    {
        var dump = await Should.ThrowAsync<StoreRefusedException>(
            () => PostgreSqlPrograms.Installed().FindDumpAsync(PostgreSqlAddress.Parse(server.NewSchema()), 99, default));
        var restore = await Should.ThrowAsync<StoreRefusedException>(() => new PostgreSqlPrograms([]).FindRestoreAsync(99, default));

        dump.Message.ShouldContain("runs PostgreSQL 99");
        dump.Message.ShouldContain("postgresql-client-99");
        restore.Message.ShouldContain("postgresql-client-99");
    }

    private string NewDatabase(string? owner = null)
    {
        var name = $"backup_{Guid.NewGuid():n}";
        server.Execute($"CREATE DATABASE {name} OWNER {owner ?? "DEFAULT"}");
        return $"{server.Administration};Database={name}";
    }

    // Returns a folder with a pg_restore that reports a version and runs a command.
    private string Client(int version, string command)
    {
        var client = folder.CreateSubdirectory($"{version}").FullName;
        var script = $"#!/bin/sh\n[ \"$1\" != --version ] || exec echo 'pg_restore (PostgreSQL) {version}.1'\n{command}\n";
        Executables.Write(Path.Combine(client, "pg_restore"), script);
        File.CreateSymbolicLink(Path.Combine(client, "psql"), Path.Combine(PostgreSqlServer.Binaries, "psql"));
        return client;
    }
}

/// <summary>Restores with the real programs of the oldest and the newest supported version, as a role that only owns its database.</summary>
[Trait("Suite", "versions")]
public sealed class PostgreSqlClientVersionTests
{
    [Theory]
    [InlineData(14, 14, 14)]
    [InlineData(14, 14, 18)]
    [InlineData(14, 18, 18)]
    [InlineData(18, 18, 18)]
    public async Task A_backup_is_restored_with_any_allowed_client(int serverVersion, int dumpVersion, int restoreVersion)
    {
        using var server = PostgreSqlServer.StartFrom(OtherVersions.PostgreSql(serverVersion));
        server.Execute("CREATE ROLE analytics LOGIN");
        server.Execute("CREATE DATABASE analytics OWNER analytics");
        var address = $"{server.Administration};Username=analytics;Database=analytics";
        var database = await BackedUpDatabase.CreateAsync(address, OtherVersions.PostgreSql(dumpVersion));

        await database.RestoreAsync(database.Backup, OtherVersions.PostgreSql(serverVersion), OtherVersions.PostgreSql(restoreVersion));

        await database.ShouldBeRestoredAsync();
    }
}

/// <summary>A store that has changed since its backup. The backup is much larger than the buffer of a pipe.</summary>
internal sealed class BackedUpDatabase(string address, string note)
{
    private const int Rows = 2_000;

    public byte[] Backup { get; private set; } = [];

    /// <param name="note">The text of the rows in a further table.</param>
    public static async Task<BackedUpDatabase> CreateAsync(string address, string client, string note = "充电站")
    {
        var database = new BackedUpDatabase($"{address};Application Name=node-{Guid.NewGuid():n}", note);
        await using var store = database.Connect(client);
        await store.OpenAsync("analytics", 2, default);
        await store.TakeOverAsync(new ShardId(0), "before", default);
        await database.ExecuteAsync(
            $"CREATE TABLE note AS SELECT '{note}' AS text, (SELECT string_agg(md5(n || '-' || i), '') FROM generate_series(1, 8) AS i) AS filler "
            + $"FROM generate_series(1, {Rows}) AS n");
        using var backup = new MemoryStream();
        await store.BackUpAsync(backup, default);
        database.Backup = backup.ToArray();
        await store.TakeOverAsync(new ShardId(0), "after", default);
        await database.ExecuteAsync("DELETE FROM note");
        return database;
    }

    public async Task RestoreAsync(byte[] backup, params string[] clients)
    {
        await using var store = Connect(clients);
        using var input = new MemoryStream(backup);
        await store.RestoreAsync(input, default);
    }

    public Task ShouldBeRestoredAsync() => ShouldHaveAsync("before", Rows);

    public Task ShouldBeUnchangedAsync() => ShouldHaveAsync("after", 0);

    public async Task<object?> ExecuteAsync(string sql)
    {
        await using var connection = new NpgsqlConnection($"{address};Application Name=test;Pooling=false");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    private async Task ShouldHaveAsync(string owner, long notes)
    {
        (await ExecuteAsync("SELECT owner FROM shard WHERE shard = 0")).ShouldBe(owner);
        (await ExecuteAsync($"SELECT count(*) FROM note WHERE text = '{note}'")).ShouldBe(notes);
    }

    public PostgreSqlCheckpointStore Connect(params string[] clients) =>
        new(PostgreSqlAddress.Parse(address), PostgreSqlServer.Patient with { Programs = new PostgreSqlPrograms(clients) });
}
