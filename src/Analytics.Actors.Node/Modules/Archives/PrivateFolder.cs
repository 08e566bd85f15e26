namespace Analytics.Actors.Node.Modules.Archives;

/// <summary>A temporary folder that only this user can read. If its process is killed, the next process that creates such a folder removes it.</summary>
internal sealed class PrivateFolder : IDisposable
{
    public const string Prefix = "analytics-code-";

    private const string LockName = "lock";

    private readonly FileStream owner;

    /// <exception cref="IOException">The folder for temporary files is not writable.</exception>
    public PrivateFolder()
    {
        Path = Directory.CreateTempSubdirectory(Prefix).FullName;
        owner = new FileStream(System.IO.Path.Combine(Path, LockName), FileMode.CreateNew, FileAccess.Write, FileShare.None);
        // Other processes ignore an empty file, because it may not be locked yet.
        owner.SetLength(1);
        foreach (var other in Directory.GetParent(Path)!.EnumerateDirectories($"{Prefix}*").Where(other => other.LinkTarget is null))
            Try(() => RemoveIfAbandoned(other));
    }

    public string Path { get; }

    /// <summary>False if another program has removed the folder.</summary>
    public bool Exists => File.Exists(owner.Name);

    /// <summary>Renews the times of all files, because systemd removes temporary files that look unused for ten days.</summary>
    public void Touch(DateTime now) => Try(() =>
    {
        var all = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        foreach (var entry in new DirectoryInfo(Path).EnumerateFileSystemInfos("*", all)) Try(() => entry.LastAccessTimeUtc = now);
    });

    public static void Remove(string folder) => Try(() => Directory.Delete(folder, recursive: true));

    public void Dispose()
    {
        owner.Dispose();
        Remove(Path);
    }

    private static void RemoveIfAbandoned(DirectoryInfo folder)
    {
        var file = new FileInfo(System.IO.Path.Combine(folder.FullName, LockName));
        if (file.Length == 0) return;
        file.Open(FileMode.Open, FileAccess.Write, FileShare.None).Dispose();
        folder.Delete(recursive: true);
    }

    private static void Try(Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The files are in use, belong to another user, or are already gone.
        }
    }
}
