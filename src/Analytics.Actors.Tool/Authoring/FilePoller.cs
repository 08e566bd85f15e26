using System.IO.Enumeration;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>
/// Watches code folders and single files for changes. It polls, because some file systems do not send change notifications.
/// </summary>
internal sealed class FilePoller(IReadOnlyList<string> folders, IReadOnlyList<string?> files)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    private static readonly EnumerationOptions Visible =
        new() { RecurseSubdirectories = true, MaxRecursionDepth = 8, IgnoreInaccessible = true };

    private Dictionary<string, (DateTime, long)> known = Scan(folders, files);
    private IReadOnlyList<string?> watched = files;

    /// <summary>Also watches these files from now on.</summary>
    public void Add(IEnumerable<string> paths)
    {
        List<string?> added = [.. paths.Except(watched)];
        watched = [.. watched, .. added];
        foreach (var (path, stamp) in Scan([], added)) known.TryAdd(path, stamp);
    }

    /// <summary>Waits until a file has changed and all writes have stopped.</summary>
    /// <returns>The path of a file that was saved or deleted.</returns>
    public async Task<string> NextAsync(TimeProvider time, CancellationToken cancellation)
    {
        while (true)
        {
            var now = Scan(folders, watched);
            if (now.Except(known).Concat(known.Except(now)).Select(file => file.Key).FirstOrDefault() is { } changed)
            {
                for (known = now; ; known = now)
                {
                    await Task.Delay(Interval, time, cancellation).ConfigureAwait(false);
                    now = Scan(folders, watched);
                    if (now.Count == known.Count && !now.Except(known).Any()) return changed;
                }
            }

            await Task.Delay(Interval, time, cancellation).ConfigureAwait(false);
        }
    }

    private static Dictionary<string, (DateTime, long)> Scan(IReadOnlyList<string> folders, IReadOnlyList<string?> files) =>
        folders.Where(Directory.Exists).SelectMany(Code)
            .Concat(files.OfType<string>().Where(File.Exists).Select(file => new FileInfo(file)))
            .DistinctBy(file => file.FullName)
            .ToDictionary(file => file.FullName, file => (file.LastWriteTimeUtc, file.Exists ? file.Length : 0));

    // Skips virtual environments, which contain no user code.
    private static FileSystemEnumerable<FileInfo> Code(string folder) =>
        new(folder, (ref FileSystemEntry entry) => (FileInfo)entry.ToFileSystemInfo(), Visible)
        {
            ShouldIncludePredicate = (ref FileSystemEntry entry) =>
                !entry.IsDirectory && Path.GetExtension(entry.FileName) is ".py" or ".dll",
            ShouldRecursePredicate = (ref FileSystemEntry entry) => !File.Exists(Path.Combine(entry.ToFullPath(), "pyvenv.cfg")),
        };
}
