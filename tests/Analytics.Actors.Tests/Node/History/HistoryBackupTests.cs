using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Storage;
using Analytics.Actors.Tool.Cli.Processes;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Checks that the backup of a store includes the history journal, and that the store tolerates the journal beside it.</summary>
[Trait("Tier", "Component")]
[Collection(PostgreSqlTests.Name)]
public sealed class HistoryBackupTests(PostgreSqlServer server) : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("backup").FullName;

    public void Dispose() => Directory.Delete(folder, true);

    [Theory]
    [InlineData("beside")]
    [InlineData("elsewhere")]
    [InlineData("postgresql")]
    [Trait("Tier", "Gate")]
    public async Task A_restore_returns_the_journal_to_the_time_of_the_backup(string place)
    {
        var options = Options(place);
        await CreateStoreAsync(options);
        using var backup = new MemoryStream();
        using (var journal = Journal(options))
        {
            await journal.PrepareAsync(default);
            // Together, the events are larger than one chunk of a SQLite backup.
            foreach (var number in (int[])[1, 2, 3]) await AddAsync(journal, number);
            await using (var store = Connect(options)) await store.BackUpAsync(backup, default);
            await AddAsync(journal, 4);
        }

        if (place == "elsewhere") Directory.Delete(Path.Combine(folder, "other"), true);
        backup.Position = 0;
        await using (var store = Connect(options)) await store.RestoreAsync(backup, default);
        await using (var store = Connect(options)) await store.RenewAsync(force: false, default);
        await CreateStoreAsync(options);
        using var restored = Journal(options);
        await restored.PrepareAsync(default);
        await AddAsync(restored, 5);
        (await restored.QueryAsync($"SELECT sequence_number FROM {JournalDatabase.Table} ORDER BY ordering", [], row => row.GetInt64(0), default))
            .ShouldBe([1, 2, 3, 5]);
        if (options.Store.Path is { } path) new FileInfo(path).Length.ShouldBeLessThan(1_000_000, "the restored store keeps no copy of the journal");
    }

    [Fact]
    public async Task A_damaged_journal_fails_the_backup_with_a_remedy()
    {
        var options = Options("beside");
        await CreateStoreAsync(options);
        await File.WriteAllTextAsync(JournalDatabase.FileBeside(options.Store.Path!), "This file is damaged, and is not a database any more.");
        await using var store = Connect(options);
        using var backup = new MemoryStream();
        (await Should.ThrowAsync<StoreRefusedException>(async () => await store.BackUpAsync(backup, default))).Message.ShouldContain("move the file away");
        backup.Length.ShouldBe(0);
    }

    [Fact]
    public async Task A_journal_in_a_separate_database_causes_a_warning()
    {
        using var error = new StringWriter();
        await using var store = StoreCommands.ConnectWithJournal(Options("beside") with { History = new StoreOptions { Url = server.NewSchema() } }, error);
        error.ToString().ShouldContain("is not included");
    }

    private static IStoreAdministration Connect(NodeOptions options) => StoreCommands.ConnectWithJournal(options, TextWriter.Null);

    private static JournalDatabase Journal(NodeOptions options) =>
        options.History is { } separate ? JournalDatabase.At(separate) : JournalDatabase.BesideStore(options.Store);

    private static async Task AddAsync(JournalDatabase journal, long number) => await journal.QueryAsync(
        $"INSERT INTO {JournalDatabase.Table} (created, deleted, persistence_id, sequence_number, message) VALUES (0, false, 'S1', @p0, @p1)",
        [number, new byte[700_000]], _ => true, default);

    private static async Task CreateStoreAsync(NodeOptions options)
    {
        await using var store = options.Store.Connect();
        await store.OpenAsync("analytics", 2, default);
    }

    private NodeOptions Options(string place)
    {
        var options = LiveNode.Options("unused", folder);
        return place switch
        {
            "postgresql" => options with { Store = new StoreOptions { Url = $"{server.NewSchema()};Application Name=node-{Guid.NewGuid():n}" } },
            "elsewhere" => options with { History = new StoreOptions { Path = Path.Combine(folder, "other", "results.db") } },
            _ => options,
        };
    }
}
