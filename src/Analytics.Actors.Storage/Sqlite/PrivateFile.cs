namespace Analytics.Actors.Storage.Sqlite;

/// <summary>Keeps the other users of the machine from reading a file with station data.</summary>
internal static class PrivateFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Creates a database file if it is missing, and restricts it. SQLite gives its other files the mode of this one.</summary>
    /// <remarks>A file that cannot be accessed is left to SQLite, which reports the cause.</remarks>
    public static void PrepareDatabase(string path)
    {
        if (OperatingSystem.IsWindows()) return;
        try
        {
            // Closing a file releases all locks of the process on it, so an existing database must not be opened here.
            var creation = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = OwnerOnly };
            if (!File.Exists(path)) File.Open(path, creation).Dispose();
            foreach (var file in ((string[])[path, $"{path}-wal", $"{path}-shm"]).Where(File.Exists)) Restrict(file);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // See the remarks.
        }
    }

    /// <summary>Restricts a file that everyone can read. Access that an operator has granted only to a group remains, and a device keeps its mode.</summary>
    /// <returns>False if the file stays readable, because it belongs to another user.</returns>
    public static bool Restrict(string path)
    {
        if (OperatingSystem.IsWindows() || path.StartsWith("/dev/", StringComparison.Ordinal)) return true;
        try
        {
            if (File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead)) File.SetUnixFileMode(path, OwnerOnly);
            return true;
        }
        catch (UnauthorizedAccessException)
        {
            return false;
        }
    }
}
