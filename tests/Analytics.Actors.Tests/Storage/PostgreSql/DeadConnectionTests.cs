using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Tests.Storage.PostgreSql;

/// <summary>Checks that one timeout costs no second one, and that a long statement is no outage. The suite for faults drops real packets.</summary>
[Trait("Tier", "Gate")]
public sealed class DeadConnectionTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    [Fact]
    public async Task The_socket_of_a_connection_can_be_watched()
    {
        var settings = new NpgsqlConnectionStringBuilder($"{server.NewSchema()};{PostgreSqlServer.ConnectTimeout};Pooling=false");
        DeadConnections.EnableKeepAlive(settings);
        await using var connection = new NpgsqlConnection(settings.ConnectionString);
        await connection.OpenAsync();
        var socket = DeadConnections.SocketOf(connection).ShouldNotBeNull("this version of Npgsql keeps its socket elsewhere");
        (socket.ProtocolType, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime)).ShouldBe((ProtocolType.Tcp, 2));
    }

    [Fact]
    public async Task A_long_statement_keeps_its_connection()
    {
        await using var store = server.NewDatabase()();
        var before = await BackendAsync(store);
        await SleepAsync(store, DeadConnections.DeadAfter.TotalSeconds + 2);
        (await BackendAsync(store)).ShouldBe(before);
    }

    [Fact]
    public async Task A_timeout_of_the_store_discards_its_idle_connections()
    {
        var address = PostgreSqlAddress.Parse($"{server.NewSchema()};{PostgreSqlServer.ConnectTimeout}");
        await using var store = new PostgreSqlCheckpointStore(address, new PostgreSqlStoreOptions { CommandTimeout = TimeSpan.FromSeconds(5) });
        var sleeping = SleepAsync(store, 600);
        var idle = await BackendAsync(store);

        await Should.ThrowAsync<StoreUnavailableException>(sleeping);
        (await BackendAsync(store)).ShouldNotBe(idle);
    }

    [Fact]
    public async Task A_timeout_of_the_history_discards_its_idle_connections()
    {
        using var database = JournalDatabase.At(new StoreOptions { Url = server.NewSchema() });
        Task<List<int>> QueryAsync(string sql) => database.QueryAsync(sql, [], row => row.GetInt32(0), default);
        var sleeping = QueryAsync("SELECT 1 FROM pg_sleep(600)");
        await Waiting.UntilAsync(
            () => Task.FromResult(sleeping.IsCompleted || server.Execute("SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT 1 FROM pg_sleep(600)'") is not null),
            () => Task.FromResult("the statement runs"));
        var idle = await QueryAsync("SELECT pg_backend_pid()");

        await Should.ThrowAsync<HistoryUnavailableException>(sleeping);
        (await QueryAsync("SELECT pg_backend_pid()")).ShouldNotBe(idle);
    }

    // On a busy machine, Npgsql's pause of 10 s can end between the two queries.
    [Fact]
    public Task The_history_does_not_try_a_silent_host_in_every_query() =>
        Waiting.UntilAsync(SkipsSilentHostAsync, () => Task.FromResult("a query skips the host that was silent in the previous query"));

    private async Task<bool> SkipsSilentHostAsync()
    {
        // The kernel drops connection requests while the backlog is full.
        using var first = new TcpListener(IPAddress.Loopback, 0);
        first.Start(backlog: 0);
        using var filling = new TcpClient();
        await filling.ConnectAsync((IPEndPoint)first.LocalEndpoint);
        using var database = JournalDatabase.At(new StoreOptions { Url = $"{server.NewSchema()};Host={first.LocalEndpoint},127.0.0.1:{server.Port}" });
        Task<Exception?> QueryAsync() => Record.ExceptionAsync(() => database.QueryAsync("SELECT 1", [], _ => true, default));

        await QueryAsync();
        using var accepted = await first.AcceptSocketAsync();
        return await QueryAsync() is null && !first.Pending();
    }

    private static async Task<long> BackendAsync(PostgreSqlCheckpointStore store) =>
        (await store.WithSession(session => session.ReadAsync("SELECT pg_backend_pid()", row => row.Integer(0)))).Single();

    private static Task SleepAsync(PostgreSqlCheckpointStore store, double seconds) =>
        store.WithSession(session => session.ReadAsync("SELECT pg_sleep($1)", _ => true, seconds));
}
