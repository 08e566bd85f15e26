using System.Runtime.InteropServices;
using SQLitePCL;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>
/// Loads the packaged native SQLite library once per process, before the first connection. The system's library may be older than 3.51.3, and such
/// versions can corrupt a WAL-mode file that two connections write to.
/// </summary>
internal static partial class SqliteNative
{
    private const string Library = "e_sqlite3";

    /// <summary>SQLITE_FCNTL_HAS_MOVED, which checks whether the file that a connection opened is no longer at its path.</summary>
    private const int HasMovedCode = 20;

    private static readonly Lazy<string> Loaded = new(() =>
    {
        Batteries_V2.Init();
        return raw.sqlite3_libversion().utf8_to_string();
    });

    /// <summary>Loads the library if that has not happened yet, and returns its version.</summary>
    public static string EnsureLoaded() => Loaded.Value;

    /// <summary>
    /// Returns true if the file that this connection opened was moved, deleted or replaced. Returns false if the library cannot detect this, as on systems
    /// other than Linux.
    /// </summary>
    public static bool HasMoved(sqlite3 database)
    {
        var result = sqlite3_file_control(database.DangerousGetHandle(), 0, HasMovedCode, out var moved);
        GC.KeepAlive(database);
        return result == raw.SQLITE_OK && moved != 0;
    }

    [LibraryImport(Library)]
    private static partial int sqlite3_file_control(nint database, nint name, int code, out int result);
}
