using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Analytics.Actors.Node.Modules.Archives;

namespace Analytics.Actors.Node.Modules.Assemblies;

/// <summary>
/// Finds the native libraries of a module for which the process uses another file. The runtime loads a library by its path, but the system's loader
/// finds the dependencies of that library by name, and prefers one that is already loaded. No native library is ever unloaded.
/// </summary>
internal sealed class NativeLibraries
{
    // The content of the native files of all code that this process has loaded. A file can be deleted while it is still in use.
    private static readonly ConcurrentDictionary<string, UInt128> Seen = new(StringComparer.Ordinal);

    private readonly List<(string Name, UInt128 Hash)> dependencies = [];

    public NativeLibraries(IEnumerable<string> codeFiles)
    {
        var files = codeFiles.Where(CodeFiles.IsNative).ToList();
        var names = files.ConvertAll(file => Path.GetFileName(file));
        var mentioned = files.SelectMany(file => MentionedIn(file, [.. names.Except([Path.GetFileName(file)])])).ToHashSet();
        foreach (var (file, name) in files.Zip(names))
        {
            var hash = Seen.GetOrAdd(KeyOf(file), _ => CodeFiles.HashOf(file));
            if (mentioned.Contains(name)) dependencies.Add((name, hash));
        }
    }

    /// <summary>Returns the names of the libraries. Code loads them on first use, so the list can grow.</summary>
    public List<string> FindStale()
    {
        var others = Seen.Where(file => IsOtherVersion(Path.GetFileName(file.Key), file.Value)).Select(file => file.Key).ToList();
        if (others.Count == 0) return [];
        using var process = Process.GetCurrentProcess();
        var loaded = process.Modules.Cast<ProcessModule>().Select(module => KeyOf(module.FileName.Replace(" (deleted)", "", StringComparison.Ordinal)));
        return [.. others.Intersect(loaded).Select(file => Path.GetFileName(file)).Distinct().Order(StringComparer.Ordinal)];
    }

    private bool IsOtherVersion(string name, UInt128 hash) => dependencies.Exists(own => own.Name == name) && !dependencies.Contains((name, hash));

    // The folder for temporary files can be a link, which the system's list of loaded files has resolved.
    private static string KeyOf(string file) => file[Math.Max(0, file.IndexOf(PrivateFolder.Prefix, StringComparison.Ordinal))..];

    // A library contains the names of those that it links to or opens.
    private static HashSet<string> MentionedIn(string file, string[] names)
    {
        const int NameBytesMax = 256;
        HashSet<string> found = [];
        var patterns = Array.ConvertAll(names, name => Encoding.UTF8.GetBytes($"{name}\0"));
        var buffer = new byte[64 * 1024];
        using var content = File.OpenHandle(file);
        for (var offset = 0L; found.Count < names.Length; offset += buffer.Length - NameBytesMax)
        {
            var chunk = buffer.AsSpan(0, RandomAccess.Read(content, buffer, offset));
            if (chunk.IsEmpty) break;
            for (var index = 0; index < names.Length; index++)
                if (chunk.IndexOf(patterns[index]) >= 0) found.Add(names[index]);
        }

        return found;
    }
}
