using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Workshop.Bench.InProcess;

namespace Analytics.Actors.Workshop.Bench.History;

/// <summary>The empty database of one benchmark run: SQLite files in a temporary folder, or a new PostgreSQL schema. Disposing it deletes the data.</summary>
internal sealed class BenchDatabase : IAsyncDisposable
{
    private readonly TemporaryStore folder = new();
    private readonly string schema = $"analytics_bench_{Guid.NewGuid():n}";
    private readonly StoreOptions store;
    private readonly JournalDatabase journal;
    private bool hasSchema;

    private BenchDatabase(string? url)
    {
        var settings = url is null ? null : PostgreSqlAddress.Parse(url).Settings;
        settings?.SearchPath = schema;
        store = settings is null ? new StoreOptions { Path = folder.PathOf("state.db") } : new StoreOptions { Url = settings.ConnectionString };
        journal = JournalDatabase.BesideStore(store);
    }

    /// <summary>The section <c>store</c> of the node's configuration.</summary>
    public JsonObject StoreSettings => store.Path is { } path ? new() { ["path"] = path } : new() { ["url"] = store.Url };

    /// <param name="url">A PostgreSQL database, or null for SQLite.</param>
    public static async Task<BenchDatabase> CreateAsync(string? url, CancellationToken cancellation)
    {
        var database = new BenchDatabase(url);
        try
        {
            if (url is not null) await database.journal.QueryAsync($"CREATE SCHEMA {database.schema}", [], _ => 0, cancellation).ConfigureAwait(false);
            database.hasSchema = url is not null;
            await database.journal.PrepareAsync(cancellation).ConfigureAwait(false);
            return database;
        }
        catch (HistoryUnavailableException failure)
        {
            await database.DisposeAsync().ConfigureAwait(false);
            throw new BenchFailedException(failure.Message);
        }
    }

    /// <summary>Returns the number of results in the journal.</summary>
    public async Task<long> CountAsync(CancellationToken cancellation) =>
        (await journal.QueryAsync($"SELECT count(*) FROM {JournalDatabase.Table}", [], row => row.GetInt64(0), cancellation).ConfigureAwait(false))[0];

    public async ValueTask DisposeAsync()
    {
        if (hasSchema) await journal.QueryAsync($"DROP SCHEMA {schema} CASCADE", [], _ => 0, CancellationToken.None).ConfigureAwait(false);
        journal.Dispose();
        folder.Dispose();
    }
}
