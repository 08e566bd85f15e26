using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>A temporary directory for the databases of a benchmark. Disposing it deletes the directory and the databases.</summary>
internal sealed class TemporaryStore : IDisposable
{
    private readonly DirectoryInfo directory = Directory.CreateTempSubdirectory("analytics-bench-");

    public string PathOf(string name) => Path.Combine(directory.FullName, name);

    /// <summary>Opens the SQLite store of this name, which may be new or existing.</summary>
    public SqliteCheckpointStore Open(string name) => new(PathOf(name));

    public void Dispose() => directory.Delete(recursive: true);
}
