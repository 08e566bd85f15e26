using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Following;

/// <summary>A file of a log, as it was when its folder was listed.</summary>
/// <param name="IsNewest">True for the file to which the writer appends.</param>
internal sealed record LogFile(string Path, long Length, DateTime Modified, bool IsNewest);

/// <summary>Finds and opens the files of one log.</summary>
internal sealed partial class LogFolder(string path, TextWriter error)
{
    private static readonly string[] OtherCompressions = [".xz", ".bz2", ".zst", ".lz4", ".lzma", ".zip", ".Z"];

    private readonly string fullPath = Path.GetFullPath(path);
    private readonly HashSet<(long Length, DateTime Modified)> reported = [];

    /// <summary>Returns the file to which the writer appends. If the name has a date, that is a file with the latest date.</summary>
    public string Newest()
    {
        if (!Stamp().IsMatch(Path.GetFileName(fullPath))) return fullPath;
        // Some writers count the files of a day upward, and others keep the lowest number for the newest file.
        return Siblings().Where(file => IsInSeries(file.Name)).Append(new FileInfo(fullPath))
            .OrderBy(file => Stamp().Match(file.Name).Groups["day"].Value, StringComparer.Ordinal).ThenBy(file => file.LastWriteTimeUtc)
            .ThenBy(file => file.Name.Length).ThenBy(file => file.Name, StringComparer.Ordinal).Last().FullName;
    }

    /// <summary>Returns the files that have content, oldest first.</summary>
    public List<LogFile> List()
    {
        var newest = Newest();
        // While a file is being compressed, it exists twice.
        var files = Siblings().Where(file => file.FullName == newest || IsEarlierFile(Uncompressed(file.FullName)))
            .OrderBy(file => file.Name.Length).DistinctBy(file => Uncompressed(file.Name))
            .Select(file => Describe(file, file.FullName == newest)).OfType<LogFile>();
        return [.. files.OrderBy(file => file.IsNewest).ThenBy(file => file.Modified).ThenBy(file => file.Path, LogPaths.RotationOrder)];
    }

    /// <summary>Returns null if the file is gone, because a rotation may remove it at any moment, or if it is unreadable.</summary>
    /// <param name="isUnread">True to warn about an unreadable file.</param>
    public InputFile? Open(LogFile listed, bool isUnread)
    {
        InputFile? file = null;
        try
        {
            if (OtherCompressions.Contains(Path.GetExtension(listed.Path)))
                throw new BadArgumentsException("Only gzip is supported. Decompress the file, and send it with \"analytics send\".");
            file = InputFile.Open(listed.Path, null);
            file.Decompressed().Flush();
            return file;
        }
        catch (BadArgumentsException cause)
        {
            file?.Dispose();
            var isSkipped = isUnread && File.Exists(listed.Path);
            if (isSkipped && reported.Add(listed.IsNewest ? default : (listed.Length, listed.Modified)))
                error.WriteLine($"Warning: Cannot read {listed.Path}, so its unsent lines are missing. {cause.Message}");
            return null;
        }
    }

    private static LogFile? Describe(FileInfo entry, bool isNewest)
    {
        var file = entry.LinkTarget is null ? entry : (FileInfo)entry.ResolveLinkTarget(returnFinalTarget: true)!;
        return file is { Exists: true, Length: > 0 } ? new LogFile(entry.FullName, file.Length, file.LastWriteTimeUtc, isNewest) : null;
    }

    private static string Uncompressed(string name) =>
        OtherCompressions.Append(".gz").Contains(Path.GetExtension(name)) ? Path.ChangeExtension(name, null) : name;

    // A day, followed by a time or by the number of a file. Digits directly after a capital letter are more likely a charger id.
    [GeneratedRegex("(?<day>20[0-9]{2}[-_.][01][0-9][-_.][0-3][0-9]|(?<![A-Z0-9])20[0-9]{2}[01][0-9][0-3][0-9])"
        + @"(?:(?:[-:._T ]?[0-9]{2}){3}\.[0-9]+|(?:[-:._T ]?[0-9]{2}){0,3})Z?(?:[-_.][0-9]{1,3})?(?![0-9])")]
    private static partial Regex Stamp();

    private bool IsEarlierFile(string file) => LogPaths.IsRotation(file, fullPath) || IsInSeries(Path.GetFileName(file));

    // No file name has a slash, so a name without a stamp differs from every name with one.
    private bool IsInSeries(string name) => Stamp().Replace(name, "/") == Stamp().Replace(Path.GetFileName(fullPath), "/");

    private IEnumerable<FileInfo> Siblings() =>
        new DirectoryInfo(Path.GetDirectoryName(fullPath)!) is { Exists: true } folder ? folder.EnumerateFiles() : [];
}
