using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>
/// A private copy of a build output, because overwriting a mapped file would crash the process. Data files are copied too, because the length of
/// a link is not that of its file. The other entries of the module folder are links, so that relative paths work.
/// </summary>
/// <remarks>Modules with the same files share one copy, so that their native libraries are loaded once.</remarks>
internal sealed class FolderCopy
{
    private static readonly TimeSpan TouchInterval = TimeSpan.FromHours(1);
    private static readonly Lock Gate = new();
    private static readonly Dictionary<string, FolderCopy> Copies = new(StringComparer.Ordinal);

    private readonly PrivateFolder folder = new();
    private readonly Timer touching;
    private readonly string root;
    private readonly string key;
    private int users = 1;

    private FolderCopy(string root, string key)
    {
        this.root = root;
        this.key = key;
        using (ExecutionContext.SuppressFlow()) touching = new Timer(_ => folder.Touch(DateTime.UtcNow), null, TouchInterval, TouchInterval);
    }

    /// <summary>Returns a copy of the current files. The caller must <see cref="Release"/> it.</summary>
    /// <exception cref="IOException">The files cannot be copied.</exception>
    /// <exception cref="ModuleLoadException">A file has changed meanwhile.</exception>
    public static FolderCopy Acquire(string assembly, string root, IEnumerable<string> dataFiles)
    {
        var files = CodeFiles.Of(assembly, root).Union(dataFiles.Where(file => CodeFinder.IsBelow(file, root))).ToList();
        var code = files.FindAll(CodeFiles.IsCode);
        var stamps = code.ConvertAll(StampOf);
        var folders = files.SelectMany(file => FoldersAbove(file, root)).ToHashSet();
        var linked = folders.SelectMany(Directory.EnumerateFileSystemEntries).Except(folders).Except(files).Order(StringComparer.Ordinal).ToList();
        var key = string.Join('\0', [root, .. linked, .. files]);
        lock (Gate)
        {
            // Some tools give all files the same time, so only the content is certain.
            if (Copies.TryGetValue(key, out var known) && files.TrueForAll(known.HasCopyOf)) return known.Share();
            var copy = new FolderCopy(root, key);
            try
            {
                foreach (var one in folders) Directory.CreateDirectory(copy.PathOf(one));
                foreach (var file in files) File.Copy(file, copy.PathOf(file));
                linked.ForEach(copy.Link);
                if (!code.Select(StampOf).SequenceEqual(stamps))
                    throw new ModuleLoadException($"the folder of {assembly} changed while the module was loading. Try again when the build is complete");
            }
            catch
            {
                copy.Release();
                throw;
            }

            Copies[key] = copy;
            return copy;
        }
    }

    public string PathOf(string original) => Path.GetFullPath(Path.Combine(folder.Path, "modules", Path.GetRelativePath(root, original)));

    /// <summary>Replaces the data files that have changed, for an instance whose version covers their new content.</summary>
    public void Refresh(IEnumerable<string> dataFiles)
    {
        foreach (var file in dataFiles.Where(file => CodeFinder.IsBelow(file, root) && !HasCopyOf(file)))
        {
            var staged = Path.Combine(folder.Path, Path.GetRandomFileName());
            File.Copy(file, staged);
            File.Move(staged, PathOf(file), overwrite: true);
        }
    }

    public FolderCopy Share()
    {
        lock (Gate) users++;
        return this;
    }

    public void Release()
    {
        lock (Gate)
        {
            users--;
            if (users > 0) return;
            if (Copies.GetValueOrDefault(key) == this) Copies.Remove(key);
        }

        touching.Dispose();
        folder.Dispose();
    }

    private static IEnumerable<string> FoldersAbove(string file, string root)
    {
        for (var above = Path.GetDirectoryName(file); above?.Length >= root.Length; above = Path.GetDirectoryName(above)) yield return above;
    }

    private static string StampOf(string file) => $"{file} {new FileInfo(file).Length} {File.GetLastWriteTimeUtc(file).Ticks}";

    private bool HasCopyOf(string file) => File.Exists(PathOf(file)) && CodeFiles.AreEqual(file, PathOf(file));

    private void Link(string entry)
    {
        // On Windows, creating a link needs a privilege.
        if (!OperatingSystem.IsWindows()) File.CreateSymbolicLink(PathOf(entry), entry);
        else if (File.Exists(entry)) File.Copy(entry, PathOf(entry));
        else
        {
            Directory.CreateDirectory(PathOf(entry));
            foreach (var inner in Directory.EnumerateFileSystemEntries(entry)) Link(inner);
        }
    }
}
