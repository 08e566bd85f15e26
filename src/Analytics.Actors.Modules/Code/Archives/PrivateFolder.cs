namespace Analytics.Actors.Modules.Code.Archives;

/// <summary>A temporary folder that only this user can read. If its process is killed, the next process that creates such a folder removes it.</summary>
internal sealed class PrivateFolder : IDisposable
{
    public const string Prefix = "analytics-code-";

    private const string LockName = "lock";

    private readonly FileStream owner;
    private readonly FileShare share;

    /// <param name="share">Tests pass <see cref="FileShare.ReadWrite"/> for a file system that ignores locks.</param>
    /// <exception cref="IOException">The folder for temporary files is not writable.</exception>
    public PrivateFolder(FileShare share = FileShare.None)
    {
        this.share = share;
        Path = Directory.CreateTempSubdirectory(Prefix).FullName;
        owner = new FileStream(System.IO.Path.Combine(Path, LockName), FileMode.CreateNew, FileAccess.Write, share);
        // Without file locks, every folder would look abandoned.
        if (Try(() => Lock(owner.Name))) return;
        // Other processes ignore an empty file, because it may not be locked.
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
        var root = new DirectoryInfo(Path);
        // Links are renewed, but not followed.
        var entries = root.EnumerateDirectories("*", all).Append(root).SelectMany(folder => folder.EnumerateFileSystemInfos());
        foreach (var entry in entries) Try(() => entry.LastAccessTimeUtc = now);
    });

    public static void Remove(string folder) => Try(() => Directory.Delete(folder, recursive: true));

    public void Dispose()
    {
        owner.Dispose();
        Remove(Path);
    }

    private void RemoveIfAbandoned(DirectoryInfo folder)
    {
        var file = new FileInfo(System.IO.Path.Combine(folder.FullName, LockName));
        if (file.Length == 0) return;
        Lock(file.FullName);
        folder.Delete(recursive: true);
    }

    private void Lock(string file) => File.Open(file, FileMode.Open, FileAccess.Write, share).Dispose();

    private static bool Try(Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The files are in use, belong to another user, or are already gone.
            return false;
        }
    }
}
