using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads the Parquet files below a folder as one table. A folder name such as <c>stationId=S1</c> gives a column, as in Hive.</summary>
internal sealed class ParquetFolder : ITable
{
    private readonly List<string> files;
    private readonly OrderedDictionary<string, CellType> types = new(StringComparer.Ordinal);

    public ParquetFolder(string folder, TextWriter error)
    {
        Name = folder;
        var all = DataFiles(folder).ToList();
        files = all.FindAll(IsParquet);
        if (all.Except(files).ToList() is [var other, ..] others)
            error.WriteLine($"{Name}: files that are not Parquet files are skipped: {others.Count}, such as {Path.GetRelativePath(folder, other)}.");
        HashSet<string>? firstNames = null;
        string? different = null;
        foreach (var path in files)
        {
            using var file = InputFile.Open(path, null);
            // The files of a table have the same columns, so the first file's warnings stand for all.
            var table = new ParquetTable(file, path == files[0] ? error : TextWriter.Null);
            foreach (var (name, type) in table.Columns) types[name] = types.GetValueOrDefault(name, type) == type ? type : CellType.Unknown;
            foreach (var (name, _) in Partitions(path)) types.TryAdd(name, CellType.Unknown);
            var names = table.Columns.Select(column => column.Name).ToHashSet(StringComparer.Ordinal);
            firstNames ??= names;
            if (!firstNames.SetEquals(names)) different ??= path;
        }

        if (different is not null)
        {
            error.WriteLine($"{Name}: {Path.GetRelativePath(folder, different)} has other columns than {Path.GetRelativePath(folder, files[0])}. "
                + "All files are read as one table. If they are different tables, pass each one with --records.");
        }

        Columns = [.. types.Select(column => (column.Key, column.Value))];
    }

    public string Name { get; }
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public LocalClock? FindZone()
    {
        using var file = InputFile.Open(files[0], null);
        return new ParquetTable(file, TextWriter.Null).FindZone();
    }

    /// <summary>Returns the first Parquet file below a folder, or null if there is none.</summary>
    /// <exception cref="BadArgumentsException">The files of the folder are not one table.</exception>
    public static string? FirstFile(string folder) => DataFiles(folder).FirstOrDefault(IsParquet);

    /// <summary>Returns the rows of the files in the order of their paths. The rows are numbered through all files.</summary>
    public IEnumerable<TableRow> Rows()
    {
        var line = 0L;
        foreach (var path in files)
        {
            using var file = InputFile.Open(path, null);
            var table = new ParquetTable(file, TextWriter.Null);
            var places = table.Columns.Select(column => types.IndexOf(column.Name)).ToArray();
            var shared = Enumerable.Repeat("", types.Count).ToArray();
            foreach (var (name, value) in Partitions(path)) shared[types.IndexOf(name)] = value;
            foreach (var row in table.Rows())
            {
                string[] cells = [.. shared];
                for (var index = 0; index < places.Length; index++) cells[places[index]] = row.Cells[index];
                yield return new TableRow(++line, cells);
            }
        }
    }

    private static DirectoryInfo PlainFolder(string folder) =>
        Array.Exists(["_delta_log", ".hoodie"], log => Directory.Exists(Path.Combine(folder, log)))
        || (Directory.Exists(Path.Combine(folder, "metadata")) && Directory.EnumerateFiles(Path.Combine(folder, "metadata"), "*.metadata.json").Any())
            ? throw new BadArgumentsException($"{folder} is a Delta Lake, Hudi or Iceberg table, whose files include deleted rows. Export it as Parquet.")
            : new DirectoryInfo(folder);

    // Writers keep their markers, checksums and unfinished files under names that begin with an underscore or a point.
    private static IEnumerable<string> DataFiles(string folder) => PlainFolder(folder).EnumerateFileSystemInfos()
        .Where(entry => entry.Name[0] != '.' && (entry.Name[0] != '_' || entry.Name.Contains('=', StringComparison.Ordinal)))
        .OrderBy(entry => entry.Name, StringComparer.Ordinal)
        .SelectMany(entry => entry is DirectoryInfo { LinkTarget: null } ? DataFiles(Path.Combine(folder, entry.Name)) : [Path.Combine(folder, entry.Name)]);

    // Hive and Athena write files without an extension.
    private static bool IsParquet(string path)
    {
        // Links to folders are not followed, and Spark names its folders like files.
        if (Directory.Exists(path)) return false;
        if (Path.GetExtension(path).ToUpperInvariant() is ".PARQUET" or ".PARQ" or ".PQ") return true;
        if (new FileInfo(path) is not { Exists: true, Length: >= 4 }) return false;
        using var file = File.OpenRead(path);
        Span<byte> beginning = stackalloc byte[4];
        return beginning[..file.ReadAtLeast(beginning, 4, throwOnEndOfStream: false)].SequenceEqual("PAR1"u8);
    }

    private IEnumerable<(string Name, string Value)> Partitions(string path) =>
        from segment in Path.GetRelativePath(Name, path).Split(Path.DirectorySeparatorChar).SkipLast(1)
        let parts = segment.Split('=', 2)
        where parts is [{ Length: > 0 }, _]
        select (Uri.UnescapeDataString(parts[0]), parts[1] is "__HIVE_DEFAULT_PARTITION__" or "NULL" ? "" : Uri.UnescapeDataString(parts[1]));
}
