using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Runs the journal's conformance suite on SQLite.</summary>
[Trait("Tier", "Component")]
public sealed class SqliteHistoryJournalTests : HistoryJournalConformance
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-history-");

    protected override (string Provider, string ConnectionString) Reader => ("SQLite.MS", $"Data Source={folder.FullName}/state.history.db;Mode=ReadOnly");

    private protected override StoreOptions Store => new() { Path = Path.Combine(folder.FullName, "state.db") };

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_journal_has_its_own_file_in_WAL_mode()
    {
        using var database = JournalDatabase.BesideStore(Store);
        (await database.QueryAsync("PRAGMA journal_mode", [], row => row.GetString(0), CancellationToken.None)).ShouldBe(["wal"]);
        folder.GetFiles("*.db").Select(file => file.Name).ShouldBe(["state.history.db"]);
    }

    [Fact]
    public async Task A_file_that_is_not_a_database_is_reported()
    {
        var path = Path.Combine(folder.FullName, "notes.txt");
        await File.WriteAllTextAsync(path, new string('x', 1_000));
        using var database = JournalDatabase.At(new StoreOptions { Path = path });
        (await Should.ThrowAsync<HistoryUnavailableException>(() => database.PrepareAsync(CancellationToken.None))).Message.ShouldContain(path);
    }
}
