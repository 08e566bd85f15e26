using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>Reads the section <c>fleet</c> of a pipeline. The host has added the cells of each file beside its name.</summary>
internal static class FleetSection
{
    public const string Key = "fleet", Chargers = "chargers", Excluded = "excluded";

    public static string RowsKeyOf(string key) => $"{key}Rows";

    /// <summary>Returns the <see cref="FleetTables"/> as JSON, or null without the section.</summary>
    public static string? Read(ConfigurationObject root, IEnumerable<TopicConfiguration> topics, LocalClock timeZone, IdCase idCase)
    {
        if (root.Find(Key)?.Section() is not { } section) return null;
        var clock = topics.FirstOrDefault(topic => topic.Ocpp == OcppView.Availability)?.TimeZone ?? timeZone;
        var reader = new FleetTableReader(clock, idCase);
        var tables = reader.Read(FleetTables.None, TableOf(section, Chargers), null);
        var problemCount = reader.Problems.Count;
        tables = reader.Read(tables, null, TableOf(section, Excluded));
        foreach (var (index, problem) in reader.Problems.Index()) section.ReportMissing(index < problemCount ? Chargers : Excluded, problem);
        foreach (var warning in tables.ChargersWarnings) section.Find(Chargers)?.Warn(warning);
        foreach (var warning in tables.ExcludedWarnings) section.Find(Excluded)?.Warn(warning);
        section.Close();
        return tables.ToJson();
    }

    private static TextTable? TableOf(ConfigurationObject section, string key)
    {
        var file = section.Find(key);
        var name = file?.Text("the path of a table, relative to the pipeline file", 1_024);
        if (section.Find(RowsKeyOf(key)) is not { } rows)
        {
            if (name is not null) file!.Reject("can only be loaded from a pipeline file. Run: analytics config apply FILE");
            return null;
        }

        var table = TextTable.Parse(name ?? RowsKeyOf(key), rows.Element);
        if (table is null) rows.Reject("must be a list of rows, each with its line number and then its cells as strings. The header comes first");
        return table;
    }
}
