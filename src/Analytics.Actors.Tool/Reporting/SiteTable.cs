using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest.Sessions;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>A table of chargers and their sites, as <c>--sites</c> names it.</summary>
/// <param name="Note">Says which columns were read.</param>
internal sealed record SiteTable(string Name, IReadOnlyList<(long Line, string Charger, string Site)> Rows, string Note)
{
    private const string Advice = "Name the columns \"charger\" and \"site\" in the first row.";

    /// <exception cref="BadArgumentsException">The file is not such a table.</exception>
    public static SiteTable Read(string path, TextWriter error, CancellationToken cancellation)
    {
        if (!File.Exists(path)) throw new BadArgumentsException($"--sites {path}: The file does not exist.");
        using var file = InputFile.Open(path, null);
        // A table with a single entry has too few rows to be recognized as CSV.
        var format = file.Format() is (FileFormat.Parquet or FileFormat.Workbook) and var binary ? binary : FileFormat.Csv;
        var settings = new FileSettings { Error = error, Cancellation = cancellation };
        var table = file.Table(format, name => name.ToUpperInvariant() is "CHARGER" or "SITE", settings);
        List<string> names = [.. table.Columns.Select(column => column.Name)];
        var (charger, site) = FindColumns(table.Name, names);
        List<(long, string, string)> rows = [];
        foreach (var (line, cells) in table.Rows())
        {
            cancellation.ThrowIfCancellationRequested();
            if (Cell(cells, charger) is { Length: > 0 } id && Cell(cells, site) is { Length: > 0 } name) rows.Add((line, id, name));
        }

        return rows.Count == 0 ? throw new BadArgumentsException($"--sites: {table.Name} has no row with a charger and a site. {Advice}")
            : new SiteTable(table.Name, rows, $"In {table.Name}, the charger is \"{names[charger]}\" and its site is \"{names[site]}\".");

        static string Cell(string[] cells, int column) => CsvText.WithoutFormula(cells.ElementAtOrDefault(column) ?? "").Trim();
    }

    /// <param name="idCase">The letter case that the pipeline gives to charger ids.</param>
    /// <exception cref="BadArgumentsException">A charger has two sites.</exception>
    public ChargerSites Index(IdCase idCase)
    {
        Dictionary<string, (long Line, string Site)> known = new(StringComparer.Ordinal);
        foreach (var (line, charger, site) in Rows)
        {
            var id = StationIds.InCase(charger, idCase);
            if (known.TryAdd(id, (line, site)) || known[id].Site == site) continue;
            throw new BadArgumentsException(Invariant($"--sites: {Name}:{line} assigns the charger \"{charger}\" to \"{site}\", ")
                + Invariant($"but line {known[id].Line} assigns it to \"{known[id].Site}\". Remove one row."));
        }

        return new ChargerSites(Name, charger => known.GetValueOrDefault(charger).Site);
    }

    // A "station" is the site in the file of a lookup, and the charger in the CSV files of a report.
    private static (int Charger, int Site) FindColumns(string file, List<string> names)
    {
        var site = Find("site", -1, Hint.Site);
        var charger = Find("charger", site, Hint.Charger, site >= 0 ? Hint.Station : Hint.Id, Hint.Id);
        if (site < 0 && charger >= 0) site = Find("station", charger, Hint.Station);
        if (site >= 0 && charger >= 0) return (charger, site);
        // A row that is taken for the header would be lost without a warning.
        if (names is [var first, _] && first.Any(char.IsAsciiDigit) && site < 0)
            throw new BadArgumentsException($"--sites: {file} begins with the entry \"{first}\" and not with a header. {Advice}");
        return names.Count != 2 ? throw Undecided() : site == 0 || charger == 1 ? (1, 0) : (0, 1);

        // The exact name wins. Otherwise the first hint that fits a column decides, and it must fit only one.
        int Find(string exact, int except, params Hint[] hints)
        {
            var others = Enumerable.Range(0, names.Count).Where(index => index != except).ToList();
            var found = hints.Select(hint => others.FindAll(index => (SessionWords.Of(names[index]) & (hint | Hint.Property)) == hint))
                .Prepend(others.FindAll(index => names[index].Equals(exact, StringComparison.OrdinalIgnoreCase)))
                .FirstOrDefault(columns => columns.Count > 0);
            return found switch { null => -1, [var only] => only, _ => throw Undecided() };
        }

        BadArgumentsException Undecided() => new($"--sites: Cannot find the chargers and the sites in {file}, whose columns are "
            + $"{string.Join(", ", names.Select(name => $"\"{TableColumn.Shorten(name)}\""))}. {Advice}");
    }
}
