using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.RecordFiles;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Adds what the tables and the pipeline know about the chargers to a report.</summary>
/// <param name="lookup">The stations of the pipeline's lookup, or null if each charger is a station.</param>
/// <param name="groupColumn">The label of <c>--group-by</c>, or null.</param>
internal sealed class ReportFleet(UptimePolicy policy, ChargerSites? lookup, string? groupColumn)
{
    private const int NamedChargersMax = 5;

    private readonly int labelIndex = IndexOf(groupColumn, policy.Tables);

    public ChargerTable Chargers => policy.Chargers;

    /// <summary>The warnings from reading the files of the tables.</summary>
    public IReadOnlyList<string> FileWarnings { get; init; } = [];

    /// <summary>True if the zone of the report is a fixed offset that some times of the input do not have.</summary>
    public bool HasOtherOffsets { get; init; }

    public TopicLookup? Lookup => lookup?.Lookup;

    private bool HasTableOfSites { get; } = policy.Tables.Chargers.Any(row => row.Site is not null);

    /// <summary>Sentences that say what applies.</summary>
    public IEnumerable<string> Describe(bool hasStatuses)
    {
        var tables = policy.Tables;
        if (tables.ChargersFile.Length > 0)
        {
            var labels = tables.LabelColumns.Count == 0 ? "" : $" Its labels for --group-by are: {string.Join(", ", tables.LabelColumns)}.";
            var dated = tables.Chargers.Count(row => row is not { FromMs: null, UntilMs: null, Replaces: null });
            yield return $"{tables.ChargersFile} has {Count(tables.Chargers.Count, "charger")}, {Count(dated)} with dates or a former id.{labels}";
        }

        if (lookup is not null && !HasTableOfSites) yield return $"The sites are those of {lookup.Origin}.";
        if (hasStatuses && (policy.Rule != UptimeRule.Nevi || policy.Exclusions.All.Count > 0))
            yield return $"The adjusted uptime follows the rule {policy.Rule.Name}, with {Count(policy.Exclusions.All.Count, "excluded period")}.";
    }

    /// <summary>Returns the report with the adjusted uptime, the current ids, the sites and the groups.</summary>
    public FleetReport AddTo(FleetReport read)
    {
        var excluded = AdjustedUptime.AddTo(read, policy, StationOf);
        var report = read with { Guns = UnderCurrentIds(read.Guns), Rule = policy.Rule, Excluded = excluded };
        if (report.Guns.Count == 0)
            throw new BadArgumentsException($"According to {policy.Tables.ChargersFile}, no charger is in service in the reported time.");
        List<SiteReport> sites = [.. report.Chargers.GroupBy(charger => SiteOf(charger.Station), SiteReport.Of)];
        var groups = groupColumn is null ? [] : report.Chargers.GroupBy(charger => LabelOf(charger.Station), SiteReport.Of);
        return report with
        {
            Sites = sites.Exists(site => site.Name is not null) ? report.WorstFirst(sites, site => site.Totals) : [],
            GroupColumn = groupColumn,
            Groups = report.WorstFirst(groups.Select(group => group with { Unnamed = "(none)" }), group => group.Totals),
            Warnings = [.. report.Warnings, .. WarningsOf(read, sites.Find(site => site.Name is null))],
        };
    }

    // -1 stands for the site.
    private static int IndexOf(string? column, FleetTables tables)
    {
        if (column is null || column.Equals(FleetTableReader.Site, StringComparison.OrdinalIgnoreCase)) return -1;
        var index = tables.LabelColumns.ToList().FindIndex(label => label.Equals(column, StringComparison.OrdinalIgnoreCase));
        if (index >= 0) return index;
        throw new BadArgumentsException(tables.ChargersFile.Length == 0
            ? $"--group-by {column}: The report has no table of chargers. Pass --sites FILE with the columns charger and {column}."
            : $"--group-by {column}: {tables.ChargersFile} has no such label. Its labels are: {string.Join(", ", tables.LabelColumns.Prepend("site"))}.");
    }

    private string StationOf(string charger) => lookup?.SiteOf(charger) ?? charger;

    private string? SiteOf(string charger) => Chargers.SiteOf(charger) ?? lookup?.SiteOf(charger);

    private string? LabelOf(string charger)
    {
        if (labelIndex < 0) return SiteOf(charger);
        return Chargers.RowOf(charger)?.Labels[labelIndex] is { Length: > 0 } label ? Numbering.WithoutFraction(label) : null;
    }

    private List<GunReport> UnderCurrentIds(IReadOnlyList<GunReport> guns) =>
    [
        .. guns.Where(gun => gun is not { Timeline.IsOutOfService: true, Totals: { Attempts: 0, Sessions: 0, EnergyKwh: 0 } })
            .GroupBy(gun => (Id: Chargers.CurrentIdOf(gun.Station), gun.Gun), (key, same) => GunReport.Join(key.Id, [.. same]))
            .OrderBy(gun => gun.Station, StringComparer.Ordinal).ThenBy(gun => gun.Gun?.Length).ThenBy(gun => gun.Gun, StringComparer.Ordinal),
    ];

    private IEnumerable<string> WarningsOf(FleetReport report, SiteReport? withoutSite)
    {
        if (policy.Problem is { } problem) yield return $"invalid-settings: {problem}";
        foreach (var warning in FileWarnings.Concat(policy.Tables.ChargersWarnings).Concat(policy.Tables.ExcludedWarnings)) yield return warning;
        if (!report.HasStatuses && policy.Tables.Excluded.Count > 0)
            yield return $"no-uptime: {policy.Tables.ExcludedFile} has no effect, because a table of sessions shows no uptime.";
        if (HasOtherOffsets && (policy.Tables.Excluded.Count > 0 || policy.Tables.Chargers.Any(row => (row.FromMs ?? row.UntilMs) is not null)))
            yield return $"uncertain-zone: The input has several UTC offsets, but local times in the tables are read as {report.Zone.Text}. Pass --time-zone.";
        var labels = new StationSpellings();
        foreach (var row in labelIndex < 0 ? [] : policy.Tables.Chargers)
            labels.Add(row.Labels[labelIndex], () => $"at {policy.Tables.ChargersFile}:{row.Line}");
        if (labels.Example is { } example) yield return $"label-spelling: {example} They count as different groups. If they are one group, use one spelling.";
        List<GunPlace> places = [.. report.Guns.Select(gun => PlaceOf(gun.Station, gun.Gun ?? ""))];
        foreach (var unmatched in policy.DescribeUnmatchedRows(places, new UtcRange(report.FromMs, report.ToMs)))
            yield return $"unmatched-row: {unmatched}";
        if (withoutSite is not { Chargers: var missing } || (!HasTableOfSites && lookup is null)) yield break;

        var named = string.Join(", ", missing.Select(charger => charger.Station).Order(StringComparer.Ordinal).Take(NamedChargersMax));
        var origin = HasTableOfSites ? policy.Tables.ChargersFile : lookup!.Origin;
        var advice = !HasTableOfSites && Lookup is { HasRecords: false }
            ? $"The input has no record of the topic {Lookup.Topic}. Pass --sites FILE." : "Add them there.";
        yield return $"no-site: Chargers without an entry in {origin}: {Count(missing.Count)}, first {named}. {advice}";
    }

    private GunPlace PlaceOf(string charger, string gun) =>
        StationOf(charger) is var station && station == charger ? new GunPlace(station, charger, gun) : new GunPlace(station, charger, $"{charger}/{gun}");
}
