using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Offline;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The site of each charger of a report.</summary>
/// <param name="Origin">The file or the lookup, for messages.</param>
/// <param name="SiteOf">Returns null for a charger without a site.</param>
internal sealed record ChargerSites(string Origin, Func<string, string?> SiteOf)
{
    private const int NamedChargersMax = 5;

    /// <summary>For a lookup whose entries come from a topic, the receiver of that topic's records. Null otherwise.</summary>
    public TopicLookup? Lookup { get; init; }

    /// <summary>Returns the report with its sites, and with a warning if chargers have no site.</summary>
    public FleetReport AddTo(FleetReport report)
    {
        List<SiteReport> sites = [.. report.Chargers.GroupBy(charger => SiteOf(charger.Station), SiteReport.Of)];
        var added = report with
        {
            Sites = sites.Exists(site => site.Name is not null) ? report.WorstFirst(sites, site => site.Totals) : [],
        };
        if (sites.Find(site => site.Name is null) is not { Chargers: var missing }) return added;
        var named = string.Join(", ", missing.Select(charger => charger.Station).Order(StringComparer.Ordinal).Take(NamedChargersMax));
        var advice = Lookup is { HasRecords: false }
            ? $"The input has no record of the topic {Lookup.Topic}. Pass --sites FILE." : "Add them there.";
        return added with
        {
            Warnings = [.. report.Warnings, $"no-site: Chargers without an entry in {Origin}: {Count(missing.Count)}, first {named}. {advice}"],
        };
    }
}

/// <summary>Applies the records of a lookup's topic as a node does, and returns the latest entry of each charger.</summary>
/// <remarks>The records have their own runner, because their timestamps must not move the clock of the chargers.</remarks>
internal sealed class TopicLookup(PipelineConfiguration pipeline, string topic) : IOfflineObserver
{
    private OfflineRunner? runner;

    public PipelineConfiguration Pipeline => pipeline;

    public string Topic => topic;

    public bool HasRecords => runner is not null;

    public void Add(RecordedLine line)
    {
        if (!line.IsRecord) return;
        runner ??= new OfflineRunner(pipeline, this, Math.Max(0, line.VirtualTimeMs), skipsIdleWork: true, divertsViewItems: true);
        runner.AdvanceTo(line.VirtualTimeMs);
        line.ApplyTo(runner);
    }

    public string? SiteOf(string charger) => runner?.EntriesOf(new ShardId(0), charger) is [var entry] ? entry.Station : null;

    CallOutcome? IOfflineObserver.OnCall(OfflineRunner runner, ModuleCall call) => PastCalls.Skipped;

    void IOfflineObserver.OnEvent(OfflineRunner runner, ShardEvent happened)
    {
    }
}
