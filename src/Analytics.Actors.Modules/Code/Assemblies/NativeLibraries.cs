using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Analytics.Actors.Modules.Code.Archives;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>
/// Finds the native libraries of a module for which the process uses another file. The runtime loads a library by its path, but the system's loader
/// finds the dependencies and the unique symbols of that library by name, and prefers those that are already loaded. No native library is ever unloaded.
/// </summary>
internal sealed class NativeLibraries
{
    // The content of the native files of all code that this process has loaded. A file can be deleted while it is still in use.
    private static readonly ConcurrentDictionary<string, string> Seen = new(StringComparer.Ordinal);

    private readonly List<string> files;
    private readonly ILookup<string, string> hashesByName;
    private readonly ConcurrentDictionary<string, bool> foundByName = new(StringComparer.Ordinal);

    public NativeLibraries(IEnumerable<string> codeFiles)
    {
        files = [.. codeFiles.Where(CodeFiles.IsNative)];
        hashesByName = files.ToLookup(NameOf, file => Seen.GetOrAdd(KeyOf(file), _ => CodeFiles.HashOf(file)));
    }

    /// <summary>Returns the names of the libraries. Code loads them on first use, so the list can grow.</summary>
    public List<string> FindStale()
    {
        var others = Seen.Where(file => IsOtherVersion(NameOf(file.Key), file.Value)).Select(file => file.Key).ToList();
        if (others.Count == 0) return [];
        using var process = Process.GetCurrentProcess();
        var loaded = process.Modules.Cast<ProcessModule>().Select(module => KeyOf(module.FileName.Replace(" (deleted)", "", StringComparison.Ordinal)));
        return [.. others.Intersect(loaded).Select(file => Path.GetFileName(file)).Distinct().Order(StringComparer.Ordinal)];
    }

    private bool IsOtherVersion(string name, string hash) =>
        hashesByName.Contains(name) && !hashesByName[name].Contains(hash) && foundByName.GetOrAdd(name, IsFoundByName);

    // A library contains the names of those that it links to or opens.
    private bool IsFoundByName(string name)
    {
        try
        {
            return files.Exists(file => NameOf(file) == name ? MayHaveUniqueSymbols(file) : Contains(file, Encoding.UTF8.GetBytes(name)));
        }
        catch (IOException)
        {
            // The copy has been deleted.
            return true;
        }
    }

    // g++ makes inline and constexpr data unique in the process, so a new library reads the constants of the old one. The linker then sets the GNU ABI.
    private static bool MayHaveUniqueSymbols(string file)
    {
        const byte GnuAbi = 3;
        var identification = new byte[8];
        using var content = File.OpenHandle(file);
        RandomAccess.Read(content, identification, 0);
        return identification.AsSpan().StartsWith("\u007FELF"u8) && identification[^1] == GnuAbi;
    }

    // A library is often present as libsolver.so and as libsolver.so.9, and either file satisfies a link to the second name.
    private static string NameOf(string file) => Path.GetFileName(file).TrimEnd([.. ".0123456789"]);

    // The folder for temporary files can be a link, which the system's list of loaded files has resolved.
    private static string KeyOf(string file) => file[Math.Max(0, file.IndexOf(PrivateFolder.Prefix, StringComparison.Ordinal))..];

    private static bool Contains(string file, byte[] text)
    {
        var chunk = new byte[CodeFiles.ChunkBytes];
        using var content = File.OpenHandle(file);
        for (var offset = 0L; RandomAccess.Read(content, chunk, offset) is > 0 and var count; offset += chunk.Length - text.Length)
            if (chunk.AsSpan(0, count).IndexOf(text) >= 0) return true;
        return false;
    }
}
