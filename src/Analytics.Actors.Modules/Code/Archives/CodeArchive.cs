using System.IO.Compression;
using System.Security.Cryptography;

namespace Analytics.Actors.Modules.Code.Archives;

/// <summary>The exception that is thrown when an archive is damaged, too large or unsafe. The message names the file and the remedy.</summary>
internal sealed class ArchiveRefusedException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>The identity and the size of an archive.</summary>
/// <param name="Hash">The SHA-256 hash of the ZIP file.</param>
/// <param name="Bytes">The size of the files after unpacking.</param>
internal sealed record ArchiveSummary(string Hash, int Files, long Bytes);

/// <summary>Packs and unpacks the ZIP files that hold deployed code.</summary>
internal static class CodeArchive
{
    public const string ContentType = "application/zip";
    public const int FilesMax = 10_000;
    public const long BytesMax = 200 << 20;

    /// <summary>The size limit of the ZIP file. It leaves room for the headers of files that do not compress.</summary>
    public const long PackedBytesMax = BytesMax + (10 << 20);

    // The high half of an entry's external attributes is its Unix mode.
    private const int TypeMask = 0xF000, RegularFile = 0x8000, Folder = 0x4000, OwnerExecutes = 0x40;

    // Equal files give an equal hash.
    private static readonly DateTimeOffset FixedTime = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="files">The files by their paths in the archive.</param>
    /// <exception cref="ArchiveRefusedException">The files exceed a limit, or a name is not allowed.</exception>
    public static void Pack(IReadOnlyDictionary<string, FileInfo> files, Stream target)
    {
        RequireLimits([.. files.Select(file => (file.Key, file.Value.Length))]);
        using var zip = new ZipArchive(target, ZipArchiveMode.Create, leaveOpen: true);
        foreach (var (name, file) in files.OrderBy(file => file.Key, StringComparer.Ordinal))
        {
            RequireInside(name);
            var entry = zip.CreateEntry(name);
            var isExecutable = !OperatingSystem.IsWindows() && file.UnixFileMode.HasFlag(UnixFileMode.UserExecute);
            (entry.LastWriteTime, entry.ExternalAttributes) = (FixedTime, (RegularFile | (isExecutable ? 0b111_101_101 : 0b110_100_100)) << 16);
            // A named pipe has no length, and opening it would block.
            if (file.Length == 0) continue;
            using var source = file.OpenRead();
            using var content = entry.Open();
            source.CopyTo(content);
        }
    }

    /// <summary>Unpacks an archive into an empty folder. It checks the names and the limits before it writes the first file.</summary>
    /// <exception cref="ArchiveRefusedException">The archive is damaged, exceeds a limit, or has a link or a path outside the folder.</exception>
    public static ArchiveSummary Unpack(Stream archive, string folder, CancellationToken cancellation)
    {
        try
        {
            using var zip = new ZipArchive(archive, ZipArchiveMode.Read, leaveOpen: true);
            var files = FilesOf(zip);
            var buffer = new byte[64 * 1024];
            foreach (var entry in files) Extract(entry, Path.Combine(folder, entry.FullName), buffer, cancellation);
            return new ArchiveSummary(HashOf(archive), files.Count, files.Sum(entry => entry.Length));
        }
        catch (Exception damage) when (damage is InvalidDataException or EndOfStreamException or ArgumentException or NotSupportedException)
        {
            throw new ArchiveRefusedException($"The archive is damaged, or is not a ZIP file: {damage.Message}", damage);
        }
    }

    public static string HashOf(Stream archive)
    {
        archive.Position = 0;
        return Convert.ToHexStringLower(SHA256.HashData(archive));
    }

    public static bool IsHash(string text) => text.Length == 2 * SHA256.HashSizeInBytes && text.All(char.IsAsciiHexDigitLower);

    public static ArchiveRefusedException TooManyFiles() =>
        new(FormattableString.Invariant($"The code has more than {FilesMax:#,0} files. Install libraries on the nodes, and remove unused files."));

    private static List<ZipArchiveEntry> FilesOf(ZipArchive zip)
    {
        List<ZipArchiveEntry> files = [.. zip.Entries.Where(entry => !entry.FullName.EndsWith('/'))];
        RequireLimits(files.ConvertAll(entry => (entry.FullName, entry.Length)));
        foreach (var entry in zip.Entries)
        {
            RequireInside(entry.FullName);
            if (((entry.ExternalAttributes >> 16) & TypeMask) is not (0 or RegularFile or Folder))
                throw new ArchiveRefusedException($"{Quote(entry.FullName)} in the archive is a link or a special file. Replace it with a regular file.");
        }

        // A path sorts directly before the paths below it.
        var paths = files.Select(entry => string.Join('/', entry.FullName.Split('/').Where(part => part is not ("" or "."))) + '/')
            .Order(StringComparer.Ordinal).ToList();
        if (paths.Where((path, index) => path == "/" || (index + 1 < paths.Count && paths[index + 1].StartsWith(path, StringComparison.Ordinal)))
            .FirstOrDefault() is { } twice)
            throw new ArchiveRefusedException($"The archive has more than one entry for {Quote(twice.TrimEnd('/'))}. Remove the duplicate.");
        return files;
    }

    private static void RequireLimits(List<(string Name, long Length)> files)
    {
        if (files.Count > FilesMax) throw TooManyFiles();
        if (files.Sum(file => (double)(ulong)file.Length) <= BytesMax) return;
        var (name, length) = files.MaxBy(file => (ulong)file.Length);
        throw new ArchiveRefusedException(
            $"The code is larger than {BytesMax >> 20} MB. The largest file is {Quote(name)}, with {(ulong)length >> 20} MB. Remove unused files.");
    }

    private static void RequireInside(string name)
    {
        // The rule is the same on all systems, because the nodes may run on another one.
        if (name is "" or ['/', ..] or [_, ':', ..] || name.Contains('\\', StringComparison.Ordinal) || name.Any(char.IsControl)
            || name.Split('/').Contains(".."))
        {
            throw new ArchiveRefusedException(
                $"{Quote(name)} is not a path inside the archive. Use a relative path without \"..\", backslashes and control characters.");
        }
    }

    // The library verifies the checksum only if the entry has its declared length.
    private static void Extract(ZipArchiveEntry entry, string path, byte[] buffer, CancellationToken cancellation)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        using var source = entry.Open();
        using var target = new FileStream(path, FileMode.CreateNew, FileAccess.Write);
        for (int count; target.Position <= entry.Length && (count = source.Read(buffer)) > 0;)
        {
            cancellation.ThrowIfCancellationRequested();
            target.Write(buffer, 0, count);
        }

        if (target.Position != entry.Length) throw new InvalidDataException($"The length of {Quote(entry.FullName)} is wrong.");
        if (!OperatingSystem.IsWindows() && ((entry.ExternalAttributes >> 16) & OwnerExecutes) != 0)
            File.SetUnixFileMode(target.SafeFileHandle, File.GetUnixFileMode(target.SafeFileHandle) | UnixFileMode.UserExecute);
    }

    private static string Quote(string name) => $"\"{string.Concat(name.EnumerateRunes().Take(200))}\"";
}
