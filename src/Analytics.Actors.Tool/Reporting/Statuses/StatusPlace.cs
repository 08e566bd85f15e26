using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>The columns that say which connector a status belongs to.</summary>
/// <param name="Station">The columns whose values form the charger id. Empty if all rows belong to one charger.</param>
/// <param name="Gun">Null if each charger has one connector.</param>
/// <param name="Plug">If <paramref name="Gun"/> is an EVSE, the column with the connector within that EVSE.</param>
internal sealed record StatusPlace(IReadOnlyList<StatusColumn> Station, StatusColumn? Gun, StatusColumn? Plug)
{
    private static readonly string[] PlainNames =
        ["name", "id", "uid", "identity", "ocppid", "ocppidentity", "serial", "serialnumber", "asset", "assetid"];

    public IEnumerable<StatusColumn> Columns => Station.Concat(new[] { Gun, Plug }.OfType<StatusColumn>());

    /// <param name="free">The columns that have no other role.</param>
    /// <param name="hasOneCharger">True if the user has named the only charger.</param>
    /// <exception cref="BadArgumentsException">No column has the charger, or an option names no column.</exception>
    public static StatusPlace Find(StatusSample sample, List<StatusColumn> free, StatusChoices choices, bool hasOneCharger)
    {
        var givenStation = hasOneCharger ? [] : Given(sample, "--station", choices.Station);
        var givenGun = choices.Gun is null or SessionChoices.None ? null : sample.Named("--gun", choices.Gun);
        var ids = free.Except(givenStation ?? []).Where(column => column != givenGun && MayIdentify(column))
            .OrderByDescending(column => column.Values.Count * 2 > column.Cells.Count).ThenByDescending(column => column.Has(Hint.Id))
            .ThenByDescending(column => column.DistinctCount).ToList();
        var connector = ids.Find(column => column.Has(Hint.Gun));
        ids.RemoveAll(column => column.Has(Hint.Gun));
        var evse = ids.Find(column => column.HasStem("evse"));
        ids.RemoveAll(column => column.HasStem("evse"));
        List<StatusColumn> levels =
            [.. ((Hint[])[Hint.Charger, Hint.Station, Hint.Site]).SelectMany(level => ids.Where(column => column.Has(level))).Distinct()];

        // The chargers of a site may have only a name or a serial number.
        var hasOnlySites = evse is null && levels.Count > 0 && !levels.Exists(column => column.Has(Hint.Charger | Hint.Station));
        if (hasOnlySites && ids.Except(levels).FirstOrDefault(IsPlainName) is { } inner && inner.DistinctCount > levels[0].DistinctCount)
            levels.Insert(0, inner);

        var station = givenStation ?? StationIn(levels);
        if (station is null && evse is not null)
        {
            station = [evse];
            evse = null;
        }

        station ??= ids.Find(IsPlainName) is { } named ? [named] : throw new BadArgumentsException(
            $"{sample.Name} looks like a history of statuses, but no column names the charger. {sample.DescribeColumns()} "
            + "Pass --station COLUMN, or --charger ID if all rows belong to one charger.");
        if (choices.Gun is not null) return new StatusPlace(station, givenGun, givenGun?.HasStem("evse") == true ? connector : null);
        return evse is null ? new StatusPlace(station, connector, null) : new StatusPlace(station, evse, connector);
    }

    /// <summary>Returns the columns of an option such as <c>--time Date+Time</c>, or null if the option is absent.</summary>
    public static List<StatusColumn>? Given(StatusSample sample, string option, string? names)
    {
        if (names is null) return null;
        if (sample.Find(names) is { } whole) return [whole];
        return names == SessionChoices.None ? [] : [.. names.Split('+').Select(name => sample.Named(option, name.Trim()))];
    }

    public static bool MayIdentify(StatusColumn column) => column.Values.Count > 0 && !column.HasTimes
        && !column.Has(Hint.Property | Hint.Duration | Hint.NotDelivered | Hint.Energy | Hint.Session)
        && !column.HasWord("error", "firmware", "version", "format", "connectors", "ports", "evses", "chargers");

    // An id that differs in each row identifies the row.
    private static bool IsPlainName(StatusColumn column) => column.DistinctCount < column.Values.Count
        && PlainNames.Contains(FieldNameHints.Plain(column.Name));

    // Chargers that are numbered within their site need the site as a prefix.
    private static List<StatusColumn>? StationIn(List<StatusColumn> levels)
    {
        if (levels is not [var charger, ..]) return null;
        var parent = levels.Skip(1).FirstOrDefault(column => column.Has(Hint.Station | Hint.Site) && SharesIds(column, charger));
        return parent is null ? [charger] : [parent, charger];
    }

    // A charger that has moved to another site does not return to the first one, unless it is another charger with the same id.
    private static bool SharesIds(StatusColumn parent, StatusColumn charger)
    {
        var parents = charger.Cells.Zip(parent.Cells).Where(row => row.Second.Length > 0).GroupBy(row => row.First, row => row.Second);
        var areNumbered = charger.Values.Contains("1") || charger.Values.TrueForAll(id => id.Length <= 2);
        return parents.Any(names => names.Zip(names.Skip(1)).Count(pair => pair.First != pair.Second) > (areNumbered ? 0 : 1));
    }
}
