using System.CommandLine;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Reporting.Fleet;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>The options of <c>report</c> that name the table of chargers and the table of excluded periods.</summary>
internal sealed class FleetTableOptions
{
    private readonly Option<string?> sites = new("--sites")
    {
        Description = "Table of chargers, as CSV, Excel or Parquet, with the column charger and optionally site, from, until, replaces and labels. "
            + "Write FILE#SHEET to name a sheet. [default: fleet.chargers of the pipeline]",
        HelpName = "FILE",
    };
    private readonly Option<string?> excluded = new("--excluded")
    {
        Description = "Table of periods whose outages do not lower the adjusted uptime, with the column from and optionally until, site, charger, "
            + "connector and reason. Write FILE#SHEET to name a sheet. [default: fleet.excluded of the pipeline]",
        HelpName = "FILE",
    };
    private readonly Option<string?> groupBy = new("--group-by")
    {
        Description = "Add up the chargers by this column of the table of chargers, such as vendor.", HelpName = "COLUMN",
    };

    public IEnumerable<Option> All => [sites, excluded, groupBy];

    public IEnumerable<string> Files(ParseResult parse) =>
        new[] { parse.GetValue(sites), parse.GetValue(excluded) }.OfType<string>().Select(path => FleetFiles.Split(path).File);

    /// <summary>Reads and checks the tables. Returns how to apply them once the views and the time zone are known.</summary>
    /// <exception cref="BadArgumentsException">A table is invalid.</exception>
    public Func<ReportViews?, PipelineZone, ReportFleet> Read(ParseResult parse, CancellationToken cancellation)
    {
        var settings = new FileSettings
        {
            Error = parse.InvocationConfiguration.Error, Cancellation = cancellation, Warnings = [],
            IsDayFirst = TableOptions.Read(parse, null, null, cancellation).IsDayFirst,
        };
        var chargers = TableOf(sites, FleetSection.Chargers);
        var periods = TableOf(excluded, FleetSection.Excluded);
        if (chargers is not null && chargers.Name == periods?.Name) throw new BadArgumentsException($"{FleetFiles.SameTable(chargers.Name)}.");
        // A mistake must fail before a long file is read.
        var early = PolicyOf(null, LocalClock.Utc);
        if (chargers is not null && early.Tables.Chargers.Count == 0)
            throw new BadArgumentsException($"--sites: {chargers.Name} has no row with a charger.");
        if (chargers is not null) _ = new ReportFleet(early, null, parse.GetValue(groupBy));
        return (views, zone) => new ReportFleet(PolicyOf(views, zone.Zone), views?.Sites(), parse.GetValue(groupBy))
        {
            FileWarnings = settings.Warnings, HasOtherOffsets = zone.HasOtherOffsets,
        };

        TextTable? TableOf(Option<string?> option, string key)
        {
            if (parse.GetValue(option) is not { } path) return null;
            return File.Exists(FleetFiles.Split(path).File)
                ? FleetTableFile.Read(path, key, settings) : throw new BadArgumentsException($"{option.Name} {path}: The file does not exist.");
        }

        UptimePolicy PolicyOf(ReportViews? views, LocalClock zone)
        {
            var policy = views?.Policy ?? UptimePolicy.Default;
            var reader = new FleetTableReader(zone, views?.IdCase ?? default);
            var tables = reader.Read(policy.Tables, chargers, periods);
            return reader.Problems.Count == 0 ? policy.With(tables) : throw new BadArgumentsException(string.Join('\n', reader.Problems));
        }
    }
}
