using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Finds the logs in a folder, and derives from the paths which files are rotations of one log.</summary>
internal static partial class LogPaths
{
    private const int NamedMax = 5;

    /// <summary>Orders the rotations of a log from old to new. A higher number is older, and a higher date is newer.</summary>
    public static readonly Comparer<string> RotationOrder = Comparer<string>.Create((left, right) =>
        WithoutDate(left) == WithoutDate(right) ? string.CompareOrdinal(left, right) : string.CompareOrdinal(right, left));

    /// <summary>Returns the name of a log without its folder and without what rotation adds. The file may be gone.</summary>
    public static string NameOf(string path) => LogOf(path).Split('/')[^1];

    /// <summary>
    /// Returns the logs in a folder and its subfolders. Any other path, and a folder of Parquet files, is returned itself.
    /// </summary>
    /// <exception cref="BadArgumentsException">A file cannot be read, or the folder has no log.</exception>
    public static List<string> Expand(string path, FileSettings settings)
    {
        if (path == "-" || !Directory.Exists(path) || ParquetFolder.FirstFile(path) is not null) return [path];
        var files = FilesIn(path).Order(StringComparer.Ordinal).ToLookup(file => HasFrames(file, settings));
        if (!files[true].Any())
        {
            throw new BadArgumentsException(
                $"{path} is a directory without Parquet files and without OCPP logs. Pass each of its files with --records.");
        }

        ReportSkipped([.. files[false]], settings);
        return [.. files[true]];
    }

    public static bool HasLogs(string folder) => FilesIn(folder).Any(file => HasFrames(file, new FileSettings()));

    /// <summary>Removes empty files, and the rotations of a log that have no frames.</summary>
    public static List<string> WithoutIdleRotations(List<string> paths, FileSettings settings)
    {
        // A pipe can be read only once, and has the length 0.
        var idle = paths.Where(path => File.Exists(path) && new FileInfo(path).Length > 0).GroupBy(LogOf)
            .Where(rotations => rotations.Count() > 1)
            .Select(rotations => rotations.ToLookup(path => HasFrames(path, settings)))
            .SelectMany(rotations => rotations[true].Any() ? rotations[false] : []).ToList();
        ReportSkipped(idle, settings);
        return paths.FindAll(path => !idle.Contains(path) && !IsEmptyFile(path)) is [_, ..] kept ? kept : paths;
    }

    /// <summary>Returns the full path without the dates, numbers and extensions that rotation adds.</summary>
    private static string LogOf(string path)
    {
        var full = Path.GetFullPath(path);
        var name = Path.GetFileName(full);
        var parts = Path.GetDirectoryName(full)!.Split(Path.DirectorySeparatorChar).Append(Ending().Replace(name, ""));
        return string.Join('/', parts.Select(part => Date().Replace(part, "").Trim('-', '_', '.', ' ')).Where(part => part.Length > 0));
    }

    /// <summary>Returns true if a path is that of a log with a date, a number or an ending that a rotation has added.</summary>
    public static bool IsRotation(string path, string log) => (LogOf(path) == LogOf(log) || WithoutNumber(LogOf(path)) == LogOf(log))
        && Path.GetFileName(path).Contains(Path.GetExtension(log), StringComparison.Ordinal);

    /// <summary>
    /// Returns a name for the charger of each file. It is the name of the file, with the folders that tell the files apart.
    /// </summary>
    public static List<string> ChargerNames(IEnumerable<string> paths)
    {
        var all = paths.Select(path => Path.Exists(path) ? LogOf(path) : "charger").ToList();
        var known = all.ToHashSet(StringComparer.Ordinal);
        var logs = all.ConvertAll(log => (known.Contains(WithoutNumber(log)) ? WithoutNumber(log) : log).Split('/'));
        var common = Enumerable.Range(0, logs.Min(parts => parts.Length) - 1)
            .TakeWhile(level => logs.TrueForAll(parts => parts[level] == logs[0][level])).Count();
        return logs.ConvertAll(parts => string.Join('/', parts[common..]));
    }

    private static string WithoutDate(string name) => Date().Replace(name, "");

    // The number in ocpp.1.log is that of a rotation only if ocpp.log exists too.
    private static string WithoutNumber(string log) =>
        log.TrimEnd("0123456789".ToCharArray()) is [.. var name, '.'] && !log.EndsWith('.') ? name : log;

    // A pipe or a device has the length 0.
    private static IEnumerable<string> FilesIn(string folder) => Directory
        .EnumerateFiles(folder, "*", new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 8 })
        .Where(file => new FileInfo(file) is { Exists: true, Length: > 0 });

    // A log is empty just after its rotation. A pipe has the length 0 too, but its path is a link or has no extension.
    private static bool IsEmptyFile(string path) =>
        File.Exists(path) && new FileInfo(path) is { Length: 0, LinkTarget: null, Extension.Length: > 0 };

    private static bool HasFrames(string path, FileSettings settings)
    {
        using var file = InputFile.Open(path, settings.Encoding);
        var format = file.Format(settings.Separator);
        try
        {
            return FileRecords.FramesOf(file, format, settings with { Error = TextWriter.Null, Warnings = [] }) is not null;
        }
        catch (BadArgumentsException) when (format != FileFormat.OcppLog)
        {
            // Any other text looks like a damaged table.
            return false;
        }
    }

    private static void ReportSkipped(List<string> files, FileSettings settings)
    {
        if (files.Count == 0) return;
        var more = files.Count > NamedMax ? FormattableString.Invariant($" and {files.Count - NamedMax:N0} more") : "";
        settings.Error.WriteLine($"Files that are not OCPP logs were skipped: {string.Join(", ", files.Take(NamedMax))}{more}.");
    }

    // A number in front of the extension belongs to the name, unless a date precedes it.
    [GeneratedRegex(@"(?:(?<=[0-9]{4}-[0-9]{2}-[0-9]{2})[-.][0-9]{1,3})?"
        + @"(?:\.(?i:log|txt|out|[ct]sv|jsonl?|xlsx?|parquet)(?:[-._](?:[0-9][-.0-9_T]*|old))?)?(?:\.gz)?$")]
    private static partial Regex Ending();

    // A number in a charger id may look like a date, so a date without separators must stand apart.
    [GeneratedRegex(@"(?:20[0-9]{2}[-_.][01][0-9][-_.][0-3][0-9]|(?<![A-Za-z0-9])20[0-9]{2}[01][0-9][0-3][0-9](?![0-9]))"
        + "(?:[T_ -][0-9]{2}(?:[-:._]?[0-9]{2}){1,2}(?:\\.[0-9]+)?Z?)?")]
    private static partial Regex Date();
}
