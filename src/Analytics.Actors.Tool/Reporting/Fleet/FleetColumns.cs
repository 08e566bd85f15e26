using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;
using static Analytics.Actors.Charging.Uptime.FleetTableReader;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Gives the columns of the two fleet tables their standard names.</summary>
internal static class FleetColumns
{
    private const string Advice = "Name the columns \"charger\" and \"site\" in the first row.";

    private static readonly (string Alias, string Name)[] TimeAliases = [("start", From), ("to", Until), ("end", Until)];

    private static readonly (string Alias, string Name)[] PeriodAliases =
    [
        ("station", Site), ("gun", Connector),
        .. "cause description comment comments note notes remark remarks".Split(' ').Select(alias => (alias, Reason)),
    ];

    private static readonly (string Name, string[] Words)[] Bounds = [(From, [From, "start", "begin"]), (Until, [Until, "to", "end", "stop"])];

    // The words that may stand beside the one that names a filter. A plural such as "connectors" may be a count.
    private static readonly string[] FilterWords = ["id", "uid", "no", "nr", "number", "name", "code", "charge", "charging"];

    private static readonly string[] TimeWords = ["date", "time", "datetime", "timestamp", "day", "at"];

    public static List<int> ColumnsOf(List<string> names, params string[] wanted) =>
        [.. Enumerable.Range(0, names.Count).Where(index => wanted.Contains(names[index], StringComparer.OrdinalIgnoreCase))];

    /// <summary>Names the start and the end. Returns those that have a second column for the time of day, which loses its name.</summary>
    /// <param name="hasPeriods">False for the table of chargers, in which a column such as "end date" is a label.</param>
    /// <param name="valuesOf">Returns the cells of a column that are not missing.</param>
    public static List<(int Date, int Clock)> NameTimes(List<string> names, bool hasPeriods, Func<int, List<string>> valuesOf)
    {
        List<(int, int)> pairs = [];
        var all = Enumerable.Range(0, names.Count).ToList();
        var clocks = all.FindAll(index => valuesOf(index) is [_, ..] values && values.TrueForAll(cell => TimeColumn.TimeOfDayOf(cell) is not null));
        Rename(names, TimeAliases);
        foreach (var (name, words) in Bounds)
        {
            var named = all.FindAll(index => FieldNameHints.Words(names[index]).Except(TimeWords).ToList() is [var word] && words.Contains(word));
            var dates = named.Except(clocks).Where(index => valuesOf(index).TrueForAll(IsDate));
            if (hasPeriods && ColumnsOf(names, name).Count == 0 && dates.ToList() is [var only]) names[only] = name;
            if (ColumnsOf(names, name).Except(clocks).ToList() is [var date] && named.Intersect(clocks).ToList() is [var clock]) pairs.Add((date, clock));
        }

        // A single column "time" may be a duration.
        var bounds = ColumnsOf(names, From, Until);
        if (pairs.Count == 0 && bounds.TrueForAll(date => clocks.Contains(date + 1) && !FieldNameHints.Words(names[date + 1]).Except(TimeWords).Any()))
            pairs.AddRange(bounds.Select(date => (date, date + 1)));
        foreach (var (_, clock) in pairs) names[clock] = "";
        return pairs;

        static bool IsDate(string cell) => TimeParts.ReadNumber(cell) is null && TimeColumn.LooksLikeTime(cell);
    }

    /// <summary>Names the filters of the excluded periods. An EVSE is a connector if the table also names the charger.</summary>
    /// <param name="isFilled">Returns true if every row has a value in a column. Beside such a charger, a location is only a remark.</param>
    public static void NamePeriodColumns(List<string> names, Predicate<int> isFilled)
    {
        // The refusal quotes the header as the file has it.
        if (ColumnsOf(names, From).Count == 0) return;
        Rename(names, PeriodAliases);
        Name(Connector, hints => hints.HasFlag(Hint.Gun));
        Name(Charger, hints => hints.HasFlag(Hint.Charger), isEvse: false);
        Name(ColumnsOf(names, Charger).Count > 0 ? Connector : Charger, _ => true, isEvse: true);
        if (ColumnsOf(names, Charger).Exists(isFilled)) return;
        Name(Site, hints => hints.HasFlag(Hint.Site));
        Name(ColumnsOf(names, Site).Count > 0 ? Charger : Site, hints => hints.HasFlag(Hint.Station));

        void Name(string name, Func<Hint, bool> fits, bool? isEvse = null)
        {
            var found = Enumerable.Range(0, names.Count).Except(ColumnsOf(names, Site, Charger, Connector))
                .Where(index => fits(SessionWords.Of(names[index])) && FieldNameHints.Words(names[index]).Except(FilterWords).Count() <= 1
                    && !FieldNameHints.Words(names[index]).Exists(word => word is "device" or "equipment" or [.., not 's', 's']))
                .Where(index => names[index].Contains("evse", StringComparison.OrdinalIgnoreCase) == isEvse || isEvse is null);
            if (ColumnsOf(names, name).Count == 0 && found.ToList() is [var column]) names[column] = name;
        }
    }

    /// <summary>A "station" is the site in the file of a lookup, and the charger in the CSV files of a report.</summary>
    public static void NameChargerColumns(string file, List<string> names)
    {
        var dated = ColumnsOf(names, From, Until, Replaces);
        var site = Find(Site, -1, Hint.Site);
        var charger = Find(Charger, site, Hint.Charger, site >= 0 ? Hint.Station : Hint.Id, Hint.Id);
        if (site < 0 && charger >= 0) site = Find("station", charger, Hint.Station);
        var needsNoSite = ColumnsOf(names, Charger).Count > 0 || dated.Count > 0;
        var isSettled = charger >= 0 && (site >= 0 || needsNoSite);
        if (!isSettled) (charger, site) = ByPosition();
        names[charger] = Charger;
        if (site >= 0) names[site] = Site;

        (int Charger, int Site) ByPosition()
        {
            // A row that is taken for the header would be lost without a warning.
            if (names is [var first, _] && first.Any(char.IsAsciiDigit) && site < 0)
                throw new BadArgumentsException($"{file} begins with the entry \"{first}\" and not with a header. {Advice}");
            if (names.Count != 2 || dated.Count > 0) throw Undecided();
            return site == 0 || charger == 1 ? (1, 0) : (0, 1);
        }

        // The exact name wins. Otherwise the first hint that fits a column decides, and it must fit only one.
        int Find(string exact, int except, params Hint[] hints)
        {
            var others = Enumerable.Range(0, names.Count).Except([except, .. dated]).ToList();
            var found = hints.Select(hint => others.FindAll(index => (SessionWords.Of(names[index]) & (hint | Hint.Property)) == hint))
                .Prepend(others.FindAll(index => names[index].Equals(exact, StringComparison.OrdinalIgnoreCase)))
                .FirstOrDefault(columns => columns.Count > 0);
            return found switch { null => -1, [var only] => only, _ => throw Undecided() };
        }

        BadArgumentsException Undecided() => new($"Cannot find the chargers and the sites in {file}, whose columns are "
            + $"{string.Join(", ", names.Select(name => $"\"{TableColumn.Shorten(name)}\""))}. {Advice}");
    }

    private static void Rename(List<string> names, (string Alias, string Name)[] aliases)
    {
        foreach (var (alias, name) in aliases)
        {
            if (ColumnsOf(names, alias) is [var column] && ColumnsOf(names, name).Count == 0) names[column] = name;
        }
    }
}
