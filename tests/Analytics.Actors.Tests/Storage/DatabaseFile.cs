namespace Analytics.Actors.Tests.Storage;

/// <summary>A temporary directory for one test's database file. The directory is deleted after the test.</summary>
internal sealed class DatabaseFile : IDisposable
{
    private readonly DirectoryInfo directory = Directory.CreateTempSubdirectory("analytics-store-");

    /// <summary>The path of the database file, in a directory that does not exist yet.</summary>
    public string Path => System.IO.Path.Combine(directory.FullName, "data", "checkpoints.db");

    /// <summary>Copies the files that would survive a power loss at this moment: the database and its WAL, but not the shared memory file.</summary>
    public string CopyAsAfterPowerLoss()
    {
        var copy = System.IO.Path.Combine(Directory.CreateDirectory(System.IO.Path.Combine(directory.FullName, Guid.NewGuid().ToString("n"))).FullName,
            "copy.db");
        File.Copy(Path, copy);
        if (File.Exists(Path + "-wal")) File.Copy(Path + "-wal", copy + "-wal");
        return copy;
    }

    public void Dispose() => directory.Delete(recursive: true);
}
