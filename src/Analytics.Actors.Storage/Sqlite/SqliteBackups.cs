using Analytics.Actors.Engine.Checkpoints;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>Backs up and restores a SQLite store. A backup is itself a SQLite file.</summary>
internal static class SqliteBackups
{
    /// <summary>Writes a consistent snapshot of the store to a file. The store may be in use.</summary>
    public static async Task<bool> BackUpAsync(string path, string copy, SqliteStoreOptions options)
    {
        using var session = SqliteSession.Open(path, options, readOnly: false, creates: false);
        await AdminQueries.RequireStoreAsync(session).ConfigureAwait(false);
        PrivateFile.PrepareDatabase(copy);
        session.Add("VACUUM INTO $1", copy);
        await BackedUpJournal.AddAsync(copy, options).ConfigureAwait(false);
        return true;
    }

    /// <summary>Replaces the store with the copy, and the history journal with the one in the copy, if it has one.</summary>
    public static async Task<bool> RestoreAsync(string copy, string path, SqliteStoreOptions options)
    {
        if (!await IsSoundAsync(copy, async session => await Schema.ReadVersionAsync(session).ConfigureAwait(false) > 0).ConfigureAwait(false))
            throw new StoreRefusedException($"The file is not a backup of a SQLite store. {path} was not changed.");
        // An exclusive connection checkpoints the WAL into the file when it closes. A corrupt file is tolerated, because the backup may have to replace it.
        if (File.Exists(path)) await IsSoundAsync(path, session => session.WriteAsync(_ => ValueTask.FromResult(true)), exclusive: true).ConfigureAwait(false);
        // The temporary file is in the journal's folder, because only a move within a file system is atomic.
        var journal = $"{options.JournalPath ?? path}.{Path.GetRandomFileName()}";
        try
        {
            if (BackedUpJournal.Extract(copy, journal, options) && options.JournalPath is { } journalPath) Replace(journalPath, journal);
        }
        finally
        {
            if (File.Exists(journal)) File.Delete(journal);
        }

        Replace(path, copy);
        return true;

        async Task<bool> IsSoundAsync(string file, Func<SqliteSession, ValueTask<bool>> work, bool exclusive = false)
        {
            try
            {
                using var session = SqliteSession.Open(file, options, readOnly: false, exclusive, creates: false);
                return await work(session).ConfigureAwait(false);
            }
            catch (SqliteException failure) when (failure.SqliteErrorCode is raw.SQLITE_NOTADB or raw.SQLITE_CORRUPT)
            {
                return false;
            }
        }
    }

    private static void Replace(string path, string copy)
    {
        foreach (var ending in (string[])["-wal", "-shm"]) File.Delete(path + ending);
        PrivateFile.Restrict(copy);
        File.Move(copy, path, overwrite: true);
    }
}
