using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>Validates the cells of the two <see cref="FleetTables"/>.</summary>
/// <param name="clock">The zone of times without an offset.</param>
internal sealed class FleetTableReader(LocalClock clock, IdCase idCase)
{
    public const string Charger = "charger", Site = "site", From = "from", Until = "until", Replaces = "replaces", Connector = "connector";
    public const string Reason = "reason";

    private const int ProblemsMax = 20, FormerIdsMax = 100;

    private static readonly string[] ChargerColumns = [Charger, Site, From, Until, Replaces];
    private static readonly string[] ExcludedColumns = [From, Until, Site, Charger, Connector, Reason];

    /// <summary>Complete messages, each with its file and line.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>Returns the tables with those parts replaced that are given. The result is valid only without <see cref="Problems"/>.</summary>
    public FleetTables Read(FleetTables known, TextTable? chargers, TextTable? excluded)
    {
        if (chargers is not null && Require(chargers, Charger))
        {
            List<string> labels = [.. chargers.Columns.Where(name => name.Length > 0).Except(ChargerColumns, StringComparer.OrdinalIgnoreCase)];
            known = known with { Chargers = ReadChargers(chargers, labels), ChargersFile = chargers.Name, LabelColumns = labels };
            known = known with { ChargersWarnings = [.. FleetTableWarnings.OfLabels(chargers, labels)] };
        }

        if (excluded is not null && Require(excluded, From))
        {
            CheckExcludedColumns(excluded);
            known = known with { Excluded = [.. excluded.Rows.Select(row => ReadExcluded(excluded, row))], ExcludedFile = excluded.Name };
            known = known with { ExcludedWarnings = [.. FleetTableWarnings.OfPeriods(excluded, ExcludedColumns, clock)] };
        }

        return known;
    }

    private bool Require(TextTable table, string column)
    {
        if (table.Has(column)) return true;
        Report(table, 1, $"The column \"{column}\" is missing. The header has: {string.Join(", ", table.Columns)}");
        return false;
    }

    // A misspelled filter or end would silently exclude too much.
    private void CheckExcludedColumns(TextTable table)
    {
        var absentFilters = Array.FindAll([Site, Charger, Connector], column => !table.Has(column));
        foreach (var name in table.Columns.Where(name => name.Length > 0).Except(ExcludedColumns, StringComparer.OrdinalIgnoreCase))
        {
            var resemblesFilter = Array.Exists(absentFilters, filter => name.Contains(filter[..4], StringComparison.OrdinalIgnoreCase))
                || NearestName.Suggest(name, absentFilters.Except([Site]).ToList()).Length > 0;
            var mayLimitRow = table.Rows.Any(row => table.Cell(row, name) is not null && (table.Cell(row, Site) ?? table.Cell(row, Charger)) is null);
            if (resemblesFilter || mayLimitRow || !table.Has(Until))
                Report(table, 1, $"The column \"{name}\" is unknown. Rename or remove it. The columns are: {string.Join(", ", ExcludedColumns)}");
        }
    }

    private List<ChargerRow> ReadChargers(TextTable table, List<string> labels)
    {
        OrderedDictionary<string, ChargerRow> rows = new(StringComparer.Ordinal);
        foreach (var row in table.Rows)
        {
            if (IdOf(table.Cell(row, Charger)) is not { } id)
            {
                // A site without a charger is a heading or a planned site.
                if (Array.Exists([From, Until, Replaces], column => table.Cell(row, column) is not null))
                    Report(table, row.Line, "The row has no charger. Fill in the id, or remove the row.");
                continue;
            }

            var (fromMs, untilMs) = ReadTimes(table, row);
            var read = new ChargerRow(
                row.Line, id, table.Cell(row, Site), fromMs, untilMs, IdOf(table.Cell(row, Replaces)),
                labels.ConvertAll(column => table.Cell(row, column) ?? ""));
            if (!rows.TryAdd(id, read)) rows[id] = Merge(table, rows[id], read);
        }

        CheckReplacements(table, rows);
        return [.. rows.Values];
    }

    // A table with one row per connector repeats its chargers.
    private ChargerRow Merge(TextTable table, ChargerRow first, ChargerRow again)
    {
        if (first.Site is { } site && again.Site is { } other && site != other)
            Report(table, again.Line,
                $"The row assigns the charger \"{again.Charger}\" to \"{other}\", but line {first.Line} assigns it to \"{site}\". Remove one row.");
        else if ((first.FromMs, first.UntilMs, first.Replaces) != (again.FromMs, again.UntilMs, again.Replaces))
            Report(table, again.Line, $"The charger \"{again.Charger}\" has other dates or another former id in line {first.Line}. Remove one row.");
        var labels = first.Labels.Zip(again.Labels, (known, added) =>
            string.Join(" / ", known.Split(" / ").Append(added).Where(label => label.Length > 0).Distinct()));
        return first with { Site = first.Site ?? again.Site, Labels = [.. labels] };
    }

    private void CheckReplacements(TextTable table, OrderedDictionary<string, ChargerRow> rows)
    {
        Dictionary<string, ChargerRow> successors = new(StringComparer.Ordinal);
        foreach (var row in rows.Values.Where(row => row.Replaces is not null))
        {
            if (!successors.TryAdd(row.Replaces!, row))
                Report(table, row.Line, $"The charger \"{row.Replaces}\" is already replaced in line {successors[row.Replaces!].Line}. Correct one row.");
            var former = row.Replaces;
            for (var steps = 0; steps < FormerIdsMax && former is not null; steps++) former = rows.GetValueOrDefault(former)?.Replaces;
            if (former is not null)
                Report(table, row.Line, $"The charger \"{row.Charger}\" replaces itself, or has more than {FormerIdsMax} former ids. Correct \"{Replaces}\".");
        }
    }

    private ExcludedRow ReadExcluded(TextTable table, TextRow row)
    {
        var (fromMs, untilMs) = ReadTimes(table, row);
        var read = new ExcludedRow(
            row.Line, fromMs ?? 0, untilMs, table.Cell(row, Site), IdOf(table.Cell(row, Charger)), table.Cell(row, Connector),
            table.Cell(row, Reason));
        if (table.Cell(row, From) is null) Report(table, row.Line, $"The period has no start. Fill in \"{From}\".");
        if (read is { Connector: not null, Charger: null, Site: null })
            Report(table, row.Line, $"The connector \"{read.Connector}\" would match a connector of every charger. Fill in \"{Charger}\".");
        return read;
    }

    private (long? FromMs, long? UntilMs) ReadTimes(TextTable table, TextRow row)
    {
        var fromMs = ReadTime(table, row, From);
        var untilMs = ReadTime(table, row, Until);
        if (untilMs <= fromMs)
        {
            Report(table, row.Line,
                $"The end {table.Cell(row, Until)} must be after the start {table.Cell(row, From)}. A date without a time is the start of that day.");
        }

        return (fromMs, untilMs);
    }

    private long? ReadTime(TextTable table, TextRow row, string column)
    {
        if (table.Cell(row, column) is not { } text) return null;
        // A bare number is more probably a year or a spreadsheet's day than a Unix time.
        var isNumber = text.All(character => char.IsAsciiDigit(character) || character is '.' or ',');
        var json = $"\"{JsonEncodedText.Encode(text, System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
        if (!isNumber && EventTime.TryRead(System.Text.Encoding.UTF8.GetBytes(json), out ParsedTime time)) return time.ToUtcMs(clock);
        Report(table, row.Line, $"The value \"{text}\" of \"{column}\" is not a time. Write it as 2026-11-12 06:00.");
        return null;
    }

    private string? IdOf(string? cell) => cell is null ? null : StationIds.InCase(cell, idCase);

    private void Report(TextTable table, long line, string text)
    {
        if (Problems.Count < ProblemsMax) Problems.Add($"{table.Name}:{line}: {text}");
    }
}
