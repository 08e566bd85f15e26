using Akka.Actor;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests.Storage;
using Npgsql;
using static Analytics.Actors.Tests.Node.History.Journal.JournalExamples;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Tests the journal beside the open transaction of a dead connection. The driver's timeout must pass in real time.</summary>
[Trait("Tier", "Gate")]
[Collection(PostgreSqlTests.Name)]
public sealed class AbandonedWriteTests(PostgreSqlServer server) : IAsyncLifetime
{
    private readonly string schema = server.NewSchema();
    private readonly ActorSystem system = TestActorSystem.Create("journal", "akka.loglevel = OFF");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => system.Terminate();

    [Fact]
    public async Task A_blocked_write_ends_the_silent_session_of_the_journal_but_not_that_of_an_operator()
    {
        var clock = new JournalExamples();
        using var database = JournalDatabase.BesideStore(new StoreOptions { Url = $"{schema};Application Name=history" });
        var journal = new HistoryJournal(database, () => new Dictionary<string, long> { ["load"] = 90 * Day }, clock);
        journal.Install(system);
        await database.PrepareAsync(CancellationToken.None);
        await using var abandoned = await BeginWriteAsync("history", "station-S1");
        await using var operators = await BeginWriteAsync("psql", "station-S2");

        (await StoreAsync()).ShouldNotBeOfType<HistoryDone>();
        await Waiting.UntilAsync(async () => await StoreAsync() is HistoryDone { Stored: 1 }, () => Task.FromResult("the result is stored"));
        await ExecuteAsync(operators, "COMMIT");
        await Should.ThrowAsync<NpgsqlException>(() => ExecuteAsync(abandoned, "COMMIT"));

        Task<object> StoreAsync() =>
            system.ActorOf(journal.EntityProps(HistoryExtractor.EntityOf("S1"))).Ask(new StoreResults("S1", [clock.Result(Hour, 1)]), Waiting.Timeout);
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    private async Task<NpgsqlConnection> BeginWriteAsync(string application, string persistenceId)
    {
        var connection = new NpgsqlConnection($"{schema};Application Name={application};Pooling=false");
        await connection.OpenAsync();
        await ExecuteAsync(connection, $"""
            BEGIN;
            INSERT INTO history_journal (created, deleted, persistence_id, sequence_number, message) VALUES (0, false, '{persistenceId}', 1, '')
            """);
        return connection;
    }
}
