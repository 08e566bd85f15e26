using Analytics.Actors.Storage;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Tests.Storage;

/// <summary>Tests the schema's migration history, and runs the migration conformance suite on SQLite.</summary>
public sealed class MigrationTests : MigrationConformance, IDisposable
{
    private readonly DatabaseFile file = new();

    private protected override CheckpointStore Connect() => new SqliteCheckpointStore(file.Path);

    private protected override async Task<T> UseAsync<T>(Func<StoreSession, ValueTask<T>> work)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file.Path)!);
        using var session = SqliteSession.Open(file.Path, new SqliteStoreOptions(), readOnly: false);
        return await work(session);
    }

    private protected override string CountTables => "SELECT count(*) FROM sqlite_schema WHERE type = 'table'";

    [Fact]
    public void Steps_are_numbered_from_one_without_a_gap()
    {
        Migrations.All.Select(migration => migration.Number).ShouldBe(Enumerable.Range(1, Migrations.All.Count));
        Migrations.All.Select(migration => migration.Name).ShouldBeUnique();
    }

    [Fact]
    public async Task Separately_created_stores_have_different_ids()
    {
        using var other = new DatabaseFile();
        var first = await OpenAsync();
        await using var store = new SqliteCheckpointStore(other.Path);
        (await store.OpenAsync("analytics", 2, default)).StoreId.ShouldNotBe(first.StoreId);
    }

    public void Dispose() => file.Dispose();
}
