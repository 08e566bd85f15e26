using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Modules.Code.Assemblies;

/// <summary>Finds and compares the files that belong to a module's assembly.</summary>
internal static partial class CodeFiles
{
    public const int ChunkBytes = 64 * 1024;

    /// <summary>Returns all files of a build output. If the assembly is directly in the module folder, it returns only the code.</summary>
    /// <param name="root">The module folder that contains the assembly.</param>
    public static List<string> Of(string assembly, string root)
    {
        var folder = Directory.GetParent(assembly)!;
        // The module folder itself can hold other projects, virtual environments, and even the node's store.
        var isBuildOutput = Path.GetRelativePath(root, folder.FullName) != ".";
        var subfolders = SubfoldersOf(folder).Where(one => isBuildOutput || one.Name == Platforms.Folder || FilesIn(one).Any(IsTranslation));
        var files = FilesIn(folder).Concat(subfolders.SelectMany(FilesBelow)).Where(file => isBuildOutput || IsCode(file));
        return [.. files.Append(assembly).Distinct().Order(StringComparer.Ordinal)];
    }

    public static bool IsCode(string file) => IsNative(file) || ManagedName().IsMatch(file);

    public static bool IsNative(string file) => NativeName().IsMatch(file);

    public static string HashOf(string file)
    {
        using var content = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, ChunkBytes);
        return Convert.ToHexStringLower(SHA256.HashData(content));
    }

    public static bool AreEqual(string file, string otherFile)
    {
        using FileStream content = File.OpenRead(file), other = File.OpenRead(otherFile);
        byte[] chunk = new byte[ChunkBytes], otherChunk = new byte[ChunkBytes];
        while (content.Read(chunk) is > 0 and var count)
        {
            var otherCount = other.ReadAtLeast(otherChunk.AsSpan(0, count), count, throwOnEndOfStream: false);
            if (!chunk.AsSpan(0, count).SequenceEqual(otherChunk.AsSpan(0, otherCount))) return false;
        }

        return content.Length == other.Length;
    }

    private static bool IsTranslation(string file) => file.EndsWith(".resources.dll", StringComparison.Ordinal);

    private static IEnumerable<DirectoryInfo> SubfoldersOf(DirectoryInfo folder) => folder.EnumerateDirectories("*", new EnumerationOptions())
        .Where(one => one.LinkTarget is null && !Platforms.IsForeign(one, [Platforms.Current]));

    private static IEnumerable<string> FilesBelow(DirectoryInfo folder) => FilesIn(folder).Concat(SubfoldersOf(folder).SelectMany(FilesBelow));

    // A pipe or a socket has no length.
    private static IEnumerable<string> FilesIn(DirectoryInfo folder) =>
        from file in folder.EnumerateFiles("*", new EnumerationOptions())
        where (file.ResolveLinkTarget(returnFinalTarget: true) ?? file) is FileInfo { Exists: true, Length: > 0 }
        select file.FullName;

    [GeneratedRegex(@"\.(so(\.\d+)*|dylib)\z")]
    private static partial Regex NativeName();

    [GeneratedRegex(@"\.(dll|pdb|deps\.json)\z")]
    private static partial Regex ManagedName();
}
