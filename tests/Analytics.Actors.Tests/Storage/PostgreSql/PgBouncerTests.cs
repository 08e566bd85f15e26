using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Tests the checkpoint store behind a real PgBouncer.</summary>
[Collection(PostgreSqlTests.Name)]
[Trait("Tier", "Gate")]
public sealed class PgBouncerTests(PostgreSqlServer server) : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("pgbouncer-");
    private readonly ReservedPort port = new();
    private readonly string database = $"pooled_{Guid.NewGuid():n}";
    private Process? pooler;

    private string Address => $"Host=127.0.0.1;Port={port.Number};Username=postgres;Database={database};SSL Mode=Disable;{PostgreSqlServer.ConnectTimeout}";

    public void Dispose()
    {
        pooler?.Kill();
        pooler?.WaitForExit();
        pooler?.Dispose();
        port.Dispose();
        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Transaction_pooling_opens_with_a_warning_and_refuses_commands_that_need_a_session(int roundRobin)
    {
        await StartAsync("transaction", roundRobin, synchronousCommit: "on");
        await using var store = Connect();

        var identity = await store.OpenAsync("analytics", 2, default);

        identity.Warning.ShouldNotBeNull().ShouldContain("pool_mode to session");
        await using var command = Connect();
        (await command.DescribeAsync(default)).StoreId.ShouldBe(identity.StoreId);
        Func<Task>[] commands =
        [
            async () => await command.BackUpAsync(Stream.Null, default),
            async () => await command.RestoreAsync(Stream.Null, default),
            async () => await command.RenewAsync(force: false, default),
            async () => await command.ReshardAsync(_ => 0, default),
        ];
        foreach (var run in commands) (await Should.ThrowAsync<StoreRefusedException>(run)).Message.ShouldContain("needs its own server session");
    }

    [Theory]
    [InlineData("transaction")]
    [InlineData("statement")]
    public async Task Shared_sessions_are_refused_if_commits_are_not_durable_by_default(string mode)
    {
        await StartAsync(mode, roundRobin: 0, synchronousCommit: "off");
        // A node of an earlier release leaves this setting in the shared session.
        await using (var earlier = new NpgsqlConnection($"{Address};Pooling=false"))
        {
            await earlier.OpenAsync();
            await using var set = new NpgsqlCommand("SET synchronous_commit = on", earlier);
            await set.ExecuteNonQueryAsync();
        }

        await using var store = Connect();

        var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await store.OpenAsync("analytics", 2, default));
        refusal.Message.ShouldContain("synchronous_commit is off");
    }

    [Fact]
    public async Task Session_pooling_keeps_the_settings_and_the_detection_of_running_nodes()
    {
        await StartAsync("session", roundRobin: 0, synchronousCommit: "off");
        await using var command = Connect();
        await using (var node = Connect())
        {
            (await node.OpenAsync("analytics", 2, default)).Warning.ShouldBeNull();
            const string Settings = "SELECT current_setting('synchronous_commit') || ' ' || current_setting('lock_timeout')";
            var sessions = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => node.WithSession(session => session.ReadAsync(Settings, row => row.Text(0)))));
            sessions.ShouldAllBe(settings => settings[0] == "on 2min");
            var refusal = await Should.ThrowAsync<StoreRefusedException>(async () => await command.RenewAsync(force: false, default));
            refusal.Message.ShouldContain("Nodes are still using");
        }

        // The store waits only two seconds for the pooler to release the node's sessions.
        await Waiting.UntilAsync(IsRenewedAsync, () => Task.FromResult("the store is renewed"));

        async Task<bool> IsRenewedAsync()
        {
            try
            {
                (await command.RenewAsync(force: false, default)).Shards.ShouldBe(2);
                return true;
            }
            catch (StoreRefusedException)
            {
                return false;
            }
        }
    }

    private PostgreSqlCheckpointStore Connect() => new(PostgreSqlAddress.Parse(Address), PostgreSqlServer.Patient);

    private async Task StartAsync(string mode, int roundRobin, string synchronousCommit)
    {
        server.Execute($"CREATE DATABASE {database}");
        server.Execute($"ALTER DATABASE {database} SET synchronous_commit = {synchronousCommit}");
        var file = Path.Combine(folder.FullName, "pgbouncer.ini");
        await File.WriteAllTextAsync(file, $"""
            [databases]
            {database} = host=127.0.0.1 port={server.Port} user=postgres
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = {port.Number}
            unix_socket_dir =
            auth_type = any
            pool_mode = {mode}
            server_round_robin = {roundRobin}
            """);
        // Debian installs the program outside a normal user's PATH. It refuses to run as root.
        var program = $"/usr/sbin:{Environment.GetEnvironmentVariable("PATH")}".Split(':').Select(path => Path.Combine(path, "pgbouncer"))
            .FirstOrDefault(File.Exists) ?? throw new MissingPackageException("pgbouncer");
        pooler = Process.Start(program, Environment.UserName == "root" ? ["--quiet", "--user", "postgres", file] : ["--quiet", file]);
        await Waiting.UntilAsync(IsListeningAsync, () => Task.FromResult("PgBouncer listens"));
        if (mode == "statement") return;

        // Several idle server sessions give the pooler a choice.
        var clients = Enumerable.Range(0, 3).Select(_ => new NpgsqlConnection($"{Address};Pooling=false")).ToList();
        await Task.WhenAll(clients.Select(async client =>
        {
            await using (client)
            {
                await client.OpenAsync();
                await using var sleep = new NpgsqlCommand("SELECT pg_sleep(0.1)", client);
                await sleep.ExecuteNonQueryAsync();
            }
        }));
    }

    private async Task<bool> IsListeningAsync()
    {
        pooler!.HasExited.ShouldBeFalse("PgBouncer has exited");
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, port.Number);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
