using Analytics.Actors.Engine.Checkpoints;
using Microsoft.Data.Sqlite;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>
/// Carries the file of the history journal inside the backup of a SQLite store. The file is stored in chunks in one extra table, so the backup remains a
/// SQLite store that every release can restore, and this project needs no knowledge of the journal's schema.
/// </summary>
internal static class BackedUpJournal
{
    private const string Table = "backed_up_journal";
    private const int ChunkBytes = 1 << 20;

    /// <summary>Adds a consistent snapshot of the journal, if it exists, to a backup. The journal may be in use.</summary>
    public static async Task AddAsync(string backup, SqliteStoreOptions options)
    {
        using var session = SqliteSession.Open(backup, options, readOnly: false, creates: false);
        // An earlier release restores the table as a part of the store.
        session.Run($"DROP TABLE IF EXISTS {Table}");
        if (!File.Exists(options.JournalPath)) return;
        var snapshot = $"{backup}.journal-snapshot";
        try
        {
            PrivateFile.PrepareDatabase(snapshot);
            Snapshot(options.JournalPath, snapshot, options);
            await session.WriteAsync(_ => ValueTask.FromResult(Store(snapshot, session))).ConfigureAwait(false);
        }
        finally
        {
            File.Delete(snapshot);
        }
    }

    /// <summary>Moves the journal out of a backup into a file. Returns false if the backup has none.</summary>
    public static bool Extract(string backup, string file, SqliteStoreOptions options)
    {
        using var session = SqliteSession.Open(backup, options, readOnly: false, creates: false);
        if (session.Query("SELECT 1 FROM sqlite_schema WHERE name = $1", _ => true, Table).Count == 0) return false;
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        PrivateFile.PrepareDatabase(file);
        using (var output = File.Create(file))
        {
            for (var number = 0; session.Query($"SELECT bytes FROM {Table} WHERE number = $1", row => row.Blob(0), number) is [var chunk]; number++)
                output.Write(chunk);
            output.Flush(flushToDisk: true);
        }

        session.Run($"DROP TABLE {Table}; VACUUM");
        return true;
    }

    private static void Snapshot(string journal, string snapshot, SqliteStoreOptions options)
    {
        try
        {
            using var session = SqliteSession.Open(journal, options, readOnly: false, creates: false);
            session.Add("VACUUM INTO $1", snapshot);
        }
        catch (SqliteException failure)
        {
            throw new StoreRefusedException($"Cannot back up the history journal {journal}: {failure.Message} No backup was written. "
                + "If the journal is damaged, stop the node and move the file away. The node then rebuilds the history from the output topics.");
        }
    }

    private static bool Store(string snapshot, SqliteSession session)
    {
        session.Run($"CREATE TABLE {Table} (number INTEGER PRIMARY KEY, bytes BLOB NOT NULL)");
        using var input = File.OpenRead(snapshot);
        for (var number = 0; input.Position < input.Length; number++)
        {
            var chunk = new byte[Math.Min(ChunkBytes, input.Length - input.Position)];
            input.ReadExactly(chunk);
            session.Add($"INSERT INTO {Table} (number, bytes) VALUES ($1, $2)", number, chunk);
        }

        return true;
    }
}
